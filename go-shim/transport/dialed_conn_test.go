package transport

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// silentStreams dials streams of a multiplexer, whose other side says nothing. Close does not end their Read.
type silentStreams struct {
	t     *testing.T
	reads atomic.Int32 // in progress
}

type silentStream struct {
	net.Conn
	streams *silentStreams
}

func (s *silentStreams) DialContext(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	s.t.Cleanup(func() { far.Close() })
	go io.Copy(io.Discard, far)
	return silentStream{near, s}, nil
}

func (silentStream) Close() error { return nil }

func (s silentStream) Read(b []byte) (int, error) {
	s.streams.reads.Add(1)
	defer s.streams.reads.Add(-1)
	return s.Conn.Read(b)
}

func TestEndingADialedConnectionEndsItsRead(t *testing.T) {
	send := func(_ context.Context, g *Group) { g.Send(2, []byte("x"), ignoreReply) }
	fetch := func(ctx context.Context, g *Group) { g.FetchSnapshot(ctx, 2, "name", 0) }
	closeAll := func(g *Group, _ context.CancelFunc) { g.tcp.Close() }
	for name, test := range map[string]struct {
		use func(context.Context, *Group)
		end func(*Group, context.CancelFunc)
	}{
		"idle, Close":          {func(_ context.Context, g *Group) { g.peer(2).short.connect() }, closeAll},
		"request, Close":       {send, closeAll},
		"request, new address": {send, func(g *Group, _ context.CancelFunc) { g.SetAddress(2, "c:1") }},
		"download, Close":      {fetch, closeAll},
		"download, canceled":   {fetch, func(_ *Group, cancel context.CancelFunc) { cancel() }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				streams, listener := &silentStreams{t: t}, &link{closed: make(chan struct{})}
				tcp := must(Listen(Options{ID: 1, Listener: listener, Dialer: streams, InsecurePlainText: true}))
				group := tcp.Group(1)
				group.SetAddress(2, "b:1")
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				go test.use(ctx, group)
				synctest.Wait()
				began := time.Now()
				test.end(group, cancel)
				synctest.Wait()
				if took, left := time.Since(began), streams.reads.Load(); took > 0 || left > 0 {
					t.Errorf("%d calls of Read are left after %v", left, took)
				}
				if tcp.ctx.Err() == nil {
					tcp.Close()
				}
			})
		})
	}
}

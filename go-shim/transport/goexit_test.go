package transport

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/dialer"
	"pontoon.dev/go-shim/internal/test/simnet"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// exiter is all that a program can give to a transport. It ends the goroutine of the first call with a chosen name.
type exiter struct {
	dialer.Listener
	exitIn    string
	hasExited atomic.Bool
}

func (e *exiter) enter(call string) {
	if call == e.exitIn && !e.hasExited.Swap(true) {
		runtime.Goexit()
	}
}

func (e *exiter) Write(b []byte) (int, error) { e.enter("Logger"); return len(b), nil }
func (e *exiter) Close() error                { defer e.enter("Listener.Close"); return e.Listener.Close() }

func (e *exiter) Accept() (net.Conn, error) {
	e.enter("Accept before Serve")
	conn, err := e.Listener.Accept()
	e.enter("Accept")
	return &exitingConn{conn, e, "accepted "}, err
}

func (e *exiter) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	e.enter("DialContext")
	conn, err := e.Dial(ctx, network, address)
	return &exitingConn{conn, e, "dialed "}, err
}

type exitingConn struct {
	net.Conn
	e    *exiter
	kind string
}

func (c *exitingConn) enter(call string)           { c.e.enter(c.kind + call) }
func (c *exitingConn) Read(b []byte) (int, error)  { c.enter("Read"); return c.Conn.Read(b) }
func (c *exitingConn) Write(b []byte) (int, error) { c.enter("Write"); return c.Conn.Write(b) }
func (c *exitingConn) Close() error                { defer c.enter("Close"); return c.Conn.Close() }
func (c *exitingConn) SetDeadline(t time.Time) error {
	c.enter("SetDeadline")
	return c.Conn.SetDeadline(t)
}
func (c *exitingConn) RemoteAddr() net.Addr { c.enter("RemoteAddr"); return c.Conn.RemoteAddr() }
func (c *exitingConn) LocalAddr() net.Addr  { c.enter("LocalAddr"); return c.Conn.LocalAddr() }

type exitingPeer struct {
	*raft.Node
	e *exiter
}

func (p exitingPeer) Handle([]byte) ([]byte, error) { p.e.enter("Handle"); return nil, nil }
func (p exitingPeer) ReportDown(uint64)             { p.e.enter("ReportDown") }

func (p exitingPeer) OpenSnapshot(string, int64) (io.ReadCloser, error) {
	p.e.enter("OpenSnapshot")
	return nil, ErrNoSnapshot
}

type stateless struct{}

func (stateless) Apply(raft.Entry) any        { return nil }
func (stateless) Restore(raft.Snapshot) error { return nil }

func TestGoexitInUserCodeStopsTheServedNodes(t *testing.T) {
	for _, call := range []string{
		"Accept before Serve", "Accept", "Listener.Close", "DialContext", "Logger", "VerifyConnection",
		"accepted Read", "accepted Write", "accepted Close", "accepted SetDeadline", "accepted RemoteAddr",
		"dialed Read", "dialed Write", "dialed Close", "dialed SetDeadline", "dialed LocalAddr",
		"Handle", "OpenSnapshot", "ReportDown",
	} {
		t.Run(call, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				defer time.Sleep(time.Minute) // the last packets arrive
				authority, dir, quiet := must(NewAuthority("test")), t.TempDir(), slog.New(slog.DiscardHandler)
				must(dir, authority.WriteServer(dir+"/1", 1))
				must(dir, authority.WriteServer(dir+"/2", 2))
				network := simnet.New(func(string, string) simnet.Link { return simnet.Link{Delay: time.Millisecond} })
				e, secure := &exiter{Listener: must(network.Listen("a:1")), exitIn: call}, must(LoadTLS(dir+"/1"))
				secure.VerifyConnection = func(tls.ConnectionState) error { e.enter("VerifyConnection"); return nil }
				ours := must(Listen(Options{
					ID: 1, Listener: e, Dialer: e, PeerTLS: secure, Logger: slog.New(slog.NewTextHandler(e, nil)), DownAfter: time.Second,
				}))
				theirs := must(Listen(Options{ID: 2, Listener: must(network.Listen("b:1")), TLSDir: dir + "/2", Logger: quiet}))
				synctest.Wait()
				from, to := ours.Group(1), theirs.Group(1)
				node := must(raft.New(raft.Config{ID: 1, Voters: []uint64{1}, Logger: quiet}, stateless{}, &storage.Memory{}, from))
				from.Serve(exitingPeer{node, e})
				to.Serve(handlerFunc(echo))
				from.SetAddress(2, "b:1")
				to.SetAddress(1, "a:1")

				from.Send(2, []byte("x"), ignoreReply)
				to.Send(1, []byte("x"), ignoreReply)
				to.FetchSnapshot(t.Context(), 1, "name", 0)
				stranger := must(e.Dial(t.Context(), "tcp", "a:1"))
				stranger.Write([]byte("this is not TLS"))
				time.Sleep(3 * time.Second)
				stranger.Close()
				theirs.Close()
				time.Sleep(3 * time.Second)

				began := time.Now()
				ours.Close()
				if took := time.Since(began); took >= connCloseTimeout {
					t.Errorf("Close took %v", took)
				}
				if err := node.Close(); !e.hasExited.Load() || !strings.Contains(fmt.Sprint(err), "runtime.Goexit") {
					t.Errorf("the call was made: %v, and the node's Close returns %v", e.hasExited.Load(), err)
				}
			})
		})
	}
}

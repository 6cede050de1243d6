package transport

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"

	"pontoon.dev/go-shim/raft"
)

// untouchable is a peer and a dialer that ignores its context. Any use fails the test.
type untouchable struct {
	Handler
	t *testing.T
}

func (u untouchable) OpenSnapshot(string, int64) (io.ReadCloser, error) {
	u.t.Error("the snapshot is opened")
	return nil, ErrNoSnapshot
}

func (u untouchable) DialContext(context.Context, string, string) (net.Conn, error) {
	u.t.Error("the server is dialed")
	return nil, ErrUnreachable
}

func TestFetchSnapshotWithAnEndedContextHasNoEffect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		var network Network
		network.Attach(2, untouchable{t: t})
		listener := &link{closed: make(chan struct{})}
		tcp := must(Listen(Options{ID: 1, Listener: listener, Dialer: untouchable{t: t}, InsecurePlainText: true}))
		defer tcp.Close()
		group := tcp.Group(1)
		group.SetAddress(2, "b:1")
		for _, fetcher := range []raft.Fetcher{network.Endpoint(1), group} {
			if _, err := fetcher.FetchSnapshot(ended, 2, "name", 0); !errors.Is(err, context.Canceled) {
				t.Errorf("%T returns %v", fetcher, err)
			}
		}
	})
}

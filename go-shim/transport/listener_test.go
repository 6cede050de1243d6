package transport_test

import (
	"errors"
	"net"
	"testing"

	"pontoon.dev/go-shim/transport"
)

// branch is a listener that has its own error for being closed, as port multiplexers do.
type branch struct {
	net.Listener
	t       *testing.T
	closed  chan struct{}
	accepts int
}

func (b *branch) Accept() (net.Conn, error) {
	<-b.closed
	if b.accepts++; b.accepts > 1 {
		b.t.Error("Accept is called again after Close")
		return nil, net.ErrClosed
	}
	return nil, errors.New("the branch is closed")
}

func (b *branch) Close() error   { close(b.closed); return nil }
func (b *branch) Addr() net.Addr { return &net.TCPAddr{} }

func TestCloseEndsAListenerWithItsOwnError(t *testing.T) {
	tcp, err := transport.Listen(transport.Options{ID: 1, Listener: &branch{t: t, closed: make(chan struct{})}, InsecurePlainText: true})
	if err != nil {
		t.Fatal(err)
	}
	if err := tcp.Close(); err != nil {
		t.Error(err)
	}
}

// Package transport implements raft.Transport, which delivers a cluster's messages. The type TCP
// connects processes. The type Network connects the nodes of one process, for tests and examples.
//
// A Network runs one goroutine per request, until the request has its reply or is lost. The
// documentation of TCP lists its goroutines.
package transport

import (
	"context"
	"errors"
	"io"
	"sync"

	"pontoon.dev/go-shim/internal/stack"
)

// ErrUnreachable is the error for a request that got no reply. Test for it with errors.Is, because
// the TCP transport wraps it with the cause.
var ErrUnreachable = errors.New("transport: server is unreachable")

// Handler handles requests from other servers. A raft.Node implements it.
type Handler interface {
	Handle(request []byte) (reply []byte, err error)
}

// Network is an in-memory network that connects the servers of one process, for tests and examples.
// The zero value is an empty network, ready for use. Its methods may be called from any goroutine.
type Network struct {
	mu       sync.Mutex
	handlers map[uint64]Handler
	isolated map[uint64]bool
	requests int
}

// Attach makes handler receive the requests to server id. With nil, the server is unreachable, as
// if it had crashed.
func (n *Network) Attach(id uint64, handler Handler) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.handlers == nil {
		n.handlers = map[uint64]Handler{}
	}
	n.handlers[id] = handler
}

// Isolate(id, true) disconnects a server from all others, and Isolate(id, false) reconnects it.
func (n *Network) Isolate(id uint64, isolated bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.isolated == nil {
		n.isolated = map[uint64]bool{}
	}
	n.isolated[id] = isolated
}

// Requests returns the number of requests that were sent.
func (n *Network) Requests() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.requests
}

// Endpoint returns the raft.Transport of server id.
func (n *Network) Endpoint(id uint64) *Endpoint { return &Endpoint{network: n, id: id} }

// Endpoint is one server's raft.Transport on a Network.
type Endpoint struct {
	concurrentMark
	network *Network
	id      uint64
}

// Send passes a request to the Handler of the server with the given ID, in a new goroutine. It then
// calls the done callback with the Handler's result, or with ErrUnreachable if that server cannot
// be reached. It implements raft.Transport.
func (e *Endpoint) Send(to uint64, request []byte, done func(reply []byte, err error)) {
	e.network.mu.Lock()
	e.network.requests++
	e.network.mu.Unlock()
	go func() {
		stack.Grow()
		done(e.network.carry(e.id, to, request))
	}()
}

// FetchSnapshot reads a snapshot file from the server with the given ID. The reader returns the
// named file's content, starting at the given byte offset.
func (e *Endpoint) FetchSnapshot(ctx context.Context, from uint64, name string, offset int64) (io.ReadCloser, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	peer, ok := e.network.route(e.id, from).(Peer)
	if !ok {
		return nil, ErrUnreachable
	}
	return peer.OpenSnapshot(name, offset)
}

// carry brings a request to its receiver, and the reply back if there is still
// a way.
func (n *Network) carry(from, to uint64, request []byte) ([]byte, error) {
	handler := n.route(from, to)
	if handler == nil {
		return nil, ErrUnreachable
	}
	reply, err := handler.Handle(request)
	if err == nil && n.route(from, to) != handler {
		return nil, ErrUnreachable
	}
	return reply, err
}

// route finds the receiver, nil if there is no way to it.
func (n *Network) route(from, to uint64) Handler {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.isolated[from] || n.isolated[to] {
		return nil
	}
	return n.handlers[to]
}

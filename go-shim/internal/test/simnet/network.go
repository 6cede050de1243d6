// Package simnet is an in-memory network of byte streams with delay, bandwidth and finite buffers.
// It blocks only in ways that testing/synctest understands, so the real TCP transport runs on it in
// virtual time:
//
//	network := simnet.New(func(from, to string) simnet.Link { return simnet.Link{Delay: time.Millisecond} })
//	listener, err := network.Listen("a:7001")
//	tcp, err := transport.Listen(transport.Options{ID: 1, Listener: listener, InsecurePlainText: true})
//
// An address is a host's name, with or without a port.
package simnet

import (
	"context"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"pontoon.dev/go-shim/internal/dialer"
)

// Link describes the path from one host to another, in that direction only.
type Link struct {
	// Down makes the link drop everything silently. Connections stall, and continue when it is up again.
	Down  bool
	Delay time.Duration
	// BytesPerSecond is the bandwidth, which the connections share evenly. 0 is unlimited.
	BytesPerSecond int
}

// retransmission is how often a sender tries a link that is down.
const retransmission = 250 * time.Millisecond

// Network connects hosts. Its methods may be called from any goroutine.
type Network struct {
	link func(from, to string) Link

	mu        sync.Mutex // also guards all listeners and connections
	listeners map[string]*listener
	paths     map[[2]string]*path
	epoch     int // the number of calls of ForgetConnections
}

// path is the state of one direction between two hosts.
type path struct {
	from, to  string
	busyUntil time.Time
	sent      int64
}

// New returns a network that calls link for the present conditions whenever it sends something. The
// function must not block or call the network.
func New(link func(from, to string) Link) *Network {
	return &Network{link: link, listeners: map[string]*listener{}, paths: map[[2]string]*path{}}
}

// Sent returns the number of bytes that one host has put on its link to another.
func (n *Network) Sent(from, to string) int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.path(from, to).sent
}

// ForgetConnections makes the existing connections drop everything silently and for good, as a firewall
// does that has lost its state. New connections work.
func (n *Network) ForgetConnections() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.epoch++
}

func (n *Network) path(from, to string) *path {
	key := [2]string{from, to}
	if n.paths[key] == nil {
		n.paths[key] = &path{from: from, to: to}
	}
	return n.paths[key]
}

type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }

func (a address) host() string {
	host, _, _ := strings.Cut(string(a), ":")
	return host
}

// Listen listens at an address. The result dials from that address's host.
func (n *Network) Listen(at string) (dialer.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[at] != nil {
		return dialer.Listener{}, &net.OpError{Op: "listen", Net: "tcp", Addr: address(at), Err: syscall.EADDRINUSE}
	}
	l := &listener{network: n, address: address(at)}
	l.changed.L, n.listeners[at] = &n.mu, l
	dial := func(ctx context.Context, _, to string) (net.Conn, error) {
		return n.dial(ctx, address(at), address(to))
	}
	return dialer.Listener{Listener: l, Dial: dial}, nil
}

// dial takes a round trip, and waits while either direction is down.
func (n *Network) dial(ctx context.Context, from, to address) (net.Conn, error) {
	for isUp := false; !isUp; {
		out, back := n.link(from.host(), to.host()), n.link(to.host(), from.host())
		wait := retransmission
		if isUp = !out.Down && !back.Down; isUp {
			wait = out.Delay + back.Delay
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: to, Err: ctx.Err()}
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[string(to)]
	if l == nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: to, Err: syscall.ECONNREFUSED}
	}
	out, back := n.newStream(from, to), n.newStream(to, from)
	l.backlog = append(l.backlog, &conn{local: to, remote: from, in: out, out: back})
	l.changed.Signal()
	return &conn{local: from, remote: to, in: back, out: out}, nil
}

type listener struct {
	network  *Network
	address  address
	changed  sync.Cond
	backlog  []*conn
	isClosed bool
}

func (l *listener) Addr() net.Addr { return l.address }

func (l *listener) Accept() (net.Conn, error) {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	for !l.isClosed && len(l.backlog) == 0 {
		l.changed.Wait()
	}
	if l.isClosed {
		return nil, net.ErrClosed
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

func (l *listener) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	if l.isClosed {
		return net.ErrClosed
	}
	for _, c := range l.backlog {
		c.close()
	}
	l.isClosed, l.backlog = true, nil
	delete(l.network.listeners, string(l.address))
	l.changed.Broadcast()
	return nil
}

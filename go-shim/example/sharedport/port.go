package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// raftPath is where an HTTP connection becomes a Raft connection.
const raftPath = "/cluster/raft"

// replyBytesMax bounds the reply to an upgrade, which may come from any program at a member's address.
const replyBytesMax = 16 << 10

// raftPort carries Raft's connections over the service's HTTP port. It is an http.Handler for raftPath, and the
// transport's listener and dialer. It authenticates no client: the transport's TLS does, inside each connection.
type raftPort struct {
	address  net.Addr
	accepted chan net.Conn
	closed   chan struct{}
	once     sync.Once
}

func newRaftPort(address net.Addr) *raftPort {
	return &raftPort{address: address, accepted: make(chan net.Conn), closed: make(chan struct{})}
}

// ServeHTTP passes the request's connection to Accept.
func (p *raftPort) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	// The dialer waits for the reply, so the server has buffered nothing behind the request.
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, "Raft needs HTTP/1.1", http.StatusBadRequest)
		return
	}
	// After a failed write, the transport's handshake fails too.
	io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: pontoon\r\n\r\n")
	select {
	case p.accepted <- conn:
	case <-p.closed:
		conn.Close()
	}
}

func (p *raftPort) Accept() (net.Conn, error) {
	select {
	case conn := <-p.accepted:
		return conn, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// Close leaves the HTTP port open.
func (p *raftPort) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

func (p *raftPort) Addr() net.Addr { return p.address }

// DialContext connects to another server's HTTP port, and switches that connection to Raft.
func (p *raftPort) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { conn.SetDeadline(time.Now()) })
	err = upgrade(conn, address)
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func upgrade(conn net.Conn, address string) error {
	const request = "GET %s HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: pontoon\r\n\r\n"
	if _, err := fmt.Fprintf(conn, request, raftPath, address); err != nil {
		return err
	}
	// The dialing side speaks first in Raft's protocol, so this reader takes nothing but the reply.
	reply, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, replyBytesMax)), nil)
	if err == nil && reply.StatusCode != http.StatusSwitchingProtocols {
		return fmt.Errorf("%s%s replies %s", address, raftPath, reply.Status)
	}
	return err
}

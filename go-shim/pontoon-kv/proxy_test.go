package main

import (
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// linkState is what a proxy does with new connections.
type linkState int

const (
	linkUp        linkState = iota
	linkCut                 // closes them
	linkBlackHole           // discards their bytes, and never closes them
)

// proxy forwards the connections from other servers to one server.
type proxy struct {
	address  string
	listener net.Listener
	mu       sync.Mutex
	state    linkState
	links    map[*link]bool
}

// link is one forwarded connection.
type link struct {
	from, to net.Conn
	isDead   atomic.Bool // it has been in a black hole
}

func newProxy(t *testing.T, to string) *proxy {
	listener, err := net.Listen("tcp", free(t))
	if err != nil {
		t.Fatal(err)
	}
	p := &proxy{address: listener.Addr().String(), listener: listener, links: map[*link]bool{}}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go p.forward(conn, to)
		}
	}()
	return p
}

func (p *proxy) forward(from net.Conn, address string) {
	defer from.Close()
	to, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer to.Close()
	l := &link{from: from, to: to}
	p.mu.Lock()
	p.links[l] = true
	l.enter(p.state)
	p.mu.Unlock()
	var directions sync.WaitGroup
	directions.Go(func() { l.copy(from, to) })
	l.copy(to, from)
	directions.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.links, l)
}

func (l *link) enter(state linkState) {
	switch state {
	case linkCut:
		l.from.Close()
		l.to.Close()
	case linkBlackHole:
		l.isDead.Store(true)
	}
}

func (l *link) copy(to, from net.Conn) {
	for buffer := make([]byte, 32<<10); ; {
		n, err := from.Read(buffer)
		if !l.isDead.Load() {
			to.Write(buffer[:n])
			if err != nil {
				to.Close()
			}
		}
		if err != nil {
			return
		}
	}
}

// set applies a state to the open connections and to new ones. A connection that has been in a black
// hole stays there, as after a firewall has forgotten it, so only a timeout of the servers ends it.
func (p *proxy) set(state linkState) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.state = state
	for l := range p.links {
		l.enter(state)
	}
}

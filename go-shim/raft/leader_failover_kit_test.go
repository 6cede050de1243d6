package raft_test

import (
	"context"
	"io"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// tcpCluster runs nodes on the TCP transport, over any listeners.
type tcpCluster struct {
	*testing.T
	config    raft.Config
	addresses map[uint64]string // at which the others reach each server
	listen    func(id uint64) net.Listener
	nodes     map[uint64]*raft.Node
	tcps      map[uint64]*transport.TCP
	stores    map[uint64]*storage.Memory
}

func newTCPCluster(t *testing.T, config raft.Config, addresses map[uint64]string, listen func(id uint64) net.Listener) *tcpCluster {
	config.ForwardProposals, config.Logger = true, slog.New(slog.DiscardHandler)
	c := &tcpCluster{t, config, addresses, listen, map[uint64]*raft.Node{}, map[uint64]*transport.TCP{}, map[uint64]*storage.Memory{}}
	for id := range addresses {
		c.config.Voters, c.stores[id] = append(c.config.Voters, id), &storage.Memory{}
	}
	return c
}

// newGrowingCluster starts server 1 as the only member.
func newGrowingCluster(t *testing.T, listen func(id uint64) net.Listener) *tcpCluster {
	c, first := newTCPCluster(t, raft.Config{Join: true}, nil, nil), listen(1)
	c.stores[1] = &storage.Memory{}
	c.must(raft.Bootstrap(c.stores[1], raft.Member{ID: 1, Address: first.Addr().String()}))
	c.listen = func(uint64) net.Listener { return first }
	c.start(1)
	c.listen = listen
	c.settle()
	return c
}

// startEmpty starts a server that is not a member yet.
func (c *tcpCluster) startEmpty(id uint64, isLearner bool) raft.Member {
	c.stores[id] = &storage.Memory{}
	c.start(id)
	return raft.Member{ID: id, Address: c.tcps[id].Address(), Learner: isLearner}
}

func (c *tcpCluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *tcpCluster) start(id uint64) {
	tcp, err := transport.Listen(transport.Options{ID: id, Listener: c.listen(id), InsecurePlainText: true, Logger: c.config.Logger})
	c.must(err)
	group, config := tcp.Group(1), c.config
	for other, address := range c.addresses {
		if other != id {
			group.SetAddress(other, address)
		}
	}
	config.ID = id
	node, err := raft.New(config, &bulkState{}, c.stores[id], group)
	c.must(err)
	group.Serve(node)
	c.nodes[id], c.tcps[id] = node, tcp
}

// kill ends a server as the death of its process would.
func (c *tcpCluster) kill(id uint64) {
	c.nodes[id].Stop()
	c.tcps[id].Close()
	c.must(c.nodes[id].Close())
	delete(c.nodes, id)
}

func (c *tcpCluster) killAll() {
	for id := range c.nodes {
		c.kill(id)
	}
}

// settle waits until every server has served a read, and returns the leader.
func (c *tcpCluster) settle() (leader uint64) {
	c.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, node := range c.nodes {
		c.must(node.Read(ctx))
		leader = node.State().Leader
	}
	return leader
}

// resettable is a listener whose connections a test can end.
type resettable struct {
	net.Listener
	mu    sync.Mutex
	conns []net.Conn
}

func (r *resettable) Accept() (net.Conn, error) {
	conn, err := r.Listener.Accept()
	if err == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.conns = append(r.conns, conn)
	}
	return conn, err
}

// reset ends the connections that isChosen selects, with a FIN or an RST.
func (r *resettable) reset(isAbrupt bool, isChosen func() bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var kept []net.Conn
	for _, conn := range r.conns {
		if !isChosen() {
			kept = append(kept, conn)
			continue
		} else if tcp, ok := conn.(*net.TCPConn); ok && isAbrupt {
			tcp.SetLinger(0)
		}
		conn.Close()
	}
	r.conns = kept
}

func always() bool { return true }

func listenAt(t *testing.T, address string) *resettable {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	return &resettable{Listener: listener}
}

// proxy forwards its connections to a target, and closes those for which the target is down or empty.
type proxy struct {
	*resettable
	accepting chan struct{}
}

func startProxy(t *testing.T, address, target string) *proxy {
	p := &proxy{listenAt(t, address), make(chan struct{})}
	relay := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // either way the connection has ended
		to.Close()
		from.Close()
	}
	go func() {
		defer close(p.accepting)
		for client, err := p.Accept(); err == nil; client, err = p.Accept() {
			if target == "" {
				client.Close()
			} else if server, err := net.Dial("tcp", target); err != nil {
				client.Close()
			} else {
				go relay(client, server)
				go relay(server, client)
			}
		}
	}()
	return p
}

func (p *proxy) stop() {
	p.Close()
	<-p.accepting
	p.reset(false, always)
}

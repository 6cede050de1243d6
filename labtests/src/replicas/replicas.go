// Package replicas runs the servers of replicated services on a simulated network:
// it starts them, shuts them down, and starts them again with what they had saved.
// The tests of the sharded service and of its controller have their servers from it.
package replicas

import (
	"fmt"
	"sync"
	"sync/atomic"

	"6.5840/labrpc"
	"6.5840/raft"
)

// A Server is what a service starts.
type Server interface{ Kill() }

// Start starts server number me of a group. Peers are ends to all servers of the
// group, others to those that the group was made with. It returns the server and
// its Raft.
type Start func(me int, peers, others []*labrpc.ClientEnd, persister *raft.Persister) (Server, *raft.Raft)

// A Group is the servers of one replicated service. Its lock is not held while a
// server starts or is killed.
type Group struct {
	net    *labrpc.Network
	names  []string
	others []string
	start  Start

	mu         sync.Mutex
	running    []Server // nil while shut down
	persisters []*raft.Persister
	ends       [][]string // of each server
}

// NewGroup starts the servers of a group, which are known to the network by these
// names, and reach each other and the servers named others.
func NewGroup(net *labrpc.Network, names, others []string, start Start) *Group {
	g := &Group{
		net: net, names: names, others: others, start: start,
		running:    make([]Server, len(names)),
		persisters: make([]*raft.Persister, len(names)),
		ends:       make([][]string, len(names)),
	}
	for i := range names {
		g.persisters[i] = raft.MakePersister()
		g.Start(i)
	}
	return g
}

var ends int64 // atomic; how many there are

// End makes an enabled end to the server of this name, whether it runs or not, and
// returns the end's own name, too.
func End(net *labrpc.Network, server string) (*labrpc.ClientEnd, string) {
	name := fmt.Sprintf("end %d to %s", atomic.AddInt64(&ends, 1), server)
	end := net.MakeEnd(name)
	net.Connect(name, server)
	net.Enable(name, true)
	return end, name
}

// Ends makes an end to each server.
func Ends(net *labrpc.Network, servers []string) (ends []*labrpc.ClientEnd, names []string) {
	for _, server := range servers {
		end, name := End(net, server)
		ends, names = append(ends, end), append(names, name)
	}
	return ends, names
}

// Start starts server i with what it had saved when it was shut down.
func (g *Group) Start(i int) {
	peers, names := Ends(g.net, g.names)
	others, more := Ends(g.net, g.others)
	g.mu.Lock()
	g.ends[i] = append(names, more...)
	persister := g.persisters[i]
	g.mu.Unlock()

	server, rf := g.start(i, peers, others, persister)

	g.mu.Lock()
	g.running[i] = server
	g.mu.Unlock()
	services := labrpc.MakeServer()
	services.AddService(labrpc.MakeService(server))
	services.AddService(labrpc.MakeService(rf))
	g.net.AddServer(g.names[i], services)
}

// Shutdown stops server i, if it runs. What it has saved by now survives, and
// nothing that the dying server may still save.
func (g *Group) Shutdown(i int) {
	g.mu.Lock()
	for _, name := range g.ends[i] {
		g.net.Enable(name, false)
	}
	g.net.DeleteServer(g.names[i])
	g.persisters[i] = g.persisters[i].Copy()
	server := g.running[i]
	g.running[i] = nil
	g.mu.Unlock()
	if server != nil {
		server.Kill()
	}
}

// StartAll starts all servers.
func (g *Group) StartAll() {
	for i := range g.names {
		g.Start(i)
	}
}

// ShutdownAll stops all servers.
func (g *Group) ShutdownAll() {
	for i := range g.names {
		g.Shutdown(i)
	}
}

// Sizes returns the bytes that each server has saved.
func (g *Group) Sizes() (states, snapshots []int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, ps := range g.persisters {
		states, snapshots = append(states, ps.RaftStateSize()), append(snapshots, ps.SnapshotSize())
	}
	return states, snapshots
}

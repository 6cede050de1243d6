package hook

import (
	"fmt"

	"pontoon.dev/go-shim/trace"
)

// network mirrors what the test has told a labrpc.Network.
type network struct {
	ends       map[any]*end   // by name
	servers    map[any]any    // *Server by name; nil after DeleteServer
	members    map[any]member // the servers of the test, by name
	unreliable bool
	closed     bool
}

// end is a labrpc.ClientEnd.
type end struct {
	net     *network // nil if its making was not seen
	server  any      // the name of what it is connected to
	enabled bool
	life    *Life // whose it is; nil for a client
	peer    int   // the server that it leads to, if it has a life
}

func (c *cluster) network(net any) *network {
	n := c.nets[net]
	if n == nil {
		n = &network{ends: map[any]*end{}, servers: map[any]any{}, members: map[any]member{}}
		c.nets[net] = n
	}
	return n
}

// change is for what the test tells its network.
func (c *cluster) change(net any, f func(n *network)) {
	if c.rec == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	f(c.network(net))
}

// MakeEnd notes that the simulated network net has created the RPC endpoint clientEnd under the
// given name. The labrun tool inserts a call into labrpc's Network.MakeEnd.
func MakeEnd(net, name, clientEnd any) { global.makeEnd(net, name, clientEnd) }

func (c *cluster) makeEnd(net, name, clientEnd any) {
	c.change(net, func(n *network) {
		if c.ends[clientEnd] != nil {
			return // a simulated process has been given the tester's end
		}
		e := &end{net: n}
		n.ends[name] = e
		c.ends[clientEnd] = e
	})
}

// DeleteEnd notes that the named RPC endpoint is deleted, which disconnects its link. The labrun
// tool inserts a call at the start of labrpc's Network.DeleteEnd.
func DeleteEnd(net, name any) { global.enable(net, name, false) }

// Connect notes which server the named RPC endpoint leads to. The labrun tool inserts a call at the
// start of labrpc's Network.Connect.
func Connect(net, name, server any) { global.connect(net, name, server) }

func (c *cluster) connect(net, name, server any) {
	c.change(net, func(n *network) {
		if e := n.ends[name]; e != nil {
			e.server = server
			if e.life != nil {
				n.members[server] = member{e.life.group, e.peer}
			}
		}
	})
}

// Enable records that the link of the named RPC endpoint is connected or disconnected. The labrun
// tool inserts a call at the start of labrpc's Network.Enable.
func Enable(net, name any, enabled bool) { global.enable(net, name, enabled) }

func (c *cluster) enable(net, name any, enabled bool) {
	c.change(net, func(n *network) {
		if e := n.ends[name]; e != nil {
			e.enabled = enabled
			c.link(e)
		}
	})
}

// link records that a way between two servers is opened or cut, if it was not
// before.
func (c *cluster) link(e *end) {
	if e.net == nil || !e.life.current() || e.life.server == e.peer {
		return
	}
	w := way{e.life.member, e.peer}
	if c.links[w] == e.enabled {
		return
	}
	c.links[w] = e.enabled
	c.record(trace.Event{Kind: trace.Link, Server: w.from.server, Peer: w.to, Group: w.from.group, Flag: e.enabled})
}

// AddServer notes that a server is added to the simulated network under the given name. The labrun
// tool inserts a call at the start of labrpc's Network.AddServer.
func AddServer(net, name, server any) {
	global.change(net, func(n *network) { n.servers[name] = server })
}

// DeleteServer notes that the named server is removed from the simulated network. The labrun tool
// inserts a call at the start of labrpc's Network.DeleteServer.
func DeleteServer(net, name any) { global.deleteServer(net, name) }

func (c *cluster) deleteServer(net, name any) {
	c.change(net, func(n *network) {
		running := n.servers[name] != nil
		n.servers[name] = nil
		if m, ok := n.members[name]; ok && c.withoutKill && c.servers[m] != nil {
			c.kill(m)
		} else if c.apart && running {
			// The tester is about to kill the server's process, which cannot record that itself.
			if _, err := fmt.Sscanf(fmt.Sprint(name), "server-%d-%d", &m.group, &m.server); err == nil {
				c.record(trace.Event{Kind: trace.Kill, Server: m.server, Peer: trace.None, Group: m.group})
			}
		}
	})
}

// Reliable notes whether the simulated network is reliable or drops messages at random. The labrun
// tool inserts a call at the start of labrpc's Network.Reliable.
func Reliable(net any, yes bool) { global.change(net, func(n *network) { n.unreliable = !yes }) }

// Cleanup notes that the simulated network is shut down, so that later RPCs fail. The labrun tool
// inserts a call at the start of labrpc's Network.Cleanup.
func Cleanup(net any) { global.change(net, func(n *network) { n.closed = true }) }

// What is in a request's way.
const (
	cutWay     = "the link is disconnected"
	noServer   = "the server is gone"
	netClosed  = "the network is closed"
	dropped    = "the network dropped it"
	unknownWay = "no reply"
)

// obstacle says what is in the way of a request through e; "" if nothing is.
func (e *end) obstacle() string {
	switch {
	case e.net == nil:
		return ""
	case e.net.closed:
		return netClosed
	case !e.enabled || e.server == nil:
		return cutWay
	case e.net.servers[e.server] == nil:
		return noServer
	}
	return ""
}

// target is the server that e leads to.
func (e *end) target() member {
	if e.life != nil {
		return member{e.life.group, e.peer}
	}
	if e.net != nil && e.server != nil {
		if m, ok := e.net.members[e.server]; ok {
			return m
		}
	}
	return member{0, trace.None}
}

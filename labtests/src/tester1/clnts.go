package tester

import (
	"sync"

	"6.5840/labrpc"
	"6.5840/rafttest"
)

// Clnts are the clients of one network.
type Clnts struct {
	net *labrpc.Network

	mu    sync.Mutex
	clnts map[*Clnt]bool
}

func newClnts(net *labrpc.Network) *Clnts {
	return &Clnts{net: net, clnts: map[*Clnt]bool{}}
}

// MakeClient returns a client that may reach every server.
func (cs *Clnts) MakeClient() *Clnt {
	clnt := &Clnt{net: cs.net, open: true, routes: map[string]*route{}}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.clnts[clnt] = true
	return clnt
}

// MakeClientTo returns a client that may reach the servers of these names.
func (cs *Clnts) MakeClientTo(servers []string) *Clnt {
	clnt := cs.MakeClient()
	clnt.ConnectTo(servers)
	return clnt
}

// DeleteClient takes a client and its ends off the network.
func (cs *Clnts) DeleteClient(clnt *Clnt) {
	cs.mu.Lock()
	known := cs.clnts[clnt]
	delete(cs.clnts, clnt)
	cs.mu.Unlock()
	if known {
		clnt.delete()
	}
}

// deleteAll deletes the clients that are left.
func (cs *Clnts) deleteAll() {
	cs.mu.Lock()
	clnts := cs.clnts
	cs.clnts = map[*Clnt]bool{}
	cs.mu.Unlock()
	for clnt := range clnts {
		clnt.delete()
	}
}

// Clnt is a client, which calls servers by their names.
type Clnt struct {
	net *labrpc.Network

	mu     sync.Mutex
	routes map[string]*route // by server; nil once the client is deleted
	open   bool              // whether a server without a route may be reached
}

// A route is a client's way to one server. It gets an end when it is first used.
type route struct {
	open bool
	end  *labrpc.ClientEnd
	name string // of end
}

func (r *route) set(net *labrpc.Network, open bool) {
	r.open = open
	if r.end != nil {
		net.Enable(r.name, open)
	}
}

// route returns the route to a server. Needs mu.
func (clnt *Clnt) route(server string) *route {
	if clnt.routes[server] == nil {
		clnt.routes[server] = &route{open: clnt.open}
	}
	return clnt.routes[server]
}

// unlessDeleted runs f under mu.
func (clnt *Clnt) unlessDeleted(f func()) {
	clnt.mu.Lock()
	defer clnt.mu.Unlock()
	if clnt.routes != nil {
		f()
	}
}

// Call calls a method of the named server, as labrpc.ClientEnd.Call does.
func (clnt *Clnt) Call(server, method string, args, reply interface{}) bool {
	var end *labrpc.ClientEnd
	clnt.unlessDeleted(func() {
		r := clnt.route(server)
		if r.end == nil {
			r.end, r.name = rafttest.Dial(clnt.net, server)
			r.set(clnt.net, r.open)
		}
		end = r.end
	})
	return end != nil && end.Call(method, args, reply)
}

// ConnectAll lets the client reach every server.
func (clnt *Clnt) ConnectAll() { clnt.allow(true, nil) }

// ConnectTo lets the client reach the servers of these names alone.
func (clnt *Clnt) ConnectTo(servers []string) { clnt.allow(false, servers) }

// DisconnectAll lets the client reach no server.
func (clnt *Clnt) DisconnectAll() { clnt.allow(false, nil) }

func (clnt *Clnt) allow(everywhere bool, servers []string) {
	clnt.unlessDeleted(func() {
		clnt.open = everywhere
		named := map[*route]bool{}
		for _, server := range servers {
			named[clnt.route(server)] = true
		}
		for _, r := range clnt.routes {
			r.set(clnt.net, everywhere || named[r])
		}
	})
}

// Disconnect cuts the client off from one server that it has called.
func (clnt *Clnt) Disconnect(server string) {
	clnt.unlessDeleted(func() {
		if r := clnt.routes[server]; r != nil {
			r.set(clnt.net, false)
		}
	})
}

func (clnt *Clnt) delete() {
	clnt.unlessDeleted(func() {
		for _, r := range clnt.routes {
			if r.end != nil {
				clnt.net.DeleteEnd(r.name)
			}
		}
		clnt.routes = nil
	})
}

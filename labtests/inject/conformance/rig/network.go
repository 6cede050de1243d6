package rig

import (
	"slices"
	"time"
)

// Action is what the simulated network does with a request or a reply between two servers.
type Action int

const (
	// Drop discards the message, so that the sender's RPC fails.
	Drop Action = iota
	// Pass delivers the message.
	Pass
	// Hold keeps the message in flight until the scenario calls Release or Lose.
	Hold
	// VotesOnly lets a server win an election but not replicate entries: requests are dropped if
	// their sender is a leader, and delivered otherwise. A leader's request is still delivered to a
	// server with a higher term, since that server will only reject it.
	VotesOnly
)

// Request is one RPC.
type Request struct {
	From, To *Server
	Sent     time.Time
	Size     int // the encoded size of the arguments, in bytes
	// The Term and ByLeader fields are the sender's term and whether it was the leader, as its
	// GetState reported right after it sent the request.
	Term     int
	ByLeader bool
	// Handled is true once the RPC's handler has returned. Lost is true once it is certain that the
	// sender will get no reply.
	Handled, Lost bool

	end    any
	method string
	args   any       // a copy
	gate   chan bool // not nil while the request or its reply is held

	holdReply bool // whatever its link does with replies

	hasNumberInReply bool
}

// way is the direction of requests. Their replies belong to the same way.
type way struct{ from, to *Server }

type link struct{ request, reply Action }

type network struct {
	links    map[way]link
	ends     map[any]end // by the lab's *ClientEnd
	requests map[way][]*Request
	codec    codec
	// sinceProgress counts the requests that were handled since the last step or applied command.
	sinceProgress int
}

type end struct {
	owner *incarnation
	to    *Server
}

func newNetwork() network {
	return network{links: map[way]link{}, ends: map[any]end{}, requests: map[way][]*Request{}, codec: codec{}}
}

// attach connects the ends of a new incarnation.
func (c *Cluster) attach(in *incarnation) {
	c.tracer.Booting(in.ID, in.ends)
	for id, clientEnd := range in.ends {
		to := c.server(id)
		c.ends[clientEnd] = end{in, to}
		c.tracer.Link(clientEnd, to == in.Server || c.links[way{in.Server, to}].request != Drop)
	}
}

// Link sets how the network treats RPCs in one direction, from the first server to the second. The
// first [Action] applies to the requests, and the second to their replies.
func (c *Cluster) Link(from, to *Server, request, reply Action) {
	c.links[way{from, to}] = link{request, reply}
	if from.current != nil && from != to {
		c.tracer.Link(from.current.ends[to.ID], request != Drop)
	}
}

// Connect connects these servers with each other, and isolates every other server. Messages that
// the network is holding back (see [Hold]) stay in flight.
func (c *Cluster) Connect(servers ...*Server) {
	for _, from := range c.Servers {
		for _, to := range c.Servers {
			action := Drop
			if slices.Contains(servers, from) && slices.Contains(servers, to) {
				action = Pass
			}
			c.Link(from, to, action, action)
		}
	}
}

// IsolateAll disconnects all servers from each other, so that the network drops all further
// messages.
func (c *Cluster) IsolateAll() { c.Connect() }

// Requests returns all requests from one server to another so far, the oldest first.
func (c *Cluster) Requests(from, to *Server) []*Request {
	return slices.Clip(c.requests[way{from, to}])
}

// Held returns the RPCs from one server to another whose request or reply the network is holding
// back: see [Hold].
func (c *Cluster) Held(from, to *Server) []*Request {
	var held []*Request
	for _, r := range c.Requests(from, to) {
		if r.gate != nil {
			held = append(held, r)
		}
	}
	return held
}

// Release delivers the requests or replies of these RPCs, which the network has been holding back:
// see [Hold].
func (c *Cluster) Release(held ...*Request) { open(held, true) }

// Lose drops the requests or replies of these RPCs, which the network has been holding back: see
// [Hold].
func (c *Cluster) Lose(held ...*Request) { open(held, false) }

// HoldReply delivers a request that the network has been holding back, and holds its reply instead. It
// reports whether the handler has returned.
func (c *Cluster) HoldReply(r *Request) bool {
	r.holdReply = true
	c.Release(r)
	return c.Within(time.Second, func() bool { return r.gate != nil })
}

func open(held []*Request, deliver bool) {
	for _, r := range held {
		r.gate <- deliver
		r.gate = nil
	}
}

// Repeat delivers a duplicate of an earlier request to its destination, and drops the reply to the
// duplicate.
func (c *Cluster) Repeat(r *Request) { c.Deliver(r) }

// Deliver is like [Cluster.Repeat], but shows the reply to the scenario.
func (c *Cluster) Deliver(r *Request) Reply {
	var reply Reply
	done := false
	c.spawn(func() {
		repeated := *r
		var lost func()
		repeated.method, lost = c.tracer.Repeat(r.end, r.method, r.args)
		reply.value = c.handle(&repeated)
		lost()
		done = true
	})
	c.Within(time.Second, func() bool { return done })
	return reply
}

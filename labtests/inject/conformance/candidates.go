package conformance

import (
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

// The set-ups in this file control candidates. They recognize a PreVote without reading it: a
// server sends it after a timeout, but has not raised its term.

const noRivals = "no two servers became candidates of one term"

// currentRequests loses a candidate's held requests of earlier terms, and returns the others.
func currentRequests(c *rig.Cluster, candidate, to *rig.Server) []*rig.Request {
	c.Lose(slices.DeleteFunc(c.Held(candidate, to), func(r *rig.Request) bool { return r.Term == candidate.Term })...)
	return c.Held(candidate, to)
}

// rivals makes a and b candidates of one term. Their requests to the voter, which has not
// started, are held. Their requests to each other get the given action.
func rivals(c *rig.Cluster, between rig.Action) (a, b, voter *rig.Server) {
	a, b, voter = c.Servers[0], c.Servers[1], c.Servers[2]
	c.Link(a, b, between, rig.Pass)
	c.Link(b, a, between, rig.Pass)
	c.Link(a, voter, rig.Hold, rig.Pass)
	c.Link(b, voter, rig.Hold, rig.Pass)
	c.Step("%v and %v start. No vote request arrives until both are candidates of one term.", a, b)
	c.Boot(a, b)
	initial := min(a.Term, b.Term) // some Rafts begin in term 1
	ask := func() bool {
		currentRequests(c, a, b)
		currentRequests(c, b, a)
		fromA, fromB := currentRequests(c, a, voter), currentRequests(c, b, voter)
		return len(fromA) > 0 && len(fromB) > 0 && a.Term == b.Term
	}
	c.Require(c.Within(timerLimit, ask), noRivals)
	if a.Term == initial {
		exchangePreVotes(c, a, b)
		c.Link(a, b, between, rig.Pass)
		c.Link(b, a, between, rig.Pass)
		c.Require(c.Within(timerLimit, func() bool { return ask() && a.Term > initial }), noRivals)
	}
	requireNoLeader(c, a, b)
	return a, b, voter
}

// exchangePreVotes has two servers grant each other's PreVote before either receives the reply.
func exchangePreVotes(c *rig.Cluster, a, b *rig.Server) {
	term := a.Term
	c.Lose(slices.Concat(c.Held(a, b), c.Held(b, a))...)
	c.Link(a, b, rig.Hold, rig.Hold)
	c.Link(b, a, rig.Hold, rig.Hold)
	both := func() bool { return len(c.Held(a, b)) > 0 && len(c.Held(b, a)) > 0 }
	if !c.Within(timerLimit, both) || a.Term != term || b.Term != term {
		return // the Raft has no PreVote: it had started its first election in Make
	}
	c.Release(slices.Concat(c.Held(a, b), c.Held(b, a))...)
	c.Sleep(instant)
	c.Release(slices.DeleteFunc(slices.Concat(c.Held(a, b), c.Held(b, a)), func(r *rig.Request) bool { return !r.Handled })...)
}

// wins releases a rival's requests to the voter, and waits until it leads.
func wins(c *rig.Cluster, candidate, voter *rig.Server, later rig.Action) {
	c.Link(candidate, voter, later, rig.Pass)
	c.Release(c.Held(candidate, voter)...)
	c.Require(c.Within(time.Second, func() bool { return candidate.Leads }), "the server that should lead was not elected")
}

// campaigns waits until an isolated server has sent vote requests in a new term. None of them
// arrives. If the server needs a PreVote, the helper starts and grants it.
func campaigns(c *rig.Cluster, s, helper *rig.Server) {
	term := s.Term
	raised := func() bool { return s.Term > term }
	if !c.Within(timerLimit/2, raised) {
		if !helper.Up() {
			c.Step("%v starts, and receives only the requests that %v sends before it raises its term.", helper, s)
			c.Boot(helper)
		}
		c.Link(s, helper, rig.Hold, rig.Pass)
		c.Within(timerLimit, func() bool {
			c.Release(slices.DeleteFunc(c.Held(s, helper), func(r *rig.Request) bool { return r.Term > term })...)
			return raised()
		})
		// A server that wins its old term here breaks no rule: it may repeat that vote request beside its PreVotes.
		c.Require(raised(), "a server that timed out did not raise its term")
		c.Link(s, helper, rig.Drop, rig.Drop)
		c.Lose(c.Held(s, helper)...)
	}
	c.Sleep(instant)
	requireNoLeader(c, s)
}

// voteRequest returns the request with which a candidate began its latest election.
func voteRequest(c *rig.Cluster, candidate, to *rig.Server) *rig.Request {
	requests := c.Requests(candidate, to)
	c.Require(len(requests) > 0, "no server started an election")
	term := requests[len(requests)-1].Term
	return requests[slices.IndexFunc(requests, func(r *rig.Request) bool { return r.Term == term })]
}

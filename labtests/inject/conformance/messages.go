package conformance

import (
	"slices"
	"strings"

	"pontoon.dev/inject/conformance/rig"
)

// The functions in this file pick out a request of a certain kind, by when it was sent and by its size.

func hasSnapshot(r *rig.Request) bool { return r.Size >= rig.SnapshotSize }

// firstMethod returns the RPC with which a server began its first election.
func firstMethod(c *rig.Cluster, from, to *rig.Server) string {
	requests := c.Requests(from, to)
	c.Require(len(requests) > 0, "no server started an election")
	return requests[0].Method()
}

// lastHeartbeat returns a leader's latest AppendEntries to a server. A leader may still be repeating its vote
// requests, and may have RPCs of its own that carry no term, so other requests are preferred to those.
func lastHeartbeat(c *rig.Cluster, leader, to *rig.Server) *rig.Request {
	first := firstMethod(c, leader, to)
	asksForVote := func(r *rig.Request) bool { return r.Method() == first || strings.Contains(r.Method(), "Vote") }
	requests := except(c.Requests(leader, to), func(r *rig.Request) bool { return !r.ByLeader || hasSnapshot(r) })
	c.Require(len(requests) > 0, noHeartbeat)
	for _, isUnlikely := range []func(*rig.Request) bool{asksForVote, lacksTerm} {
		if rest := except(requests, isUnlikely); len(rest) > 0 {
			requests = rest
		}
	}
	return requests[len(requests)-1]
}

// termOf prefers a request's own field to r.Term, which is too low if the sender's GetState was blocked.
func termOf(r *rig.Request) int {
	sent, _ := r.TermField()
	return max(sent, r.Term)
}

func lacksTerm(r *rig.Request) bool {
	_, known := r.TermField()
	return !known
}

func except(requests []*rig.Request, isExcluded func(*rig.Request) bool) []*rig.Request {
	return slices.DeleteFunc(slices.Clone(requests), isExcluded)
}

// heldSnapshot waits until a leader that has compacted its log sends its snapshot to a server. That request
// and all later ones are held. Some leaders first need replies, so after a while the smaller requests arrive.
func heldSnapshot(c *rig.Cluster, leader, to *rig.Server) *rig.Request {
	c.Link(leader, to, rig.Hold, rig.Pass)
	isHeld := func() bool { return slices.ContainsFunc(c.Held(leader, to), hasSnapshot) }
	if !c.Within(heartbeat, isHeld) {
		if !to.Up() {
			c.Boot(to)
		}
		c.Require(c.Within(commitLimit, func() bool {
			c.Release(slices.DeleteFunc(c.Held(leader, to), hasSnapshot)...)
			return isHeld()
		}), noSnapshot)
	}
	held := c.Held(leader, to)
	return held[slices.IndexFunc(held, hasSnapshot)]
}

// lostSnapshot is heldSnapshot, but that call and all later ones fail.
func lostSnapshot(c *rig.Cluster, leader, to *rig.Server) *rig.Request {
	r := heldSnapshot(c, leader, to)
	c.Link(leader, to, rig.Drop, rig.Drop)
	c.Lose(c.Held(leader, to)...)
	return r
}

// rpcKind is one of Raft's three RPCs.
type rpcKind string

const (
	requestVote     rpcKind = "vote request"
	appendEntries   rpcKind = "heartbeat"
	installSnapshot rpcKind = "snapshot"
)

// lostRequest returns a request of a leader's term that an unreachable server has not received.
func (kind rpcKind) lostRequest(c *rig.Cluster, leader, to *rig.Server) (r *rig.Request) {
	switch kind {
	case requestVote:
		r = voteRequest(c, leader, to)
	case appendEntries:
		r = lastHeartbeat(c, leader, to)
	case installSnapshot:
		c.Step("%v commits two commands.", leader)
		snapshot(c, commit(c, leader, 2, leader), leader)
		r = lostSnapshot(c, leader, to)
	}
	c.Require(leader.Leads && r.Term == leader.Term, leaderChanged)
	c.Require(carriesItsTerm(r), "a request did not carry its sender's term")
	return r
}

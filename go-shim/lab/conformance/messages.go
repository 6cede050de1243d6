package conformance

import (
	"slices"

	"pontoon.dev/go-shim/lab/conformance/rig"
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
// requests, so one with another method is preferred.
func lastHeartbeat(c *rig.Cluster, leader, to *rig.Server) *rig.Request {
	var latest *rig.Request
	requests := c.Requests(leader, to)
	for i := len(requests) - 1; i >= 0; i-- {
		switch r := requests[i]; {
		case !r.ByLeader || hasSnapshot(r):
		case r.Method() != firstMethod(c, leader, to):
			return r
		case latest == nil:
			latest = r
		}
	}
	c.Require(latest != nil, "the leader sent no heartbeat")
	return latest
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
		}), "no snapshot was sent")
	}
	held := c.Held(leader, to)
	return held[slices.IndexFunc(held, hasSnapshot)]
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
		r = heldSnapshot(c, leader, to)
		c.Link(leader, to, rig.Drop, rig.Drop)
		c.Lose(c.Held(leader, to)...)
	}
	c.Require(leader.Leads && r.Term == leader.Term, leaderChanged)
	return r
}

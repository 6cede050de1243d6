package conformance

import (
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

// These scenarios deliver each kind of reply with a lower, an equal and a higher term to each role.

var keepsLeading = &rig.Rule{ID: "keeps-leading", Source: "§5.1", Advice: true,
	Text: "A reply or a vote request makes a leader step down only if its term is higher than the leader's current term."}

var (
	electionReplies = []experiment{{"higher-term-vote-reply", stepsDownOnReply, 3, higherTermVoteReply}}
	logReplies      = []experiment{
		{"vote-reply-terms", lateReplies, 3, voteReplyTerms},
		{"append-reply-terms", lateReplies, 3, appendReplyTerms},
	}
	snapshotReplies = []experiment{
		{"snapshot-reply-terms", lateReplies, 3, snapshotReplyTerms},
		{"higher-term-snapshot-reply", stepsDownOnReply, 3, higherTermSnapshotReply},
	}
)

// delayedCalls are calls of one server to a peer that the network holds. A Raft that waits for each reply has
// few of them, so the last positions, which matter most, have the first claim.
type delayedCalls struct {
	c       *rig.Cluster
	s, peer *rig.Server
	calls   []*rig.Request
	terms   map[*rig.Request]int // of the replies
}

// enoughCalls is the number of calls that fill all positions of sweep.
const enoughCalls = 7

func delayCalls(c *rig.Cluster, s, peer *rig.Server, calls []*rig.Request) *delayedCalls {
	return &delayedCalls{c: c, s: s, peer: peer, calls: calls, terms: map[*rig.Request]int{}}
}

// answer has the peer handle a call in its current term, and holds the reply. It returns nil unless more
// than reserved calls are left.
func (d *delayedCalls) answer(reserved int) *rig.Request {
	if len(d.calls) <= reserved {
		return nil
	}
	r := d.calls[len(d.calls)-1]
	d.calls = d.calls[:len(d.calls)-1]
	d.c.Refresh(d.peer)
	d.terms[r] = max(d.peer.Term, termOf(r))
	d.c.Require(d.c.HoldReply(r), "a handler did not return")
	return r
}

// arrive delivers replies one after the other. The invariants check that the term does not fall.
func (d *delayedCalls) arrive(replies ...*rig.Request) {
	c, s := d.c, d.s
	for _, r := range replies {
		if r == nil {
			continue
		}
		before, led := s.Term, s.Leads
		c.Test("%v is in term %d when the reply to its request of term %d arrives, from %v in term %d.", s, before, termOf(r), d.peer, d.terms[r])
		c.Release(r)
		c.Sleep(instant)
		c.Refresh(s)
		if led && d.terms[r] <= before {
			checkStillLeads(c, s, before)
		}
		if !led && termOf(r) < before {
			c.Expect(!s.Leads, "%v became the leader of term %d, in which no server had received its vote request.", s, s.Term)
		}
	}
}

// checkStillLeads is for a leader that reaches a majority, and has just received a reply.
func checkStillLeads(c *rig.Cluster, s *rig.Server, term int) {
	c.Advise(keepsLeading, s.Leads || s.Term != term, "%v stopped leading after a delayed reply, but stayed in term %d.", s, term)
}

// sweep takes the sender, which leads, through all roles. It receives replies in each.
func (d *delayedCalls) sweep() {
	c, s := d.c, d.s
	oldAtLeader, oldAtCandidate, oldAtFollower := d.answer(1), d.answer(4), d.answer(4)
	c.Step("%v is isolated, and the others elect a leader.", s)
	leader, voters := settle(c, without(c.Servers, s)...)
	higher, lower, equal := d.answer(1), d.answer(1), d.answer(1)
	d.arrive(higher)

	c.Step("%v becomes a follower of %v, and applies a new command.", s, leader)
	c.Link(leader, s, rig.Pass, rig.Pass)
	commit(c, leader, 1, c.Servers...)
	d.arrive(oldAtFollower, equal)

	c.Step("%v is isolated, and times out.", s)
	c.IsolateAll()
	since := time.Now()
	requireTimeout(c, s, func() bool { return s.LastSent.After(since) })
	c.Refresh(s)
	d.arrive(oldAtCandidate, lower)

	c.Step("%v is elected again.", s)
	appoint(c, rig.Pass, s, voters[0], leader)
	c.Sleep(instant)
	d.arrive(oldAtLeader, d.answer(0))
	c.Assume(len(d.terms) > 0, noReply)
	expectAgreement(c, c.Servers...)
}

func voteReplyTerms(c *rig.Cluster) {
	s, peer, voter := c.Servers[0], c.Servers[1], c.Servers[2]
	c.Step("%v starts alone. Its vote requests to %v are delayed.", s, peer)
	c.Link(s, peer, rig.Hold, rig.Hold)
	c.Boot(s)
	c.Within(timerLimit/2, func() bool { return len(c.Held(s, peer)) >= enoughCalls })
	d := delayCalls(c, s, peer, c.Held(s, peer))
	c.Step("%v and %v start, and elect %v.", peer, voter, s)
	c.Boot(peer, voter)
	appoint(c, rig.Pass, s, voter)
	d.sweep()
}

func appendReplyTerms(c *rig.Cluster) {
	leader, followers := running(c, c.Servers...)
	c.Step("%v starts commands. Its requests to %v are delayed.", leader, followers[0])
	leaderReplyTerms(c, leader, followers[0], func(*rig.Request) bool { return true })
}

func snapshotReplyTerms(c *rig.Cluster) {
	running(c, c.Servers...)
	leader, follower := needsSnapshot(c)
	c.Step("%v starts commands. The snapshots that it sends to %v are delayed.", leader, follower)
	leaderReplyTerms(c, leader, follower, hasSnapshot)
}

// leaderReplyTerms collects the wanted requests of a leader. Copies of a heartbeat keep the peer in its term.
func leaderReplyTerms(c *rig.Cluster, leader, peer *rig.Server, isWanted func(*rig.Request) bool) {
	beat := lastHeartbeat(c, leader, peer)
	c.Link(leader, peer, rig.Hold, rig.Drop)
	start(c, leader, 2)
	for i := 0; i < enoughCalls && len(c.Held(leader, peer)) < enoughCalls; i++ {
		c.Repeat(beat)
		c.Sleep(heartbeat / 2)
		c.Lose(slices.DeleteFunc(c.Held(leader, peer), isWanted)...)
	}
	delayCalls(c, leader, peer, c.Held(leader, peer)).sweep()
}

// A Raft may ignore a reply that took long, so the next two scenarios do not delay theirs.

func higherTermVoteReply(c *rig.Cluster) {
	s, peer := c.Servers[0], c.Servers[1]
	c.Step("%v starts alone, and times out several times.", peer)
	c.Boot(peer)
	c.AppliesIf(campaignsIn(c, peer, peer.Term+4), needsTerms)
	term := peer.Term
	c.Test("%v starts. Its vote request reaches %v, which is in term %d, and the reply arrives.", s, peer, term)
	c.Link(s, peer, rig.Pass, rig.Pass)
	c.Boot(s)
	isHandled := func(r *rig.Request) bool { return r.Handled }
	requireTimeout(c, s, func() bool { return slices.ContainsFunc(c.Requests(s, peer), isHandled) })
	adopted := adoptsTerm(c, s, term)
	c.Expect(adopted, "%v stayed in term %d after a reply to its vote request from a server in term %d.", s, s.Term, term)
}

func higherTermSnapshotReply(c *rig.Cluster) {
	running(c, c.Servers...)
	s, peer := needsSnapshot(c)
	c.Step("%v is isolated, and the others elect a leader.", s)
	settle(c, without(c.Servers, s)...)
	c.AppliesIf(s.Leads, steppedDown)
	c.Test("The snapshot of %v reaches %v, which is in term %d, and the reply arrives.", s, peer, peer.Term)
	c.Link(s, peer, rig.Pass, rig.Pass)
	c.AppliesIf(exchanged(c, s, peer, hasSnapshot), noSnapshot)
	hasTerm := func(r *rig.Request) bool { return hasSnapshot(r) && r.MayBeAcknowledged() }
	if !slices.ContainsFunc(c.Requests(s, peer), hasTerm) {
		c.Step("That reply has no term, so the requests of %v reach %v too.", peer, s)
		c.Link(peer, s, rig.Pass, rig.Pass)
	}
	expectStepDown(c, s, installSnapshot)
}

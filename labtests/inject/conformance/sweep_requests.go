package conformance

import (
	"time"

	"pontoon.dev/inject/conformance/rig"
)

// These scenarios deliver each kind of request with a lower, an equal and a higher term to each role.

var comparesTerms = &rig.Rule{ID: "compares-terms", Source: "§5.1, Figures 2 and 13", Guide: "votes",
	Text: "In every role, a server rejects a request of a lower term, and keeps its vote in an equal term. " +
		"In a higher term it becomes a follower that has not voted."}

var (
	electionRequests = []experiment{
		{"vote-request-terms", comparesTerms, 5, requestVote.atNonLeaders},
		{"vote-request-terms-at-leader", comparesTerms, 3, requestVote.atLeader},
		{"rival-asks-leader", oneVote, 3, rivalAsksLeader},
		{"heartbeat-terms", comparesTerms, 5, appendEntries.atNonLeaders},
		{"heartbeat-terms-at-leader", comparesTerms, 3, appendEntries.atLeader},
	}
	snapshotRequests = []experiment{
		{"snapshot-terms", comparesTerms, 5, installSnapshot.atNonLeaders},
		{"snapshot-terms-at-leader", comparesTerms, 3, installSnapshot.atLeader},
	}
)

type role string

const (
	asFollower  role = "follower"
	asCandidate role = "candidate"
	asLeader    role = "leader"
)

// atNonLeaders collects the requests of two leaders to a server that is down. That server then starts empty for
// each position. It reaches no other server, so each position could have been its only start.
func (kind rpcKind) atNonLeaders(c *rig.Cluster) {
	s := c.Servers[0]
	first, others := elected(c, c.Servers[1:]...)
	olderVote := requestVote.lostRequest(c, first, s)
	older := kind.lostRequest(c, first, s)
	c.Wipe(s)
	c.Step("%v is isolated, and another leader is elected. The requests of both to %v are delayed.", first, s)
	second, _ := settle(c, others...)
	newerBeat := appendEntries.lostRequest(c, second, s)
	newer := kind.lostRequest(c, second, s)
	c.Require(newer.Term > older.Term, leaderChanged)
	c.IsolateAll()
	c.Crash(c.Servers...)

	for _, position := range []struct {
		role    role
		term    int // 0 is the lowest that the role can have
		request *rig.Request
	}{
		{asFollower, 0, newer},
		{asFollower, newer.Term, newer},
		{asFollower, newer.Term, older},
		{asCandidate, 0, newer},
		{asCandidate, older.Term, older},
		{asCandidate, older.Term + 1, older},
	} {
		c.NextRound()
		c.Wipe(s)
		c.Boot(s)
		if position.role == asFollower && position.term > 0 {
			c.Repeat(newerBeat)
			c.Refresh(s)
		}
		if position.role == asCandidate && !campaignsIn(c, s, position.term) {
			return // with PreVote, an isolated server is never a candidate
		}
		r, before := position.request, s.Term
		c.Test("%v starts empty. As a %s in term %d, it receives a %s of term %d.", s, position.role, before, kind, r.Term)
		kind.expectHandled(c, r, position.role)
		if position.role == asCandidate && before == olderVote.Term && r == older {
			granted, _ := c.Deliver(olderVote).Granted()
			c.Advise(keepsOwnVote, !granted, "%v had voted for itself in term %d. After a %s of that term, it also voted for %v.",
				s, before, kind, first)
		}
		if r.Term <= before {
			kind.checkTimer(c, r)
		}
	}
}

// campaignsIn waits until an isolated server has started an election in a term, or in a later one.
func campaignsIn(c *rig.Cluster, s *rig.Server, term int) bool {
	for {
		before := s.Term
		if !c.Within(timerLimit/2, func() bool { return s.Term > before }) {
			return false
		}
		if s.Term >= term {
			c.Sleep(instant)
			return true
		}
	}
}

// expectHandled delivers a request, and checks the receiver's term, role and vote.
func (kind rpcKind) expectHandled(c *rig.Cluster, r *rig.Request, as role) {
	s := r.To
	before, installed := s.Term, s.Installed
	granted, known := c.Deliver(r).Granted()
	known = known && kind == requestVote
	c.Sleep(2 * instant)
	c.Refresh(s)
	switch {
	case r.Term < before:
		c.Expect(!known || !granted, "%v granted its vote for term %d when it was in term %d.", s, r.Term, before)
		c.Expect(s.Installed == installed, "%v installed a snapshot of term %d when it was in term %d.", s, r.Term, before)
		if as == asLeader && s.Term == before {
			c.Expect(s.Leads, "%v stopped leading term %d after a %s of term %d.", s, before, kind, r.Term)
		}
	case r.Term == before:
		if known && as == asCandidate {
			c.Expect(!granted, "%v granted its vote for term %d, in which it was a candidate itself.", s, before)
		}
	case kind == requestVote && as != asCandidate && s.Term < r.Term:
		// §6 lets a server ignore candidates while it believes that there is a leader. The request may also be a PreVote.
		// A candidate has no such reason, so the sweep continues to that role.
	case kind == appendEntries && lacksTerm(r) && s.Term < r.Term:
		c.Require(false, "a request could not be recognized as a heartbeat")
	default:
		c.Expect(s.Term >= r.Term, "%v was still in term %d after a %s of term %d.", s, s.Term, kind, r.Term)
		c.Expect(!s.Leads, "%v was the leader after a %s of a higher term.", s, kind)
		if known && as == asCandidate {
			c.Expect(granted, "%v denied the first vote request of term %d, although its log was empty.", s, r.Term)
		}
	}
}

// repeatInterval is the time between the copies of a request. It is shorter than any election timeout.
const repeatInterval = 80 * time.Millisecond

// checkTimer keeps delivering a request. That should prevent elections if it is from the receiver's leader or
// is granted, and should not if its term is over.
func (kind rpcKind) checkTimer(c *rig.Cluster, r *rig.Request) {
	const longTimeout = time.Second
	s, term, since := r.To, r.To.Term, time.Now()
	isOutdated := r.Term < term
	timedOut, limit := func() bool { return s.Term > term }, longTimeout
	if isOutdated {
		timedOut, limit = func() bool { return s.LastSent.After(since) }, timerLimit
	}
	for time.Since(since) < limit && !timedOut() {
		granted, _ := c.Deliver(r).Granted()
		if kind == requestVote && !granted && !isOutdated {
			return
		}
		c.Within(repeatInterval, timedOut)
	}
	if isOutdated {
		c.Advise(timerResets, timedOut(), "%v started no election for %v while a %s of an earlier term kept arriving.", s, limit, kind)
	} else {
		c.Advise(timerRestarts, !timedOut(), "%v left term %d, although a %s of that term kept arriving every %v.", s, term, kind, repeatInterval)
	}
}

// atLeader delivers one request to a leader of a lower term, and again when that server leads a higher one.
func (kind rpcKind) atLeader(c *rig.Cluster) {
	s, leader, voter := replaced(c)
	c.AppliesIf(s.Leads, steppedDown)
	r := kind.lostRequest(c, leader, s)
	c.Refresh(s)
	c.AppliesIf(s.Leads && s.Term < r.Term, "the old leader stepped down before the request could arrive")
	c.Test("%v, the leader of term %d, receives a %s of term %d.", s, s.Term, kind, r.Term)
	kind.expectHandled(c, r, asLeader)

	c.Step("%v catches up, and is elected again.", s)
	c.Link(leader, s, rig.Pass, rig.Pass)
	c.Sleep(heartbeat)
	requireCatchUp(c, leader, s, func() bool { return s.Applied >= leader.Applied }, "a follower did not catch up")
	appoint(c, rig.Pass, s, voter)
	c.Test("%v, the leader of term %d, receives a copy of that %s.", s, s.Term, kind)
	kind.expectHandled(c, r, asLeader)
}

// rivalAsksLeader is the only request that a leader can receive in its own term. Its only finding is a second
// leader in that term.
func rivalAsksLeader(c *rig.Cluster) {
	winner, loser, voter := rivals(c, rig.Hold)
	c.Step("%v starts and elects %v.", voter, winner)
	c.Boot(voter)
	wins(c, winner, voter, rig.Pass)
	c.Require(loser.Term == winner.Term, "the second candidate timed out too early")
	requests := delayed(c, loser, winner)
	c.Test("%v, the leader of term %d, receives the vote request of %v for that term.", winner, winner.Term, loser)
	term := winner.Term
	c.Release(requests...)
	c.Sleep(2 * instant)
	c.Advise(keepsLeading, winner.Leads || winner.Term != term, "%v stopped leading after a vote request of its own term, %d.", winner, term)
}

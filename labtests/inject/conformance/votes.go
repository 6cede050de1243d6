package conformance

import (
	"time"

	"pontoon.dev/inject/conformance/rig"
)

var (
	oneVote = &rig.Rule{ID: "one-vote", Source: "§5.2", Guide: "votes",
		Text: "A server votes for at most one candidate in a term, and a candidate votes for itself."}
	currentVotes = &rig.Rule{ID: "current-votes", Source: "§5.1, §5.2", Guide: "votes",
		Text: "A vote counts only in the term in which it was requested."}
	upToDateOnly = &rig.Rule{ID: "up-to-date-only", Source: "§5.4.1", Guide: "votes",
		Text: "A server denies its vote if its own log ends in a later term than the candidate's, or in the same term and is longer."}
	upToDateWins = &rig.Rule{ID: "up-to-date-wins", Source: "§5.4.1", Guide: "votes",
		Text: "A server grants its vote if the candidate's log ends in a later term than its own, whatever the lengths, or in the same term and is at least as long."}
)

var voteScenarios = []experiment{
	{"split-vote", majorityElects, 3, splitVote},
	{"two-candidates", oneVote, 3, twoCandidates},
	{"candidates-ask-each-other", oneVote, 3, candidatesAskEachOther},
	{"vote-after-heartbeat", oneVote, 3, voteAfterHeartbeat},
	{"late-vote", currentVotes, 3, lateVote},
	{"late-vote-at-follower", currentVotes, 3, lateVoteAtFollower},
}

var restrictionScenarios = []experiment{
	{"candidate-shorter-log", upToDateOnly, 3, candidateShorterLog},
	{"candidate-older-log", upToDateOnly, 3, candidateOlderLog},
	{"candidate-equal-log", upToDateWins, 3, candidateEqualLog},
	{"candidate-longer-log", upToDateWins, 3, candidateLongerLog},
	{"candidate-newer-log", upToDateWins, 3, candidateNewerLog},
}

func splitVote(c *rig.Cluster) {
	a, b, voter := rivals(c, rig.Drop)
	c.Test("%v and %v are connected. %v stays down.", a, b, voter)
	c.Connect(a, b)
	c.Lose(append(c.Held(a, voter), c.Held(b, voter)...)...)
	expectElection(c, a, b)
}

// The next three scenarios expect only the invariant that a term has one leader.

func twoCandidates(c *rig.Cluster) {
	a, b, voter := rivals(c, rig.Drop)
	c.Test("%v starts, and receives the vote requests of both for term %d.", voter, a.Term)
	c.Boot(voter)
	for _, candidate := range []*rig.Server{a, b} {
		c.Link(candidate, voter, rig.VotesOnly, rig.Pass)
		c.Release(c.Held(candidate, voter)...)
	}
	c.Sleep(heartbeat)
	c.Require(a.Leads || b.Leads, "neither candidate was elected")
}

func candidatesAskEachOther(c *rig.Cluster) {
	a, b, _ := rivals(c, rig.Hold)
	c.Require(c.Within(instant, func() bool { return len(c.Held(a, b)) > 0 && len(c.Held(b, a)) > 0 }), "a candidate waited for one reply before its next request")
	c.Test("%v and %v receive each other's vote requests for term %d.", a, b, a.Term)
	c.Release(append(c.Held(a, b), c.Held(b, a)...)...)
	c.Sleep(heartbeat)
}

// secondVote lets a voter elect one rival, and after an interlude receive the other's request.
func secondVote(c *rig.Cluster, afterElection rig.Action, interlude func(leader, voter *rig.Server)) {
	first, second, voter := rivals(c, rig.Drop)
	term := second.Term
	c.Step("%v starts, and elects %v in term %d.", voter, first, term)
	c.Boot(voter)
	wins(c, first, voter, afterElection)
	interlude(first, voter)
	c.Require(second.Term == term, "the second candidate timed out too early")
	c.Step("%v receives the vote request of %v for term %d.", voter, second, term)
	c.Link(second, voter, rig.VotesOnly, rig.Pass)
	c.Release(c.Held(second, voter)...)
	c.Sleep(heartbeat)
}

func voteAfterHeartbeat(c *rig.Cluster) {
	secondVote(c, rig.Pass, func(leader, voter *rig.Server) {
		c.Test("%v receives a heartbeat of %v.", voter, leader)
		c.Within(heartbeat, func() bool {
			requests := c.Requests(leader, voter)
			last := requests[len(requests)-1]
			return last.ByLeader && last.Handled
		})
	})
}

// heldVote starts a candidate and a voter, and holds the vote. Both are isolated afterwards.
// It returns a term that is at least that of the vote.
func heldVote(c *rig.Cluster, candidate, voter *rig.Server) (term int) {
	c.Step("%v starts and asks %v for its vote. The reply is delayed.", candidate, voter)
	c.Link(candidate, voter, rig.Hold, rig.Hold)
	c.Boot(candidate)
	requireTimeout(c, candidate, func() bool { return len(c.Held(candidate, voter)) > 0 })
	if !voter.Up() {
		c.Boot(voter)
	}
	c.Link(candidate, voter, rig.Pass, rig.Hold)
	c.Release(c.Held(candidate, voter)...)
	c.Require(c.Within(time.Second, func() bool {
		if candidate.Term == 0 {
			c.Release(c.Held(candidate, voter)...) // the reply to a PreVote
		}
		return len(c.Held(candidate, voter)) > 0 && voter.Term == candidate.Term
	}), "no vote could be delayed")
	c.IsolateAll()
	c.Refresh(candidate, voter)
	requireNoLeader(c, candidate)
	return voter.Term
}

func expectVoteIgnored(c *rig.Cluster, candidate, voter *rig.Server, term int) {
	replies := delayed(c, candidate, voter)
	c.Test("%v is in term %d when the reply of term %d arrives.", candidate, candidate.Term, term)
	c.Release(replies...)
	c.Expect(!c.Within(heartbeat, func() bool { return candidate.Leads }),
		"%v became the leader of term %d, in which no server had received its vote request.", candidate, candidate.Term)
}

func lateVote(c *rig.Cluster) {
	candidate, voter := c.Servers[0], c.Servers[1]
	term := heldVote(c, candidate, voter)
	c.Step("%v is isolated and times out.", candidate)
	campaigns(c, candidate, c.Servers[2])
	c.Require(candidate.Term > term, "a server that timed out did not raise its term")
	expectVoteIgnored(c, candidate, voter, term)
}

func lateVoteAtFollower(c *rig.Cluster) {
	candidate, voter, ahead := c.Servers[0], c.Servers[1], c.Servers[2]
	c.Step("%v starts, and times out a few times in isolation.", ahead)
	c.Boot(ahead)
	for ahead.Term < 3 {
		campaigns(c, ahead, voter)
	}
	term := heldVote(c, candidate, voter)
	c.Step("%v receives a vote request of %v with a higher term.", candidate, ahead)
	requireCandidateAdopts(c, voteRequest(c, ahead, candidate), func() bool { return candidate.Term > term })
	expectVoteIgnored(c, candidate, voter, term)
}

// expectRejected expects that a candidate which lacks a committed entry is not elected.
func expectRejected(c *rig.Cluster, candidate, voter *rig.Server) {
	committed := voter.Applied
	c.Test("%v asks %v for its vote, and no other server can win.", candidate, voter)
	c.Expect(!favor(c, 6*time.Second, rig.VotesOnly, candidate, voter),
		"%v became the leader of term %d, although it never received the committed entry at index %d.", candidate, candidate.Term, committed)
}

func candidateShorterLog(c *rig.Cluster) {
	_, current, behind, _ := lagging(c, 1)
	expectRejected(c, behind, current)
}

func candidateOlderLog(c *rig.Cluster) {
	f := forked(c, 4, 1)
	expectRejected(c, f.deposed, f.voter)
}

// outdatedCandidateTerm covers the vote request that is denied although its term is higher.
func outdatedCandidateTerm(c *rig.Cluster) {
	_, current, behind, _ := lagging(c, 1)
	c.AppliesIf(getsFarAhead(c, behind, current), needsTerms)
	r := outdatedRequest(c, behind, current)
	c.Test("%v receives a vote request of %v, whose term is higher and whose log is shorter.", current, behind)
	c.Repeat(r)
	c.Expect(adoptsTerm(c, current, r.Term),
		"%v stayed in term %d after a vote request of %v with the higher term %d.", current, current.Term, behind, r.Term)
}

// getsFarAhead waits until an isolated candidate is so many terms ahead of a server that outdatedRequest can follow.
func getsFarAhead(c *rig.Cluster, candidate, s *rig.Server) bool {
	if !c.Within(timerLimit, func() bool { return candidate.Term > s.Term+2 }) {
		return false
	}
	c.Sleep(2 * memoryLimit)
	return true
}

// outdatedRequest returns the latest vote request of a candidate that is some terms ahead of a server. It first lets
// that server time out, because §6 allows it to ignore candidates while it believes that there is a leader.
func outdatedRequest(c *rig.Cluster, candidate, s *rig.Server) *rig.Request {
	c.Step("%v is isolated, and times out.", s)
	c.IsolateAll()
	c.Sleep(memoryLimit)
	c.AppliesIf(campaignsIn(c, s, 0), needsTerms)
	r := voteRequest(c, candidate, s)
	c.Require(r.Term > s.Term+1 && carriesItsTerm(r), "no vote request had a term that was high enough")
	return r
}

func candidateEqualLog(c *rig.Cluster) {
	leader, followers := running(c, c.Servers...)
	c.Test("%v is isolated. %s have equal logs.", leader, names(followers...))
	c.Connect(followers...)
	expectElection(c, followers...)
}

func candidateLongerLog(c *rig.Cluster) {
	_, current, behind, _ := lagging(c, 2)
	c.Test("Only %v and %v are connected. The log of %[1]v is longer.", current, behind)
	c.Connect(current, behind)
	expectElection(c, current, behind)
}

func candidateNewerLog(c *rig.Cluster) {
	f := forked(c, 4, 1)
	c.Test("Only %v and %v are connected. The log of %[1]v is shorter, but ends in a later term.", f.voter, f.deposed)
	c.Connect(f.voter, f.deposed)
	expectElection(c, f.voter, f.deposed)
}

package conformance

import (
	"time"

	"pontoon.dev/inject/conformance/rig"
)

var (
	persistsTerm = &rig.Rule{ID: "persists-term", Source: "Figure 2, persistent state",
		Text: "A server saves currentTerm before it sends or replies in that term, and restarts as a follower."}
	persistsVote = &rig.Rule{ID: "persists-vote", Source: "Figure 2, persistent state", Guide: "votes",
		Text: "A server saves votedFor before it grants a vote."}
	persistsLog = &rig.Rule{ID: "persists-log", Source: "Figure 2, persistent state",
		Text: "A server saves entries before it acknowledges or commits them, and applies its log again after a restart."}
)

var persistenceScenarios = []experiment{
	{"leader-restarts", persistsTerm, 3, leaderRestarts},
	{"term-from-heartbeat", persistsTerm, 3, termFromHeartbeat},
	{"term-from-denied-vote", persistsTerm, 3, termFromDeniedVote},
	{"voter-restarts", persistsVote, 3, voterRestarts},
	{"all-restart", persistsLog, 3, allRestart},
	{"follower-crashes-at-ack", persistsLog, 3, followerCrashesAtAck},
	{"leader-crashes-at-commit", persistsLog, 3, leaderCrashesAtCommit},
	{"crash-after-conflict", persistsLog, 3, crashAfterConflict},
}

// expectTermKept restarts a server in isolation.
func expectTermKept(c *rig.Cluster, s *rig.Server) {
	term := s.Term
	c.Test("%v is isolated, crashes in term %d, and restarts.", s, term)
	c.IsolateAll()
	c.Restart(s)
	c.Expect(s.Term >= term, "GetState on %v returned term %d before the crash, and term %d after it.", s, term, s.Term)
	c.Expect(!s.Leads, "GetState on %v reported that it is the leader right after the restart.", s)
}

func leaderRestarts(c *rig.Cluster) {
	leader, _ := elected(c, c.Servers...)
	expectTermKept(c, leader)
}

func termFromHeartbeat(c *rig.Cluster) {
	leader, _ := elected(c, c.Servers[:2]...)
	late, term := c.Servers[2], leader.Term
	c.Step("%v starts, and replies to heartbeats of %v in term %d.", late, leader, term)
	c.Link(leader, late, rig.Pass, rig.Pass)
	c.Boot(late)
	requireTerm(c, leader, late, func() bool { return late.Term == term }, "a follower did not adopt its leader's term")
	c.Require(heardFrom(c, leader, late) && late.Term == term, leaderChanged)
	expectTermKept(c, late)
}

func termFromDeniedVote(c *rig.Cluster) {
	_, current, behind, _ := lagging(c, 1)
	c.Require(getsFarAhead(c, behind, current), needsTerms)
	c.Step("%v denies its vote to %v, whose term is higher.", current, behind)
	c.IsolateAll()
	before := current.Term
	c.Repeat(voteRequest(c, behind, current))
	c.Refresh(current)
	if current.Term <= before+1 { // it may still believe in its leader
		r := outdatedRequest(c, behind, current)
		c.Step("%v receives another vote request of %v.", current, behind)
		requireCandidateAdopts(c, r, func() bool { return current.Term >= r.Term })
	}
	expectTermKept(c, current)
}

func voterRestarts(c *rig.Cluster) {
	secondVote(c, rig.VotesOnly, func(_, voter *rig.Server) {
		c.Test("%v crashes and restarts.", voter)
		c.Restart(voter)
	})
}

func allRestart(c *rig.Cluster) {
	leader, _ := running(c, c.Servers...)
	c.Step("%v commits two more commands.", leader)
	commit(c, leader, 2, c.Servers...)
	c.Test("All servers crash and restart twice, and are given a new command.")
	c.Restart(c.Servers...)
	c.Restart(c.Servers...)
	expectAgreement(c, c.Servers...)
}

// commitDespiteCrashes has the leader commit a command with a follower that crashes right after
// each reply, so that no later save can make up for a missing one.
func commitDespiteCrashes(c *rig.Cluster, leader, follower *rig.Server) {
	c.Test("%v starts a command and reaches only %v, which crashes and restarts right after each reply.", leader, follower)
	c.IsolateAll()
	c.Link(leader, follower, rig.Pass, rig.Pass)
	follower.CrashAtReply = func(*rig.Request) bool { return true }
	cmd := start(c, leader, 1)[0]
	for replies := 0; !leader.Has(cmd); replies++ {
		c.Require(replies < 50 && c.Within(time.Second, func() bool { return !follower.Up() || leader.Has(cmd) }), notApplied)
		if !follower.Up() {
			c.Within(instant, func() bool { return leader.Has(cmd) })
			c.Boot(follower)
		}
	}
	follower.CrashAtReply = nil
	if !follower.Up() { // it replied again while it started
		c.Boot(follower)
	}
	c.Step("%v has applied the command.", leader)
}

func followerCrashesAtAck(c *rig.Cluster) {
	leader, followers := running(c, c.Servers...)
	commitDespiteCrashes(c, leader, followers[0])
	expose(c, followers...)
}

func leaderCrashesAtCommit(c *rig.Cluster) {
	leader, followers := running(c, c.Servers...)
	c.Test("%v commits a command with %v, and crashes and restarts as soon as it has applied it.", leader, followers[0])
	c.Connect(leader, followers[0])
	commit(c, leader, 1, leader)
	c.IsolateAll()
	c.Restart(leader)
	expose(c, leader, followers[1])
}

func crashAfterConflict(c *rig.Cluster) {
	f := forked(c, 3, 0)
	commitDespiteCrashes(c, f.leader, f.deposed)
	expose(c, f.deposed, f.voter)
}

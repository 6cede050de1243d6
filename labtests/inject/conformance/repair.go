package conformance

import (
	"time"

	"pontoon.dev/inject/conformance/rig"
)

var (
	backsUp = &rig.Rule{ID: "backs-up", Source: "§5.3", Guide: "backing-up",
		Text: "A follower rejects entries that do not continue its log, and the leader backs up until the logs match."}
	replacesConflicts = &rig.Rule{ID: "replaces-conflicts", Source: "§5.3, Figure 2, AppendEntries 2 and 3", Guide: "backing-up",
		Text: "A follower compares the term at prevLogIndex. It deletes a conflicting entry and all that follow it."}
	rejectionKeepsLog = &rig.Rule{ID: "rejection-keeps-log", Source: "Figure 2, AppendEntries 2", Guide: "backing-up",
		Text: "A follower that rejects a request deletes no entry before prevLogIndex, because those may be committed."}
	verifiedOnly = &rig.Rule{ID: "verified-only", Source: "Figure 2, AppendEntries 5",
		Text: "A follower commits and acknowledges only up to the last entry that a request has verified, even if its log is longer."}
)

var repairScenarios = []experiment{
	{"short-follower", backsUp, 3, shortFollower},
	{"empty-follower", backsUp, 3, emptyFollower},
	{"follower-returns", backsUp, 3, followerReturns},
	{"deposed-leader-returns", replacesConflicts, 3, deposedLeaderReturns},
	{"longer-conflicting-log", replacesConflicts, 3, conflictingLog(5, 3)},
	{"shorter-conflicting-log", replacesConflicts, 3, conflictingLog(2, 5)},
	{"entries-after-conflict", replacesConflicts, 5, entriesAfterConflict},
	{"commit-beyond-request", verifiedOnly, 3, commitBeyondRequest},
	{"ack-beyond-request", verifiedOnly, 3, ackBeyondRequest},
	{"ack-of-heartbeat", verifiedOnly, 3, ackOfHeartbeat},
}

// repairs elects a leader that has never been in contact with a follower, and expects it to
// bring the follower up to date.
func repairs(c *rig.Cluster, leader, follower *rig.Server) {
	c.Step("%v is elected by %v.", leader, follower)
	appoint(c, rig.VotesOnly, leader, follower)
	c.Test("Only %v and %v are connected, and are given a new command.", leader, follower)
	expectAgreement(c, leader, follower)
}

func shortFollower(c *rig.Cluster) {
	_, current, behind, _ := lagging(c, 5)
	repairs(c, current, behind)
}

func emptyFollower(c *rig.Cluster) {
	leader, followers := running(c, c.Servers[:2]...)
	empty := c.Servers[2]
	c.Step("%v commits two more commands and is isolated. %v starts with an empty log.", leader, empty)
	commit(c, leader, 2, leader, followers[0])
	c.IsolateAll()
	c.Boot(empty)
	repairs(c, followers[0], empty)
}

func followerReturns(c *rig.Cluster) {
	_, _, behind, _ := lagging(c, 3)
	c.Sleep(2 * time.Second)
	c.Test("%v is connected again, in term %d, and the cluster is given a new command.", behind, behind.Term)
	expectAgreement(c, c.Servers...)
}

func deposedLeaderReturns(c *rig.Cluster) {
	f := forked(c, 4, 2)
	c.Test("The requests of %v reach %v. Then all servers are connected, and are given a new command.", f.leader, f.deposed)
	c.Link(f.leader, f.deposed, rig.Pass, rig.Pass)
	c.Sleep(2 * heartbeat)
	expectAgreement(c, c.Servers...)
}

func conflictingLog(stale, committed int) func(*rig.Cluster) {
	return func(c *rig.Cluster) {
		f := forked(c, stale, committed)
		repairs(c, f.voter, f.deposed)
	}
}

// entriesAfterConflict replaces the first stale entry. Then only the repaired server can win an
// election, and it commits the other stale entries if it has kept them.
//
//	deposed         1 1 1 1 1  →  1 2
//	leader, helper  1 2
//	two others      1
func entriesAfterConflict(c *rig.Cluster) {
	deposed, others := running(c, c.Servers...)
	c.IsolateAll()
	stale := start(c, deposed, 5)
	c.Step("%v is isolated, and has appended commands up to index %d that no other server has.", deposed, stale[4].Index)
	leader, others := settle(c, others...)
	helper := others[0]
	c.Test("%v leads term %d, and commits a command with %v and %v. It replaces the first stale entry.", leader, leader.Term, helper, deposed)
	c.Connect(leader, helper)
	c.Link(leader, deposed, rig.Pass, rig.Pass)
	commit(c, leader, 1, leader, deposed)
	requireUncommitted(c, stale...)
	expose(c, deposed, others[1], others[2])
	expectUncommitted(c, stale, "a conflict at an earlier index should have deleted it")
}

// rejectionAfterCommit has a follower reject a request at an entry that follows a committed one of the same term.
// Then it forms a majority with the two servers that lack the committed entry.
//
//	leader, helper  1 1 2
//	follower        1 1 1    the second entry is committed, but it may not know that
//	two others      1
func rejectionAfterCommit(c *rig.Cluster) {
	leader, followers := running(c, c.Servers...)
	helper, follower, others := followers[0], followers[1], followers[2:]
	voters := append([]*rig.Server{follower}, others...)

	c.Step("%v sends a command only to %v. Then it sends that and another only to %v, which commits the first.", leader, helper, follower)
	c.Connect(leader, helper)
	first := transmit(c, leader, 1, helper)[0]
	c.IsolateAll()
	start(c, leader, 1)
	c.Link(leader, follower, rig.Pass, rig.Pass)
	requireApplied(c, leader, first, leader)

	c.Step("%v is elected, and replaces the second command on %v. Then %[2]v is elected again.", helper, leader)
	appoint(c, rig.VotesOnly, helper, append([]*rig.Server{leader}, others...)...)
	c.Connect(helper, leader)
	transmit(c, helper, 1, leader)
	appoint(c, rig.VotesOnly, leader, voters...)

	c.Test("%v receives a request of %v that conflicts with its last entry. The reply is lost.", follower, leader)
	c.IsolateAll()
	c.Link(leader, follower, rig.Pass, rig.Drop)
	c.Require(heardFrom(c, leader, follower), noHeartbeat)
	expose(c, voters...)
}

// forkedAfterUncommitted is a fork whose last common entry the deposed leader has not committed.
// So a request without entries verifies something new for it, but not its stale entries.
//
//	deposed  1 1 1 1    its commit index is 1
//	leader   1 1 2 2
func forkedAfterUncommitted(c *rig.Cluster, committed int) fork {
	first, _, _ := unacknowledged(c, 1)
	return forkFrom(c, first, 2, committed)
}

func commitBeyondRequest(c *rig.Cluster) {
	f := forkedAfterUncommitted(c, 2)
	c.Sleep(heartbeat)
	c.Test("The requests of %v reach %v, with a commit index that covers its stale entries.", f.leader, f.deposed)
	c.Link(f.leader, f.deposed, rig.Pass, rig.Pass)
	requireCatchUp(c, f.leader, f.deposed, func() bool { return f.deposed.Applied >= f.leader.Applied }, "a follower did not catch up")
}

func ackBeyondRequest(c *rig.Cluster) {
	f := forkedAfterUncommitted(c, 0)
	c.Step("%v is isolated, and %v appends two commands.", f.voter, f.leader)
	c.IsolateAll()
	last := start(c, f.leader, 2)[1]
	c.Sleep(heartbeat)
	c.Test("%v reaches only %v, until it has committed those commands.", f.leader, f.deposed)
	c.Link(f.leader, f.deposed, rig.Pass, rig.Pass)
	requireApplied(c, f.leader, last, f.leader)
	expose(c, f.deposed, f.voter)
}

// ackOfHeartbeat delays the reply to a heartbeat until the leader has entries at the indexes of
// the follower's stale ones.
//
//	deposed  1 1 1 1
//	leader   1        →  1 2 2 2
func ackOfHeartbeat(c *rig.Cluster) {
	f := forked(c, 3, 0)
	c.Step("%v receives a heartbeat of %v. The reply is delayed.", f.deposed, f.leader)
	c.Link(f.leader, f.deposed, rig.Pass, rig.Hold)
	c.Require(heardFrom(c, f.leader, f.deposed), noHeartbeat)
	c.Sleep(instant) // the reply reaches the link
	c.Step("%v is isolated, and appends three commands.", f.leader)
	c.IsolateAll()
	unsent := start(c, f.leader, 3)
	c.Sleep(instant)
	requireUncommitted(c, unsent...)
	replies := delayed(c, f.leader, f.deposed)
	c.Test("The reply arrives.")
	c.Release(replies...)
	expectUncommitted(c, unsent, "no other server had received it")
}

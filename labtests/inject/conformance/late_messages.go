package conformance

import (
	"time"

	"pontoon.dev/inject/conformance/rig"
)

var (
	rejectsOldTerms = &rig.Rule{ID: "rejects-old-terms", Source: "§5.1, Figure 2, AppendEntries 1",
		Text: "A server rejects a request of an earlier term, and changes nothing."}
	keepsMatching = &rig.Rule{ID: "keeps-matching", Source: "§5.3, Figure 2, AppendEntries 3 and 5", Guide: "outdated-append",
		Text: "A follower truncates its log only at a conflict, and never lowers its commit index. An outdated request changes nothing."}
	lateReplies = &rig.Rule{ID: "late-replies", Source: "§5.3, Figure 2",
		Text: "A reply says something only about the entries of its request, and only in the term of its request."}
	resetsProgress = &rig.Rule{ID: "resets-progress", Source: "Figure 2, volatile state on leaders",
		Text: "A leader reinitializes nextIndex and matchIndex after each election."}
)

var lateMessageScenarios = []experiment{
	{"deposed-leader-sends", rejectsOldTerms, 3, deposedLeaderSends},
	{"outdated-append", keepsMatching, 3, outdatedAppend},
	{"outdated-append-uncommitted", keepsMatching, 5, outdatedAppendUncommitted},
	{"late-ack", lateReplies, 3, lateAck},
	{"late-rejections", lateReplies, 3, lateRejections},
	{"ack-of-earlier-term", resetsProgress, 5, ackOfEarlierTerm(rig.Pass, "")},
	{"late-ack-of-earlier-term", lateReplies, 5, ackOfEarlierTerm(rig.Hold, " The replies are delayed.")},
}

func deposedLeaderSends(c *rig.Cluster) {
	f := forked(c, 3, 1)
	c.Require(f.deposed.Leads, steppedDown)
	c.Test("The requests of %v, which still leads term %d, reach %v. The replies are lost.", f.deposed, f.deposed.Term, f.voter)
	c.IsolateAll()
	c.Link(f.deposed, f.voter, rig.Pass, rig.Drop)
	c.Assume(heardFrom(c, f.deposed, f.voter), noHeartbeat)
	c.Sleep(2 * heartbeat)
	expose(c, f.deposed, f.voter)
}

func outdatedAppend(c *rig.Cluster) {
	leader, current, behind, _ := lagging(c, 1)
	outdated := c.Requests(leader, current)
	c.Step("They commit two more commands.")
	commit(c, leader, 2, leader, current)
	c.Test("All servers are isolated. %v receives copies of the earlier requests of %v.", current, leader)
	c.IsolateAll()
	repeat(c, outdated)
	expose(c, current, behind)
}

// outdatedAppendUncommitted repeats a request before the follower knows that anything in it is
// committed. The leader then commits with the follower's earlier acknowledgement.
//
//	leader    1 1 1 1
//	follower  1 1 1 1    the outdated request ends at index 2
//	late      1 1 1 1
//	isolated  1
//	empty
func outdatedAppendUncommitted(c *rig.Cluster) {
	leader, followers := running(c, c.Servers[:3]...)
	follower, isolated, late, empty := followers[0], followers[1], c.Servers[3], c.Servers[4]
	c.Step("%v is isolated. %v replicates one command to %v, and then two more.", isolated, leader, follower)
	c.Connect(leader, follower)
	before := len(c.Requests(leader, follower))
	transmit(c, leader, 1, follower)
	outdated := c.Requests(leader, follower)[before:]
	last := transmit(c, leader, 2, follower)[1]

	c.Test("%v is isolated, and receives a copy of the request with the first of these commands.", follower)
	c.IsolateAll()
	repeat(c, outdated)

	c.Expose("%v starts. %v commits the commands, which three of five servers have acknowledged.", late, leader)
	c.Connect(leader, late)
	c.Boot(late)
	requireApplied(c, leader, last, leader)
	c.Boot(empty)
	expose(c, follower, isolated, empty)
}

func lateAck(c *rig.Cluster) {
	leader, followers := running(c, c.Servers...)
	follower := followers[0]
	c.Step("%v sends a command to %v only. The reply is delayed.", leader, follower)
	c.IsolateAll()
	c.Link(leader, follower, rig.Pass, rig.Hold)
	transmit(c, leader, 1, follower)
	c.Step("%v is isolated, and appends three more commands.", leader)
	c.IsolateAll()
	unsent := start(c, leader, 3)
	requireUncommitted(c, unsent...)
	replies := delayed(c, leader, follower)
	c.Test("The reply arrives.")
	c.Release(replies...)
	expectUncommitted(c, unsent, "no other server had received it")
}

func lateRejections(c *rig.Cluster) {
	_, leader, behind, _ := lagging(c, 3)
	c.Step("%v is elected by %v, and starts commands. The replies to its first requests are delayed.", leader, behind)
	appoint(c, rig.VotesOnly, leader, behind)
	c.Link(leader, behind, rig.Pass, rig.Hold)
	for range 3 {
		transmit(c, leader, 1, behind)
	}
	held := c.Held(leader, behind)
	c.Require(len(held) > 0, leaderChanged)
	c.Step("The last reply arrives, and %v catches up.", behind)
	c.Connect(leader, behind)
	c.Release(held[len(held)-1])
	commit(c, leader, 1, leader, behind)
	c.Assume(len(c.Held(leader, behind)) > 0, noReply)
	c.Test("The earlier replies arrive, and %v and %v are given a new command.", leader, behind)
	c.Release(c.Held(leader, behind)...)
	c.Sleep(heartbeat)
	expectAgreement(c, leader, behind)
}

// ackOfEarlierTerm lets a leader lose entries that one follower has acknowledged. In a later
// term it appends another entry at one of their indexes.
//
//	leader   1 1 1 1 1  →  1 2 3
//	witness  1 1 1 1 1
//	helper   1 2        →  1 2 3
func ackOfEarlierTerm(reply rig.Action, delayed string) func(*rig.Cluster) {
	return func(c *rig.Cluster) {
		leader, followers := running(c, c.Servers...)
		witness, majority := followers[0], followers[1:]
		c.Step("%v sends four commands to %v only.%s", leader, witness, delayed)
		c.IsolateAll()
		stale := start(c, leader, 4)
		c.Link(leader, witness, rig.Pass, reply)
		c.Sleep(heartbeat + instant)

		second, voters := settle(c, majority...)
		c.Step("%v is elected, and commits a command that replaces the commands of %v.", second, leader)
		c.Link(second, leader, rig.Pass, rig.Pass)
		commit(c, second, 1, second, leader, voters[0], voters[1])
		requireUncommitted(c, stale...)

		c.Step("%v is elected again.", leader)
		appoint(c, rig.Pass, leader, voters...)
		helper := voters[0]
		c.Test("%v reaches only %v, and starts a command.", leader, helper)
		c.Connect(leader, helper)
		commands := transmit(c, leader, 1, helper)
		if held := c.Held(leader, witness); len(held) > 0 {
			c.Sleep(100 * time.Millisecond)
			c.Step("The delayed replies of %v arrive.", witness)
			c.Release(held...)
		}
		expectUncommitted(c, commands, "at most two of five servers had received it")
	}
}

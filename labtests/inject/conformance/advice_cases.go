package conformance

import (
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

// The scenarios in this file cover further cases of the rules in advice.go.

// deniedRival keeps delivering a vote request that a follower must deny, because it has voted in that term.
func deniedRival(c *rig.Cluster) {
	first, second, voter := rivals(c, rig.Drop)
	r := voteRequest(c, second, voter)
	c.Step("%v starts, and elects %v in term %d.", voter, first, r.Term)
	c.Boot(voter)
	wins(c, first, voter, rig.VotesOnly)
	c.Require(voter.Term == r.Term, leaderChanged)
	c.Crash(first, second)
	c.Test("%v is isolated, but every %v it receives the vote request of %v for that term.", voter, repeatInterval, second)
	since := time.Now()
	hasCampaigned := func() bool { return voter.LastSent.After(since) }
	c.Eventually(func() bool {
		for time.Since(since) < timerLimit && !hasCampaigned() {
			granted, _ := c.Deliver(r).Granted()
			c.AppliesIf(!granted, "the second vote request was granted") // two-candidates tests that
			c.Within(repeatInterval, hasCampaigned)
		}
		return hasCampaigned()
	}, "%v kept denying a vote request of its own term, and started no election", voter)
}

// rejectedHeartbeats keeps delivering a request that an empty follower must reject, because of its prevLogIndex.
func rejectedHeartbeats(c *rig.Cluster) {
	_, leader, empty, _ := lagging(c, 1)
	c.Step("%v is elected by %v. Its heartbeats are delayed.", leader, empty)
	appoint(c, rig.VotesOnly, leader, empty)
	c.Sleep(heartbeat / 2)
	r := appendEntries.lostRequest(c, leader, empty)
	c.Crash(c.Servers...)
	c.Wipe(empty)
	c.Test("%v starts again with an empty log. It keeps receiving a request of %v that does not continue that log.", empty, leader)
	c.Boot(empty)
	c.Repeat(r)
	if !adoptsTerm(c, empty, r.Term) && !lacksTerm(r) {
		breaks(c, stepsDown, "%v stayed in term %d after a request of %v with the higher term %d.", empty, empty.Term, leader, r.Term)
	}
	c.AppliesIf(empty.Term == r.Term, "a request could not be recognized as a heartbeat")
	appendEntries.checkTimer(c, r)
}

func slowReplyToEntries(c *rig.Cluster) {
	const size = 1000
	leader, followers := running(c, c.Servers...)
	slow := followers[0]
	c.Test("The leader, %v, starts a command. The reply of %v is delayed for %v, and its requests are lost.", leader, slow, replyDelay)
	c.Connect(leader, followers[1])
	c.Link(leader, slow, rig.Pass, rig.Hold)
	c.StartLarge(leader, size)
	holdOnly(c, leader, slow, func(r *rig.Request) bool { return r.Size >= size })
	expectHeartbeat(c, leader, slow)
}

func slowReplyToSnapshot(c *rig.Cluster) {
	leader, _, slow, _ := compacted(c, 1)
	c.Test("%v starts with an empty log. Its reply to the snapshot of %v is delayed for %v, and its requests are lost.", slow, leader, replyDelay)
	c.Boot(slow)
	c.Link(leader, slow, rig.Pass, rig.Hold)
	holdOnly(c, leader, slow, hasSnapshot)
	expectHeartbeat(c, leader, slow)
}

// holdOnly releases the held replies of a follower, until the network holds the reply to a wanted request.
func holdOnly(c *rig.Cluster, leader, follower *rig.Server, isWanted func(*rig.Request) bool) {
	c.AppliesIf(c.Within(time.Second, func() bool {
		c.Release(except(c.Held(leader, follower), isWanted)...)
		return slices.ContainsFunc(c.Held(leader, follower), isWanted)
	}), noReply)
}

func longGap(c *rig.Cluster) {
	_, current, behind, _ := lagging(c, longRepair)
	expectQuickRepair(c, current, behind, "missing")
}

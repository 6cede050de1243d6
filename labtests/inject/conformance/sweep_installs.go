package conformance

import (
	"slices"

	"pontoon.dev/inject/conformance/rig"
)

// These scenarios deliver a snapshot that ends within entries which the follower has applied, or must discard.

var installSweeps = []experiment{
	{"delayed-installs", installsAnywhere, 3, delayedInstalls},
	{"conflicting-installs", installsAnywhere, 3, conflictingInstalls},
}

// delayedInstalls lets entries overtake the snapshots that cover them. It also works with a leader that sends a
// snapshot only after a rejection. The follower is down while it would otherwise time out.
func delayedInstalls(c *rig.Cluster) {
	leader, followers := running(c, c.Servers...)
	s := followers[0]
	c.Sleep(instant)
	c.Step("%v crashes, and %v commits four commands. Its entries and snapshots for %[1]v are delayed.", s, leader)
	c.Crash(s)
	c.Connect(leader, followers[1])
	before := len(c.Requests(leader, s))
	last := commit(c, leader, 4, leader)
	c.Sleep(heartbeat)
	appends := c.Requests(leader, s)[before:]
	indexes := []int{last - 2, last}
	var snapshots []*rig.Request
	for _, index := range indexes {
		snapshot(c, index, leader)
		snapshots = append(snapshots, lostSnapshot(c, leader, s))
		c.Crash(s)
	}

	c.Step("%v restarts, and receives the delayed entries.", s)
	c.Boot(s)
	for _, r := range appends {
		c.Repeat(r)
	}
	c.Within(heartbeat, func() bool { return s.Applied == last })
	c.AppliesIf(s.Applied > indexes[0], "the leader sent no committed entries to a follower that did not reply")
	for i, r := range snapshots {
		c.Require(s.Term == r.Term, leaderChanged)
		c.Test("%v has applied index %d, and receives the snapshot that was sent after Snapshot(%d).", s, s.Applied, indexes[i])
		c.Repeat(r)
		c.Sleep(2 * instant)
	}
	expectRecovery(c, s)
}

// conflictingInstalls lets a snapshot end at each of a deposed leader's stale entries, and right after them.
func conflictingInstalls(c *rig.Cluster) {
	const stale = 3
	running(c, c.Servers...)
	wasSent := false
	for committed := 1; committed <= stale+1; committed++ {
		c.NextRound()
		s, _ := currentLeader(c)
		f := forkFrom(c, s, stale, committed)
		index := f.leader.Applied
		snapshot(c, index, f.leader, f.voter)
		c.Test("The requests of %v reach %v, whose stale entries are at indexes %d to %d.", f.leader, s, f.stale[0].Index, f.stale[stale-1].Index)
		c.Link(f.leader, s, rig.Pass, rig.Pass)
		c.Within(2*heartbeat, func() bool { return s.Applied >= index })
		wasSent = wasSent || slices.ContainsFunc(c.Requests(f.leader, s), hasSnapshot)
		c.Assume(wasSent, noSnapshot)
		expectRecovery(c, s)
	}
}

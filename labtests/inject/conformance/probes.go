package conformance

import (
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

// Probes are scenarios that detect which parts of the lab the student has implemented, one for each
// part. Each looks for any sign of its part, such as a write to the persister. If it finds none,
// the part counts as not implemented. A crash while the probe exercises the part counts as a sign
// that the part is implemented.
var Probes = []*Scenario{
	{Name: "elections-written", Part: Elections, Servers: 3, Run: probeElections},
	{Name: "log-written", Part: Log, Servers: 3, Run: probeLog},
	{Name: "persistence-written", Part: Persistence, Servers: 3, Run: probePersistence},
	{Name: "snapshots-written", Part: Snapshots, Servers: 3, Run: probeSnapshots},
}

func probeElections(c *rig.Cluster) {
	c.Test("All servers start.")
	c.Boot(c.Servers...)
	active := func(s *rig.Server) bool { return !s.LastSent.IsZero() || s.Term > 1 }
	c.Expect(c.Within(timerLimit, func() bool { return slices.ContainsFunc(c.Servers, active) }), "no server sends a request")
}

func probeLog(c *rig.Cluster) {
	leader, _ := elected(c, c.Servers...)
	c.Test("%v starts two commands.", leader)
	first, second := c.Start(leader), c.Start(leader)
	applied := c.Within(time.Second, func() bool { return leader.Applied > 0 })
	c.Expect(applied || first.Index != second.Index, "Start returns the same index for each command, and nothing is applied")
}

func probePersistence(c *rig.Cluster) {
	c.RequirePersister()
	saved := func() bool {
		return slices.ContainsFunc(c.Servers, func(s *rig.Server) bool { return len(s.SavedState()) > 0 })
	}
	c.Connect(c.Servers...)
	c.Boot(c.Servers...)
	if c.Within(electionLimit, func() bool { return saved() || leaderOf(c.Servers...) != nil }); saved() {
		return
	}
	leader, _ := settle(c, c.Servers...)
	c.Start(leader)
	c.Expect(c.Within(time.Second, saved), "no server saves anything in its persister")
}

func probeSnapshots(c *rig.Cluster) {
	c.RequirePersister()
	leader, current, behind, last := lagging(c, 3)
	c.RequireSnapshots(leader)
	size := len(leader.SavedState())
	isCompacted := func() bool { return leader.SavedSnapshot() > 0 || len(leader.SavedState()) < size }
	c.Test("%v and %v take a snapshot, and %v is connected again.", leader, current, behind)
	for _, index := range []int{last, last - 1} { // a Raft may ignore a snapshot of its last applied index
		snapshot(c, index, leader, current)
		if c.Within(time.Second, isCompacted) {
			return
		}
	}
	agree(c, c.Servers...) // a Raft can fail at that for any reason, so it is no sign
	c.Expect(behind.Installed > 0 || isCompacted(), "Snapshot saves nothing, and no server installs a snapshot")
}

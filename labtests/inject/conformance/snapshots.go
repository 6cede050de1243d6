package conformance

import (
	"time"

	"pontoon.dev/inject/conformance/rig"
)

var (
	savesSnapshot = &rig.Rule{ID: "saves-snapshot", Source: "§7",
		Text: "Snapshot saves the service's data and discards the log up to its index. Later saves keep the snapshot."}
	continuesAfterSnapshot = &rig.Rule{ID: "continues-after-snapshot", Source: "§7", Guide: "snapshot-meets-append",
		Text: "Indexes, replication and applyCh continue as before when a part or all of the log is in a snapshot."}
	snapshotFromService = &rig.Rule{ID: "snapshot-from-service", Source: "the lab", Guide: "applych",
		Text: "The goroutine that reads applyCh may call Snapshot before it receives the next message."}
	votesWithSnapshot = &rig.Rule{ID: "votes-with-snapshot", Source: "§5.4.1, §7", Guide: "votes",
		Text: "If the whole log is in a snapshot, elections compare the snapshot's last index and term."}
	restartsFromSnapshot = &rig.Rule{ID: "restarts-from-snapshot", Source: "§7",
		Text: "A restarted server continues after its snapshot, and keeps it."}
	appendMeetsSnapshot = &rig.Rule{ID: "append-meets-snapshot", Source: "§7", Guide: "snapshot-meets-append",
		Text: "A follower handles a request whose prevLogIndex is within its snapshot, without losing entries or stalling."}
)

var snapshotScenarios = []experiment{
	{"snapshot-saved", savesSnapshot, 3, snapshotSaved},
	{"snapshot-of-prefix", continuesAfterSnapshot, 3, commandsAfterSnapshot(2)},
	{"snapshot-of-whole-log", continuesAfterSnapshot, 3, commandsAfterSnapshot(0)},
	{"snapshot-while-applying", snapshotFromService, 3, snapshotWhileApplying},
	{"election-after-snapshot", votesWithSnapshot, 3, electionAfterSnapshot},
	{"voter-with-snapshot", votesWithSnapshot, 3, voterWithSnapshot},
	{"restart-from-snapshot", restartsFromSnapshot, 3, restartFromSnapshot},
	{"append-within-snapshot", appendMeetsSnapshot, 3, appendWithinSnapshot},
	{"outdated-append-after-snapshot", appendMeetsSnapshot, 3, outdatedAppendAfterSnapshot},
}

// filled is running, with n more commands on all servers. last is their last index.
func filled(c *rig.Cluster, n int) (leader *rig.Server, followers []*rig.Server, last int) {
	leader, followers = running(c, c.Servers...)
	c.Step("All servers apply %d more commands.", n)
	return leader, followers, commit(c, leader, n, c.Servers...)
}

func snapshot(c *rig.Cluster, index int, servers ...*rig.Server) {
	c.Sleep(instant) // some Rafts raise lastApplied after the send, and ignore a Snapshot beyond it
	c.Step("Snapshot(%d) is called on %s.", index, names(servers...))
	c.Snapshot(index, servers...)
	c.Sleep(instant) // some Rafts finish it in another goroutine
}

func expectSaved(c *rig.Cluster, index int, servers ...*rig.Server) {
	for _, s := range servers {
		c.Expect(c.Within(time.Second, func() bool { return s.SavedSnapshot() >= index }),
			"The persister of %v has no snapshot that reaches index %d.", s, index)
	}
}

func snapshotSaved(c *rig.Cluster) {
	leader, _ := running(c, c.Servers...)
	c.Step("All servers apply eight commands of 1,000 bytes.")
	var last *rig.Command
	for range 8 {
		last = c.StartLarge(leader, 1000)
	}
	requireApplied(c, leader, last, c.Servers...)
	size := len(leader.SavedState())
	c.Test("The services take a snapshot.")
	snapshot(c, last.Index-1, c.Servers...)
	expectSaved(c, last.Index-1, c.Servers...)
	c.Expect(size == 0 || c.Within(time.Second, func() bool { return len(leader.SavedState()) < size }),
		"The Raft state of %v had %d bytes before the snapshot, and %d after it.", leader, size, len(leader.SavedState()))
	c.Step("All servers apply another command.")
	commit(c, leader, 1, c.Servers...)
	expectSaved(c, last.Index-1, c.Servers...)
}

func commandsAfterSnapshot(kept int) func(*rig.Cluster) {
	return func(c *rig.Cluster) {
		leader, _, last := filled(c, 4)
		term := leader.Term
		c.Test("Twice, the services take a snapshot and %v starts three commands.", leader)
		for range 2 {
			snapshot(c, last-kept, c.Servers...)
			for range 3 {
				cmd := start(c, leader, 1)[0]
				c.Require(leader.Term == term, leaderChanged)
				c.Expect(cmd.Index == last+1, "Start on %v returned index %d for the command after index %d.", leader, cmd.Index, last)
				expectApplied(c, leader, cmd, c.Servers...)
				last++
			}
		}
	}
}

func snapshotWhileApplying(c *rig.Cluster) {
	leader, _ := running(c, c.Servers...)
	c.Test("%v starts ten commands. Each service calls Snapshot after every third command that it receives.", leader)
	for _, s := range c.Servers {
		s.SnapshotEvery = 3
	}
	last := start(c, leader, 10)[9]
	if !applies(c, last, c.Servers...) {
		expectAgreement(c, c.Servers...)
	}
}

func electionAfterSnapshot(c *rig.Cluster) {
	leader, followers, last := filled(c, 3)
	snapshot(c, last, c.Servers...)
	c.Test("%v is isolated, and the others are given a new command.", leader)
	c.Connect(followers...)
	expectElection(c, followers...)
	expectAgreement(c, followers...)
}

func voterWithSnapshot(c *rig.Cluster) {
	_, current, behind, last := lagging(c, 3)
	snapshot(c, last, current)
	expectRejected(c, behind, current)
	c.Step("Only %v and %v are connected.", current, behind)
	c.Connect(current, behind)
	expectElection(c, current, behind)
}

// durableSnapshot is snapshot for a scenario that restarts the servers.
func durableSnapshot(c *rig.Cluster, index int, servers ...*rig.Server) {
	snapshot(c, index, servers...)
	requireSaved(c, index, servers...)
}

func restartFromSnapshot(c *rig.Cluster) {
	_, _, last := filled(c, 4)
	durableSnapshot(c, last-1, c.Servers...)
	c.Test("All servers crash and restart, and are given a new command.")
	c.Restart(c.Servers...)
	expectAgreement(c, c.Servers...)
	expectSaved(c, last-1, c.Servers...)
}

func appendWithinSnapshot(c *rig.Cluster) {
	leader, followers := running(c, c.Servers...)
	follower := followers[0]
	c.Step("%v commits four commands. %v receives its requests, but the replies are lost.", leader, follower)
	c.Link(leader, follower, rig.Pass, rig.Drop)
	last := commit(c, leader, 4, leader)
	c.Within(time.Second, func() bool { return follower.Applied == last })
	c.Test("%v has applied up to index %d, and its replies are still lost.", follower, follower.Applied)
	snapshot(c, follower.Applied, follower)
	c.Step("No further message is lost, and the cluster is given a new command.")
	expectAgreement(c, c.Servers...)
}

func outdatedAppendAfterSnapshot(c *rig.Cluster) {
	leader, current, behind, last := lagging(c, 3)
	outdated := c.Requests(leader, current)
	c.Step("They commit two more commands.")
	commit(c, leader, 2, leader, current)
	snapshot(c, last, current)
	c.Test("All servers are isolated. %v receives copies of the earlier requests of %v.", current, leader)
	c.IsolateAll()
	repeat(c, outdated)
	expose(c, current, behind)
}

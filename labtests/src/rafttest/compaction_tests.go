package rafttest

// Part D: log compaction.

import "math/rand"

// MAXLOGSIZE is the limit of a saved Raft state in bytes, given that the
// service takes a snapshot every SnapShotInterval commands.
const MAXLOGSIZE = 2000

// Snapshots runs commands past a server that is disconnected or crashed for some
// of the time, so that it needs a snapshot to catch up.
func Snapshots(disconnect bool, crash bool) func(c *Cluster) {
	return func(c *Cluster) {
		scenario := []phase{{name: "all servers agree", commit: random(1)}, {name: "one leads", elect: leaderA}}
		leader, follower := leaderA.plus(0), leaderA.plus(1)
		for cycle := 0; cycle < 10; cycle++ {
			scenario = append(scenario, fallBehind(follower, leader, disconnect, crash)...)
			scenario = append(scenario, fallBehind(leader, follower, disconnect, crash)...)
			scenario = append(scenario, fallBehind(follower, leader, disconnect, crash)...)
		}
		c.play(scenario)
	}
}

// fallBehind returns the phases in which the log is compacted while a server is absent.
func fallBehind(absent, present servers, disconnect, crash bool) []phase {
	phases := []phase{{
		name:  "the log grows and is compacted",
		offer: aboutAnInterval(), offerTo: present, commit: random(1), check: checkCompacted,
	}}
	if crash {
		phases = surround(phases,
			phase{name: "a server crashes", crash: absent},
			phase{name: "the server restarts and needs a snapshot", restart: absent})
	}
	if disconnect {
		phases = surround(phases,
			phase{name: "a server is isolated", disconnect: absent},
			phase{name: "the server returns and needs a snapshot", connect: absent})
	}
	if disconnect || crash {
		phases = append(phases, phase{name: "one leads", elect: leaderA})
	}
	return phases
}

// surround puts phases between a fault and its repair, and demands agreement after both.
func surround(phases []phase, fault, repair phase) []phase {
	fault.commit = random(1)
	repair.commit = random(1)
	return append(append([]phase{fault}, phases...), repair)
}

// aboutAnInterval varies the number of commands, so that phases and snapshots drift apart.
func aboutAnInterval() commands {
	some := random(0)
	some.count = func() int { return SnapShotInterval/2 + rand.Intn(SnapShotInterval) }
	return some
}

func checkCompacted(c *Cluster) {
	if size := c.LogSize(); size >= MAXLOGSIZE {
		c.Fatalf("a Raft state of %d bytes is too large; the limit is %d", size, MAXLOGSIZE)
	}
}

// crashAll crashes every server, and only then brings the first one back.
func (c *Cluster) crashAll() {
	c.forEach(c.Crash)
	c.forEach(c.Restart)
}

// SnapshotAllCrash: after all servers have crashed, the log goes on where it was.
func SnapshotAllCrash(c *Cluster) {
	round := phase{name: "all servers crash after some commands", commit: aboutAnInterval(), check: checkIndexSurvives}
	c.play([]phase{{name: "all servers agree", commit: random(1)}, round, round, round, round, round})
}

// checkIndexSurvives demands that indexes keep growing across a crash of all servers.
func checkIndexSurvives(c *Cluster) {
	before := c.One(rand.Int(), c.N, true)
	c.crashAll()
	after := c.One(rand.Int(), c.N, true)
	if after <= before {
		c.Fatalf("after the restart a command got index %d, before it %d", after, before)
	}
}

// SnapshotInit: a Raft that saves without its snapshot after one restart has lost
// it at the next.
func SnapshotInit(c *Cluster) {
	c.play([]phase{
		{name: "all servers take a snapshot", commit: random(SnapShotInterval + 2)},
		{name: "they restart and save again", crash: everyServer, restart: everyServer, commit: random(1)},
		{name: "they restart from that state", crash: everyServer, restart: everyServer, commit: random(1)},
	})
}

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
		c.step("all servers agree")
		c.commitRandom(1)
		leader, followers := c.findLeader()
		for round := 0; round < 30; round++ {
			absent, present := followers[0], leader
			if round%3 == 1 {
				absent, present = present, absent
			}
			c.compactWithout(absent, present, disconnect, crash)
			if disconnect || crash {
				leader, followers = c.findLeader()
			}
		}
	}
}

// compactWithout has the log compacted while a server is absent, and then brings that server back.
func (c *Cluster) compactWithout(absent, present int, disconnect, crash bool) {
	if disconnect {
		c.step("a server is isolated, and the others agree")
		c.isolate(absent)
		c.commitRandom(1)
	}
	if crash {
		c.step("a server crashes, and the others agree")
		c.crash(absent)
		c.commitRandom(1)
	}

	c.step("the log grows and is compacted")
	c.offerRandom(present, aboutAnInterval())
	c.commitRandom(1)
	c.checkCompacted()

	if crash {
		c.step("the crashed server restarts, and may need a snapshot")
		c.restart(absent)
		c.commitRandom(1)
	}
	if disconnect {
		c.step("the isolated server returns, and may need a snapshot")
		c.reconnect(absent)
		c.commitRandom(1)
	}
}

// aboutAnInterval returns a varying number of commands, so that rounds and snapshots drift apart.
func aboutAnInterval() int { return SnapShotInterval/2 + rand.Intn(SnapShotInterval) }

func (c *Cluster) checkCompacted() {
	c.t.Helper()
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
	c.step("all servers agree")
	c.commitRandom(1)
	for round := 0; round < 5; round++ {
		c.step("the log grows and is compacted")
		c.commitRandom(aboutAnInterval())
		before := c.commit(rand.Int())

		c.step("all servers crash and restart, and the indexes keep growing")
		c.crashAll()
		after := c.commit(rand.Int())
		if after <= before {
			c.Fatalf("after the restart a command got index %d, before it %d", after, before)
		}
	}
}

// SnapshotInit: a Raft that saves without its snapshot after one restart has lost
// it at the next.
func SnapshotInit(c *Cluster) {
	c.step("all servers commit enough commands for a snapshot")
	c.commitRandom(SnapShotInterval + 2)

	c.step("all servers restart from the snapshot, and save their state again")
	c.crashAll()
	c.commitRandom(1)

	c.step("all servers restart from that state")
	c.crashAll()
	c.commitRandom(1)
}

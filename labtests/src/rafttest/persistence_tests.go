package rafttest

// Part C: persistence.

import (
	"math/rand"
	"time"
)

// Persist1: servers restart, all of them and one by one.
func Persist1(c *Cluster) {
	c.step("all servers agree")
	c.commit(11)

	c.step("all servers restart")
	c.RestartAll()
	c.commit(12)
	leader, _ := c.findLeader()

	c.step("the leader restarts")
	c.takeAway(leader)
	c.restart(leader)
	c.commit(13)
	leader, _ = c.findLeader()

	c.step("the others commit a command without the leader")
	c.takeAway(leader)
	c.commit(14)

	c.step("that leader restarts and catches up")
	c.restart(leader)
	c.wait(4, c.N, -1)
	_, followers := c.findLeader()

	c.step("a follower misses a command")
	c.takeAway(followers[0])
	c.commit(15)

	c.step("the follower restarts and catches up")
	c.restart(followers[0])
	c.commit(16)
}

// Persist2: a majority goes away, and those that were away before restart.
func Persist2(c *Cluster) {
	for _, command := range []int{11, 14, 17, 20, 23} {
		c.step("all servers agree")
		c.commit(command)
		leader, followers := c.findLeader()
		stale, current := followers[:2], followers[2:]

		c.step("two followers miss a command")
		c.takeAway(stale...)
		c.commit(command + 1)

		c.step("those two restart alone, and then a server that has the command joins them")
		c.takeAway(leader, current[0], current[1])
		c.restart(stale...)
		time.Sleep(ElectionTimeout)
		c.restart(current[0])
		c.commit(command + 2)

		c.bringBack(current[1], leader)
	}
	c.step("all servers agree at the end")
	c.commit(1000)
}

// Persist3: a leader restarts into the company of a server that has missed something.
func Persist3(c *Cluster) {
	c.step("all servers agree")
	c.commit(101)
	leader, followers := c.findLeader()
	current, stale := followers[0], followers[1]

	c.step("a follower misses a command")
	c.isolate(stale)
	c.commit(102)

	c.step("the others crash, and the leader restarts beside that follower")
	c.crash(leader, current)
	c.reconnect(stale)
	c.restart(leader)
	c.commit(103)

	c.step("the other follower restarts")
	c.restart(current)
	c.commit(104)
}

const figure8Rounds = 1000

// Figure8: the situation of the Raft paper's Figure 8, from random leader crashes.
// An entry of an earlier term is not committed for being on a majority.
func Figure8(c *Cluster) {
	c.step("a first command is committed")
	c.One(rand.Int(), 1, true)

	c.step("leaders crash soon after they accept a command")
	crashes := c.crashes()
	for round := 1; round <= figure8Rounds; round++ {
		leader, found := c.offerToAll(rand.Int).last(crashes.isUnaffected)
		time.Sleep(timeToReplicate())
		if found {
			crashes.begin(leader.server)
		}
		c.recoverOneIfNoMajority(crashes)
	}

	c.step("the crashed servers restart, and all servers agree")
	c.forEach(crashes.end)
	c.commitRandom(1)
}

// timeToReplicate is how long a leader is left alone: mostly too short to commit, and sometimes enough for an election.
func timeToReplicate() time.Duration {
	if (10 * percent).occurs() {
		return below(ElectionTimeout / 2)
	}
	return below(13 * time.Millisecond)
}

// recoverOneIfNoMajority ends the outage of a random server, which may be one that has none.
func (c *Cluster) recoverOneIfNoMajority(o outage) {
	if c.countOnline() <= c.N/2 {
		o.end(rand.Intn(c.N))
	}
}

// UnreliableAgree: commands are committed although messages are lost.
func UnreliableAgree(c *Cluster) {
	const waves, backgroundPerWave = 49, 4
	var background clients
	for wave := 1; wave <= waves; wave++ {
		base := 100 * wave
		background.start(backgroundPerWave, func(k int) { c.One(base+k, 1, true) })
		c.One(wave, 1, true)
	}
	c.SetReliable(true)
	background.Wait()
	c.One(100, c.N, true)
}

// Figure8Unreliable is Figure8 with messages that are lost, late and out of order
// instead of crashes.
func Figure8Unreliable(c *Cluster) {
	const roundsBeforeReordering = 200
	smallCommand := func() int { return rand.Int() % 10000 }

	c.step("a first command is committed")
	c.One(smallCommand(), 1, true)

	c.step("leaders are isolated soon after they accept a command")
	partitions := c.partitions()
	for round := 1; round <= figure8Rounds; round++ {
		leader, found := c.offerToAll(smallCommand).last(partitions.isUnaffected)
		time.Sleep(timeToReplicate())
		if found && (50 * percent).occurs() {
			partitions.begin(leader.server)
		}
		c.recoverOneIfNoMajority(partitions)
		if round == roundsBeforeReordering {
			c.SetLongReordering(true)
		}
	}

	c.step("all servers are connected and agree, although messages are still lost and delayed")
	c.forEach(partitions.end)
	c.commit(smallCommand())
}

// Churn: clients go on while servers come and go, and what they saw committed
// stays.
func Churn(c *Cluster) {
	load := c.startLoad(3)
	defer load.stop()

	crashes := c.crashes()
	revive := func(server int) {
		crashes.end(server)
		c.Connect(server)
	}
	// A round is mostly long enough to elect a leader, but too short to settle.
	c.randomFaults(20, ElectionTimeout*7/10, []randomFault{
		{20 * percent, c.Disconnect},
		{50 * percent, revive},
		{20 * percent, crashes.begin},
	})

	time.Sleep(ElectionTimeout)
	c.SetReliable(true)
	c.forEach(revive)
	promised := load.finish()

	time.Sleep(ElectionTimeout)
	c.checkContains(c.One(rand.Int(), c.N, true), promised)
}

// checkContains demands that all servers apply the log up to an index, and that it has these commands.
func (c *Cluster) checkContains(last int, commands []int) {
	kept := map[int]bool{}
	for index := 1; index <= last; index++ {
		command, ok := c.wait(index, c.N, -1).(int)
		if !ok {
			c.Fatalf("the command at index %d is no int", index)
		}
		kept[command] = true
	}
	for _, command := range commands {
		if !kept[command] {
			c.Fatalf("command %d was committed and is lost", command)
		}
	}
}

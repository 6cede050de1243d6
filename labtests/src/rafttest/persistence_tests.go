package rafttest

// Part C: persistence.

import (
	"math/rand"
	"time"
)

// Persist1: servers restart, all of them and one by one.
func Persist1(c *Cluster) {
	leader, follower := leaderA.plus(0), leaderA.plus(1)
	c.play([]phase{
		{name: "all servers agree", commit: values(11)},
		{name: "all servers restart", restartAll: true, commit: values(12)},
		{name: "the leader restarts", elect: leaderA, leave: leader, restart: leader, commit: values(13)},
		{name: "the leader misses a command", elect: leaderA, leave: leader, commit: values(14)},
		{name: "it restarts and catches up", restart: leader, check: func(c *Cluster) { c.wait(4, c.N, -1) }},
		{name: "a follower misses a command", elect: leaderA, leave: follower, commit: values(15)},
		{name: "the follower restarts", restart: follower, commit: values(16)},
	})
}

// Persist2: a majority goes away, and those that were away before restart.
func Persist2(c *Cluster) {
	stale := leaderA.plus(1, 2)
	var scenario []phase
	for _, base := range []int{11, 14, 17, 20, 23} {
		scenario = append(scenario, []phase{
			{name: "all servers agree", commit: values(base)},
			{name: "two followers miss a command", elect: leaderA, leave: stale, commit: values(base + 1)},
			{name: "they restart alone", leave: leaderA.plus(0, 3, 4), restart: stale, pause: ElectionTimeout},
			{name: "a server with that command restarts", restart: leaderA.plus(3), commit: values(base + 2)},
			{name: "the last two return", rejoin: leaderA.plus(4, 0)},
		}...)
	}
	c.play(append(scenario, phase{name: "all servers agree", commit: values(1000)}))
}

// Persist3: a leader restarts into the company of a server that has missed something.
func Persist3(c *Cluster) {
	leader, current, stale := leaderA.plus(0), leaderA.plus(1), leaderA.plus(2)
	c.play([]phase{
		{name: "all servers agree", commit: values(101)},
		{name: "a follower misses a command", elect: leaderA, disconnect: stale, commit: values(102)},
		{name: "the others crash, and the leader restarts beside that follower",
			crash: leader.and(current), connect: stale, restart: leader, commit: values(103)},
		{name: "the other follower restarts", restart: current, commit: values(104)},
	})
}

// A leaderHunt takes leaders away before they can commit, again and again. Afterwards all servers
// must agree, on the network as it is then.
type leaderHunt struct {
	outage      outage // what happens to a leader
	strikes     chance // that it happens in a round
	command     func() int
	reorderFrom int // the round from which replies are delayed for long; 0 means never
}

func (h leaderHunt) run(c *Cluster) {
	const rounds = 1000
	c.One(h.command(), 1, true)
	for round := 1; round <= rounds; round++ {
		h.round(c)
		if round == h.reorderFrom {
			c.SetLongReordering(true)
		}
	}
	c.forEach(h.outage.end)
	c.One(h.command(), c.N, true)
}

func (h leaderHunt) round(c *Cluster) {
	target, found := c.offerToAll(h.command).last(h.outage.spares)
	time.Sleep(reign())
	if found && h.strikes.occurs() {
		h.outage.begin(target.server)
	}
	if c.countOnline() <= c.N/2 {
		h.outage.end(rand.Intn(c.N))
	}
}

// reign is how long a leader is left alone: mostly too short to commit, and sometimes enough for an election.
func reign() time.Duration {
	if chance(100).occurs() {
		return below(ElectionTimeout / 2)
	}
	return below(13 * time.Millisecond)
}

// Figure8: the situation of the Raft paper's Figure 8, from random leader crashes.
// An entry of an earlier term is not committed for being on a majority.
func Figure8(c *Cluster) {
	leaderHunt{outage: c.crashes(), command: rand.Int, strikes: always}.run(c)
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
	const distinctCommands = 10000
	leaderHunt{
		outage:      c.partitions(),
		command:     func() int { return rand.Int() % distinctCommands },
		strikes:     500,
		reorderFrom: 200,
	}.run(c)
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
	c.randomFaults(20, ElectionTimeout*7/10, []randomFault{{200, c.Disconnect}, {500, revive}, {200, crashes.begin}})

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

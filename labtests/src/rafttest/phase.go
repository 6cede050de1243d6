package rafttest

import (
	"math/rand"
	"time"
)

// A phase is one stage of a fixed scenario. Its fields take effect in the order in which they are
// declared here, and one that is not set is skipped.
type phase struct {
	name string // printed if the test fails in this phase

	// elect demands one leader, and gives it this role for the rest of the scenario.
	elect role

	// These servers get the Harness methods Disconnect, Leave, Crash, Connect, Restart and Return.
	disconnect, leave, crash servers
	connect, restart, rejoin servers
	restartAll               bool

	// offer is passed to Start on the servers offerTo, without waiting for agreement. If acceptAt is set,
	// Start must return one of these indexes.
	offer    commands
	offerTo  servers
	acceptAt []int

	pause time.Duration

	// commit must be applied by every server that is up and connected. With firstTry, no command is
	// submitted twice.
	commit   commands
	firstTry bool

	check func(c *Cluster)
}

// A role names a server that was found as the leader.
type role int

const (
	leaderA role = iota + 1
	leaderB
)

// A cast says which of n servers has which role.
type cast struct {
	n       int
	leaders [leaderB + 1]int
}

// servers selects servers when a phase runs.
type servers func(cast) []int

// plus selects the servers at these distances from a leader. Distance 0 is the leader itself.
func (r role) plus(distances ...int) servers {
	return func(c cast) (ids []int) {
		for _, distance := range distances {
			ids = append(ids, (c.leaders[r]+distance)%c.n)
		}
		return ids
	}
}

func everyServer(c cast) []int {
	ids := make([]int, c.n)
	for i := range ids {
		ids[i] = i
	}
	return ids
}

func (s servers) and(more servers) servers {
	return func(c cast) []int { return append(s(c), more(c)...) }
}

// firstOtherThan selects one of at least two servers.
func (s servers) firstOtherThan(r role) servers {
	return func(c cast) []int {
		ids := s(c)
		if ids[0] == c.leaders[r] {
			return ids[1:2]
		}
		return ids[:1]
	}
}

func (s servers) in(c cast) []int {
	if s == nil {
		return nil
	}
	return s(c)
}

// commands produces commands when a phase runs.
type commands struct {
	count func() int
	nth   func(i int) int
}

func values(list ...int) commands {
	return commands{count: func() int { return len(list) }, nth: func(i int) int { return list[i] }}
}

func random(n int) commands {
	return commands{count: func() int { return n }, nth: func(int) int { return rand.Int() }}
}

func (cs commands) size() int {
	if cs.count == nil {
		return 0
	}
	return cs.count()
}

// play runs a scenario.
func (c *Cluster) play(scenario []phase) {
	c.t.Helper()
	at := 0
	defer func() {
		if at < len(scenario) && c.t.Failed() {
			c.t.Logf("in phase %d of %d: %s", at+1, len(scenario), scenario[at].name)
		}
	}()
	roles := cast{n: c.N}
	for ; at < len(scenario); at++ {
		p := &scenario[at]
		if p.elect != 0 {
			roles.leaders[p.elect] = c.CheckOneLeader()
		}
		p.injectFaults(c, roles)
		p.offerCommands(c, roles)
		if p.pause > 0 {
			time.Sleep(p.pause)
		}
		for i, n := 0, p.commit.size(); i < n; i++ {
			c.One(p.commit.nth(i), c.countOnline(), !p.firstTry)
		}
		if p.check != nil {
			p.check(c)
		}
	}
}

func (p *phase) injectFaults(c *Cluster, roles cast) {
	for _, change := range []struct {
		of    servers
		apply func(server int)
	}{
		{p.disconnect, c.Disconnect}, {p.leave, c.Leave}, {p.crash, c.Crash},
		{p.connect, c.Connect}, {p.restart, c.Restart}, {p.rejoin, c.Return},
	} {
		for _, server := range change.of.in(roles) {
			change.apply(server)
		}
	}
	if p.restartAll {
		c.RestartAll()
	}
}

func (p *phase) offerCommands(c *Cluster, roles cast) {
	c.t.Helper()
	for _, server := range p.offerTo.in(roles) {
		for i, n := 0, p.offer.size(); i < n; i++ {
			if p.acceptAt == nil {
				c.Raft(server).Start(p.offer.nth(i))
			} else {
				c.mustStart(server, p.offer.nth(i), p.acceptAt...)
			}
		}
	}
}

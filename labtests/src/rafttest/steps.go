package rafttest

// The steps from which the tests are written.

import "math/rand"

// step labels the statements that follow it. A failure prints the latest label.
func (c *Cluster) step(label string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.label = label
}

// Fatalf fails the test through its harness, and then names the step that failed.
func (c *Cluster) Fatalf(format string, args ...interface{}) {
	c.t.Helper()
	defer c.logStep() // the harness ends the goroutine
	c.Harness.Fatalf(format, args...)
}

func (c *Cluster) logStep() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.label != "" {
		c.t.Logf("in step: %s", c.label)
	}
}

// findLeader waits for one leader. It also returns all other servers, connected or not, starting with the next ID.
func (c *Cluster) findLeader() (leader int, others []int) {
	c.t.Helper()
	leader = c.CheckOneLeader()
	for distance := 1; distance < c.N; distance++ {
		others = append(others, (leader+distance)%c.N)
	}
	return leader, others
}

func (c *Cluster) isolate(servers ...int)   { each(servers, c.Disconnect) }
func (c *Cluster) reconnect(servers ...int) { each(servers, c.Connect) }
func (c *Cluster) crash(servers ...int)     { each(servers, c.Crash) }
func (c *Cluster) restart(servers ...int)   { each(servers, c.Restart) }

// takeAway isolates servers until 2024, and crashes them since 2025. bringBack undoes it.
func (c *Cluster) takeAway(servers ...int)  { each(servers, c.Leave) }
func (c *Cluster) bringBack(servers ...int) { each(servers, c.Return) }

func each(servers []int, do func(server int)) {
	for _, server := range servers {
		do(server)
	}
}

// commit demands that every server that is up and connected applies a command. It may submit the command again.
func (c *Cluster) commit(command int) (index int) {
	c.t.Helper()
	return c.One(command, c.countOnline(), true)
}

// commitFirstTry is like commit, but submits each command only once.
func (c *Cluster) commitFirstTry(commands ...int) {
	c.t.Helper()
	for _, command := range commands {
		c.One(command, c.countOnline(), false)
	}
}

// commitRandom commits n random commands, one after the other.
func (c *Cluster) commitRandom(n int) {
	c.t.Helper()
	for i := 0; i < n; i++ {
		c.commit(rand.Int())
	}
}

// offer passes commands to a server's Start, and ignores the results.
func (c *Cluster) offer(server int, commands ...int) {
	for _, command := range commands {
		c.Raft(server).Start(command)
	}
}

// offerRandom offers n random commands.
func (c *Cluster) offerRandom(server, n int) {
	for i := 0; i < n; i++ {
		c.offer(server, rand.Int())
	}
}

package rafttest

// Part A: leader election. Server numbers are modulo the number of servers
// throughout.

import (
	"fmt"
	"math/rand"
	"time"
)

// InitialElection: a leader is elected, and nothing changes while nothing happens.
func InitialElection(c *Cluster) {
	c.CheckOneLeader()

	// Followers may learn of the election a little later.
	time.Sleep(50 * time.Millisecond)
	term1 := c.CheckTerms()
	if term1 < 1 {
		c.Fatalf("the term is %d; an election makes it at least 1", term1)
	}

	// Nothing happens, so nothing should change.
	time.Sleep(2 * ElectionTimeout)
	if term2 := c.CheckTerms(); term1 != term2 {
		fmt.Printf("warning: the term went from %d to %d without a failure\n", term1, term2)
	}
	c.CheckOneLeader()
}

// ReElection: leaders lose the network, and the others elect another while they have a majority.
func ReElection(c *Cluster) {
	c.step("the servers elect a first leader")
	first, _ := c.findLeader()

	c.step("the leader is isolated, and the others elect a new one")
	c.isolate(first)
	c.CheckOneLeader()

	c.step("the first leader returns, and one server leads")
	c.reconnect(first)
	current, others := c.findLeader()

	c.step("one server alone elects no leader")
	c.isolate(current, others[0])
	time.Sleep(2 * ElectionTimeout)
	c.checkNoLeader()

	c.step("a second server returns, and the two elect a leader")
	c.reconnect(others[0])
	c.CheckOneLeader()

	c.step("the third server returns, and one server leads")
	c.reconnect(current)
	c.CheckOneLeader()
}

// ManyElections: up to three of seven servers are away, again and again.
func ManyElections(c *Cluster) {
	c.CheckOneLeader()

	for round := 1; round < 10; round++ {
		// At most three of seven are gone, so a majority remains.
		gone := [3]int{rand.Intn(c.N), rand.Intn(c.N), rand.Intn(c.N)}
		for _, i := range gone {
			c.Disconnect(i)
		}
		c.CheckOneLeader()
		for _, i := range gone {
			c.Connect(i)
		}
	}
	c.CheckOneLeader()
}

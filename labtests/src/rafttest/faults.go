package rafttest

import (
	"math/rand"
	"time"
)

// A chance is a probability in thousandths.
type chance int

const percent chance = 10

func (p chance) occurs() bool { return chance(rand.Intn(int(100*percent))) < p }

// below returns a random number of whole milliseconds.
func below(limit time.Duration) time.Duration {
	return time.Duration(rand.Intn(int(limit/time.Millisecond))) * time.Millisecond
}

// An outage is a way to take servers out of the cluster. Beginning or ending one twice has no effect.
type outage struct {
	isUnaffected func(server int) bool
	inject, heal func(server int)
}

func (c *Cluster) crashes() outage {
	return outage{isUnaffected: func(server int) bool { return c.Raft(server) != nil }, inject: c.Crash, heal: c.Restart}
}

func (c *Cluster) partitions() outage {
	return outage{isUnaffected: c.Connected, inject: c.Disconnect, heal: c.Connect}
}

func (o outage) begin(server int) {
	if o.isUnaffected(server) {
		o.inject(server)
	}
}

func (o outage) end(server int) {
	if !o.isUnaffected(server) {
		o.heal(server)
	}
}

// A randomFault happens to a random server, with some chance in each round.
type randomFault struct {
	chance chance
	apply  func(server int)
}

func (c *Cluster) randomFaults(rounds int, interval time.Duration, faults []randomFault) {
	for ; rounds > 0; rounds-- {
		for _, fault := range faults {
			if fault.chance.occurs() {
				fault.apply(rand.Intn(c.N))
			}
		}
		time.Sleep(interval)
	}
}

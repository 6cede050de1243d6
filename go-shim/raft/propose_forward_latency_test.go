package raft_test

import (
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func TestForwardedCommandDoesNotWaitForTheCoalesceDelay(t *testing.T) {
	configure := func(config *raft.Config) { config.CoalesceDelay, config.SnapshotBytes = 20*time.Millisecond, 0 }
	runLedgers(t, 3, configure, func(c *ledgers) {
		const delay = time.Millisecond
		_, follower := c.roles()
		c.Network.SetLinks(rafttest.Link{Delay: delay})
		c.write(follower, 1)
		began := time.Now()
		c.write(follower, 10)
		if each := time.Since(began) / 10; each > 4*delay {
			c.Errorf("a command takes %v on links of %v", each, delay)
		}
	})
}

func TestForwardedCommandsTravelWhileTheFSMIsBusy(t *testing.T) {
	const clients, each, applyTime = 4, 100, time.Millisecond
	configure := func(config *raft.Config) { config.ForwardProposals, config.SnapshotBytes = true, 0 }
	runBulk(t, bulkOptions{configure: configure}, func(c *bulk) {
		_, follower, _ := c.roles()
		c.Network.SetLinks(rafttest.Link{Delay: applyTime / 2})
		c.fsms[follower].applyTime.Store(int64(applyTime))
		var running sync.WaitGroup
		began := time.Now()
		for i := range time.Duration(clients) {
			running.Go(func() {
				for range each {
					time.Sleep(i * applyTime / 20)
					if err := proposeWithin(c.Nodes[follower], time.Minute); err != nil {
						c.Error(err)
					}
				}
			})
		}
		running.Wait()
		if took, busy := time.Since(began), clients*each*applyTime; took > busy*10/9 {
			c.Errorf("the commands took %v, of which the FSM was busy for %v", took, busy)
		}
	})
}

//go:build go1.25

package raft_test

import (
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

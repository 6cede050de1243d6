package raft_test

import (
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/test/manual"
	"pontoon.dev/go-shim/raft"
)

// Health also refreshes the identity, so this test does not call it.
func TestIdentityIsCurrentWithoutAHealthCheck(t *testing.T) {
	run(t, 3, func(c *cluster) {
		c.propose("a")
		id := c.Leader().Identity().Cluster
		time.Sleep(20 * time.Millisecond)
		for server, node := range c.Nodes {
			if got := node.Identity().Cluster; got != id || id == 0 {
				c.Errorf("server %d has the cluster ID %x, and the leader had %x after a commit", server, got, id)
			}
		}
	})
}

// The leader needs the third server to admit the new storage.
func TestWipedFollowerIsUnhealthyUntilItIsAdmitted(t *testing.T) {
	founded(t, 3, func(c *cluster) {
		c.propose("a")
		c.healthy()
		_, wiped, other := c.roles()
		c.Crash(other)
		c.Crash(wiped)
		c.wipe(wiped, true)
		c.Start(wiped)
		c.agree("a", wiped)
		c.expectHealth(c.Nodes[wiped], raft.ErrNotAdmitted, "new storage")
		manual.Expect(c, c.Nodes[wiped].Health(), "a majority without it")
		c.Start(other)
		c.healthy()
	})
}

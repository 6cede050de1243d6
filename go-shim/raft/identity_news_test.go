//go:build go1.25

package raft_test

import (
	"testing"
	"time"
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

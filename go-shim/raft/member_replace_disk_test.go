package raft_test

import (
	"slices"
	"testing"

	"pontoon.dev/go-shim/raft"
)

// These tests follow the manual's steps for a lost disk.

// hasOnlyVoters waits until every running server has exactly these members, and all commands.
func (c *ledgers) hasOnlyVoters(want ...raft.Member) {
	c.Helper()
	slices.SortFunc(want, func(a, b raft.Member) int { return int(a.ID) - int(b.ID) })
	for _, node := range c.Nodes {
		c.Until("the new members", func() bool {
			members, _ := node.Members()
			return slices.Equal(members, want) && node.Health() == nil
		})
	}
	c.agree()
}

func TestLostDiskIsReplacedUnderANewID(t *testing.T) {
	for _, losesLeader := range []bool{false, true} {
		runLedgers(t, 3, nil, func(c *ledgers) {
			leader, lost := c.roles()
			c.write(leader, 100)
			if losesLeader {
				lost = leader
			}
			c.Crash(lost)

			c.Start(4)
			c.must(c.Leader().ReplaceServer(c.Context(), lost, voter(4)))
			first, second := lost%3+1, (lost+1)%3+1
			c.hasOnlyVoters(voter(first), voter(second), voter(4))
			c.Crash(first)
			c.write(c.Leader().State().ID, 1)
			c.agree()
		})
	}
}

func TestLostDiskOfTwoVotersIsReplacedByARecovery(t *testing.T) {
	for _, losesLeader := range []bool{false, true} {
		runLedgers(t, 2, nil, func(c *ledgers) {
			survivor, lost := c.roles()
			c.write(survivor, 100)
			if losesLeader {
				survivor, lost = lost, survivor
			}
			c.Crash(lost)

			c.Crash(survivor)
			c.must(raft.Recover(c.config(survivor), c.Stores[survivor]))
			c.Start(survivor)
			c.Start(3)
			c.must(c.Leader().AddServer(c.Context(), voter(3)))
			c.write(3, 1)
			c.hasOnlyVoters(voter(survivor), voter(3))
		})
	}
}

package raft_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// recoverAlone stops all servers, and recovers and starts one of them.
func (c *cluster) recoverAlone(config raft.Config) {
	c.Helper()
	for id := range c.Nodes {
		c.Crash(id)
	}
	if err := raft.Recover(config, c.Stores[config.ID]); err != nil {
		c.Fatal(err)
	}
	c.Start(config.ID)
}

// Each function brings a cluster of three into some state, and returns the server to recover.
var recoverable = map[string]func(c *cluster) uint64{
	"removed follower": func(c *cluster) uint64 {
		leader, follower, _ := c.roles()
		c.succeed(c.Nodes[leader].RemoveServer(c.Context(), follower))
		return follower
	},
	"leader that removed itself": func(c *cluster) uint64 {
		leader, _, _ := c.roles()
		c.succeed(c.Nodes[leader].RemoveServer(c.Context(), leader))
		return leader
	},
	"leader that is removing itself": func(c *cluster) uint64 {
		leader, first, second := c.roles()
		c.Crash(first)
		c.Crash(second)
		before := c.Nodes[leader].State().LastIndex
		if c.Nodes[leader].ForceRemoveServer(c.Context(), leader) == nil || c.Nodes[leader].State().LastIndex == before {
			c.Fatal("the removal is not in flight")
		}
		return leader
	},
	"learner": func(c *cluster) uint64 {
		c.joins(4)
		learner := member(4)
		learner.Learner = true
		c.succeed(c.Leader().AddServer(c.Context(), learner))
		c.agree("a", 4)
		return 4
	},
	"replaced server": func(c *cluster) uint64 {
		leader, follower, _ := c.roles()
		c.joins(4)
		c.succeed(c.Nodes[leader].ReplaceServer(c.Context(), follower, member(4)))
		return follower
	},
	"server that is not admitted": func(c *cluster) uint64 {
		_, wiped, down := c.roles()
		c.Crash(down)
		c.Crash(wiped)
		c.wipe(wiped, true)
		c.Start(wiped)
		c.agree("a", wiped)
		return wiped
	},
}

func (c *cluster) succeed(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func TestRecoverWorksWhateverTheMembersAre(t *testing.T) {
	for name, prepare := range recoverable {
		t.Run(name, func(t *testing.T) {
			founded(t, 3, func(c *cluster) {
				c.propose("a")
				c.agree("a")
				id := prepare(c)
				time.Sleep(time.Second)
				c.recoverAlone(raft.Config{ID: id})
				c.propose("b")
				c.joins(9)
				c.succeed(c.Leader().AddServer(c.Context(), member(9)))
				c.agree("a b", id, 9)
				c.members(9, fmt.Sprint([]raft.Member{member(id), member(9)}))
				c.healthy()
			})
		})
	}
}

func TestRecoverWorksWithConfigVoters(t *testing.T) {
	run(t, 3, func(c *cluster) {
		c.propose("a")
		c.agree("a")
		c.recoverAlone(raft.Config{ID: 2, Voters: c.Voters})
		c.propose("b")
		c.agree("a b", 2)
	})
}

// addressSpy is a transport that reports the addresses that it is given.
type addressSpy struct {
	*rafttest.Endpoint
	see func(address string)
}

func (s addressSpy) SetAddress(_ uint64, address string) { s.see(address) }

func TestRecoveredCopyNamesNoOldAddress(t *testing.T) {
	for _, isCompacted := range []bool{false, true} {
		founded(t, 3, func(c *cluster) {
			c.propose("a")
			c.agree("a")
			if node := c.Nodes[3]; isCompacted {
				c.succeed(node.Snapshot(node.State().AppliedIndex, []byte("a")))
			}
			for _, id := range c.Voters {
				c.Crash(id)
			}
			c.succeed(raft.RecoverAt(raft.Config{ID: 3}, c.Stores[3], "copy"))
			see := func(address string) {
				if !slices.Contains([]string{"", "copy", member(4).Address}, address) {
					c.Errorf("compacted %t: the new cluster names %q", isCompacted, address)
				}
			}
			c.New = func(config raft.Config) (*raft.Node, error) {
				config.Voters, config.Join, c.fsms[config.ID] = nil, true, &journal{}
				return raft.New(config, c.fsms[config.ID], c.Stores[config.ID], addressSpy{c.Network.Endpoint(config.ID), see})
			}
			c.Start(3)
			c.joins(4)
			events := c.Nodes[4].Subscribe(context.Background())
			c.succeed(c.Leader().AddServer(c.Context(), member(4)))
			c.members(4, fmt.Sprint([]raft.Member{{ID: 3, Address: "copy"}, member(4)}))
			c.Start(3)
			c.Start(4)
			c.propose("b")
			c.agree("a b", 3, 4)
			for event := range events {
				for _, m := range event.Members {
					see(m.Address)
				}
			}
		})
	}
}

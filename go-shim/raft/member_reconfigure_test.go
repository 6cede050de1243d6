package raft_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func TestLeaseEndsBeforeFollowersWithAShorterTimeoutVote(t *testing.T) {
	run(t, 3, func(c *cluster) {
		timeout := 10 * time.Second
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.ReadLease, config.ElectionTimeoutMin, config.ElectionTimeoutMax = true, timeout, 2*timeout
			return c.journaled(config)
		}
		c.StartAll()
		c.propose("a")
		old := c.Leader()
		timeout = time.Second
		for _, id := range c.Voters {
			if id != c.id(old) {
				c.Start(id)
			}
		}
		c.propose("the followers reply")
		c.agree("a the followers reply")
		if err := old.Read(c.Context()); err != nil {
			c.Fatal(err)
		}
		c.Network.Isolate(c.id(old), true)
		c.propose("b", c.id(old))
		ctx, cancel := context.WithTimeout(c.Context(), time.Second)
		defer cancel()
		if old.Read(ctx) == nil {
			c.Fatal("the old leader serves a read that misses a write")
		}
	})
}

// isShownRemoved reports whether one of the initial servers no longer lists server id.
func (c *cluster) isShownRemoved(id uint64) bool {
	return slices.ContainsFunc(c.Voters, func(at uint64) bool {
		members, _ := c.Nodes[at].Members()
		return !slices.Contains(members, member(id))
	})
}

func TestServerCanBeSwitchedOffOnceAnyServerShowsItsRemoval(t *testing.T) {
	for name, test := range map[string]struct{ isLeader, isReplaced bool }{
		"remove the follower":  {false, false},
		"remove the leader":    {true, false},
		"replace the follower": {false, true},
		"replace the leader":   {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			founded(t, 2, func(c *cluster) {
				c.propose("a")
				c.agree("a")
				leader := c.Leader()
				removed, survivor := c.other(leader), c.id(leader)
				if test.isLeader {
					removed, survivor = survivor, removed
				}
				c.joins(3)
				c.Network.SetLinks(rafttest.Link{Delay: 5 * time.Millisecond})
				c.Stores[survivor].SetDelay(50 * time.Millisecond)
				if test.isReplaced {
					go leader.ReplaceServer(c.Context(), removed, member(3))
				} else {
					go leader.RemoveServer(c.Context(), removed)
				}
				c.Until("a server shows the removal", func() bool { return c.isShownRemoved(removed) })
				c.Network.SetLinks(rafttest.Link{Down: true})
				c.Crash(survivor)
				c.Crash(removed)
				time.Sleep(time.Second) // the messages in flight are lost
				c.Network.SetLinks(rafttest.Link{})
				c.Start(survivor)
				c.propose("b")
			})
		})
	}
}

func TestRemovedLeaderHandsOverToASlowApplier(t *testing.T) {
	founded(t, 3, func(c *cluster) {
		c.after = func(node *raft.Node, _ *journal, _ raft.Entry) {
			if node.State().Role != raft.Leader {
				time.Sleep(200 * time.Millisecond)
			}
		}
		c.StartAll()
		c.propose("a")
		old, start := c.Leader(), time.Now()
		if err := old.RemoveServer(c.Context(), c.id(old)); err != nil {
			c.Fatal(err)
		}
		c.Leader(c.id(old))
		if took := time.Since(start); took > 500*time.Millisecond {
			c.Fatalf("the handover took %v of virtual time", took)
		}
	})
}

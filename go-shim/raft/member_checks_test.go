package raft_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

func TestRemovalKeepsAReachableMajority(t *testing.T) {
	founded(t, 3, func(c *cluster) {
		ctx := context.Background()
		c.propose("a")
		c.agree("a")
		dead := c.id(c.Leader())
		c.Crash(dead)
		leader := c.Leader() // it has not had time to miss the dead server
		alive := 6 - dead - c.id(leader)
		for _, id := range []uint64{alive, c.id(leader)} {
			if err := leader.RemoveServer(ctx, id); !errors.Is(err, raft.ErrNoMajority) || !errors.Is(err, raft.ErrMembers) {
				t.Errorf("removing server %d while server %d is down: %v", id, dead, err)
			}
		}
		if err := leader.RemoveServer(ctx, dead); err != nil {
			t.Error(err)
		}
		c.propose("b")
	})
}

func TestRemovalCanBeForced(t *testing.T) {
	founded(t, 3, func(c *cluster) {
		c.propose("a")
		leader, alive, dead := c.roles()
		c.Crash(dead)
		time.Sleep(5 * time.Second)
		if err := c.Nodes[leader].ForceRemoveServer(context.Background(), alive); err != nil {
			t.Fatal(err)
		}
		if members, err := c.Nodes[leader].Members(); err != nil || len(members) != 2 {
			t.Errorf("members: %v, %v", members, err)
		}
		c.Start(dead)
		c.propose("b")
	})
}

func TestReplaceServerChecksItsArgumentsFirst(t *testing.T) {
	founded(t, 2, func(c *cluster) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		c.propose("a")
		leader := c.Leader()
		other := c.other(leader)
		c.joins(3)
		before := leader.State().LastIndex
		for old, m := range map[uint64]raft.Member{9: member(3), other: {ID: c.id(leader), Address: "elsewhere"}} {
			if err := leader.ReplaceServer(ctx, old, m); !errors.Is(err, raft.ErrMembers) {
				t.Errorf("replacing server %d by %v: %v", old, m, err)
			}
		}
		if after := leader.State().LastIndex; after != before {
			t.Errorf("the log grew from %d to %d entries", before, after)
		}
		if err := c.Nodes[other].ReplaceServer(ctx, 9, member(3)); !errors.Is(err, raft.ErrNotLeader) {
			t.Errorf("on a follower: %v", err)
		}
		for range 2 { // the reply to the first call may have been lost
			if err := leader.ReplaceServer(ctx, other, member(3)); err != nil {
				t.Error(err)
			}
		}
		c.members(3, fmt.Sprintf("[%v %v]", member(c.id(leader)), member(3)))
	})
}

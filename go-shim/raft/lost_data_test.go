package raft_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func TestSnapshotDoesNotReplaceTheLastCopy(t *testing.T) {
	founded(t, 3, func(c *cluster) {
		c.propose("a")
		c.healthy()
		copies := map[uint64]*rafttest.Storage{1: c.Stores[1].Copy(), 2: c.Stores[2].Copy()}
		c.propose("b")
		c.propose("c")
		c.agree("a b c")
		c.Network.Isolate(3, true)
		for id, store := range copies {
			c.Crash(id)
			c.Stores[id] = store
		}
		c.Start(1)
		c.Start(2)
		for range 5 {
			c.propose("x", 3)
		}
		c.agree("a x x x x x", 1, 2)
		for id := range copies {
			c.succeed(c.Nodes[id].Snapshot(c.Nodes[id].State().AppliedIndex, []byte("a x x x x x")))
		}
		time.Sleep(time.Second)
		c.Start(1)
		c.Start(2)
		c.Network.Isolate(3, false)
		c.Until("server 3 stops", func() bool { return c.Nodes[3].Err() != nil })
		if err := c.Nodes[3].Err(); !errors.Is(err, raft.ErrInvariant) || !strings.Contains(err.Error(), "Keep this server's storage") {
			c.Errorf("server 3 stopped with: %v", err)
		}
		c.recoverAlone(raft.Config{ID: 3})
		c.agree("a b c", 3)
	})
}

func TestLeaderReportsAndReadmitsARolledBackFollower(t *testing.T) {
	founded(t, 3, func(c *cluster) {
		c.propose("a")
		c.healthy()
		_, follower, _ := c.roles()
		older := c.Stores[follower].Copy()
		c.propose("b")
		c.agree("a b")
		c.Crash(follower)
		c.Stores[follower] = older
		c.Start(follower)
		c.agree("a b")
		c.healthy()
		if log := c.logs.String(); strings.Count(log, "lost entries that it had acknowledged") != 1 {
			c.Errorf("the log says: %s", log)
		}
	})
}

func TestLastVoterRestartsWithoutACommitIndex(t *testing.T) {
	founded(t, 2, func(c *cluster) {
		c.propose("a")
		leader := c.id(c.Leader())
		c.succeed(c.Nodes[leader].RemoveServer(c.Context(), 3-leader))
		c.Crash(3 - leader)
		c.propose("b")
		c.Start(leader)
		c.propose("c")
		c.agree("a b c", leader)
	})
}

func TestReplacedDiskIsBootstrappedWithThePresentMembers(t *testing.T) {
	founded(t, 3, func(c *cluster) {
		c.propose("a")
		c.joins(4)
		c.succeed(c.Leader().ReplaceServer(c.Context(), 2, member(4)))
		c.Crash(2)
		c.Voters = []uint64{1, 3, 4}
		for _, id := range c.Voters {
			c.healthy()
			c.Crash(id)
			c.wipe(id, true)
			c.Start(id)
			c.agree("a", id)
			c.members(id, fmt.Sprint([]raft.Member{member(1), member(3), member(4)}))
		}
		c.propose("b")
		c.agree("a b", c.Voters...)
		if log := c.logs.String(); strings.Contains(log, "another cluster") {
			c.Errorf("the log says: %s", log)
		}
	})
}

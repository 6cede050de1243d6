package raft_test

import (
	"errors"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// disk is a storage that hangs while somebody has its only token.
type disk struct {
	raft.Storage
	token chan struct{}
}

func (d *disk) Save(change *raft.Change) error {
	token := <-d.token
	defer func() { d.token <- token }()
	return d.Storage.Save(change)
}

// Nobody writes to the leader, and yet its disk is noticed.
func TestALeaderWithAHungDiskIsReplaced(t *testing.T) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		disks := map[uint64]*disk{}
		c.New = func(config raft.Config) (*raft.Node, error) {
			disks[config.ID] = &disk{c.Stores[config.ID], make(chan struct{}, 1)}
			disks[config.ID].token <- struct{}{}
			return raft.New(config, &journal{}, disks[config.ID], c.Network.Endpoint(config.ID))
		}
		c.StartAll()
		old := c.Leader()
		time.Sleep(time.Minute)
		before := old.Stats()
		if err := old.Health(); err != nil || before.Role != raft.Leader || len(before.Peers) != 2 || !before.Peers[1].IsActive || before.Peers[0].MatchIndex != before.LastIndex {
			t.Fatalf("an idle leader: %+v, %v", before, err)
		}
		hung := disks[before.ID]
		token := <-hung.token
		next := c.Leader(before.ID)
		if next.State().Term == before.Term {
			t.Error("two leaders in a term")
		}
		c.Until("it says that its disk hangs", func() bool { return errors.Is(old.Health(), raft.ErrDiskHangs) && old.Stats().Saving > time.Second })
		hung.token <- token
		c.Until("the old leader follows", func() bool { return old.State().Role == raft.Follower && old.Health() == nil })
		old.Close()
		if err := old.Health(); !errors.Is(err, raft.ErrClosed) {
			t.Errorf("after Close it says %v", err)
		}
	})
}

func TestHealthWithoutALeader(t *testing.T) {
	run(t, 3, func(c *cluster) {
		leader := c.Leader()
		alone := c.other(leader)
		c.Until("a follower is healthy", func() bool { return c.Nodes[alone].Health() == nil })
		c.Network.Isolate(alone, true)
		c.Until("it notices", func() bool { return errors.Is(c.Nodes[alone].Health(), raft.ErrNoLeader) })
	})
}

func TestStatsCountTheVotersThatReply(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader := c.Leader()
		follower := leader.State().ID%3 + 1
		learner := follower%3 + 1
		expect := func(node *raft.Node, voters, replying int) {
			c.Helper()
			if s := node.Stats(); s.Voters != voters || s.ReplyingVoters != replying {
				c.Errorf("server %d counts %d of %d voters, want %d of %d", s.ID, s.ReplyingVoters, s.Voters, replying, voters)
			}
		}
		expect(leader, 3, 3)
		expect(c.Nodes[follower], 3, 0)
		c.Network.Isolate(learner, true)
		time.Sleep(3 * time.Second)
		expect(leader, 3, 2)
		c.must(leader.DemoteServer(c.Context(), learner))
		c.Network.Isolate(learner, false)
		time.Sleep(3 * time.Second)
		expect(leader, 2, 2)
		c.must(leader.Close())
		expect(leader, 2, 0)
	})
}

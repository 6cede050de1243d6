package raft_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// withBacklogOfTen runs three servers whose backlog holds ten commands of 68 bytes.
func withBacklogOfTen(t *testing.T, apply func(), f func(c *rafttest.Cluster, leader *raft.Node)) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.MaxBacklogBytes = 1000
			fsm := &journal{after: func(*journal, raft.Entry) { apply() }}
			return raft.New(config, fsm, c.Stores[config.ID], c.Network.Endpoint(config.ID))
		}
		c.StartAll()
		leader := c.Leader()
		time.Sleep(time.Second)
		f(c, leader)
	})
}

// fillBacklog fills the backlog through both Start and Propose, and checks that both then fail.
func fillBacklog(c *rafttest.Cluster, leader *raft.Node) {
	c.Helper()
	before := leader.Stats()
	for range 5 {
		leader.Start(make([]byte, 68))
		go leader.Propose(c.Context(), make([]byte, 68))
	}
	time.Sleep(50 * time.Millisecond)
	_, _, startErr := leader.Start(nil)
	for _, err := range []error{startErr, proposeWithin(leader, time.Millisecond)} {
		if !errors.Is(err, raft.ErrOverloaded) {
			c.Errorf("with a full backlog: %v", err)
		}
	}
	if s := leader.Stats(); s.LastIndex != before.LastIndex+10 || s.BacklogBytes != 1000 || s.Overloaded != before.Overloaded+2 {
		c.Errorf("want ten more entries, 1000 bytes and two rejections: %+v", s)
	}
}

func TestUnappliedBytesAreBounded(t *testing.T) {
	withBacklogOfTen(t, func() { time.Sleep(time.Second) }, func(c *rafttest.Cluster, leader *raft.Node) {
		for range 2 {
			fillBacklog(c, leader)
			if s := leader.State(); s.CommitIndex != s.LastIndex {
				c.Errorf("the entries are not committed: %+v", s)
			}
			c.Until("the backlog is empty", func() bool { return leader.Stats().BacklogBytes == 0 })
		}
		time.Sleep(time.Minute)
	})
}

func TestCommandLeavesTheBacklogBeforeProposeReturns(t *testing.T) {
	withBacklogOfTen(t, func() { time.Sleep(time.Second) }, func(c *rafttest.Cluster, leader *raft.Node) {
		fill := func() (accepted int) {
			for ; ; accepted++ {
				if _, _, err := leader.Start(make([]byte, 68)); err != nil {
					return accepted
				}
			}
		}
		// While the FSM applies the first command, the other nine are committed and form its next batch.
		leader.Start(make([]byte, 68))
		time.Sleep(50 * time.Millisecond)
		time.AfterFunc(50*time.Millisecond, func() { fill() })
		if _, err := leader.Propose(c.Context(), make([]byte, 68)); err != nil {
			c.Fatal(err)
		}
		if accepted := fill(); accepted != 2 {
			c.Errorf("two commands are applied, but the backlog has room for %d", accepted)
		}
		time.Sleep(time.Minute)
	})
}

func TestUncommittedBytesAreBoundedAndFreedWhenOverwritten(t *testing.T) {
	withBacklogOfTen(t, func() {}, func(c *rafttest.Cluster, old *raft.Node) {
		id := old.State().ID
		c.Network.Isolate(id, true)
		fillBacklog(c, old)
		next := c.Leader(id)
		time.Sleep(5 * time.Second)
		if err := proposeWithin(old, time.Second); !errors.Is(err, raft.ErrNotLeader) {
			c.Errorf("a follower with a full backlog: %v", err)
		}
		c.Network.Isolate(id, false)
		time.Sleep(5 * time.Second)
		if err := next.TransferLeadership(c.Context(), id); err != nil {
			c.Fatal(err)
		}
		time.Sleep(time.Second)
		if s := old.Stats(); s.Role != raft.Leader || s.BacklogBytes != 0 {
			c.Errorf("as the leader again: %+v", s)
		}
	})
}

func TestCommandLargerThanTheBacklogIsAccepted(t *testing.T) {
	withBacklogOfTen(t, func() {}, func(c *rafttest.Cluster, leader *raft.Node) {
		_, err := leader.Propose(c.Context(), make([]byte, 5000))
		if synctest.Wait(); err != nil || leader.Stats().BacklogBytes != 0 {
			c.Errorf("%v, %+v", err, leader.Stats())
		}
	})
}

func TestLabProfileRejectsABacklogBound(t *testing.T) {
	config := raft.Config{Profile: raft.ProfileLab, Voters: []uint64{0}, MaxBacklogBytes: 1}
	if err := config.Validate(); !errors.Is(err, raft.ErrConfig) {
		t.Errorf("Validate returns %v", err)
	}
}

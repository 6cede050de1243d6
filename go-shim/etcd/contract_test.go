package etcd

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
)

// What the documentation of etcd's Raft allows its programs, and etcd's server does not do.

// A program may call Advance while it still applies, whoever leads by then.
func TestApplyingLags(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	c.propose(leader, "x")
	c.agree("x")
	for id, s := range c.servers {
		s.lags = id != leader.id%3+1
	}
	c.change(leader, learner(4))
	c.settle()
	leader.TransferLeadership(context.Background(), leader.id, leader.id%3+1)
	c.settle()
	if leader.soft.RaftState == StateLeader {
		t.Fatal("leadership did not move")
	}
	for _, s := range c.servers {
		s.catchUp(c)
	}
	c.propose(c.leader(), "y")
	c.agree("y")
	for id, s := range c.servers {
		if !slices.Equal(s.members.Learners, []uint64{4}) || len(s.Status().Config.Learners) != 1 {
			t.Errorf("server %d has members %v", id, s.members)
		}
	}
}

// A server that comes back may be sent a snapshot before its program has seen a membership
// change that is committed.
func TestSnapshotOvertakesChange(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	behind := c.servers[leader.id%3+1]
	for i := range 30 {
		c.propose(leader, fmt.Sprint("a", i))
	}
	c.settle()
	before := leader.applied
	c.change(leader, learner(6))
	c.propose(leader, "b")
	c.agree("b")
	behind.Stop()
	delete(c.servers, behind.id)
	c.propose(leader, "c")
	c.agree("c")
	leader.compact(c, 0)
	small := config(behind.id, behind.storage)
	small.MaxCommittedSizePerReady = 1
	behind.Node, behind.applied, behind.log, behind.members = RestartNode(small), 0, nil, core.Membership{}
	c.servers[behind.id] = behind
	// Its program is slow: the others do all their work between two of its Readys.
	n := behind.Node.(*node)
	for behind.applied < before {
		behind.Node = unread{n}
		c.settle()
		leader.Tick()
		behind.Node = n
		select {
		case rd := <-n.Ready():
			c.work(behind, rd)
		default:
		}
	}
	if behind.applied == before {
		t.Fatal("the change was applied before the snapshot came")
	}
	c.agree("c")
	c.change(c.leader(), learner(7))
	c.propose(c.leader(), "d")
	c.agree("d")
	if !slices.Equal(behind.members.Learners, []uint64{6, 7}) {
		t.Errorf("members %v", behind.members)
	}
}

// unread is a node whose program is busy.
type unread struct{ *node }

func (unread) Ready() <-chan Ready { return nil }

// The loop that works on Readys may also propose, as soon as it learns that it leads.
func TestProposeFromLoop(t *testing.T) {
	c := newCluster(t, 1)
	s := c.servers[1]
	if err := s.Campaign(context.Background()); err != nil {
		t.Fatal(err)
	}
	for s.soft.RaftState != StateLeader {
		rd := <-s.Ready()
		if rd.SoftState != nil && rd.SoftState.RaftState == StateLeader {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			if err := s.ProposeConfChange(ctx, learner(2)); err != nil {
				t.Fatal(err)
			}
		}
		c.work(s, rd)
	}
	c.tick("the server is added", func() bool { return len(s.members.Learners) == 1 })
}

// Whoever stops a node can be sure that it brings nothing more to store.
func TestNothingAfterStop(t *testing.T) {
	c := newCluster(t, 1)
	n := c.servers[1].Node
	n.Stop()
	select {
	case <-n.Ready():
		t.Error("a Ready after Stop")
	default:
	}
}

// A program that always calls StartNode goes on after a restart.
func TestStartNodeAgain(t *testing.T) {
	c := newCluster(t, 1)
	c.propose(c.leader(), "x")
	c.agree("x")
	s := c.servers[1]
	s.Stop()
	s.soft, s.applied, s.log = SoftState{}, 0, nil
	s.Node = StartNode(config(1, s.storage), []Peer{{ID: 1}})
	c.propose(c.leader(), "y")
	c.agree("y")
	if len(s.log) != 2 {
		t.Errorf("applied %q", s.log)
	}
}

// A founder may hear a leader before its program has stored anything.
func TestFirstReadyIsWhole(t *testing.T) {
	var founders []*RawNode
	var storages []*raft.MemoryStorage
	for id := range uint64(3) {
		storage := raft.NewMemoryStorage()
		rn, err := NewRawNode(config(id+1, storage))
		if err == nil {
			err = rn.Bootstrap([]Peer{{ID: 1}, {ID: 2}, {ID: 3}})
		}
		if err != nil {
			t.Fatal(err)
		}
		founders, storages = append(founders, rn), append(storages, storage)
	}
	work := func(id uint64) {
		rn := founders[id-1]
		for rn.HasReady() {
			rd := rn.Ready()
			_ = storages[id-1].Append(rd.Entries)
			for _, m := range rd.Messages {
				_ = founders[fields(m).to-1].Step(m)
			}
			rn.Advance(rd)
		}
	}
	_ = founders[0].Campaign()
	for range 30 {
		work(1)
		before := founders[0].state.CommitIndex
		work(2)
		if founders[0].state.CommitIndex > before {
			founders[0].ReportUnreachable(3) // so the entry is sent again, with the new commit index
		}
		founders[0].Tick()
	}
	rd := founders[2].Ready()
	if last := readEntry(rd.Entries[len(rd.Entries)-1]).index; readHardState(rd.HardState).commit > last || founders[2].state.CommitIndex <= last {
		t.Errorf("commit index %d with entries up to %d, while the core knows of %d", readHardState(rd.HardState).commit, last, founders[2].state.CommitIndex)
	}
}

// The program may apply entries before it calls Advance, however long that takes. Until then
// the leader's last messages have told all others of the commit, also who has not answered.
func TestLeaderAppliesSlowly(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	c.settle()
	quick, late := c.servers[leader.id%3+1], c.servers[(leader.id+1)%3+1]
	before := leader.applied
	c.propose(leader, "x")
	for leader.applied == before {
		for _, s := range []*server{leader, quick} {
			select {
			case rd := <-s.Ready():
				c.work(s, rd)
			default:
			}
		}
		queue := c.queue
		c.queue = nil
		for _, m := range queue {
			c.deliver(m)
		}
	}
	delete(c.servers, leader.id)
	c.settle()
	if len(late.log) == 0 {
		t.Error("a follower has the entry, and does not learn that it is committed")
	}
}

// A cluster may also be founded by a snapshot without a term, in every member's Storage.
func TestFoundedBySnapshot(t *testing.T) {
	c := newCluster(t)
	c.asStored = true
	founding := newSnapshot([]byte("founded"), 1, 0, core.Membership{Voters: []uint64{1, 2, 3}})
	for id := range uint64(3) {
		s := c.add(id+1, func(config *Config) Node {
			if err := config.Storage.(*raft.MemoryStorage).ApplySnapshot(founding); err != nil {
				t.Fatal(err)
			}
			return RestartNode(config)
		})
		s.applied, s.log = 1, []string{"founded"}
	}
	leader := c.leader()
	c.add(4, RestartNode)
	c.change(leader, add(4))
	c.propose(leader, "x")
	c.agree("x")
	if want := []uint64{1, 2, 3, 4}; !slices.Equal(c.servers[4].members.Voters, want) {
		t.Errorf("voters %v", c.servers[4].members.Voters)
	}
}

// A program may end a joint configuration itself, also while another change waits for that.
func TestEndOfJointOvertakes(t *testing.T) {
	c := newCluster(t)
	leader := c.add(1, func(config *Config) Node {
		config.DisableConfChangeValidation = true
		return StartNode(config, []Peer{{ID: 1}})
	})
	c.leader()
	enter := func(id uint64) pb.ConfChangeI {
		return changeV2(pb.ConfChangeTransitionJointExplicit, singleChange{pb.ConfChangeAddLearnerNode, id})
	}
	leave := changeV2(pb.ConfChangeTransitionAuto)
	for _, change := range []pb.ConfChangeI{enter(4), enter(5), leave, leave} {
		c.change(leader, change)
		c.settle()
	}
	if m := leader.members; len(m.Outgoing) > 0 || !slices.Equal(m.Learners, []uint64{4, 5}) {
		t.Errorf("members %v", m)
	}
}

// A program may ask for each of its reads, and use a context again after the answer.
func TestManyReads(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	read := func(s *server, request string) {
		if err := s.ReadIndex(context.Background(), []byte(request)); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 100 {
		read(c.servers[1], fmt.Sprint("nobody leads ", i))
	}
	c.leader()
	for _, s := range c.servers {
		for range 2 {
			s.reads = nil
			for i := range 20_000 {
				read(s, fmt.Sprint(i))
			}
			c.settle()
			seen := map[string]bool{}
			for _, answer := range s.reads {
				seen[string(answer.RequestCtx)] = true
			}
			if len(seen) != 20_000 || len(s.reads) != len(seen) {
				t.Errorf("server %d: %d answers to %d reads", s.id, len(s.reads), len(seen))
			}
		}
		read(s, "last")
		if r := &s.Node.(*node).raw.reads; len(r.asked) != 1 || len(r.open) != 1 {
			t.Errorf("server %d keeps %d and %d reads", s.id, len(r.asked), len(r.open))
		}
	}
}

package etcd

import (
	"bytes"
	"context"
	"errors"
	"log"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
)

// Documented behaviour of raft/v3 that the differential test does not reach.

func TestInvalidConfigIsRejected(t *testing.T) {
	for field, change := range map[string]func(*Config){
		"ID":                 func(c *Config) { c.ID = None },
		"ElectionTick":       func(c *Config) { c.ElectionTick = c.HeartbeatTick },
		"AsyncStorageWrites": func(c *Config) { c.AsyncStorageWrites = true },
		"MaxInflightBytes":   func(c *Config) { c.MaxInflightBytes = c.MaxSizePerMsg - 1 },
		"ReadOnlyOption":     func(c *Config) { c.ReadOnlyOption = 2 },
		"CheckQuorum":        func(c *Config) { c.ReadOnlyOption, c.CheckQuorum = ReadOnlyLeaseBased, false },
	} {
		c := config(1, raft.NewMemoryStorage())
		change(c)
		if _, err := NewRawNode(c); err == nil || !strings.Contains(err.Error(), "Config."+field) {
			t.Errorf("%s: %v", field, err)
		}
	}
}

func TestOptionsThatStayOnAreLogged(t *testing.T) {
	var output bytes.Buffer
	c := config(1, raft.NewMemoryStorage())
	c.PreVote, c.CheckQuorum, c.Logger = false, false, &raft.DefaultLogger{Logger: log.New(&output, "", 0)}
	if _, err := NewRawNode(c); err != nil {
		t.Fatal(err)
	}
	for _, field := range []string{"PreVote", "CheckQuorum", "StepDownOnRemoval"} {
		if !strings.Contains(output.String(), field) {
			t.Errorf("the log does not mention %s: %s", field, &output)
		}
	}
}

func TestAppliedBeyondCommitPanics(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("the node started")
		}
	}()
	c := config(1, raft.NewMemoryStorage())
	c.Applied = 1
	_, _ = NewRawNode(c)
}

// A Node prepares a Ready before the program takes it. That must not count as applied.
func TestStatusAppliedWaitsForAdvance(t *testing.T) {
	c := newCluster(t, 1)
	s := c.leader()
	before := s.applied
	c.propose(s, "x")
	for s.applied == before {
		if applied := s.Status().Applied; applied != before {
			t.Fatalf("Status.Applied is %d, and the program has received %d", applied, before)
		}
		c.work(s, <-s.Ready())
	}
	if applied := s.Status().Applied; applied != s.applied {
		t.Errorf("Status.Applied is %d after Advance, not %d", applied, s.applied)
	}
}

func TestMaxInflightBytesLimitsASilentFollower(t *testing.T) {
	const limit, size = 1 << 20, 256 << 10
	c := newCluster(t)
	for id := range uint64(3) {
		c.add(id+1, func(config *Config) Node {
			config.MaxInflightBytes = limit
			return StartNode(config, []Peer{{ID: 1}, {ID: 2}, {ID: 3}})
		})
	}
	leader := c.leader()
	sent := 0
	c.loses = func(m message) bool {
		if m.to == leader.id%3+1 {
			sent += len(m.context)
		}
		return m.to == leader.id%3+1
	}
	for range 12 {
		c.propose(leader, strings.Repeat("x", size))
		c.settle()
	}
	if sent < limit || sent >= limit+size {
		t.Errorf("%d bytes were sent", sent)
	}
}

func TestOversizedProposalIsRejectedByEveryServer(t *testing.T) {
	c := newCluster(t, 1, 2)
	c.leader()
	for id, s := range c.servers {
		if err := s.Propose(context.Background(), make([]byte, maxEntryBytes+1)); !errors.Is(err, ErrProposalDropped) || !strings.Contains(err.Error(), "33554432") {
			t.Errorf("server %d: %v", id, err)
		}
	}
}

func TestApplyConfChangeWithoutEntry(t *testing.T) {
	c := newCluster(t)
	for id := range uint64(3) {
		s := c.add(id+1, RestartNode)
		for _, cc := range []pb.ConfChangeI{add(1), add(2), learner(3)} {
			s.members = membersOf(s.ApplyConfChange(cc))
		}
		if !slices.Equal(s.members.Voters, []uint64{1, 2}) || !slices.Equal(s.members.Learners, []uint64{3}) {
			t.Fatalf("members %v", s.members)
		}
	}
	c.propose(c.leader(), "x")
	c.agree("x")
}

// initialMembers is a Storage with a ConfState but no snapshot, as etcd 3.7 builds one at a restart.
type initialMembers struct {
	*raft.MemoryStorage
	members core.Membership
}

func (s initialMembers) InitialState() (HardState, ConfState, error) {
	hard, _, err := s.MemoryStorage.InitialState()
	return hard, wireConfState(s.members), err
}

// etcd 3.7 restarts with its latest membership, and skips the changes in the replayed log.
func TestSkippedChangesDoNotDelayAnElection(t *testing.T) {
	c := newCluster(t, 1)
	s := c.leader()
	c.change(s, learner(2))
	c.settle()
	s.Stop()
	s.soft, s.applied, s.ignores = SoftState{}, 0, func(pb.ConfChangeI) bool { return true }
	s.Node = RestartNode(config(1, initialMembers{s.storage, s.members}))
	ticks := 0
	c.tick("there is a leader", func() bool { ticks++; return s.soft.RaftState == StateLeader })
	if learners := s.Status().Config.Learners; ticks > 20 || len(learners) != 1 {
		t.Errorf("elected after %d ticks, with learners %v", ticks, learners)
	}
}

func TestRemovedIDCanBeAddedAgain(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	for _, cc := range []pb.ConfChangeI{remove(leader.id%3 + 1), add(leader.id%3 + 1)} {
		c.change(leader, cc)
		c.settle()
	}
	if len(leader.members.Voters) != 3 {
		t.Errorf("voters %v", leader.members.Voters)
	}
}

// raft/v3 3.6 merges pending reads with the same context, and 3.7 does not.
func TestRepeatedReadMatchesOwnRaft(t *testing.T) {
	var answers []int
	for _, newRaft := range []func(*Config) (anyRaft, error){newOwn, newPontoon} {
		w := &world{T: t, newRaft: newRaft, config: *config(0, nil), programs: map[uint64]*program{}}
		for id := range uint64(2) {
			w.must(w.start(id+1, false).Bootstrap([]Peer{{ID: 1}, {ID: 2}}))
		}
		w.settle()
		leader := w.programs[1]
		w.must(leader.Campaign())
		w.settle()
		leader.ReadIndex([]byte("same"))
		leader.ReadIndex([]byte("same"))
		w.settle()
		answers = append(answers, len(leader.reads))
	}
	if answers[0] != answers[1] {
		t.Errorf("raft/v3 returns %d ReadStates, Pontoon %d", answers[0], answers[1])
	}
}

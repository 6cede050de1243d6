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
	for _, newRaft := range []library{newOwn, newPontoon} {
		w := newWorld(t, newRaft, *config(0, nil), host{}, 2)
		leader := w.programs[1]
		leader.ReadIndex([]byte("same"))
		leader.ReadIndex([]byte("same"))
		w.settle()
		answers = append(answers, len(leader.reads))
	}
	if answers[0] != answers[1] {
		t.Errorf("raft/v3 returns %d ReadStates, Pontoon %d", answers[0], answers[1])
	}
}

func TestEndedContextIsRejected(t *testing.T) {
	c := newCluster(t, 1, 2)
	leader := c.leader()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	leader.TransferLeadership(ctx, leader.id, 3-leader.id)
	for method, err := range map[string]error{
		"Propose":           leader.Propose(ctx, []byte("x")),
		"ProposeConfChange": leader.ProposeConfChange(ctx, learner(3)),
		"ReadIndex":         leader.ReadIndex(ctx, []byte("x")),
		"Step":              leader.Step(ctx, message{typ: pb.MsgReadIndex, entries: proposal([]byte("y"))}.wire()),
		"Campaign":          leader.Campaign(ctx),
		"ForgetLeader":      leader.ForgetLeader(ctx),
	} {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("%s returned %v", method, err)
		}
	}
	if len(leader.Ready()) > 0 {
		t.Errorf("a rejected call had an effect: %+v", <-leader.Ready())
	}
}

// A server that restarts may have granted a lease before. Only a new one may vote immediately.
func TestLeaseDelaysVotesOnlyAfterARestart(t *testing.T) {
	c := config(0, nil)
	c.ReadOnlyOption = ReadOnlyLeaseBased
	w := newWorld(t, newPontoon, *c, host{}, 3)
	if w.programs[1].soft.RaftState != StateLeader {
		t.Fatal("Campaign did not elect a leader in a new cluster")
	}
	w.isolated = 1
	w.start(2, false)
	w.must(w.start(3, false).Campaign())
	if w.settle(); w.programs[3].soft.RaftState == StateLeader {
		t.Error("a restarted server voted while its leader may hold a lease")
	}
}

func TestTimeoutNowIsEncodedAsTheCoreReadsIt(t *testing.T) {
	for _, n := range []uint64{1, 250, 251, 1<<16 - 1, 1 << 16, 1<<32 - 1, 1 << 32, 1<<64 - 1} {
		info, err := core.Describe(encodeTimeoutNow(n, n))
		if want := (core.MessageInfo{To: n, Term: n, Kind: uint32(core.TimeoutNow)}); err != nil || info != want {
			t.Errorf("%d: decoded as %+v, %v", n, info, err)
		}
	}
}

// A program that transfers snapshots on its own connection may build the MsgSnap at the receiver.
func TestProgramsOwnMsgSnapIsInstalled(t *testing.T) {
	for _, newRaft := range []library{newOwn, newPontoon} {
		w := newWorld(t, newRaft, *config(0, nil), host{}, 3)
		w.isolated = 3
		for _, knowsTerm := range []bool{true, false} {
			written := w.write(1, "x")
			snapshot, err := w.programs[1].storage.Snapshot()
			w.must(err)
			m := message{typ: pb.MsgSnap, from: 1, to: 3, snapshot: snapshotPointer(&snapshot)}
			if knowsTerm {
				m.term = w.programs[1].hard.term
			}
			w.must(w.programs[3].Step(m.wire()))
			if w.settle(); w.programs[3].applied != written {
				t.Errorf("server 3 applied %d of %d entries", w.programs[3].applied, written)
			}
			m.from, m.to = 3, 1
			w.must(w.programs[1].Step(m.wire()))
			if w.settle(); w.programs[1].soft.RaftState != StateLeader {
				t.Error("a MsgSnap from a follower deposed the leader")
			}
		}
	}
}

// A snapshot can arrive after its sender was deposed. Without a term, it must not name the next term's leader.
func TestLateOwnMsgSnapNamesNoLeader(t *testing.T) {
	for _, newRaft := range []library{newOwn, newPontoon} {
		w := newWorld(t, newRaft, *config(0, nil), host{}, 3)
		w.write(1, "x")
		snapshot, err := w.programs[1].storage.Snapshot()
		w.must(err)
		w.replaceLeader()
		w.must(w.programs[3].Step(message{typ: pb.MsgForgetLeader}.wire()))
		w.must(w.programs[3].Step(message{typ: pb.MsgSnap, from: 1, to: 3, snapshot: snapshotPointer(&snapshot)}.wire()))
		if written := w.write(2, "y"); w.programs[3].applied != written {
			t.Errorf("server 3 applied %d of %d entries", w.programs[3].applied, written)
		}
	}
}

// A program may seed an empty server with a snapshot that names neither a sender nor a term.
func TestOwnMsgSnapSeedsAnEmptyServer(t *testing.T) {
	for _, newRaft := range []library{newOwn, newPontoon} {
		for _, reads := range []ReadOnlyOption{ReadOnlySafe, ReadOnlyLeaseBased} {
			for _, from := range []uint64{None, 2} { // 2 is not the leader
				c := *config(0, nil)
				c.ReadOnlyOption = reads
				w := newWorld(t, newRaft, c, host{}, 3)
				w.must(w.programs[1].ProposeConfChange(add(4)))
				w.settle()
				written := w.write(1, "x")
				snapshot, err := w.programs[1].storage.Snapshot()
				w.must(err)
				seeded := w.start(4, false)
				w.must(seeded.Step(message{typ: pb.MsgSnap, from: from, to: 4, snapshot: snapshotPointer(&snapshot)}.wire()))
				if w.work(seeded); seeded.applied != written {
					t.Errorf("the seeded server applied %d of %d entries", seeded.applied, written)
				}
				w.tick(1, 2)
				if written = w.write(1, "y"); seeded.applied != written || seeded.soft.Lead != 1 {
					t.Errorf("it follows %d, and applied %d of %d entries", seeded.soft.Lead, seeded.applied, written)
				}
			}
		}
	}
}

func TestCancelledTransfersLeaveTheLeaderInPlace(t *testing.T) {
	for _, newRaft := range []library{newOwn, newPontoon} {
		w := newWorld(t, newRaft, *config(0, nil), host{}, 3)
		w.isolated = 3
		w.write(1, "x")
		for range 3 {
			w.programs[1].TransferLeader(3)
			w.programs[1].TransferLeader(1)
		}
		if status := w.programs[1].Status(); status.RaftState != StateLeader || status.LeadTransferee != None {
			t.Errorf("%v, with the transferee %d", status.RaftState, status.LeadTransferee)
		}
	}
}

func TestNewLeaderDoesNotCountADeadServerAsActive(t *testing.T) {
	for _, newRaft := range []library{newOwn, newPontoon} {
		w := newWorld(t, newRaft, *config(0, nil), host{}, 3)
		w.replaceLeader()
		if progress := w.programs[2].Status().Progress; progress[1].RecentActive || !progress[3].RecentActive {
			t.Errorf("progress %v", progress)
		}
	}
}

// Test suites resume replication in this way, so that they need not tick the leader.
func TestProgramsHeartbeatReplyResumesReplication(t *testing.T) {
	for _, newRaft := range []library{newOwn, newPontoon} {
		w := newWorld(t, newRaft, *config(0, nil), host{}, 3)
		w.isolated = 3
		written := w.write(1, "x")
		w.isolated = None
		w.must(w.programs[1].Step(message{typ: pb.MsgHeartbeatResp, from: 3, to: 1}.wire()))
		if w.settle(); w.programs[3].applied != written || len(w.programs[1].reads) > 0 {
			t.Errorf("server 3 applied %d of %d entries, and the leader has the reads %v", w.programs[3].applied, written, w.programs[1].reads)
		}
	}
}

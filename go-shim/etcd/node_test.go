package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

func add(id uint64) pb.ConfChangeI    { return singleChange{pb.ConfChangeAddNode, id}.wire(nil) }
func remove(id uint64) pb.ConfChangeI { return singleChange{pb.ConfChangeRemoveNode, id}.wire(nil) }
func learner(id uint64) pb.ConfChangeI {
	return singleChange{pb.ConfChangeAddLearnerNode, id}.wire(nil)
}

// waits tells whether a server waits for its program's answer to a membership change.
func (s *server) waits() bool { return len(s.Node.(*node).raw.changes.open) > 0 }

func (c *cluster) change(s *server, cc pb.ConfChangeI) {
	c.Helper()
	if err := s.ProposeConfChange(context.Background(), cc); err != nil {
		c.Fatal(err)
	}
}

func TestFollowersForwardProposals(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	for id, s := range c.servers {
		c.propose(s, fmt.Sprint("from ", id))
		c.settle()
	}
	c.propose(leader, "last")
	c.agree("last")
	if len(leader.log) != 4 {
		t.Errorf("applied %q", leader.log)
	}
}

// A lone server leads as soon as its program asks for it.
func TestCampaign(t *testing.T) {
	c := newCluster(t, 7)
	s := c.servers[7]
	if err := s.Campaign(context.Background()); err != nil {
		t.Fatal(err)
	}
	c.settle()
	if s.soft != (SoftState{Lead: 7, RaftState: StateLeader}) {
		t.Fatalf("%+v", s.soft)
	}
	if err := s.Campaign(context.Background()); err != nil || s.Node.(*node).raw.now > 100*tickMS {
		t.Error("a leader that stands for election loses its sense of time")
	}
	c.propose(s, "x")
	c.agree("x")
}

func TestMembersComeAndGo(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	c.propose(leader, "before")
	c.agree("before")

	c.add(4, RestartNode)
	c.change(leader, learner(4))
	c.agree("before")
	status := leader.Status()
	if p := status.Progress[4]; !p.IsLearner || p.Match != leader.applied || p.Match != status.Progress[leader.id].Match {
		t.Errorf("progress of the learner: %+v, applied %d", p, leader.applied)
	}
	c.change(leader, add(4))
	c.settle()
	if want := []uint64{1, 2, 3, 4}; !slices.Equal(leader.members.Voters, want) {
		t.Fatalf("voters %v", leader.members.Voters)
	}

	c.change(leader, remove(leader.id))
	c.settle()
	delete(c.servers, leader.id)
	leader = c.leader()
	c.propose(leader, "after")
	c.agree("after")
	if len(leader.members.Voters) != 3 {
		t.Errorf("voters %v", leader.members.Voters)
	}
}

// Several servers are exchanged in one step, and the leader ends the joint configuration.
func TestJointChange(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	c.add(4, RestartNode)
	gone := uint64(1)
	if leader.id == 1 {
		gone = 2
	}
	c.change(leader, changeV2(pb.ConfChangeTransitionAuto, singleChange{pb.ConfChangeAddNode, 4}, singleChange{pb.ConfChangeRemoveNode, gone}))
	c.tick("the change ends", func() bool {
		m := leader.members
		return len(m.Voters) == 3 && len(m.Outgoing) == 0 && !slices.Contains(m.Voters, gone)
	})
}

// A program refuses a change by an answer without a server, or by none.
func TestRefusedChanges(t *testing.T) {
	of := func(id uint64) func(pb.ConfChangeI) bool {
		return func(cc pb.ConfChangeI) bool { return readConfChange(cc).changes[0].id == id }
	}
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	for _, s := range c.servers {
		s.refuses, s.ignores = of(4), of(5)
	}
	c.change(leader, add(4))
	c.settle()
	c.change(leader, add(5))
	c.propose(leader, "goes on")
	c.settle()
	for id, s := range c.servers {
		if s.log[0] != "goes on" {
			t.Errorf("server %d applied %q", id, s.log)
		}
	}
	c.tick("nobody waits any longer", func() bool {
		return !slices.ContainsFunc(c.ids(), func(id uint64) bool { return c.servers[id].waits() })
	})

	// After a restart the changes come all at once, or are behind the snapshot.
	leader = c.leader()
	c.change(leader, learner(6))
	c.settle()
	c.servers[1].compact(c, c.servers[1].applied-1)
	for id := range c.servers {
		c.restart(id)
	}
	c.propose(c.leader(), "restarted")
	c.agree("restarted")
	for id, s := range c.servers {
		if m := s.Status().Config; len(m.Voters.IDs()) != 3 || len(m.Learners) != 1 {
			t.Errorf("server %d has members %v", id, m)
		}
	}
}

// Some changes change nobody's part.
func TestChangesWithoutEffect(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	for _, cc := range []pb.ConfChangeI{singleChange{pb.ConfChangeUpdateNode, 1}.wire(nil), add(None), add(2)} {
		c.change(leader, cc)
		c.settle()
		if want := []uint64{1, 2, 3}; !slices.Equal(leader.members.Voters, want) {
			t.Errorf("voters %v after %v", leader.members.Voters, cc)
		}
	}
}

func TestRestart(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	for i := range 20 {
		leader := c.leader()
		command := fmt.Sprint(i)
		c.propose(leader, command)
		c.agree(command)
		if i%5 == 4 {
			leader.compact(c, 2)
		}
		c.restart(uint64(i%3 + 1))
		c.agree(command)
	}
}

// A server that lacks what is compacted gets a snapshot, of later state than the leader's
// core meant.
func TestSnapshot(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	behind := leader.id%3 + 1
	c.cut[behind] = true
	c.tick("the leader is missed", func() bool { return c.servers[behind].soft.Lead == None })
	for i := range 50 {
		c.propose(leader, fmt.Sprint(i))
		c.settle()
		if i == 30 {
			leader.compact(c, 5)
		}
	}
	if c.sent[pb.MsgSnap] > 0 {
		t.Error("a snapshot was sent to a server that is silent")
	}
	c.cut[behind] = false
	c.agree("49")
	if c.sent[pb.MsgSnap] != 1 {
		t.Errorf("%d snapshots were sent", c.sent[pb.MsgSnap])
	}
	c.propose(leader, "after")
	c.agree("after")
}

// A server that was just killed may be sent a snapshot, but only one before it answers. It
// then gets the next one at once.
func TestSnapshotToTheDead(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	dead := leader.id%3 + 1
	c.cut[dead] = true
	for i := range 10 {
		c.propose(leader, fmt.Sprint(i))
		c.settle()
	}
	leader.compact(c, 0)
	pass := func() {
		for range 5 {
			for _, s := range c.servers {
				s.Tick()
			}
			c.settle()
		}
	}
	pass()
	if c.sent[pb.MsgSnap] != 0 {
		t.Errorf("%d snapshots for a dead server", c.sent[pb.MsgSnap])
	}
	c.cut[dead] = false
	pass()
	if c.sent[pb.MsgSnap] != 1 || len(c.servers[dead].log) != 10 {
		t.Errorf("%d snapshots, it has %q", c.sent[pb.MsgSnap], c.servers[dead].log)
	}
}

// A program may wait for ever for the end of a MsgSnap. The leader does not.
func TestSwallowedSnapshot(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	behind := leader.id%3 + 1
	c.cut[behind] = true
	c.propose(leader, "x")
	c.settle()
	leader.compact(c, 0)
	c.propose(leader, "y")
	c.cut[behind], c.swallows = false, true
	c.tick("a snapshot is on its way", func() bool { return c.sent[pb.MsgSnap] == 1 })
	c.swallows = false
	c.agree("y")
}

// On 3.6, a read that is requested again gets one answer.
func TestReadIndex(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	c.propose(leader, "x")
	c.settle()
	for id, s := range c.servers {
		request := fmt.Appendf(nil, "read %d", id)
		for range 2 {
			if err := s.ReadIndex(context.Background(), request); err != nil {
				t.Fatal(err)
			}
		}
		c.settle()
		if len(s.reads) != map[bool]int{true: 1, false: 2}[mergesReads] || string(s.reads[0].RequestCtx) != string(request) || s.reads[0].Index != leader.applied {
			t.Errorf("server %d: %+v", id, s.reads)
		}
	}
}

func TestTransferLeadership(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	next := leader.id%3 + 1
	leader.TransferLeadership(context.Background(), leader.id, next)
	c.settle()
	if now := c.servers[next].soft; now.RaftState != StateLeader {
		t.Errorf("%+v", now)
	}
}

// Without a leader a proposal waits.
func TestProposeWaits(t *testing.T) {
	c := newCluster(t, 1, 2)
	done := make(chan error)
	go func() { done <- c.servers[1].Propose(context.Background(), []byte("early")) }()
	ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
	defer cancel()
	if err := c.servers[2].Propose(ctx, []byte("too early")); !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
	c.leader()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	c.agree("early")
	c.servers[1].Stop()
	if err := c.servers[1].Propose(context.Background(), nil); err != ErrStopped {
		t.Error(err)
	}
}

// A leader's program sends before it stores: answers wait for the next Ready.
func TestLeaderAnswersAfterStoring(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	c.propose(leader, "is being stored")
	follower := c.servers[leader.id%3+1]
	if err := follower.Campaign(context.Background()); err != nil {
		t.Fatal(err)
	}
	c.work(follower, <-follower.Ready())
	queue := c.queue
	c.queue = nil
	for _, m := range queue {
		c.deliver(m)
	}
	c.propose(leader, "comes with the answer")
	c.settle()
	if c.sent[pb.MsgPreVoteResp] != 2+2 {
		t.Errorf("%d answers to two rounds of PreVote", c.sent[pb.MsgPreVoteResp])
	}
}

// Followers that know of the leader's death need not wait for it.
func TestForgetLeader(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	c.cut[leader.id] = true
	next, other := c.servers[leader.id%3+1], c.servers[(leader.id+1)%3+1]
	if err := other.ForgetLeader(context.Background()); err != nil {
		t.Fatal(err)
	}
	if err := next.Campaign(context.Background()); err != nil {
		t.Fatal(err)
	}
	c.settle()
	if next.soft.RaftState != StateLeader {
		t.Errorf("%+v", next.soft)
	}
}

// A crash during the very first write leaves some of the founding entries. The server must
// not take those for the whole cluster.
func TestTornFounding(t *testing.T) {
	entries, err := founding([]Peer{{ID: 1}, {ID: 2}, {ID: 3}})
	if err != nil {
		t.Fatal(err)
	}
	storage := raft.NewMemoryStorage()
	if err := storage.Append(entries[:1]); err != nil {
		t.Fatal(err)
	}
	n := RestartNode(config(1, storage))
	defer n.Stop()
	for range 100 {
		n.Tick()
	}
	if status := n.Status(); status.RaftState != StateFollower || readHardState(status.HardState).term > 0 {
		t.Errorf("%v", status)
	}
}

// A change that counted as rejected still takes effect if the program applies it later.
func TestLateAnswer(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	for _, s := range c.servers {
		s.ignores = func(pb.ConfChangeI) bool { return true }
	}
	c.change(leader, add(4))
	c.settle()
	c.tick("silence counts", func() bool { return !leader.waits() })
	if voters := leader.ApplyConfChange(add(4)).Voters; len(voters) != 4 || len(leader.Status().Progress) != 4 {
		t.Errorf("voters %v, status %v", voters, leader.Status())
	}
}

package etcd

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

var faultSeeds = flag.Uint64("fault-seeds", 10, "the number of runs of TestMembersSnapshotsAndReadsUnderFaults")

// faultRun schedules a cluster's messages, ticks and Readys at random. Unlike in the differential test,
// a node gets inputs while its program works on a Ready, and all clocks run.
type faultRun struct {
	*cluster
	*rand.Rand
	log     []string // the longest that any server has applied
	applied uint64   // the highest index that any server has applied
	floors  []uint64 // the value of applied at the start of each read
}

func (r *faultRun) step(number int) {
	s := r.servers[1+r.Uint64N(5)]
	switch n := r.IntN(1000); {
	case n < 400:
		r.deliverAny()
	case n < 840:
		select {
		case rd := <-s.Ready():
			r.work(s, rd)
			r.check(s)
		default:
		}
	case n < 930:
		s.Tick()
	case n < 950:
		_ = s.Node.(*node).do(func(rn *RawNode) error { return rn.Propose(fmt.Append(nil, number)) })
	case n < 965:
		_ = s.Node.(*node).do(func(rn *RawNode) error { return rn.ProposeConfChange(r.anyChange()) })
	case n < 975:
		_ = s.ReadIndex(context.Background(), fmt.Append(nil, len(r.floors)))
		r.floors = append(r.floors, r.applied)
	case n < 992:
		if first, _ := s.storage.FirstIndex(); s.applied >= first {
			s.compact(r.cluster, 0)
		}
	case n < 994:
		s.TransferLeadership(context.Background(), None, 1+r.Uint64N(5))
	case n < 997:
		r.restart(s.id)
	default:
		clear(r.cut)
		r.cut[s.id] = true
	}
}

// deliverAny delivers a message out of order, and sometimes leaves a copy in the network.
func (r *faultRun) deliverAny() {
	if len(r.queue) == 0 {
		return
	}
	at := r.IntN(len(r.queue))
	r.deliver(r.queue[at])
	if r.IntN(10) > 0 {
		r.queue = slices.Delete(r.queue, at, at+1)
	}
}

func (r *faultRun) anyChange() pb.ConfChangeI {
	kinds := []pb.ConfChangeType{pb.ConfChangeAddNode, pb.ConfChangeAddNode, pb.ConfChangeAddLearnerNode, pb.ConfChangeRemoveNode}
	var changes []singleChange
	for _, at := range r.Perm(5)[:1+r.IntN(2)] {
		changes = append(changes, singleChange{kinds[r.IntN(len(kinds))], uint64(at + 1)})
	}
	return changeV2(pb.ConfChangeTransitionAuto, changes...)
}

func (r *faultRun) check(s *server) {
	shared := min(len(s.log), len(r.log))
	if !slices.Equal(s.log[:shared], r.log[:shared]) {
		r.Fatalf("server %d applied %q, and another %q", s.id, s.log, r.log)
	}
	r.log = append(r.log, s.log[shared:]...)
	r.applied = max(r.applied, s.applied)
	for _, read := range s.reads {
		if number, _ := strconv.Atoi(string(read.RequestCtx)); read.Index < r.floors[number] {
			r.Fatalf("server %d reads at index %d after entry %d was applied", s.id, read.Index, r.floors[number])
		}
	}
	s.reads = nil
}

func TestMembersSnapshotsAndReadsUnderFaults(t *testing.T) {
	snapshots := 0
	for number := range *faultSeeds {
		t.Run(fmt.Sprint(number), func(t *testing.T) {
			c := newCluster(t, 1, 2, 3, 4, 5)
			c.isBusy = true
			c.asStored = number%2 == 0
			c.loses = func(m message) bool { return m.typ == pb.MsgProp && c.servers[m.to].Status().Lead == None } // Step would block
			c.propose(c.leader(), "first")
			c.agree("first")
			r := &faultRun{cluster: c, Rand: rand.New(rand.NewPCG(number, 0))}
			for step := range 10_000 {
				r.step(step)
			}
			snapshots += c.sent[pb.MsgSnap]
			clear(c.cut)
			ticks := 0
			c.tick("old leaders have stepped down", func() bool { ticks++; return ticks > 50 })
			leader := c.leader()
			for _, id := range slices.Concat(leader.members.Voters, leader.members.Learners) {
				s := c.servers[id]
				c.tick("the member has caught up", func() bool { return s.applied == leader.applied })
				r.check(s)
				if got, want := s.Status().Config.String(), leader.Status().Config.String(); got != want {
					t.Errorf("server %d has the members %s, and the leader %s", id, got, want)
				}
			}
			if len(leader.log) != len(r.log) {
				t.Errorf("the leader has %d of %d commands", len(leader.log), len(r.log))
			}
		})
	}
	if snapshots == 0 {
		t.Error("no snapshot was sent")
	}
}

package etcd

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

var seeds = flag.Int("seeds", 24, "number of seeds in TestDifferential")

// Both Rafts get the same seeded calls. After each step their programs must have seen the same.
func TestDifferential(t *testing.T) {
	for seed := range uint64(*seeds) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			want, got := play(t, seed, newOwn), play(t, seed, newPontoon)
			step := ""
			for i := range min(len(want), len(got)) {
				if want[i] != got[i] {
					t.Fatalf("after %s\nraft/v3: %s\nPontoon: %s", step, want[i], got[i])
				}
				if want[i][:4] == "step" {
					step = want[i]
				}
			}
			if len(want) != len(got) {
				t.Fatalf("raft/v3's transcript has %d lines, Pontoon's %d", len(want), len(got))
			}
		})
	}
}

// script draws the calls.
type script struct {
	*world
	*rand.Rand
	leader, nextID uint64
}

var steps = []struct {
	name string
	run  func(*script)
}{
	{"propose", (*script).propose}, {"propose", (*script).propose}, {"read", (*script).read},
	{"change members", (*script).changeMembers}, {"change members", (*script).changeMembers}, {"joint change", (*script).jointChange},
	{"isolate", (*script).isolate}, {"heal", (*script).heal}, {"compact", (*script).compact},
	{"restart", (*script).restart}, {"fail over", (*script).failOver}, {"transfer", (*script).transfer},
	{"odd messages", (*script).oddMessages}, {"replace", (*script).replace}, {"take over", (*script).takeOver},
	{"cancel a transfer", (*script).cancelTransfer},
}

func play(t *testing.T, seed uint64, newRaft library) []string {
	s := &script{Rand: rand.New(rand.NewPCG(seed, 0)), leader: 1}
	c := *config(0, nil)
	c.StepDownOnRemoval, c.DisableProposalForwarding = true, s.IntN(4) == 0
	c.MaxSizePerMsg, c.MaxCommittedSizePerReady = pick[uint64](s, 1, 100, 1<<20), pick[uint64](s, 0, 1, 200)
	c.MaxInflightMsgs, c.MaxInflightBytes = pick(s, 1, 4, 256), c.MaxSizePerMsg*pick[uint64](s, 0, 1, 3)
	c.MaxUncommittedEntriesSize = pick[uint64](s, 0, 40)
	// Each combination of cluster size and transport comes up once in 16 seeds.
	h := host{pageSize: pick[uint64](s, 0, 1, 3), bundlesHeartbeats: seed&4 > 0, sendsLastAppResp: seed&8 > 0}
	s.world, s.nextID = newWorld(t, newRaft, c, h, 1+seed%4), 2+seed%4
	for i := range 60 {
		step := pick(s, steps...)
		s.note("step %d: %s", i, step.name)
		step.run(s)
		s.pass(3)
		s.observe()
	}
	return s.transcript
}

func pick[T any](s *script, choices ...T) T { return choices[s.IntN(len(choices))] }

// pass ticks the leader.
func (s *script) pass(ticks int) { s.tick(s.leader, ticks) }

func (s *script) connected() *program {
	return s.programs[pick(s, slices.DeleteFunc(s.ids(), func(id uint64) bool { return id == s.isolated })...)]
}

// follower returns a voter other than the leader, or None.
func (s *script) follower() uint64 {
	voters := slices.DeleteFunc(slices.Clone(s.programs[s.leader].members.Voters), func(id uint64) bool { return id == s.leader })
	if len(voters) == 0 {
		return None
	}
	return pick(s, voters...)
}

// propose sends a burst, which may exceed MaxUncommittedEntriesSize.
func (s *script) propose() {
	p := s.connected()
	for range 1 + s.IntN(3) {
		var entries []Entry
		for range 1 + s.IntN(3) {
			entries = append(entries, entry{data: bytes.Repeat([]byte{byte(s.Uint32())}, s.IntN(20))}.wire())
		}
		if len(entries) == 1 {
			s.note("Propose: %v", p.Propose(readEntry(entries[0]).data))
		} else {
			s.note("Step: %v", p.Step(message{typ: pb.MsgProp, entries: entries}.wire()))
		}
	}
}

func (s *script) read() {
	p := s.connected()
	for i := range byte(1 + s.IntN(3)) {
		p.ReadIndex([]byte{i, byte(s.Uint32())})
	}
}

// changeMembers proposes one change, which may be rejected, and perhaps a second one too early.
func (s *script) changeMembers() {
	s.heal()
	leader := s.programs[s.leader]
	change := singleChange{pick(s, pb.ConfChangeAddNode, pb.ConfChangeAddLearnerNode), s.nextID}
	if learners := leader.members.Learners; len(learners) > 0 && s.IntN(2) == 0 {
		change = singleChange{pick(s, pb.ConfChangeAddNode, pb.ConfChangeRemoveNode), pick(s, learners...)}
	} else if id := s.follower(); id != None && (len(s.programs) > 4 || s.IntN(2) == 0) {
		change = singleChange{pick(s, pb.ConfChangeRemoveNode, pb.ConfChangeAddLearnerNode, pb.ConfChangeUpdateNode), id}
	} else {
		s.start(s.nextID, false)
		s.nextID++
	}
	s.note("ProposeConfChange: %v", leader.ProposeConfChange(change.wire([]byte(pick(s, "", "", "", skipChange, zeroChange)))))
	if s.IntN(3) == 0 {
		s.note("second ProposeConfChange: %v", leader.ProposeConfChange(learner(99)))
	}
	s.stopNonMembers()
}

func (s *script) jointChange() {
	s.heal()
	old := s.follower()
	if old == None {
		return
	}
	s.start(s.nextID, false)
	transition := pick(s, pb.ConfChangeTransitionAuto, pb.ConfChangeTransitionJointImplicit, pb.ConfChangeTransitionJointExplicit)
	leader := s.programs[s.leader]
	s.note("enter: %v", leader.ProposeConfChange(changeV2(transition, singleChange{pb.ConfChangeAddNode, s.nextID}, singleChange{pb.ConfChangeRemoveNode, old})))
	s.nextID++
	s.pass(3)
	if transition == pb.ConfChangeTransitionJointExplicit {
		s.observe()
		s.note("change while joint: %v", leader.ProposeConfChange(learner(99)))
		s.pass(1)
	}
	s.note("leave: %v", leader.ProposeConfChange(changeV2(pb.ConfChangeTransitionAuto))) // invalid unless explicit
	s.stopNonMembers()
}

func (s *script) stopNonMembers() {
	s.pass(3)
	m := s.programs[s.leader].members
	for _, id := range s.ids() {
		if !slices.Contains(m.Voters, id) && !slices.Contains(m.Learners, id) {
			delete(s.programs, id)
		}
	}
}

// isolate partitions a follower and lets it miss entries.
func (s *script) isolate() {
	if s.heal(); len(s.programs[s.leader].members.Voters) >= 3 {
		s.isolated = s.follower()
		s.propose()
	}
}

func (s *script) heal() {
	s.isolated = None
	s.pass(4)
}

func (s *script) compact() {
	for _, p := range s.programs {
		if first, _ := p.storage.FirstIndex(); p.applied >= first {
			s.must(p.storage.Compact(p.applied))
		}
	}
}

func (s *script) restart() {
	if id := pick(s, s.ids()...); id != s.leader {
		s.start(id, s.IntN(2) == 0)
	}
}

// failOver restarts the leader. The others forget it, and a voter campaigns.
func (s *script) failOver() {
	s.heal()
	next := pick(s, s.programs[s.leader].members.Voters...)
	s.start(s.leader, s.IntN(2) == 0)
	for _, id := range s.ids() {
		s.note("ForgetLeader: %v", s.programs[id].Step(message{typ: pb.MsgForgetLeader}.wire()))
	}
	s.settle()
	s.note("Propose without a leader: %v", s.connected().Propose([]byte("lost")))
	s.observe()
	s.leader = next
	s.note("Campaign: %v", s.programs[next].Campaign())
}

// transfer moves leadership. A transfer to the isolated server blocks proposals until it times out.
func (s *script) transfer() {
	to := s.follower()
	if to == None {
		return
	}
	s.connected().TransferLeader(to)
	s.settle()
	if to != s.isolated {
		s.leader = to
		return
	}
	s.observe()
	s.note("Propose during a transfer: %v", s.programs[s.leader].Propose([]byte("lost")))
	s.pass(s.config.ElectionTick - 1)
	s.note("transferee before the timeout: %d", s.programs[s.leader].Status().LeadTransferee)
	s.pass(1)
	s.note("Propose after the timeout: %v", s.programs[s.leader].Propose([]byte("after")))
}

// cancelTransfer starts a transfer to the isolated server, and ends it early in one of three ways.
func (s *script) cancelTransfer() {
	if s.isolate(); s.isolated == None {
		return
	}
	s.settle()
	leader := s.programs[s.leader]
	typ := pick(s, pb.ConfChangeRemoveNode, pb.ConfChangeAddLearnerNode, pb.ConfChangeUpdateNode)
	s.note("ProposeConfChange: %v", leader.ProposeConfChange(singleChange{typ, s.isolated}.wire(nil)))
	leader.TransferLeader(s.isolated)
	s.settle()
	if typ == pb.ConfChangeUpdateNode {
		s.note("transferee: %d", leader.Status().LeadTransferee)
		leader.TransferLeader(s.leader)
	}
	s.note("Propose: %v", leader.Propose([]byte("after")))
	s.stopNonMembers()
}

// takeOver elects a follower with a MsgTimeoutNow of the program's own making, as test suites do.
func (s *script) takeOver() {
	s.settle()
	to := s.follower()
	if to == None || to == s.isolated {
		return
	}
	p := s.programs[to]
	m := message{typ: pb.MsgTimeoutNow, from: pick(s, None, s.leader), to: to, term: pick(s, 0, p.hard.term, p.hard.term+300)}
	s.note("stale MsgTimeoutNow: %v %v", p.Step(message{typ: m.typ, term: 1}.wire()), p.Status().SoftState)
	s.note("MsgTimeoutNow: %v", p.Step(m.wire()))
	s.note("MsgTimeoutNow to a candidate: %v", p.Step(m.wire()))
	s.settle()
	s.leader = to
	for _, id := range s.ids() {
		s.note("server %d is active: %v", id, p.Status().Progress[id].RecentActive)
	}
}

// replace gives a follower a new RawNode while entries are in flight. The old one may have returned
// a Ready that the program never stores.
func (s *script) replace() {
	id, rounds, dropsReady := pick(s, s.ids()...), s.IntN(5), s.IntN(2) == 0
	if id == s.leader {
		return
	}
	s.note("Propose: %v", s.programs[s.leader].Propose([]byte("in flight")))
	for range rounds {
		s.round()
	}
	if p := s.programs[id]; dropsReady && p.HasReady() {
		p.Ready()
	}
	s.start(id, true)
}

func (s *script) oddMessages() {
	p := s.connected()
	s.note("local message: %v", p.Step(message{typ: pb.MsgHup}.wire()))
	s.note("reply from a non-member: %v", p.Step(message{typ: pb.MsgHeartbeatResp, from: 99}.wire()))
	s.note("MsgHeartbeatResp: %v", s.programs[s.leader].Step(message{typ: pb.MsgHeartbeatResp, from: pick(s, s.ids()...)}.wire()))
	s.programs[s.leader].ReportSnapshot(s.follower(), SnapshotFailure) // of no snapshot
	s.note("MsgReadIndex: %v", p.Step(message{typ: pb.MsgReadIndex, entries: proposal([]byte("stepped"))}.wire()))
	s.note("Campaign of the leader: %v", s.programs[s.leader].Campaign())
	for _, id := range s.programs[s.leader].members.Learners {
		s.note("Campaign of a learner: %v", s.programs[id].Campaign())
	}
}

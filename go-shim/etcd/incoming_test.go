package etcd

import (
	"fmt"
	"reflect"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// stepOwn builds a message of this type and term, and passes it to a server in the given role. The
// cluster is in term 2, and a candidate in term 3. It returns whether the server reacted, and Step's error.
func stepOwn(t *testing.T, newRaft library, role StateType, typ pb.MessageType, term uint64) (hasReacted bool, err error) {
	w := newWorld(t, newRaft, *config(0, nil), host{}, 3)
	w.isolated = 3
	m := message{typ: typ, from: 1, to: 3, term: term, index: w.write(1, "x"), entries: proposal([]byte("read"))}
	switch role {
	case StateLeader:
		m.from, m.to = 3, 1
	case StatePreCandidate:
		w.must(w.programs[3].Campaign())
	case StateCandidate:
		w.must(w.programs[3].Step(message{typ: pb.MsgTimeoutNow}.wire()))
	}
	w.settle()
	p := w.programs[m.to]
	before := p.Status()
	if before.RaftState != role {
		t.Fatalf("server %d is in %v", m.to, before.RaftState)
	}
	err = p.Step(m.wire())
	return p.HasReady() || !reflect.DeepEqual(before, p.Status()), err
}

// Pontoon drops these messages if the program built them. A program may stop on any error of Step, so
// there must be one only if raft/v3 would have used the message.
func TestStepFailsOnlyForMessagesThatOwnRaftUses(t *testing.T) {
	const stale, unknownType = 1, pb.MessageType(99)
	terms := map[pb.MessageType][]uint64{
		pb.MsgApp:           {0, stale, 2, 3, 4},
		pb.MsgAppResp:       {0, stale, 2, 3, 4},
		pb.MsgHeartbeat:     {0, stale, 2, 3, 4},
		pb.MsgSnap:          {0, stale, 2, 3, 4}, // without a snapshot
		pb.MsgVoteResp:      {0, stale, 2, 3, 4},
		pb.MsgPreVoteResp:   {0, stale, 2, 3, 4},
		pb.MsgReadIndexResp: {0, stale, 2, 3, 4},
		unknownType:         {0, stale, 2, 3, 4},
		pb.MsgVote:          {0, stale, 2}, // in a later term, raft/v3's reaction depends on its clock
		pb.MsgPreVote:       {0, stale, 2},
		pb.MsgReadIndex:     {0}, // raft/v3 panics if it has to forward one with a term
	}
	for _, role := range []StateType{StateFollower, StatePreCandidate, StateCandidate, StateLeader} {
		for typ := range terms {
			for _, term := range terms[typ] {
				t.Run(fmt.Sprintf("%v/%v/term%d", role, typ, term), func(t *testing.T) {
					isUsed, err := stepOwn(t, newOwn, role, typ, term)
					if err != nil {
						t.Fatalf("raft/v3 returned %v", err)
					}
					if term == stale || role == StateCandidate && term == 2 {
						isUsed = false // raft/v3 at most replies with its term, and any reply may be lost
					}
					hasReacted, err := stepOwn(t, newPontoon, role, typ, term)
					if hasReacted || (err != nil) != isUsed {
						t.Errorf("raft/v3 uses the message: %v; Pontoon reacts: %v, and returns %v", isUsed, hasReacted, err)
					}
				})
			}
		}
	}
}

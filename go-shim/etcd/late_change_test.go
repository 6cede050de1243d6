package etcd

import (
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// lateApplier is a Raft whose program calls Node.Advance first, and ApplyConfChange only in catchUp.
type lateApplier struct {
	anyRaft
	changes []pb.ConfChangeI
}

func (w *world) applyLate(id uint64) *lateApplier {
	late := &lateApplier{anyRaft: w.programs[id].anyRaft}
	w.programs[id].anyRaft = late
	return late
}

func (l *lateApplier) ApplyConfChange(cc pb.ConfChangeI) *pb.ConfState {
	l.changes = append(l.changes, cc)
	return &pb.ConfState{}
}

func (l *lateApplier) Advance(rd Ready) {
	if rn, isPontoon := l.anyRaft.(*RawNode); isPontoon {
		rn.advance()
	} else {
		l.anyRaft.Advance(rd)
	}
}

func (l *lateApplier) catchUp() {
	for _, cc := range l.changes {
		l.anyRaft.ApplyConfChange(cc)
	}
	l.changes = nil
}

func (w *world) commitChange(cc pb.ConfChangeI) {
	w.Helper()
	w.must(w.programs[1].ProposeConfChange(cc))
	w.tick(1, 3)
}

// Neither Raft can distinguish a late ApplyConfChange from a rejection. docs/etcd.md states the limit.
func TestCampaignIsSafeOnlyOneChangeBehind(t *testing.T) {
	for name, newRaft := range map[string]library{"raft/v3": newOwn, "Pontoon": newPontoon} {
		for behind := range uint64(3) {
			w := newWorld(t, newRaft, *config(0, nil), host{}, 3)
			late := w.applyLate(3)
			for id := uint64(4); id <= 5; id++ {
				w.start(id, false)
				w.commitChange(add(id))
				if id+behind <= 5 {
					late.catchUp()
				}
			}
			minority := map[uint64]bool{2: true, 3: true}
			w.loses = func(m Message) bool { return minority[fields(m).from] != minority[fields(m).to] }
			written := w.write(1, "acknowledged")
			if w.programs[1].applied != written {
				t.Fatalf("%s: the majority has not committed the write", name)
			}
			w.must(w.programs[2].ForgetLeader())
			w.tick(3, 2*w.config.ElectionTick)
			if diverges := w.programs[3].applied >= written; diverges != (behind == 2) {
				t.Errorf("%s, %d changes behind: the minority commits another entry: %v", name, behind, diverges)
			}
		}
	}
}

// A change that is applied late must not undo a later one that has arrived in a snapshot.
func TestLateChangeDoesNotAlterALaterSnapshot(t *testing.T) {
	for _, timeouts := range []int{0, 3} {
		compareFault(t, true, config(0, nil), func(w *world) bool {
			late := w.applyLate(3)
			w.commitChange(add(4))
			w.start(4, false)
			w.isolated = 3
			w.commitChange(remove(4))
			w.must(w.programs[1].storage.Compact(w.write(1, "a")))
			w.tick(3, timeouts*w.config.ElectionTick)
			w.isolated = None
			w.tick(1, w.config.ElectionTick)
			if len(late.changes) != 1 || !slices.Equal(w.programs[3].log, w.programs[1].log) {
				w.Fatal("server 3 has not caught up from a snapshot")
			}
			late.catchUp()
			return len(late.Status().Config.Voters[0]) != 3
		})
	}
}

func TestLateChangeTakesEffectAfterAnEqualOneWasRejected(t *testing.T) {
	w := newWorld(t, newPontoon, *config(0, nil), host{}, 3)
	late := w.applyLate(3)
	w.commitChange(learner(4))
	w.isolated = 3
	w.commitChange(remove(4))
	w.must(w.programs[1].storage.Compact(w.write(1, "a")))
	w.tick(3, 3*w.config.ElectionTick)
	w.isolated = None
	w.tick(1, w.config.ElectionTick)
	w.commitChange(learner(4))
	late.changes[0] = add(None) // the program rejects the first one, which the snapshot covers
	late.catchUp()
	if members := late.Status().Config; len(members.Learners) != 1 {
		t.Errorf("the members are %v", members)
	}
}

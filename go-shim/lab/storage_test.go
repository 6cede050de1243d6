package lab

import (
	"encoding/gob"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// slots is the reading half of a persister that keeps the slices that it is given.
type slots struct{ state, snapshot []byte }

func (s *slots) ReadRaftState() []byte { return s.state }
func (s *slots) ReadSnapshot() []byte  { return s.snapshot }
func (s *slots) RaftStateSize() int    { return len(s.state) }

// oneCall saves the state and the snapshot together.
type oneCall struct{ slots }

func (p *oneCall) Save(state, snapshot []byte) { p.state, p.snapshot = state, snapshot }

// twoCalls saves them separately, and calls saved after each.
type twoCalls struct {
	slots
	saved func()
}

func (p *twoCalls) SaveRaftState(state []byte) {
	p.state = state
	p.saved()
}

func (p *twoCalls) SaveSnapshot(snapshot []byte) {
	p.snapshot = snapshot
	p.saved()
}

func TestStateIsCopiedUnlessThePersisterCopies(t *testing.T) {
	for _, persisterCopies := range []bool{false, true} {
		p := &oneCall{}
		save, err := NewSaver(Options{Persister: p, PersisterCopies: persisterCopies})
		if err != nil {
			t.Fatal(err)
		}
		state := []byte("state")
		save(state, nil, false)
		if isShared := &p.state[0] == &state[0]; isShared != persisterCopies {
			t.Errorf("PersisterCopies is %v, and the persister got the original: %v", persisterCopies, isShared)
		}
	}
}

// A server starts again from a persister that has kept the slices of the one
// before, whose memory is gone.
func TestRestartFromKeptSlices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		persister, delivered := &oneCall{}, 0
		for life := 1; life <= 3; life++ {
			rf := Make(Options{
				Servers: 1, Persister: persister,
				Call:    func(int, string, []byte, *[]byte) bool { return false },
				Deliver: func(m ApplyMsg, _ <-chan struct{}) bool { delivered = m.CommandIndex; return true },
			})
			time.Sleep(5 * time.Second)
			for range 100 {
				rf.Start(strings.Repeat("x", 1000))
				synctest.Wait()
			}
			rf.Snapshot(delivered-10, []byte("snapshot"))
			rf.Kill()
			if delivered != 100*life {
				t.Errorf("life %d: delivered up to %d", life, delivered)
			}
		}
	})
}

// All servers crash and lose their snapshots, and yet one that missed what the
// others dropped from their logs gets theirs.
func TestSnapshotsThatACrashLoses(t *testing.T) {
	onSite(t, 3, func(s *site) {
		s.every, s.keepSnapshot = 10, true
		for me := range 3 {
			s.serve(me)
		}
		s.commit(1, 0, 1, 2)
		victim := (s.leader() + 1) % 3
		s.crash(victim)
		for i := range 25 {
			s.commit(i, s.leader())
		}
		s.until("a second server that has it all", func() bool {
			n := 0
			for me := range 3 {
				if len(s.log(me)) > 25 {
					n++
				}
			}
			return n == 2
		})
		for me := range 3 {
			if me != victim {
				s.crash(me)
				s.disks[me].loseSnapshot()
			}
		}
		for me := range 3 {
			s.serve(me)
		}
		if index := s.commit("end", 0, 1, 2); index != 27 {
			t.Errorf("index %d", index)
		}
	})
}

// Release 0.1.7 wrote the fixture to a persister of 2017, with KeepSnapshot, while it saved a snapshot of
// index 1. The state therefore has both kinds of record, and its log has every encoding of a command.
func TestPersisterOfAnEarlierReleaseLoads(t *testing.T) {
	type stored struct{ Key string }
	gob.RegisterName("stored", stored{})
	state, err := os.ReadFile("testdata/0.1.7.state")
	if err != nil {
		t.Fatal(err)
	}
	for snapshot, first := range map[string]any{"": "compacted", "snapshot": "snapshot"} { // before and after its save
		synctest.Test(t, func(t *testing.T) {
			var got []any
			o := optionsWith(&oneCall{slots{state, []byte(snapshot)}})
			o.SnapshotFirst = true
			o.Deliver = func(m ApplyMsg, _ <-chan struct{}) bool {
				if m.SnapshotValid {
					m.Command = string(m.Snapshot)
				}
				got = append(got, m.Command)
				return true
			}
			rf := Make(o)
			time.Sleep(5 * time.Second)
			rf.Start("new")
			synctest.Wait()
			rf.Kill()
			want := []any{first, nil, -7, "text", []byte{1, 2}, stored{"plain"}, stored{"numbered"}, "new"}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("with the snapshot %q, delivered %#v", snapshot, got)
			}
		})
	}
}

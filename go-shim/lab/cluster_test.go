package lab

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"reflect"
	"testing"
)

// Commands as services have them.
type (
	op struct {
		Key   string
		Value []byte
	}
	envelope   struct{ Req any }
	kvOp       struct{ Key string }
	withHidden struct{ Shown, hidden int }
	asking     struct {
		Key  string
		Done chan string
	}
	stranger struct{ X int } // not registered
)

func init() {
	for _, value := range []any{op{}, &envelope{}, kvOp{}, withHidden{}, asking{}} {
		gob.Register(value)
	}
}

func TestCommandsReachEveryServer(t *testing.T) {
	onSite(t, 3, func(s *site) {
		for me := range 3 {
			s.serve(me)
		}
		if s.rafts[s.leader()].HasEntryOfTerm() {
			t.Error("a leader has an entry before its first command")
		}
		defer func() {
			for me := range 3 {
				if leads := me == s.leader(); s.rafts[me].HasEntryOfTerm() != leads {
					t.Errorf("server %d: leads is %v, and it has an entry of its term: %v", me, leads, !leads)
				}
			}
		}()
		for i, command := range []any{100, "two", op{Key: "three"}, &envelope{Req: 4}, nil, []byte{6}} {
			if index := s.commit(command, 0, 1, 2); index != i+1 {
				t.Errorf("command %d has index %d", i+1, index)
			}
		}
	})
}

// A service may answer by a channel in the command, as on a Raft that keeps the values.
func TestChannelsInCommands(t *testing.T) {
	onSite(t, 3, func(s *site) {
		s.oneProcess = true
		for me := range 3 {
			s.serve(me)
		}
		s.commit(asking{Key: "first"}, 0, 1, 2)
		leader := s.leader()
		done := make(chan string)
		index, _, _ := s.rafts[leader].Start(asking{"second", done})
		s.until("all have it", func() bool { return min(len(s.log(0)), len(s.log(1)), len(s.log(2))) == index })
		for me := range 3 {
			got := s.log(me)[index-1].(asking)
			if got.Key != "second" || (got.Done == done) != (me == leader) {
				t.Errorf("server %d of leader %d has %+v", me, leader, got)
			}
		}
		s.crash(leader)
		s.serve(leader)
		s.commit("third", 0, 1, 2)
		if got := s.log(leader)[index-1].(asking); got.Done != nil {
			t.Error("a channel of an earlier life")
		}
	})
}

// A service may know its own command by the whole of it.
func TestCommandsEqualThemselves(t *testing.T) {
	for _, oneProcess := range []bool{true, false} {
		onSite(t, 3, func(s *site) {
			s.oneProcess = oneProcess
			for me := range 3 {
				s.serve(me)
			}
			s.commit(asking{Key: "first"}, 0, 1, 2)
			for _, command := range []any{&envelope{Req: 4}, kvOp{Key: "k"}, withHidden{1, 2}, op{Value: []byte{}}} {
				leader := s.leader()
				index, _, _ := s.rafts[leader].Start(command)
				s.until("all have it", func() bool { return min(len(s.log(0)), len(s.log(1)), len(s.log(2))) == index })
				got := s.log(leader)[index-1]
				if !reflect.DeepEqual(got, command) || reflect.TypeOf(command).Comparable() && got != command {
					t.Errorf("%#v came back as %#v", command, got)
				}
			}
		})
	}
}

func TestServersComeBack(t *testing.T) {
	onSite(t, 3, func(s *site) {
		for me := range 3 {
			s.serve(me)
		}
		s.commit(1, 0, 1, 2)
		follower := (s.leader() + 1) % 3
		s.crash(follower)
		s.commit(2, s.leader())
		s.serve(follower)
		s.commit(3, 0, 1, 2)
		for me := range 3 {
			s.crash(me)
		}
		for me := range 3 {
			s.serve(me)
		}
		if index := s.commit(4, 0, 1, 2); index != 4 {
			t.Errorf("index %d", index)
		}
	})
}

func TestSnapshots(t *testing.T) {
	onSite(t, 3, func(s *site) {
		s.every = 10
		for me := range 3 {
			s.serve(me)
		}
		s.commit(1, 0, 1, 2)
		victim := (s.leader() + 1) % 3
		for range 3 {
			s.isolate(victim, true)
			for i := range 25 {
				s.commit(i, s.leader())
			}
			if size := s.rafts[s.leader()].PersistBytes(); size > 1000 {
				t.Errorf("the state takes %d bytes, although there are snapshots", size)
			}
			s.isolate(victim, false)
			s.commit("again", 0, 1, 2)
		}
		for round := range 2 {
			for me := range 3 {
				s.crash(me)
			}
			for me := range 3 {
				index := s.serve(me).SnapshotIndex()
				if snapshot := s.disks[me].ReadSnapshot(); index == 0 || string(snapshot) != fmt.Sprint("first ", index) {
					t.Errorf("round %d: server %d holds the snapshot %q at index %d", round, me, snapshot, index)
				}
			}
			s.commit("round", 0, 1, 2)
		}
		leader := s.rafts[s.leader()]
		before := s.disks[s.leader()].ReadSnapshot()
		for _, index := range []int{-1, 0, 1, 10, 1 << 40} {
			leader.Snapshot(index, []byte("nonsense"))
		}
		s.commit("end", 0, 1, 2)
		if after := s.disks[s.leader()].ReadSnapshot(); !bytes.Equal(before, after) && bytes.Contains(after, []byte("nonsense")) {
			t.Errorf("an index out of range was not ignored: %q", after)
		}
	})
}

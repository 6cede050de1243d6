package etcd

import (
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Faults of raft/v3 that Pontoon does not have. README.md lists them. Each scenario must show its
// fault on raft/v3, or it would prove nothing.

// compareFault runs a scenario, which reports whether it has seen the fault, on both Rafts.
func compareFault(t *testing.T, ownHasFault bool, c *Config, scenario func(*world) bool) {
	if got := scenario(newWorld(t, newOwn, *c, host{}, 3)); got != ownHasFault {
		t.Errorf("raft/v3 shows the fault: %v, want %v", got, ownHasFault)
	}
	if scenario(newWorld(t, newPontoon, *c, host{}, 3)) {
		t.Error("Pontoon shows the fault")
	}
}

// hasStaleRead reports whether the program got an index below written for the read with this context.
func (p *program) hasStaleRead(context string, written uint64) bool {
	for _, read := range p.reads {
		if string(read.RequestCtx) == context && read.Index < written {
			return true
		}
	}
	return false
}

// replaceLeader isolates server 1 for an election timeout, elects server 2, and commits a write there.
// All clocks run at the same rate.
func (w *world) replaceLeader() (written uint64) {
	w.isolated = 1
	for range w.config.ElectionTick {
		w.programs[2].TickQuiesced()
		w.programs[3].TickQuiesced()
		w.tick(1, 1)
	}
	w.must(w.programs[2].Campaign())
	w.settle()
	written = w.write(2, "new")
	if w.programs[2].applied != written {
		w.Fatal("server 2 has not committed the write")
	}
	return written
}

func TestLeaseEndsBeforeTheNextElection(t *testing.T) {
	c := config(0, nil)
	c.ReadOnlyOption = ReadOnlyLeaseBased
	compareFault(t, true, c, func(w *world) bool {
		old := w.programs[1]
		old.ReadIndex([]byte("starts the lease"))
		w.settle()
		w.isolated = 1
		old.ReadIndex([]byte("uses the lease"))
		if w.settle(); len(old.reads) != 2 {
			w.Fatalf("the leader has no lease: reads %v", old.reads)
		}
		written := w.replaceLeader()
		old.ReadIndex([]byte("late"))
		w.settle()
		return old.hasStaleRead("late", written)
	})
}

func TestTransferEndsTheLease(t *testing.T) {
	c := config(0, nil)
	c.ReadOnlyOption = ReadOnlyLeaseBased
	compareFault(t, true, c, func(w *world) bool {
		old := w.programs[1]
		old.ReadIndex([]byte("starts the lease"))
		w.settle()
		old.TransferLeader(2)
		w.round()
		w.isolated = 1
		w.settle()
		written := w.write(2, "new")
		old.ReadIndex([]byte("late"))
		w.settle()
		return old.hasStaleRead("late", written)
	})
}

// A delayed reply for one read must not confirm a later read that is queued before its retry.
func TestRepeatedContextConfirmsNoLaterRead(t *testing.T) {
	const isVersion36 = mergesReads // 3.7 has fixed it
	compareFault(t, isVersion36, config(0, nil), func(w *world) bool {
		old := w.programs[1]
		var delayed []Message
		w.loses = func(m Message) bool {
			if fields(m).from == 3 {
				delayed = append(delayed, m)
			}
			return fields(m).from == 3
		}
		old.ReadIndex([]byte("retried"))
		w.settle()
		w.loses = nil
		written := w.replaceLeader()
		old.ReadIndex([]byte("late"))
		old.ReadIndex([]byte("retried"))
		for _, m := range delayed {
			w.must(old.Step(m))
		}
		w.settle()
		return old.hasStaleRead("late", written)
	})
}

func TestFollowerThatLostItsTailIsRepaired(t *testing.T) {
	compareFault(t, true, config(0, nil), func(w *world) (isFaulty bool) {
		p := w.programs[3]
		backup := raft.NewMemoryStorage()
		entries, err := p.storage.Entries(1, p.applied+1, 1<<20)
		w.must(err)
		w.must(backup.Append(entries))
		w.must(backup.SetHardState(p.hard.wire()))
		hard, written := p.hard, w.write(1, "lost")
		w.programs[3] = &program{storage: backup, hard: hard}
		p = w.start(3, false)
		defer func() {
			if cause := recover(); cause != nil {
				if isFaulty = strings.Contains(fmt.Sprint(cause), "is out of range"); !isFaulty {
					panic(cause)
				}
			}
		}()
		w.tick(1, 3)
		return p.applied < written
	})
}

// compactAndAdd compacts the leader's log, and then adds server 4, which needs a snapshot.
func (w *world) compactAndAdd() *program {
	leader := w.programs[1]
	w.must(leader.storage.Compact(leader.applied))
	joining := w.start(4, false)
	w.must(leader.ProposeConfChange(add(4)))
	return joining
}

func TestServerJoinsFromASnapshotThatLacksIt(t *testing.T) {
	compareFault(t, true, config(0, nil), func(w *world) bool {
		w.keepsSnapshots = true
		joining := w.compactAndAdd()
		for range 10 * w.config.ElectionTick {
			w.programs[1].Tick()
			for range 10 { // raft/v3 never settles: it sends the same snapshot again and again
				w.round()
			}
		}
		return joining.applied < w.programs[1].applied
	})
}

func TestUnreportedSnapshotIsSentAgain(t *testing.T) {
	compareFault(t, true, config(0, nil), func(w *world) bool {
		snapshots := 0
		w.loses = func(m Message) bool {
			if fields(m).typ != pb.MsgSnap {
				return false
			}
			snapshots++
			return snapshots == 1
		}
		joining := w.compactAndAdd()
		if w.tick(1, (lossTimeout+2)*w.config.ElectionTick); snapshots == 0 {
			w.Fatal("no snapshot was sent")
		}
		return joining.applied < w.programs[1].applied
	})
}

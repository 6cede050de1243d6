package etcd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"go.etcd.io/raft/v3"

	"pontoon.dev/go-shim/internal/core"
)

// MustSync does not cover the commit index, so the stored one may be far behind the end of the log.
func TestPagedStorageKeepsEntriesBeyondTheStoredCommit(t *testing.T) {
	for _, newRaft := range []library{newOwn, newPontoon} {
		w := newWorld(t, newRaft, *config(0, nil), host{pageSize: 10}, 1)
		w.keepsSnapshots = true
		var written uint64
		for i := range 25 {
			written = w.write(1, fmt.Sprint(i))
		}
		old := w.programs[1]
		hard := hardState{old.hard.term, old.hard.vote, 5}
		w.must(old.storage.SetHardState(hard.wire()))
		w.programs[1] = &program{storage: old.storage, hard: hard}
		p := w.start(1, false)
		w.settle()
		w.must(p.Campaign())
		if w.settle(); p.applied != written+1 {
			t.Errorf("applied up to %d, want %d and the new leader's entry", p.applied, written)
		}
	}
}

// faultyStorage passes the result of Entries through fault, if that is set.
type faultyStorage struct {
	*raft.MemoryStorage
	fault func([]Entry) ([]Entry, error)
}

func (s *faultyStorage) Entries(lo, hi, maxSize uint64) ([]Entry, error) {
	entries, err := s.MemoryStorage.Entries(lo, hi, maxSize)
	if err != nil || s.fault == nil {
		return entries, err
	}
	return s.fault(entries)
}

func failRead([]Entry) ([]Entry, error) { return nil, errors.New("bad sector") }

func TestUnreadableLogIsRejectedAtTheStart(t *testing.T) {
	storage := newWorld(t, newPontoon, *config(0, nil), host{}, 1).programs[1].storage
	for want, fault := range map[string]func([]Entry) ([]Entry, error){
		"bad sector":                  failRead,
		"returned no entry":           func([]Entry) ([]Entry, error) { return nil, nil },
		"entry 2 in place of entry 1": func(entries []Entry) ([]Entry, error) { return entries[1:], nil },
	} {
		if _, err := NewRawNode(config(1, &faultyStorage{storage, fault})); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestRawNodeLosesNothingInARecoveredPanic(t *testing.T) {
	for _, newRaft := range []library{newOwn, newPontoon} {
		storage := &faultyStorage{}
		w := newWorld(t, func(c *Config) (anyRaft, error) {
			storage.MemoryStorage, c.Storage = c.Storage.(pagedStorage).MemoryStorage, storage
			return newRaft(c)
		}, *config(0, nil), host{}, 1)
		p := w.programs[1]
		w.must(p.Propose([]byte("committed")))
		w.round()
		w.must(p.Propose([]byte("not stored yet")))
		storage.fault = failRead
		func() {
			defer func() {
				if recover() == nil {
					t.Error("Ready did not panic")
				}
			}()
			p.Ready()
		}()
		storage.fault = nil
		if w.settle(); p.applied != 4 {
			t.Errorf("applied %q", p.log)
		}
	}
}

// The test runs itself in a child process, which must not survive.
func TestNodePanicEndsTheProcess(t *testing.T) {
	const variable = "PONTOON_TEST_CHILD"
	if os.Getenv(variable) == "" {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), variable+"=1")
		if output, err := child.CombinedOutput(); err == nil || !strings.Contains(string(output), "bad sector") {
			t.Errorf("the child ended with %v:\n%s", err, output)
		}
		return
	}
	c, storage := newCluster(t), &faultyStorage{}
	c.add(1, func(config *Config) Node {
		storage.MemoryStorage, config.Storage = config.Storage.(*raft.MemoryStorage), storage
		return StartNode(config, []Peer{{ID: 1}})
	})
	leader := c.leader()
	storage.fault = failRead
	defer func() { _ = recover() }() // as a request handler does
	_ = leader.Propose(context.Background(), []byte("x"))
	c.settle()
}

// The core raises a term that is behind the log's. That alone is no work for the program.
func TestNoReadyAtTheStart(t *testing.T) {
	for _, newRaft := range []library{newOwn, newPontoon} {
		storage := raft.NewMemoryStorage()
		if err := storage.ApplySnapshot(newSnapshot(nil, 1, 1, core.Membership{Voters: []uint64{1, 2}})); err != nil {
			t.Fatal(err)
		}
		if rn, err := newRaft(config(1, storage)); err != nil || rn.HasReady() {
			t.Errorf("%T has a Ready, or the error %v", rn, err)
		}
	}
}

// Only a garbage collection frees the core of a dropped RawNode.
func TestReplacingRawNodesTriggersTheCollector(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	var before, after runtime.MemStats
	storage := raft.NewMemoryStorage()
	const logBytes = 4 << 20
	_ = storage.Append([]Entry{entry{index: 1, term: 1, data: make([]byte, logBytes)}.wire()})
	_ = storage.SetHardState(hardState{term: 1}.wire())
	runtime.GC()
	runtime.ReadMemStats(&before)
	for range 2 + 2*before.NextGC/logBytes {
		if _, err := NewRawNode(config(1, storage)); err != nil {
			t.Fatal(err)
		}
	}
	if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc < 2*before.NextGC {
		t.Errorf("the collector saw %d bytes, and runs at %d", after.TotalAlloc-before.TotalAlloc, before.NextGC)
	}
}

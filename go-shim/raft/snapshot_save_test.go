package raft_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// steeredSaver is a saver whose Apply and snapshot writes a test can delay or fail.
type steeredSaver struct {
	saver
	saves       atomic.Int32
	beforeSave  func()
	beforeWrite func() error
}

func (s *steeredSaver) Save() (func(w io.Writer) error, error) {
	s.saves.Add(1)
	if s.beforeSave != nil {
		s.beforeSave()
	}
	write, err := s.saver.Save()
	return func(w io.Writer) error {
		if s.beforeWrite != nil {
			if err := s.beforeWrite(); err != nil {
				return err
			}
		}
		return write(w)
	}, err
}

// soloServer is a one-server cluster that takes a snapshot at 1000 bytes of log.
type soloServer struct {
	*raft.Node
	t     *testing.T
	dir   string
	store *rafttest.Storage
}

func withSoloServer(t *testing.T, fsm *steeredSaver, f func(s *soloServer)) {
	dir := t.TempDir()
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		s := &soloServer{t: c.T, dir: dir, store: c.Stores[1]}
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.SnapshotDir, config.SnapshotBytes, config.Logger = dir, 1000, slog.New(slog.DiscardHandler)
			return raft.New(config, fsm, s.store, c.Network.Endpoint(1))
		}
		c.StartAll()
		s.Node = c.Leader()
		f(s)
	})
}

func (s *soloServer) write(bytes int) uint64 {
	s.t.Helper()
	result, err := s.Propose(context.Background(), make([]byte, bytes))
	if err != nil {
		s.t.Fatal(err)
	}
	return result.Index
}

// The log's size shrinks only when storage takes the snapshot. An entry that is applied before
// that must not start another one.
func TestStaleLogSizeStartsNoSecondSnapshot(t *testing.T) {
	fsm := &steeredSaver{beforeWrite: func() error { time.Sleep(100 * time.Millisecond); return nil }}
	fsm.after = func(_ *journal, entry raft.Entry) {
		if len(entry.Command) == 1 {
			time.Sleep(200 * time.Millisecond)
		}
	}
	withSoloServer(t, fsm, func(s *soloServer) {
		s.write(2000) // its snapshot is written after 100 ms
		synctest.Wait()
		s.Start(make([]byte, 1)) // applied after 200 ms
		synctest.Wait()
		s.store.SetDelay(300 * time.Millisecond)
		s.Start(make([]byte, 2)) // keeps storage busy for 300 ms
		time.Sleep(10 * time.Second)
		if saves := fsm.saves.Load(); saves != 1 {
			t.Errorf("%d snapshots were taken, want 1", saves)
		}
	})
}

func (s *soloServer) takeSnapshot(atLeast uint64) uint64 {
	s.t.Helper()
	index, err := s.TakeSnapshot(context.Background())
	stored, _ := s.store.Load()
	if err != nil || index < atLeast || stored.Snapshot.Index < index {
		s.t.Errorf("TakeSnapshot returns %d, %v; storage has index %d, want at least %d", index, err, stored.Snapshot.Index, atLeast)
	}
	return index
}

func TestTakeSnapshotOfAnIdleServer(t *testing.T) {
	fsm := &steeredSaver{}
	withSoloServer(t, fsm, func(s *soloServer) {
		s.store.SetDelay(100 * time.Millisecond)
		for round := int32(1); round <= 3; round++ {
			index := s.write(10)
			synctest.Wait()
			if first, second := s.takeSnapshot(index), s.takeSnapshot(index); first != index || second != index {
				t.Errorf("snapshots at %d and %d, want %d", first, second, index)
			}
			if saves, counted := fsm.saves.Load(), s.Stats().Snapshots; saves != round || counted != uint64(round) {
				t.Errorf("%d snapshots were taken and %d counted, want %d", saves, counted, round)
			}
		}
		s.Close()
		if _, err := s.TakeSnapshot(context.Background()); !errors.Is(err, raft.ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
	})
}

func TestTakeSnapshotNeverOverlapsApply(t *testing.T) {
	var calls atomic.Int32
	slowCall := func() {
		if calls.Add(1) != 1 {
			t.Error("two calls of the FSM overlap")
		}
		time.Sleep(7 * time.Millisecond)
		calls.Add(-1)
	}
	fsm := &steeredSaver{beforeSave: slowCall}
	fsm.after = func(*journal, raft.Entry) { slowCall() }
	withSoloServer(t, fsm, func(s *soloServer) {
		var clients sync.WaitGroup
		for client := range 3 {
			clients.Go(func() {
				for range 15 {
					index := s.write(10)
					time.Sleep(time.Duration(1+client*11) * time.Millisecond)
					s.takeSnapshot(index)
				}
			})
		}
		clients.Wait()
	})
}

func TestTakeSnapshotEndsWithItsContext(t *testing.T) {
	withSoloServer(t, &steeredSaver{beforeSave: func() { time.Sleep(time.Hour) }}, func(s *soloServer) {
		s.write(10)
		synctest.Wait()
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if _, err := s.TakeSnapshot(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("TakeSnapshot returns %v", err)
		}
	})
}

func TestTakeSnapshotNeedsASnapshotDir(t *testing.T) {
	run(t, 1, func(c *cluster) {
		if _, err := c.Leader().TakeSnapshot(context.Background()); !errors.Is(err, raft.ErrConfig) {
			t.Errorf("TakeSnapshot returns %v", err)
		}
	})
}

func TestHealthReportsFailingSnapshotsUntilOneSucceeds(t *testing.T) {
	var isFixed atomic.Bool
	errFull := errors.New("no space left")
	fsm := &steeredSaver{beforeWrite: func() error {
		if isFixed.Load() {
			return nil
		}
		return errFull
	}}
	withSoloServer(t, fsm, func(s *soloServer) {
		index := s.write(2000)
		synctest.Wait()
		_, onDemand := s.TakeSnapshot(context.Background())
		for _, err := range []error{s.Health(), onDemand} {
			if !errors.Is(err, raft.ErrSnapshotFailed) || !errors.Is(err, errFull) {
				t.Errorf("the error is %v", err)
			}
		}
		time.Sleep(15 * time.Second)
		if failures := s.Stats().SnapshotFailures; failures != 3 {
			t.Errorf("%d failures, want the first attempt, the requested one and a retry", failures)
		}
		isFixed.Store(true)
		time.Sleep(10 * time.Second) // the node retries without a new entry
		if err, state := s.Health(), s.State(); err != nil || state.SnapshotIndex != index {
			t.Errorf("after the fix: %v, %+v", err, state)
		}
	})
}

func TestCheckSnapshotFindsMissingAndCorruptFiles(t *testing.T) {
	withSoloServer(t, &steeredSaver{}, func(s *soloServer) {
		if path, err := raft.CheckSnapshot(s.store, s.dir); path != "" || err != nil {
			t.Errorf("without a snapshot: %q, %v", path, err)
		}
		index := s.write(100)
		synctest.Wait()
		s.takeSnapshot(index)
		s.Close()
		path, err := raft.CheckSnapshot(s.store, s.dir)
		good, _ := os.ReadFile(path)
		if info, _ := os.Stat(path); err != nil || len(good) < 100 || info.Mode() != 0o600 {
			s.t.Fatalf("a valid snapshot: %q, %v, %v", path, info, err)
		}
		twoBits := append([]byte{}, good...)
		twoBits[15], twoBits[19] = twoBits[15]^0x80, twoBits[19]^0x04
		for name, content := range map[string][]byte{"two bits": twoBits, "truncated": good[:len(good)-1], "longer": append(good, 0), "missing": nil} {
			if os.Remove(path); content != nil {
				os.WriteFile(path, content, 0o600)
			}
			if _, err := raft.CheckSnapshot(s.store, s.dir); !errors.Is(err, raft.ErrCorrupt) {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

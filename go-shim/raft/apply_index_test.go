package raft_test

import (
	"errors"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// lockedCounter takes time before and after it changes its state under its lock.
type lockedCounter struct {
	mu            sync.Mutex
	count         int
	index         uint64
	before, after time.Duration
	inApply       func(entry raft.Entry) // called after the change
}

func (l *lockedCounter) Apply(entry raft.Entry) any {
	time.Sleep(l.before)
	l.mu.Lock()
	l.count, l.index = l.count+1, entry.Index
	l.mu.Unlock()
	if l.inApply != nil {
		l.inApply(entry)
	}
	time.Sleep(l.after)
	return nil
}

func (l *lockedCounter) Restore(snapshot raft.Snapshot) error {
	text, err := io.ReadAll(snapshot.State)
	if err == nil {
		l.count, err = strconv.Atoi(string(text))
	}
	return err
}

// read returns the state, and the index that indexOf reports while the state is locked.
func (l *lockedCounter) read(indexOf func() uint64) (uint64, []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return indexOf(), []byte(strconv.Itoa(l.count))
}

type batchCounter struct{ *lockedCounter }

func (b batchCounter) ApplyBatch(entries []raft.Entry) ([]any, error) {
	for _, entry := range entries {
		b.Apply(entry)
	}
	return nil, nil
}

const countedCommands = 40

// runCounter calls during while one server applies a burst. It then checks that a restart has each command once.
func runCounter(t *testing.T, fsm raft.FSM, during func(c *rafttest.Cluster, node *raft.Node)) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			return raft.New(config, fsm, c.Stores[1], c.Network.Endpoint(1))
		}
		c.StartAll()
		node := c.Leader()
		c.Stores[1].SetDelay(time.Millisecond) // the commands are committed in few batches
		wait := concurrently(countedCommands, func(int) error { _, err := node.Propose(c.Context(), []byte("x")); return err })
		during(c, node)
		if err := errors.Join(append(wait(), node.Shutdown(c.Context()))...); err != nil {
			c.Fatal(err)
		}
		restarted := &lockedCounter{}
		fsm = restarted
		c.Start(1)
		if err := c.Leader().Read(c.Context()); err != nil || restarted.count != countedCommands {
			c.Errorf("after a restart, the state has %d of %d commands (%v)", restarted.count, countedCommands, err)
		}
	})
}

func eachCounter(t *testing.T, f func(t *testing.T, counter *lockedCounter, fsm raft.FSM)) {
	for _, name := range []string{"slow start", "slow end", "slow start, batches", "slow end, batches"} {
		counter := &lockedCounter{before: 10 * time.Millisecond}
		if strings.HasPrefix(name, "slow end") {
			counter.before, counter.after = counter.after, counter.before
		}
		var fsm raft.FSM = counter
		if strings.HasSuffix(name, "batches") {
			fsm = batchCounter{counter}
		}
		t.Run(name, func(t *testing.T) { f(t, counter, fsm) })
	}
}

const midBurst = 205 * time.Millisecond

func TestReportedIndexIsNeverAheadOfTheState(t *testing.T) {
	eachCounter(t, func(t *testing.T, counter *lockedCounter, fsm raft.FSM) {
		runCounter(t, fsm, func(c *rafttest.Cluster, node *raft.Node) {
			time.Sleep(midBurst)
			counter.read(func() uint64 {
				if reported := max(node.State().AppliedIndex, node.Stats().AppliedIndex); reported > counter.index {
					c.Errorf("index %d is reported for the state at index %d", reported, counter.index)
				}
				return 0
			})
		})
	})
}

func TestSnapshotAtAnIndexThatWasReportedDuringApplyIsRejected(t *testing.T) {
	for name, indexOf := range map[string]func(*raft.Node) uint64{
		"State": func(node *raft.Node) uint64 { return node.State().AppliedIndex },
		"Stats": func(node *raft.Node) uint64 { return node.Stats().AppliedIndex },
	} {
		t.Run(name, func(t *testing.T) {
			eachCounter(t, func(t *testing.T, counter *lockedCounter, fsm raft.FSM) {
				runCounter(t, fsm, func(c *rafttest.Cluster, node *raft.Node) {
					time.Sleep(midBurst)
					index, state := counter.read(func() uint64 { return indexOf(node) })
					time.Sleep(time.Second) // the FSM is idle again
					if err := node.Snapshot(index, state); !errors.Is(err, raft.ErrOutOfRange) || !strings.Contains(err.Error(), "Entry.Index") {
						c.Errorf("Snapshot(%d) of %s commands returns %v", index, state, err)
					}
				})
			})
		})
	}
}

func TestSnapshotBeyondTheEntryOfApplyIsRejected(t *testing.T) {
	counter := &lockedCounter{before: 10 * time.Millisecond}
	runCounter(t, counter, func(c *rafttest.Cluster, node *raft.Node) {
		time.Sleep(midBurst)
		if err := node.Snapshot(counter.read(func() uint64 { return node.State().CommitIndex })); !errors.Is(err, raft.ErrOutOfRange) {
			c.Errorf("Snapshot returns %v", err)
		}
	})
}

func TestSnapshotAtACertainIndexIsAccepted(t *testing.T) {
	t.Run("the FSM's own index", func(t *testing.T) {
		eachCounter(t, func(t *testing.T, counter *lockedCounter, fsm raft.FSM) {
			runCounter(t, fsm, func(c *rafttest.Cluster, node *raft.Node) {
				time.Sleep(midBurst)
				if err := node.Snapshot(counter.read(func() uint64 { return counter.index })); err != nil {
					c.Error(err)
				}
			})
		})
	})
	t.Run("the reported index of an idle FSM", func(t *testing.T) {
		eachCounter(t, func(t *testing.T, counter *lockedCounter, fsm raft.FSM) {
			runCounter(t, fsm, func(c *rafttest.Cluster, node *raft.Node) {
				time.Sleep(midBurst)
				node.State()
				time.Sleep(time.Second)
				if err := node.Snapshot(counter.read(func() uint64 { return node.State().AppliedIndex })); err != nil {
					c.Error(err)
				}
			})
		})
	})
}

func TestApplyMaySnapshotOnlyAtItsOwnEntry(t *testing.T) {
	counter := &lockedCounter{}
	var running atomic.Pointer[raft.Node]
	counter.inApply = func(entry raft.Entry) {
		if entry.Index%10 != 0 {
			return
		}
		node := running.Load()
		if err := node.Snapshot(counter.read(func() uint64 { return node.State().AppliedIndex })); !errors.Is(err, raft.ErrOutOfRange) {
			t.Errorf("a snapshot at the reported index, in the call for index %d: %v", entry.Index, err)
		}
		if err := node.Snapshot(counter.read(func() uint64 { return entry.Index })); err != nil {
			t.Error(err)
		}
	}
	runCounter(t, counter, func(_ *rafttest.Cluster, node *raft.Node) { running.Store(node) })
}

func TestIndexStaysRejectedAfterManyLaterReports(t *testing.T) {
	runWith(t, 1, func(node *raft.Node, _ *journal, _ raft.Entry) { node.State() }, func(c *cluster) {
		first := c.propose("x").Index
		results, errs := c.Leader().ProposeAll(c.Context(), make([][]byte, 5000))
		if err := errors.Join(errs...); err != nil {
			c.Fatal(err)
		}
		if err := c.Leader().Snapshot(first, []byte("x")); !errors.Is(err, raft.ErrOutOfRange) {
			c.Errorf("a snapshot at the first index: %v", err)
		}
		if err := c.Leader().Snapshot(results[len(results)-1].Index, []byte("x")); err != nil {
			c.Errorf("a snapshot at the last index: %v", err)
		}
	})
}

func TestReportedIndexStaysRejectedWhileItDoesNotAdvance(t *testing.T) {
	eachCounter(t, func(t *testing.T, counter *lockedCounter, fsm raft.FSM) {
		runCounter(t, fsm, func(c *rafttest.Cluster, node *raft.Node) {
			for range 3 {
				time.Sleep(midBurst / 2)
				if err := node.Snapshot(counter.read(func() uint64 { return node.State().AppliedIndex })); !errors.Is(err, raft.ErrOutOfRange) {
					c.Errorf("Snapshot returns %v", err)
				}
			}
		})
	})
}

// A client can take that index as the position of its write, and wait for it on another server.
func TestAppliedIndexKeepsUpAfterARejectedSnapshot(t *testing.T) {
	counter := &lockedCounter{before: 10 * time.Millisecond}
	runCounter(t, counter, func(c *rafttest.Cluster, node *raft.Node) {
		time.Sleep(midBurst)
		if err := node.Snapshot(counter.read(func() uint64 { return node.State().AppliedIndex })); !errors.Is(err, raft.ErrOutOfRange) {
			c.Fatalf("Snapshot returns %v", err)
		}
		for range 10 {
			time.Sleep(13 * time.Millisecond)
			if own, _ := counter.read(func() uint64 { return counter.index }); node.State().AppliedIndex+1 < own {
				c.Fatalf("the FSM is at index %d, and the state reports %d", own, node.State().AppliedIndex)
			}
		}
	})
}

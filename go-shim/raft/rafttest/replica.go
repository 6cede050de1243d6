//go:build go1.25

package rafttest

import (
	"bytes"
	"fmt"
	"io"
	"runtime"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/raft"
)

// replica is the FSM that a node of Check gets. It wraps the tested one, and reports its results
// and states to the history.
type replica[F raft.FSM] struct {
	spec    *Spec[F]
	history *history
	id      uint64
	ready   chan struct{} // closed when node and fsm are set
	node    *raft.Node
	fsm     F

	applied atomic.Uint64
	calls   atomic.Uint64 // how many calls of Apply, Restore and Sync have returned

	wantsSnapshot atomic.Bool // the next Apply calls Spec.Snapshot

	// The node's applier owns these.
	origin           origin
	snapshotInterval int
	sinceSnapshot    int
	nextCall         chan struct{} // closed when the next call begins; nil unless a snapshot waits for it
}

func (r *replica[F]) attach(node *raft.Node) {
	defer close(r.ready)
	if r.node = node; r.spec.New != nil {
		r.fsm = r.spec.New(node)
	}
}

// enter begins a call of the FSM.
func (r *replica[F]) enter() {
	<-r.ready
	if r.nextCall != nil {
		close(r.nextCall)
		r.nextCall = nil
	}
}

func (r *replica[F]) state() []byte {
	if r.spec.State != nil {
		return render(r.spec.State(r.fsm))
	}
	return render(r.fsm)
}

func (r *replica[F]) compareState(index uint64, when occasion) {
	if r.history.compareState(index, r.state(), r.origin, when, r.spec.State == nil) {
		r.origin.equalAt = index
	}
}

func (r *replica[F]) Apply(entry raft.Entry) any {
	r.enter()
	command := bytes.Clone(entry.Command) // the FSM may change it
	result := r.apply(entry)
	r.calls.Add(1)
	isDue := r.history.compareResult(entry.Index, command, render(result), r.origin)
	r.sinceSnapshot++
	takesSnapshot := r.spec.Snapshot != nil && (r.wantsSnapshot.Swap(false) || r.sinceSnapshot >= r.snapshotInterval)
	if isDue || takesSnapshot || r.node.State().SnapshotIndex == entry.Index {
		r.compareState(entry.Index, whenApplied)
	}
	if takesSnapshot {
		r.sinceSnapshot = 0
		r.node.Snapshot(entry.Index, r.spec.Snapshot(r.fsm)) // it fails if the node has stopped, or has the leader's snapshot
	}
	r.applied.Store(entry.Index)
	return result
}

// apply gives a BatchFSM batches of one entry, so that the states can be compared after each.
func (r *replica[F]) apply(entry raft.Entry) any {
	fsm, ok := any(r.fsm).(raft.BatchFSM)
	if !ok {
		return r.fsm.Apply(entry)
	}
	results, err := fsm.ApplyBatch([]raft.Entry{entry})
	if err != nil {
		r.failUnlessStopped(fmt.Errorf("server %d cannot apply index %d: %w", r.id, entry.Index, err))
	}
	if len(results) == 0 {
		return nil
	}
	return results[0]
}

func (r *replica[F]) Restore(snapshot raft.Snapshot) error {
	r.enter()
	err := r.fsm.Restore(snapshot)
	r.calls.Add(1)
	if err != nil {
		r.failUnlessStopped(fmt.Errorf("server %d cannot restore the snapshot at index %d: %w", r.id, snapshot.Index, err))
		r.applied.Store(0) // the state is undefined
		return err
	}
	r.history.restores.Add(1)
	r.origin.restoredAt, r.origin.wasInUse = snapshot.Index, r.applied.Load() > 0
	if r.origin.wasInUse {
		r.history.overwrites.Add(1)
	}
	r.origin.equalAt = r.history.commandAtOrBefore(snapshot.Index)
	r.compareState(r.origin.equalAt, whenRestored)
	r.applied.Store(r.origin.equalAt)
	return nil
}

// failUnlessStopped reports an error of the FSM. A node that stops closes the snapshot files that
// the FSM is using, which is not the FSM's fault.
func (r *replica[F]) failUnlessStopped(err error) {
	select {
	case <-r.node.Done():
	default:
		r.history.fail(err)
	}
}

// Save delays the writing until the FSM has had its next call, which exposes a function that reads
// the live state.
func (r *replica[F]) Save() (func(w io.Writer) error, error) {
	r.enter()
	index := r.applied.Load()
	r.compareState(index, whenApplied)
	failed := func(err error) error {
		if err != nil {
			r.failUnlessStopped(fmt.Errorf("server %d cannot save a snapshot after index %d: %w", r.id, index, err))
		}
		return err
	}
	write, err := any(r.fsm).(raft.Saver).Save()
	if err != nil {
		return nil, failed(err)
	}
	nextCall, calls := make(chan struct{}), r.calls.Load()
	r.nextCall = nextCall
	return func(w io.Writer) error {
		select {
		case <-nextCall:
			// This cannot block or sleep: the call may wait for a lock that write releases.
			for range 1000 {
				if r.calls.Load() == calls {
					runtime.Gosched()
				}
			}
		case <-time.After(2 * time.Second):
		case <-r.node.Done():
		}
		return failed(write(w))
	}, nil
}

func (r *replica[F]) Stopped() {
	r.enter()
	if index := r.applied.Load(); index > r.origin.equalAt {
		r.compareState(index, whenApplied)
	}
	if stopper, ok := any(r.fsm).(raft.Stopper); ok {
		stopper.Stopped()
	}
}

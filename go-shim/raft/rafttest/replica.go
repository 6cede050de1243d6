package rafttest

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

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
	calls   calls
	calm    <-chan struct{} // closed when the faults have ended

	wantsSnapshot atomic.Bool // the next Apply calls Spec.Snapshot

	// The node's applier owns these.
	origin           origin
	snapshotInterval int
	sinceSnapshot    int
	random           *rand.Rand
}

func (r *replica[F]) attach(node *raft.Node) {
	defer close(r.ready)
	if r.node = node; r.spec.New != nil {
		r.fsm = r.spec.New(node)
	}
}

// enter begins a call of the FSM, and returns the function that ends it.
func (r *replica[F]) enter() (leave func()) {
	<-r.ready
	return r.calls.enter()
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
	defer r.enter()()
	command := bytes.Clone(entry.Command) // the FSM may change it
	result := r.fsm.Apply(entry)
	r.finishApply(entry.Index, r.compareResult(entry.Index, command, result))
	return result
}

// compareResult reports whether the state after this command must be compared too.
func (r *replica[F]) compareResult(index uint64, command []byte, result any) bool {
	r.sinceSnapshot++
	return r.history.compareResult(index, command, render(result), r.origin)
}

// finishApply follows a call that has applied the commands up to index.
func (r *replica[F]) finishApply(index uint64, isDue bool) {
	takesSnapshot := r.spec.Snapshot != nil && (r.wantsSnapshot.Swap(false) || r.sinceSnapshot >= r.snapshotInterval)
	if isDue || takesSnapshot || r.node.State().SnapshotIndex == index {
		r.compareState(index, whenApplied)
	}
	if takesSnapshot {
		r.sinceSnapshot = 0
		r.node.Snapshot(index, r.spec.Snapshot(r.fsm)) // it fails if the node has stopped, or has the leader's snapshot
	}
	r.applied.Store(index)
}

func (r *replica[F]) Restore(snapshot raft.Snapshot) error {
	defer r.enter()()
	err := r.fsm.Restore(snapshot)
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

func (r *replica[F]) Stopped() {
	defer r.enter()()
	if index := r.applied.Load(); index > r.origin.equalAt {
		r.compareState(index, whenApplied)
	}
	if stopper, ok := any(r.fsm).(raft.Stopper); ok {
		stopper.Stopped()
	}
}

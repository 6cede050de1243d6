package raft

import (
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
)

// The node cannot see when a call of Apply changes the state. A program that locks its FSM during that call finds the
// state from before the entry or from after it, while State.AppliedIndex is the same for both. A snapshot of the later
// state at that index would have the entry applied twice. So the node remembers each index that it has reported during
// a call, and Node.Snapshot rejects it.
//
// That also rejects a program which has its index from Entry.Index, and asks for the state for another reason. The node
// cannot tell the two apart, and must not report an older index instead, because clients wait for it on other servers.

// uncertainIndexesMax bounds the memory of a node that is often asked for its state, and takes no snapshot.
const uncertainIndexesMax = 4096

// fsmProgress is how far the FSM has come within the applier's task.
type fsmProgress struct {
	// The applier writes these two without the lock.
	given    atomic.Uint64 // the last index that it has passed to the FSM, whose call may still be running
	finished atomic.Uint64 // the last index whose call has returned, or that needs none

	uncertain      []uint64 // in ascending order, the indexes that were reported during a later call
	forgottenUntil uint64   // the indexes up to here may have been reported in that way too
	hasWarned      bool
}

// appliedIndex returns the index up to which all calls of the FSM have returned.
func (r *replica) appliedIndex() uint64 { return max(r.applier.applied, r.applier.fsm.finished.Load()) }

// deliveredIndex returns the end of the applier's latest task, which it may not have finished.
func (n *Node) deliveredIndex() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.replica.refresh()
	return n.replica.state.DeliveredIndex
}

// reportedState returns the state that the program gets, and remembers its applied index.
func (r *replica) reportedState() State {
	p, state := &r.applier.fsm, r.publicState()
	isInCall, last := p.given.Load() > state.AppliedIndex, len(p.uncertain)-1
	isNew := last < 0 || p.uncertain[last] < state.AppliedIndex
	if isInCall && isNew && r.snapshots.files == nil {
		if len(p.uncertain) == uncertainIndexesMax {
			p.forgottenUntil, p.uncertain = p.uncertain[0], p.uncertain[1:]
		}
		p.uncertain = append(p.uncertain, state.AppliedIndex)
	}
	return state
}

// checkSnapshotIndex rejects an index that may not describe the state which the program has passed with it.
func (r *replica) checkSnapshotIndex(index uint64) error {
	p := &r.applier.fsm
	_, wasReported := slices.BinarySearch(p.uncertain, index)
	switch state := r.publicState(); {
	case index <= state.SnapshotIndex, index > max(state.AppliedIndex, p.given.Load()):
		return r.outOfRange(index)
	case !wasReported && index > p.forgottenUntil:
		return nil
	}
	err := fmt.Errorf("%w: State or Stats reported index %d while the FSM was applying a later entry, which the snapshot may contain: "+
		"call Snapshot at the end of Apply, with Entry.Index", ErrOutOfRange, index)
	if !p.hasWarned { // programs expect an ErrOutOfRange now and then, and ignore it
		p.hasWarned = true
		r.logLater(slog.LevelWarn, "raft: a snapshot was rejected", "error", err)
	}
	return err
}

func (r *replica) outOfRange(index uint64) error {
	state := r.publicState()
	return fmt.Errorf("%w: index %d, the last snapshot is at %d, applied is up to %d", ErrOutOfRange, index, state.SnapshotIndex, state.AppliedIndex)
}

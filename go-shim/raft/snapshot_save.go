package raft

import (
	"context"
	"fmt"
	"time"
)

const (
	// snapshotPause is the time between a failed snapshot and the next attempt.
	snapshotPause = 10 * time.Second
	// snapshotPoll is how often TakeSnapshot checks on its snapshot.
	snapshotPoll = 10 * time.Millisecond
)

// TakeSnapshot takes a snapshot now, whatever the size of the log, and waits until it is stored.
// It returns the snapshot's index, which includes every entry that this server had applied when
// the call began. If the latest snapshot includes them already, it takes none. The index is 0 if
// the server has applied nothing.
//
// It needs Config.SnapshotDir, else it is an ErrConfig. It returns ErrSnapshotFailed if the
// snapshot cannot be written. If ctx ends first, the snapshot may still be taken. The FSM must not
// call TakeSnapshot, because the snapshot waits for the FSM.
func (n *Node) TakeSnapshot(ctx context.Context) (index uint64, err error) {
	if n.files == nil {
		return 0, fmt.Errorf("%w: TakeSnapshot needs a SnapshotDir: without one, pass the state to Node.Snapshot", ErrConfig)
	}
	n.mu.Lock()
	target, failures := n.applied, n.stats.SnapshotFailures
	n.mu.Unlock()
	poll := time.NewTicker(snapshotPoll)
	defer poll.Stop()
	for ctx.Err() == nil {
		if index, isDone, err := n.requestSnapshot(target, failures); isDone {
			return index, err
		}
		select {
		case <-poll.C:
		case <-n.done:
		case <-ctx.Done():
		}
	}
	return 0, ctx.Err()
}

// requestSnapshot returns the result of a TakeSnapshot that waits for index target, or requests
// the snapshot. failures is the count of failed snapshots from before that call.
func (n *Node) requestSnapshot(target, failures uint64) (index uint64, isDone bool, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.err != nil {
		return 0, true, n.err
	}
	n.look()
	switch f := n.files; {
	case n.last.SnapshotIndex >= target && (f.stored >= n.last.SnapshotIndex || !f.isBusy()):
		return n.last.SnapshotIndex, true, nil
	case f.isBusy():
	case f.failure != nil && n.stats.SnapshotFailures > failures:
		return 0, true, f.failure
	default:
		f.requested = max(f.requested, target)
		n.saveIfIdle()
	}
	return 0, false, nil
}

// isBusy reports whether a snapshot is in progress. That lasts until storage has it: until then
// the core still reports the size of the log from before the snapshot.
func (f *files) isBusy() bool { return f.saving || f.stored < f.taken }

// saveIfIdle runs saveIfDue in place of an idle applier, which stays asleep meanwhile. A busy
// applier runs it after each batch. mu is held.
func (n *Node) saveIfIdle() {
	if !n.idle {
		return
	}
	n.idle = false
	go func() {
		n.mu.Lock()
		n.saveIfDue()
		n.idle = true
		n.wakeApplier()
		n.mu.Unlock()
	}()
}

// isSnapshotDue reports whether a snapshot should begin now. mu is held.
func (n *Node) isSnapshotDue() bool {
	f := n.files
	if f == nil || f.isBusy() || n.err != nil {
		return false
	}
	if n.look(); n.applied <= n.last.SnapshotIndex {
		return false
	}
	return f.requested > n.last.SnapshotIndex || f.pause == nil && (f.failure != nil || n.last.LogBytes >= n.snapshotBytes)
}

// saveIfDue begins a snapshot if one is due. No other call of the FSM is in progress. mu is
// held, and released while the FSM is called.
func (n *Node) saveIfDue() {
	if !n.isSnapshotDue() {
		return
	}
	index := n.applied
	n.files.saving, n.files.requested = true, 0
	n.users++
	n.mu.Unlock()
	write, err := n.fsm.(Saver).Save()
	go func() {
		if err == nil {
			err = n.save(index, write)
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		n.files.saving = false
		if err == nil {
			n.files.taken = index
		} else if n.err == nil {
			n.snapshotFailed(index, err)
		}
		n.leave()
	}()
	n.mu.Lock()
}

// snapshotFailed records a failure for Health and schedules the next attempt. mu is held.
func (n *Node) snapshotFailed(index uint64, err error) {
	n.logger.Error("raft: no snapshot", "id", n.last.ID, "index", index, "error", err)
	n.stats.SnapshotFailures++
	f := n.files
	if n.look(); n.last.SnapshotIndex < index { // else the leader's snapshot has replaced this one
		f.failure = fmt.Errorf("%w: index %d: %w", ErrSnapshotFailed, index, err)
	}
	if f.pause != nil {
		return
	}
	f.pause = time.AfterFunc(snapshotPause, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		f.pause = nil
		n.saveIfIdle()
	})
}

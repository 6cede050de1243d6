package raft

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/pause"
	"pontoon.dev/go-shim/internal/storageinfo"
)

// On a storage.Group, entries leave memory once they are committed and durable. The loader reads them
// again for the FSM after a start, and for a follower that is behind.

// loadPause is the time after a failed read until the next one.
const loadPause = 100 * time.Millisecond

// loaderState is the replica's side of the loader.
type loaderState struct {
	read        func(core.Load) // Node.load; nil if the whole log is in memory
	isBusy      bool
	failedIndex uint64 // where the latest failed read began
	failure     error  // why it failed; nil once that entry was read
}

// startLoad starts the loader if the core needs entries from the disk.
func (r *replica) startLoad() {
	l := &r.loader
	if l.read == nil || l.isBusy || r.err != nil {
		return
	}
	switch load, err := r.core.Load(); err {
	case nil:
		l.isBusy = true
		r.spawn(func() { l.read(load) })
	case core.ErrNoWork:
	default:
		r.fail(err)
	}
}

// load is the loader's goroutine.
func (n *Node) load(load core.Load) {
	r, isLoaded := n.replica, false
	var rejection error
	err := n.storage.Log.Read(load, func(entries core.Loaded) {
		n.mu.Lock()
		defer n.mu.Unlock()
		if r.err == nil && !entries.IsEmpty() {
			rejection = r.finishLoad(load, entries)
			isLoaded = rejection == nil
		}
	})
	if isLoaded {
		return
	}
	n.unlessStopped(func(r *replica) { r.failLoad(load, errors.Join(err, rejection)) })
	_ = pause.For(r.ctx, loadPause)
	n.mu.Lock()
	defer n.mu.Unlock()
	r.loader.isBusy = false
	r.startLoad()
}

// finishLoad gives the core the entries that were read. It returns why the core has rejected them.
func (r *replica) finishLoad(load core.Load, entries core.Loaded) error {
	step, err := r.core.LoadDone(r.now(), entries)
	if err != nil {
		return err
	}
	if load.FirstIndex == r.loader.failedIndex {
		r.loader.failure = nil
	}
	r.loader.isBusy = false
	r.advanceNow(step, nil)
	return nil
}

// failLoad ends a load without entries. The cause is nil if the storage does not have them. That is
// normal for entries that a snapshot covers.
//
// The node keeps running, because it may be the only server with a recent state. If its FSM has applied
// the entry, a snapshot takes that entry's place for the followers.
func (r *replica) failLoad(load core.Load, cause error) {
	r.advanceNow(r.core.LoadDone(r.now(), core.Loaded{}))
	l, index := &r.loader, load.FirstIndex
	if r.err != nil || cause == nil && index <= r.state.SnapshotIndex {
		return
	}
	cause = cmp.Or(storageinfo.WithoutAdvice(cause), errors.New("the storage does not have it"))
	isNew := l.failure == nil || l.failedIndex != index
	if isNew && !r.disk.isTruncated {
		r.logLater(slog.LevelError, "raft: reading the log failed: check the disk", "index", index, "error", cause)
	}
	l.failedIndex, l.failure = index, cause
	r.startDiskCheck()
	if s := &r.snapshots; s.files != nil && s.retry == 0 && r.state.SnapshotIndex < index && index <= r.applier.applied {
		s.request(index)
		r.checkSnapshotSoon()
	}
}

// loadError returns why the FSM cannot get its next entry, or nil.
func (r *replica) loadError() error {
	l := &r.loader
	if l.failure == nil || l.failedIndex <= r.state.DeliveredIndex {
		return nil
	}
	if r.disk.isTruncated { // disk.lost has the advice
		return fmt.Errorf("%w: the log cannot be read from entry %d on, because its files were truncated: %w",
			ErrApplyStalled, l.failedIndex, l.failure)
	}
	return fmt.Errorf("%w: the log cannot be read from entry %d on: %w: %s",
		ErrApplyStalled, l.failedIndex, l.failure, remedy)
}

// loadWarning reports an applied entry that cannot be read, until a snapshot has taken its place.
func (r *replica) loadWarning() error {
	if r.disk.isTruncated {
		return nil // that is reported as a fault, and no snapshot can be stored
	}
	l := &r.loader
	if l.failure == nil || l.failedIndex > r.state.DeliveredIndex || l.failedIndex <= r.state.SnapshotIndex {
		return nil
	}
	return fmt.Errorf("%w: the log cannot be read from entry %d on, and no snapshot covers that: %w: take a snapshot, and check the disk",
		ErrSnapshotFailed, l.failedIndex, l.failure)
}

// blocksFollower reports whether a follower waits for an entry that this leader can neither read nor
// replace by a snapshot. Another leader can send it.
func (r *replica) blocksFollower() bool {
	s := &r.snapshots
	if r.loadWarning() == nil || s.files != nil && s.failure == nil {
		return false
	}
	peers, _ := r.core.Peers() // the next input reports a failure
	return slices.ContainsFunc(peers, func(p core.Peer) bool { return p.Active && p.Match+1 == r.loader.failedIndex })
}

// noteCorruptLog takes the result of an attempt to retire the log files that cannot be read.
func (r *replica) noteCorruptLog(cause error) {
	switch wasCorrupt := r.disk.corrupt != nil; {
	case r.disk.isTruncated:
		cause = nil // the truncation explains the failed reads, and the log retires no file after it
	case cause != nil && !wasCorrupt:
		r.logLater(slog.LevelError, "raft: a log file is corrupt: keep this server running and delete nothing, while it replaces that file", "error", cause)
	case cause == nil && wasCorrupt:
		r.logLater(slog.LevelInfo, "raft: the corrupt log file is removed")
	}
	r.disk.corrupt = cause
}

// corruptLogWarning matches ErrSnapshotFailed, because programs take an error that they do not know for a fault.
func (r *replica) corruptLogWarning() error {
	if r.disk.corrupt == nil {
		return nil
	}
	return fmt.Errorf("%w: %w: a start would need a log file that cannot be read (%v): keep this server running until it has removed that file. "+
		"See docs/reference/disk-faults.md#an-unreadable-log-entry", ErrSnapshotFailed, ErrCorrupt, r.disk.corrupt)
}

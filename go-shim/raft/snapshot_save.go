package raft

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/wire"
)

// snapshotPause is the time between a failed snapshot and the next attempt.
const snapshotPause = 10 * time.Second

// snapshotState tracks a node's snapshots. All fields but stored are for snapshot files only.
type snapshotState struct {
	files        *files // nil unless snapshots are files
	stored       uint64 // index of the latest snapshot in storage
	name         string // of its file; empty if it has none
	taken        uint64 // index of the latest snapshot file that this node wrote
	requested    uint64 // TakeSnapshot waits for a snapshot that includes this index
	announced    uint64 // index of the latest snapshot that this node had to fetch
	needsCheck   bool   // a snapshot may have become due
	isWriting    bool   // a snapshot file is being written
	isVerifying  bool   // the stored snapshot's file is being checked
	verified     string // the name of the file that passed the latest check
	isCorrupt    bool   // that file is corrupt or missing
	failure      error  // why the latest snapshot failed; nil after a success
	fetchFailure error  // why the latest download failed, if no snapshot was stored since
	retry        alarm  // the end of the pause after a failure
}

// isBusy reports whether a snapshot is in progress. That lasts until storage has it: until then
// the core still reports the size of the log from before the snapshot.
func (s *snapshotState) isBusy() bool { return s.isWriting || s.stored < s.taken }

// setStored records the snapshot that storage has.
func (s *snapshotState) setStored(index uint64, data []byte) {
	if s.stored, s.name = index, ""; s.files == nil {
		return
	}
	_, state, _ := unwrap(data)
	if ref, err := decodeReference(state); err == nil {
		s.name = ref.name
	}
}

// Snapshot gives the node a snapshot of the state machine, so that the node can discard the log up
// to index. The node copies data, which must be the state after applying the entry at index.
// Snapshot returns ErrOutOfRange if that entry is not applied yet, or if an earlier snapshot
// already covers it.
//
// By default, Snapshot may return before the snapshot is durable. That is safe, because the storage
// keeps the old log until then. If Config.Profile is ProfileLab, Snapshot waits for the write,
// because the tests of MIT's labs check the size of the storage.
//
// If Config.SnapshotDir is set, the node takes its own snapshots, and Snapshot returns ErrConfig.
func (n *Node) Snapshot(index uint64, data []byte) error {
	if n.files != nil {
		return fmt.Errorf("%w: SnapshotDir is set, so the node takes snapshots itself by calling Save", ErrConfig)
	}
	err := n.locked(func(r *replica) error { return r.compact(index, data) })
	if err != nil || n.replica.isService {
		return err
	}
	return n.await(context.Background(), func(r *replica) (bool, error) { return r.snapshots.stored >= index, nil })
}

// compact replaces the log up to index by a snapshot. A service's snapshot begins with the
// members' addresses.
func (r *replica) compact(index uint64, data []byte) error {
	if r.isService {
		data = append(wire.Append(nil, r.addresses.encode()), data...)
	}
	step, err := r.core.Snapshot(r.now(), index, data)
	switch {
	case err == nil:
		r.advanceNow(step, nil)
		return nil
	case err == core.ErrOutOfRange:
		r.refresh()
		return fmt.Errorf("%w: index %d, the last snapshot is at %d, applied is up to %d", ErrOutOfRange, index, r.state.SnapshotIndex, r.state.DeliveredIndex)
	case errors.Is(err, core.ErrTooLarge):
		return fmt.Errorf("%w: %w", ErrTooLarge, err)
	}
	return r.fail(err)
}

// TakeSnapshot takes a snapshot now, whatever the size of the log, waits until it is stored, and
// returns its index. The snapshot includes every entry that this server had applied when the call
// began. If the latest snapshot already includes them, TakeSnapshot returns its index instead.
//
// On a server that has applied nothing, the result is 0. A snapshot never covers only the initial
// entry that Bootstrap writes, so if just that entry is applied, TakeSnapshot waits for another.
//
// It returns ErrConfig if Config.SnapshotDir is not set, and ErrSnapshotFailed if the snapshot
// cannot be written. If ctx ends first, the snapshot may still be taken. The FSM must not call
// TakeSnapshot, because the snapshot waits for the FSM.
func (n *Node) TakeSnapshot(ctx context.Context) (index uint64, err error) {
	index, _, err = n.takeSnapshot(ctx)
	return index, err
}

// takeSnapshot also returns the name of the snapshot's file.
func (n *Node) takeSnapshot(ctx context.Context) (index uint64, name string, err error) {
	if n.files == nil {
		return 0, "", fmt.Errorf("%w: TakeSnapshot needs a SnapshotDir: without one, pass the state to Node.Snapshot", ErrConfig)
	}
	if err := ctx.Err(); err != nil {
		return 0, "", err
	}
	n.mu.Lock()
	// A Propose returns before the rest of its batch is applied, so the target includes that batch.
	target, failures := n.replica.publicState().AppliedIndex, n.replica.counters.SnapshotFailures
	n.mu.Unlock()
	err = n.await(ctx, func(r *replica) (bool, error) {
		switch s := &r.snapshots; {
		case s.isCorrupt && r.state.Role != core.Leader && r.state.LastIndex <= s.stored:
			return false, s.failure
		case s.stored >= target && !s.isCorrupt && !r.durable.isCheckpoint:
			index, name = s.stored, s.name
			return true, nil
		case s.isBusy():
		case s.failure != nil && r.counters.SnapshotFailures > failures:
			return false, s.failure
		default:
			s.requested = max(s.requested, target, s.stored+1)
			r.checkSnapshotSoon()
		}
		return false, nil
	})
	return index, name, err
}

// checkSnapshotSoon makes the applier check whether a snapshot is due.
func (r *replica) checkSnapshotSoon() {
	r.snapshots.needsCheck = true
	r.wakeApplier()
}

// takeSnapshotTask returns the applier's task if a snapshot or a checkpoint is due now.
func (r *replica) takeSnapshotTask() applierTask {
	s, d := &r.snapshots, &r.durable
	// Until the replay has reached a DurableFSM's index, its state is ahead of the applied index.
	if s.files == nil || !s.needsCheck || s.isBusy() || r.applier.applied < d.atStart {
		return applierTask{}
	}
	s.needsCheck = false
	r.refresh()
	isRequested := s.requested > r.state.SnapshotIndex
	if r.state.Role != core.Leader {
		clear(d.deferred)
	}
	isDue := s.retry == 0 && (s.failure != nil || len(d.deferred) > 0 || !d.isEnabled && r.state.LogBytes >= r.snapshotBytes)
	// The entry that Bootstrap wrote may still be replaced by the cluster's, so it is not compacted alone.
	isBootstrapOnly := !r.isFixed && r.applier.applied == 1
	if r.applier.applied <= r.state.SnapshotIndex || isBootstrapOnly {
		return applierTask{}
	} else if !isRequested && !isDue {
		return applierTask{syncIndex: r.takeSyncTask()}
	}
	s.isWriting, s.requested = true, 0
	return applierTask{saveIndex: r.applier.applied}
}

// beginSnapshot runs on the applier. It captures the FSM's state and starts a goroutine that
// writes the file.
func (n *Node) beginSnapshot(index uint64) {
	if !n.syncFSM(index) {
		return
	}
	write, err := n.fsm.(Saver).Save()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.spawn(func() {
		var ref *reference
		if err == nil {
			ref, err = n.files.write(index, write, n.whileOpen)
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		n.replica.finishSnapshot(index, ref, err)
	})
}

// write writes a snapshot file and makes it durable. whileOpen is Node.whileOpen, or nil.
func (f *files) write(index uint64, write func(w io.Writer) error, whileOpen func(*os.File) (context.Context, func())) (*reference, error) {
	to, err := f.create(fileIndex(index) + unfinished)
	if err != nil {
		_ = write(failedWriter{err}) // it may have to release a transaction
		return nil, err
	}
	defer os.Remove(to.file.Name()) // it has another name once it is finished
	defer to.file.Close()
	if whileOpen != nil {
		_, cancel := whileOpen(to.file)
		defer cancel()
	}
	if err := errors.Join(write(to), to.Flush()); err != nil {
		return nil, err
	}
	ref := &reference{size: to.size, digest: to.digest.Sum(nil)}
	ref.name = fmt.Sprintf(snapshotName, index, ref.digest[:8])
	return ref, to.finish(ref.name)
}

type failedWriter struct{ err error }

func (f failedWriter) Write([]byte) (int, error) { return 0, f.err }

// finishSnapshot takes the result of writing a snapshot file.
func (r *replica) finishSnapshot(index uint64, ref *reference, err error) {
	s := &r.snapshots
	s.isWriting = false
	if r.err != nil {
		return
	}
	r.notify()
	if err == nil {
		r.counters.Snapshots++
		err = r.compact(index, ref.encode())
	}
	if err == nil || errors.Is(err, ErrOutOfRange) { // the latter: the leader's snapshot is newer
		s.taken = index
		return
	}
	r.logLater(slog.LevelError, "raft: taking a snapshot failed", "index", index, "error", err)
	r.counters.SnapshotFailures++
	if r.refresh(); r.state.SnapshotIndex < index { // otherwise the leader's snapshot has replaced this one
		s.failure = fmt.Errorf("%w: index %d: %w", ErrSnapshotFailed, index, err)
	}
	if s.retry == 0 {
		s.retry = alarmIn(r.now(), snapshotPause)
		r.arm()
	}
}

// snapshotStored notes that storage has the snapshot at index, and removes older files. It keeps
// the ones that the applier may still open or that an active follower is fetching.
func (r *replica) snapshotStored(index uint64, data []byte) {
	s := &r.snapshots
	s.setStored(index, data)
	s.failure, s.fetchFailure, s.isCorrupt = nil, nil, false
	if s.files == nil {
		return
	}
	peers, err := r.core.Peers()
	if err != nil {
		return // the next input reports the failure
	}
	var inUse []uint64
	for _, peer := range peers {
		if peer.Mode == core.Snapshots && peer.Active {
			inUse = append(inUse, peer.Next-1)
		}
	}
	files, before := s.files, min(index, r.applier.applied+1)
	r.spawn(func() { files.prune(before, inUse) }) // removing a large file takes a while
}

// prune removes the snapshots before an index, except those at the indexes in keep.
func (f *files) prune(before uint64, keep []uint64) {
	entries, _ := os.ReadDir(f.folder)
	for _, entry := range entries {
		name := entry.Name()
		isKept := slices.ContainsFunc(keep, func(index uint64) bool { return strings.HasPrefix(name, fileIndex(index)) })
		if strings.Contains(name, ".snapshot") && name < fileIndex(before) && !isKept {
			os.Remove(filepath.Join(f.folder, name))
		}
	}
}

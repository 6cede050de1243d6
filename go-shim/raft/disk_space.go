package raft

import (
	"context"
	"log/slog"

	"pontoon.dev/go-shim/internal/pause"
	"pontoon.dev/go-shim/internal/space"
	"pontoon.dev/go-shim/internal/storageinfo"
)

// Package space decides about disk space. This file gives it the facts, and carries out its plan.

// spaceState is the latest measurement of the volumes, and the plan for it.
type spaceState struct {
	logDir, snapshotDir string // "" if the node lacks one; these four never change
	segmentBytes        uint64
	growsWithState      bool

	log      space.Volume
	measured space.Pair // by the latest check of both volumes
	plan     space.Plan
	// awaitsSweep is true from a new snapshot until the volumes are measured without the previous file. Meanwhile
	// the plan sees too little room, and would make the next snapshot due early.
	awaitsSweep bool

	// These keep a lasting shortage from filling the node's log with one message.
	isLowLogged, isFailureLogged bool
	discardedAt                  uint64 // the snapshot index at which kept entries were last discarded
}

func (n *Node) initSpace() {
	s := &n.replica.space
	s.segmentBytes = storageinfo.SegmentBytes
	if log := n.storage.Log; log != nil {
		s.logDir, s.segmentBytes = log.Dir(), log.SegmentBytes()
	}
	if n.files != nil {
		s.snapshotDir = n.files.Path
		n.files.Reclaim = n.reclaim
	}
}

// measure measures both volumes. The caller does not hold mu.
func (n *Node) measure() space.Facts {
	s, reserveMax := &n.replica.space, n.replica.logReserveMax()
	snapshots := space.Measure(s.snapshotDir, reserveMax) // first, because it may take long
	volumes := space.Pair{Log: space.Measure(s.logDir, reserveMax), Snapshots: snapshots}
	n.mu.Lock()
	s.measured = volumes
	n.mu.Unlock()
	return n.factsOf(volumes)
}

// measureLog is measure for the writer. It does not touch the snapshots' volume, which may hang while the log works.
func (n *Node) measureLog() space.Facts {
	s := &n.replica.space
	log := space.Measure(s.logDir, n.replica.logReserveMax())
	n.mu.Lock()
	volumes := s.measured.WithLog(log)
	n.mu.Unlock()
	return n.factsOf(volumes)
}

func (n *Node) factsOf(volumes space.Pair) space.Facts {
	isProtected := n.storage.Log != nil && n.storage.Log.IsProtected()
	return space.Facts{Log: volumes.Log, Snapshots: volumes.Snapshots, TransferNeedsEntries: isProtected}
}

// planSpace completes a measurement, and returns the plan for it.
func (r *replica) planSpace(facts space.Facts) space.Plan {
	s := &r.space
	r.refresh()
	facts.SegmentBytes, facts.SnapshotBytes, facts.GrowsWithState = s.segmentBytes, r.snapshotBytes, s.growsWithState
	facts.LogBytes, facts.NextFileBytes = r.state.LogBytes, r.nextFileBytes()
	if !r.durable.isEnabled {
		facts.StateBytes = r.snapshots.size
	}
	for _, t := range r.protectedTransfers() {
		facts.TransferNeedsFile = facts.TransferNeedsFile || !t.isInstalled
	}
	wasShort := s.plan.IsShort
	s.log, s.plan = facts.Log, space.Decide(facts)
	if wasShort != s.plan.IsShort {
		r.notify()
	}
	if r.snapshots.files != nil && r.isLogDueForSnapshot() {
		r.checkSnapshotSoon() // it can become due without a new command
	}
	r.warnOfLowSpace()
	return s.plan
}

// noteSweep follows a check of the disk that began with this snapshot file in storage.
func (r *replica) noteSweep(stored string) {
	if r.space.awaitsSweep && stored == r.snapshots.name {
		r.space.awaitsSweep = false
		r.checkSnapshotSoon()
	}
}

// nextFileBytes returns the room that another snapshot file needs. It is 0 while the volume already holds one.
func (r *replica) nextFileBytes() uint64 {
	switch s := &r.snapshots; {
	case s.files == nil || r.hasExtraFiles():
		return 0
	case !r.durable.isEnabled:
		return s.size
	case s.name == "":
		return s.files.Largest()
	default:
		return 0 // the next file of a DurableFSM can take the place of this one
	}
}

func (r *replica) hasExtraFiles() bool {
	if r.snapshots.files == nil {
		return false
	}
	return !r.disk.isTidy || r.snapshots.isBusy() || r.downloads.current != nil
}

// warnOfLowSpace logs once on the way down, and again only after the volume had twice what it needs.
func (r *replica) warnOfLowSpace() {
	s := &r.space
	free, needed := s.plan.Tightest.Free, s.plan.Needed
	switch {
	case s.plan.IsLow() && !s.isLowLogged:
		s.isLowLogged = true
		dir := s.snapshotDir
		if s.plan.Tightest == s.log {
			dir = s.logDir
		}
		r.logLater(slog.LevelWarn, "raft: disk space is low: enlarge the volume, or remove other files outside the data directory",
			"directory", dir, "free", free, "needed", needed)
	case free/2 >= needed && !r.hasExtraFiles():
		s.isLowLogged = false
	}
}

// isReplaying reports whether the FSM is restoring a snapshot, or applying the entries that have waited for that.
func (r *replica) isReplaying() bool {
	return r.applier.restoring > 0 || r.applier.applied < min(r.snapshots.replayEnd, r.state.CommitIndex)
}

// isLogDueForSnapshot reports whether the log is long enough for a snapshot. One during a replay would write the
// whole state to discard a few entries, so it waits, unless new entries lack room in the log or on the volume.
func (r *replica) isLogDueForSnapshot() bool {
	mayBeEarly := r.space.awaitsSweep && r.state.LogBytes < r.snapshotBytes // a slow check must not fill the log
	switch {
	case mayBeEarly:
		return false
	case r.isReplaying():
		return r.lacksRoom() && r.hasReachedTrigger()
	default:
		return r.hasReachedTrigger() || r.snapshots.isReplayTooLong()
	}
}

func (r *replica) lacksRoom() bool { return r.requests.hasRejectedEntries || r.space.plan.IsTight }

// hasReachedTrigger reports whether a snapshot or a checkpoint would free enough of the log. It frees only applied
// entries, so the others do not count, unless the server needs any room that it can get.
func (r *replica) hasReachedTrigger() bool {
	switch trigger := r.space.plan.SnapshotAt; {
	case r.state.LogBytes < trigger:
		return false
	case r.applier.applied >= r.state.LastIndex:
		return true
	case r.lacksRoom(), r.state.LogBytes >= r.logLimit():
		return true
	default:
		return r.snapshots.appliedBytes >= trigger
	}
}

// reclaim makes room for a snapshot file that waits for this many free bytes. That needs the log's lock. A rescue
// must not wait as long as a hung log does, so the file then goes on without the room.
func (n *Node) reclaim(fileWants uint64) {
	givesUp := func() bool {
		n.mu.Lock()
		defer n.mu.Unlock()
		return n.rescuers.Load() > 0 && n.replica.isDiskHung()
	}
	if givesUp() {
		return
	}
	freeing, finish := context.WithCancel(context.Background())
	n.mu.Lock()
	n.spawn(func() {
		defer finish()
		n.sweep() // first, because the plan would take an old file for a lack of room
		n.freeSpace(fileWants)
	})
	n.mu.Unlock()
	for pause.For(freeing, n.replica.electionTimeoutMin) == nil && !givesUp() {
	}
}

// freeSpace discards what the plan gives up. Files go first, because the kept entries may then stay.
// A snapshot file waits for fileWants free bytes, unless that is 0.
func (n *Node) freeSpace(fileWants uint64) {
	facts := n.measure()
	facts.FileWants = fileWants
	needsSweep := false
	n.unlessStopped(func(r *replica) {
		plan := r.planSpace(facts)
		if plan.DropsOldFiles {
			r.abandonOldFiles()
		}
		isAwaited := fileWants == 0 && r.now() < r.durable.holdUntil // by a follower or a backup
		if plan.DropsRedundantFile && !isAwaited {
			r.dropRedundantFile()
		}
		needsSweep = plan.DropsRedundantFile || !r.disk.isTidy
	})
	if needsSweep && n.files != nil {
		n.sweep()
	}
	n.freeLogSpace(n.measure, fileWants, 0)
}

// freeLogSpace discards the kept entries if the plan says so, before a write of logWants bytes to the log. The
// core learns of the loss when it loads them.
func (n *Node) freeLogSpace(measure func() space.Facts, fileWants, logWants uint64) {
	n.protectEntries()
	facts := measure()
	facts.FileWants, facts.Log = fileWants, facts.Log.After(logWants)
	var plan space.Plan
	n.unlessStopped(func(r *replica) { plan = r.planSpace(facts) })
	if !plan.DropsKeptEntries {
		return
	}
	freed, err := n.storage.Log.Shrink()
	n.unlessStopped(func(r *replica) { r.noteShrink(freed, err) })
}

func (r *replica) noteShrink(freed uint64, err error) {
	s, compacted := &r.space, r.state.SnapshotIndex
	if err != nil && !s.isFailureLogged {
		r.logLater(slog.LevelWarn, "raft: removing old log files failed", "error", err)
	}
	s.isFailureLogged = freed == 0 && (s.isFailureLogged || err != nil)
	first, _ := r.core.FirstIndex() // the next input reports a failure
	hadEntries := first <= compacted && s.discardedAt != compacted
	if hadEntries || freed > 0 {
		s.discardedAt = compacted
		r.logLater(slog.LevelInfo, "raft: old log files and their entries for followers are discarded to free disk space",
			"snapshot", compacted, "freed", freed)
	}
	for _, t := range r.protectedTransfers() {
		t.hasLostEntries = freed > 0 && t.index < compacted
	}
}

// checkSpaceFor runs on the writer, because fast writes can use up the reserve between two periodic checks.
func (n *Node) checkSpaceFor(change *Change) {
	if n.storage.Log == nil {
		return
	}
	bytes := uint64(entriesBytes(change.Entries))
	n.uncheckedBytes += bytes
	if n.uncheckedBytes >= n.replica.space.segmentBytes/checksPerSegment {
		n.uncheckedBytes = 0
		n.freeLogSpace(n.measureLog, 0, bytes)
	}
}

// checksPerSegment makes the writer measure after each MiB.
const checksPerSegment = 16

package raft

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/snapdir"
)

// A running node has its state in the FSM, so it can replace a snapshot file that is corrupt or
// missing. It checks the file whenever another server or a backup reads it.

// repairStep is what a node does about a snapshot file that another server reads.
type repairStep int

const (
	leaveFile repairStep = iota
	verifyFile
	replaceSnapshot // write a new snapshot from the FSM
	stopAnnouncing  // offer followers the stored snapshot instead of this older file
)

// checksumState is what a node knows of a file's checksum.
type checksumState int

const (
	checksumUnknown checksumState = iota
	checksumPassed                // in the latest check
	checksumFailed                // just now
)

// fileUse is why a node keeps a snapshot file.
type fileUse int

const (
	fileUnused     fileUse = iota
	fileInTransfer         // it is an older snapshot that a follower downloads
	fileStored             // storage refers to it
	fileInRepair           // storage refers to it, and it is already being replaced
)

// snapshotFile is what decideRepair needs to know.
type snapshotFile struct {
	use            fileUse
	checksum       checksumState
	isResumed      bool // the reader continues a download
	isCheckRunning bool // on this file or another
}

// decideRepair decides whether a snapshot file needs a check or a repair.
func decideRepair(file snapshotFile) repairStep {
	switch {
	case file.use == fileUnused, file.use == fileInRepair:
		return leaveFile
	case file.checksum == checksumFailed && file.use == fileStored:
		return replaceSnapshot
	case file.checksum == checksumFailed:
		return stopAnnouncing
	case file.isCheckRunning:
		return leaveFile // a download of a corrupt file is repeated, and asks again
	case file.checksum == checksumPassed && file.isResumed:
		return leaveFile // if this download ends with a wrong checksum, the next begins at offset 0
	default:
		return verifyFile
	}
}

func (r *replica) useOf(name string) fileUse {
	s := &r.snapshots
	switch {
	case name == s.name && s.isCorrupt:
		return fileInRepair
	case name == s.name:
		return fileStored
	case r.uploads.transferOf(name) != nil:
		return fileInTransfer
	default:
		return fileUnused
	}
}

// verifySnapshotSoon starts a check of a file that is being read, if it needs one.
func (n *Node) verifySnapshotSoon(name string, isResumed bool) {
	n.unlessStopped(func(r *replica) {
		s := &r.snapshots
		file := snapshotFile{use: r.useOf(name), isResumed: isResumed, isCheckRunning: s.isVerifying}
		if s.verified == name {
			file.checksum = checksumPassed
		}
		if decideRepair(file) == verifyFile {
			s.beginVerifying()
			n.spawn(func() { n.verifySnapshot(name) })
		}
	})
}

// verifySnapshot is the verifier goroutine.
func (n *Node) verifySnapshot(name string) {
	r := n.replica
	err := n.checkSnapshotFile(r.ctx, name)
	n.mu.Lock()
	defer n.mu.Unlock()
	s := &r.snapshots
	s.endVerifying(name, err == nil)
	if err == nil {
		return
	}
	switch decideRepair(snapshotFile{use: r.useOf(name), checksum: checksumFailed}) {
	case replaceSnapshot:
		r.noteCorruptSnapshot(s.stored, err)
	case stopAnnouncing:
		r.uploads.forgetTransfersOf(name)
	}
}

// checkSnapshotFile verifies a file. It checks the length first, because that names the cause more precisely.
func (n *Node) checkSnapshotFile(ctx context.Context, name string) error {
	if err := n.checkNotTruncated(name); err != nil {
		return err
	}
	return n.files.Verify(ctx, name)
}

// checkNotTruncated returns an error if name is the stored snapshot's file, and that is known to be too short.
func (n *Node) checkNotTruncated(name string) error {
	n.mu.Lock()
	stored, size := n.replica.snapshots.name, n.replica.snapshots.size
	n.mu.Unlock()
	if name != stored {
		return nil
	}
	if err := n.files.CheckLength(name, size); errors.Is(err, snapdir.ErrTruncated) {
		return err
	}
	return nil
}

// noteCorruptSnapshot reports that the file of the snapshot at index is unusable, and replaces it.
func (r *replica) noteCorruptSnapshot(index uint64, cause error) {
	s := &r.snapshots
	if r.err != nil || s.isCorrupt || index != s.stored {
		return
	}
	s.markCorrupt(fmt.Errorf("%w: %w: %w: check the disk, and keep this server running until it has written a new snapshot, after the next command",
		ErrSnapshotFailed, ErrCorrupt, cause))
	r.logLater(slog.LevelError, "raft: the snapshot file is corrupt and will be replaced", "index", index, "error", cause)
	r.checkSnapshotSoon()
	r.extendLogForSnapshot()
}

// extendLogForSnapshot makes an idle leader append a membership change that changes nothing,
// because the snapshot that replaces a corrupt one needs a later index.
func (r *replica) extendLogForSnapshot() {
	if !r.snapshots.isCorrupt {
		return
	}
	r.refresh()
	members, err := r.core.Members()
	if err != nil || r.state.LastIndex > r.snapshots.stored || !slices.Contains(members.Voters, r.state.ID) {
		return
	}
	change := &core.Change{Steps: []core.ChangeStep{{ID: r.state.ID, Standing: core.Voter}}}
	if _, step, err := r.core.StartChange(r.now(), change, false); err == nil || fatal(err) {
		r.advanceNow(step, err)
	}
}

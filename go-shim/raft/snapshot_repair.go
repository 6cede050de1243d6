package raft

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"pontoon.dev/go-shim/internal/core"
)

// A running node has its state in the FSM, so it can replace a snapshot file that is corrupt or
// missing. It checks the file whenever another server or a backup reads it.

// verifySnapshotSoon starts a check of a file that is stored or in transfer. A resumed download needs
// none after a good one: if it ends with a wrong checksum, it starts again from 0.
func (n *Node) verifySnapshotSoon(name string, isResumed bool) {
	_ = n.locked(func(r *replica) error { // a stopped node replaces nothing
		s := &r.snapshots
		if name != s.name && s.transferOf(name) == nil || name == s.name && s.isCorrupt || s.isVerifying || isResumed && s.verified == name {
			return nil
		}
		s.isVerifying = true
		n.spawn(func() {
			err := n.files.Verify(r.ctx, name)
			n.mu.Lock()
			defer n.mu.Unlock()
			if s.isVerifying, s.verified = false, name; err == nil {
				return
			}
			if s.verified = ""; name == s.name {
				r.noteCorruptSnapshot(s.stored, err)
			} else {
				s.forgetTransfers(name)
			}
		})
		return nil
	})
}

// forgetTransfers keeps a corrupt file from being announced again. Its downloads fail by themselves.
func (s *snapshotState) forgetTransfers(name string) {
	maps.DeleteFunc(s.transfers, func(_ uint64, t *transfer) bool { return t.name == name })
}

// noteCorruptSnapshot reports that the file of the snapshot at index is unusable, and replaces it.
func (r *replica) noteCorruptSnapshot(index uint64, cause error) {
	s := &r.snapshots
	if r.err != nil || s.isCorrupt || index != s.stored {
		return
	}
	s.isCorrupt = true
	s.failure = fmt.Errorf("%w: %w: %w: check the disk, and keep this server running until it has written a new snapshot, after the next command",
		ErrSnapshotFailed, ErrCorrupt, cause)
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

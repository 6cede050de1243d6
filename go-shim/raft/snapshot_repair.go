package raft

import (
	"crypto/sha256"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"pontoon.dev/go-shim/internal/core"
)

// A running node has its state in the FSM, so it can replace a snapshot file that is corrupt or
// missing. It checks the file whenever another server or a backup reads it.

// verifySnapshotSoon starts a check of the stored snapshot's file, if it has this name. A resumed
// download needs none after a good one: if it ends with a wrong checksum, it starts again from 0.
func (n *Node) verifySnapshotSoon(name string, isResumed bool) {
	_ = n.locked(func(r *replica) error { // a stopped node replaces nothing
		s, index := &r.snapshots, r.snapshots.stored
		if name == "" || name != s.name || s.isVerifying || s.isCorrupt || isResumed && s.verified == name {
			return nil
		}
		s.isVerifying = true
		n.spawn(func() {
			err := n.verifyFile(index, name)
			n.mu.Lock()
			defer n.mu.Unlock()
			if s.isVerifying, s.verified = false, name; err != nil {
				s.verified = ""
				r.noteCorruptSnapshot(index, err)
			}
		})
		return nil
	})
}

// verifyFile compares a snapshot file with the checksum in its name.
func (n *Node) verifyFile(index uint64, name string) error {
	file, err := os.Open(filepath.Join(n.files.folder, name))
	if err != nil {
		return err
	}
	defer file.Close()
	_, cancel := n.whileOpen(file)
	defer cancel()
	digest := sha256.New()
	if _, err := io.Copy(digest, file); err != nil {
		return err
	}
	if fmt.Sprintf(snapshotName, index, digest.Sum(nil)[:8]) != name {
		return fmt.Errorf("%s does not match its checksum", file.Name())
	}
	return nil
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

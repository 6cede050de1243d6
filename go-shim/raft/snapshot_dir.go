package raft

import (
	"fmt"
	"os"
	"strings"

	"pontoon.dev/go-shim/internal/snapdir"
)

// files makes the folder for snapshots, if there is to be one, and keeps other nodes away from it.
func (c *Config) files(fsm FSM, transport Transport, storage *describedStorage, stored *Stored) (*snapdir.Dir, error) {
	if c.SnapshotDir == "" {
		return nil, nil
	}
	if _, ok := fsm.(Saver); !ok {
		return nil, fmt.Errorf("%w: SnapshotDir is set, and the FSM does not implement Saver", ErrConfig)
	}
	if _, ok := transport.(Fetcher); !ok {
		return nil, fmt.Errorf("%w: SnapshotDir is set, and the Transport does not implement Fetcher", ErrConfig)
	}
	settings := c.settings()
	dir, err := snapdir.Open(c.SnapshotDir, storage.hasOwnLog, settings.logReserveMax())
	if err == snapdir.ErrLocked {
		return nil, fmt.Errorf("%w: SnapshotDir: another node uses %s: give each node its own directory, even within one process", ErrConfig, c.SnapshotDir)
	} else if err != nil {
		return nil, fmt.Errorf("%w: SnapshotDir: %w", ErrConfig, err)
	}
	if err := c.checkLogExists(dir, storage, stored); err != nil {
		dir.Close()
		return nil, err
	}
	return dir, nil
}

// VolatileStorage is a Storage whose content is lost when the process exits, such as
// storage.Memory.
//
// An empty storage beside a snapshot in Config.SnapshotDir suggests that the log was lost by accident.
// [New] then fails for a storage.Disk. For a custom storage it logs a warning, and keeps the snapshot
// as the file "orphaned". A VolatileStorage is expected to be empty, so its old snapshots are deleted.
type VolatileStorage interface {
	Storage
	// Volatile is a marker method: having it declares the storage volatile. It is never called.
	Volatile()
}

// checkLogExists rejects a storage on which no node has run if dir has a snapshot. The log was then
// lost or is elsewhere, and a node would start empty and delete what may be the last copy.
func (c *Config) checkLogExists(dir *snapdir.Dir, storage *describedStorage, stored *Stored) error {
	if storage.IsVolatile {
		return nil
	}
	isNew := stored.Term <= 1 && !stored.HasVote && stored.Snapshot.Index == 0 && len(stored.WholeState) == 0
	if !isNew || len(stored.Entries) > 1 || len(stored.Entries) == 1 && !isBootstrapped(stored) {
		return nil
	}
	entries, err := os.ReadDir(dir.Path)
	if err != nil {
		return fmt.Errorf("%w: SnapshotDir: %w", ErrConfig, err)
	}
	for _, entry := range entries {
		// A durable storage is only rejected, so even a renamed snapshot counts. Otherwise the file is moved.
		isEvidence := storage.IsDurable || snapdir.IsOwn(entry)
		if isEvidence && strings.HasSuffix(entry.Name(), ".snapshot") {
			if err := c.keepOrphan(storage, dir, entry.Name()); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkForm refuses to take a file's name for the state, or the state for a file's name.
func (c *Config) checkForm(stored *StoredSnapshot) error {
	if stored.Index == 0 || c.Profile == ProfileLab || isCheckpoint(stored.Data) {
		return nil
	}
	_, state, err := unwrap(stored.Data)
	if err != nil {
		return err
	}
	if (snapdir.Decode(state) != nil) != (c.SnapshotDir != "") {
		return errForm
	}
	return nil
}

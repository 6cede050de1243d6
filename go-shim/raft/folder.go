package raft

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"pontoon.dev/go-shim/internal/volume"
)

// files makes the folder for snapshots, if there is to be one, and keeps other nodes away from it.
func (c *Config) files(fsm FSM, transport Transport, storage Storage, stored *Stored) (*files, error) {
	if c.SnapshotDir == "" {
		return nil, nil
	}
	if _, ok := fsm.(Saver); !ok {
		return nil, fmt.Errorf("%w: SnapshotDir is set, and the FSM does not implement Saver", ErrConfig)
	}
	if _, ok := transport.(Fetcher); !ok {
		return nil, fmt.Errorf("%w: SnapshotDir is set, and the Transport does not implement Fetcher", ErrConfig)
	}
	err := makeDir(c.SnapshotDir)
	if err != nil {
		return nil, fmt.Errorf("%w: SnapshotDir: %w", ErrConfig, err)
	}
	f := &files{folder: c.SnapshotDir}
	if f.own, err = os.Open(f.folder); err != nil {
		return nil, fmt.Errorf("%w: SnapshotDir: %w", ErrConfig, err)
	}
	if !lock(f.own) {
		f.own.Close()
		return nil, fmt.Errorf("%w: SnapshotDir: another node uses %s: give each node its own directory, even within one process", ErrConfig, f.folder)
	}
	if err := c.checkLogExists(f.folder, storage, stored); err != nil {
		f.close()
		return nil, err
	}
	if err := tidy(f.folder); err != nil {
		f.close()
		return nil, fmt.Errorf("%w: SnapshotDir: %w", ErrConfig, err)
	}
	return f, nil
}

// makeDir creates a directory and its parents, and makes their names durable. Otherwise a crash
// could lose a snapshot whose log entries are already deleted.
func makeDir(path string) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	parent := filepath.Dir(path)
	if _, err := os.Stat(parent); errors.Is(err, os.ErrNotExist) && parent != path {
		if err := makeDir(parent); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	// An existing directory may come from a process that crashed before this sync.
	if err := syncDir(parent); err != nil && !errors.Is(err, os.ErrPermission) {
		return err
	}
	return nil
}

// syncDir makes the entries of a directory durable.
func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	return volume.Of(path).Sync(dir)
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
func (c *Config) checkLogExists(dir string, storage Storage, stored *Stored) error {
	if _, ok := storage.(VolatileStorage); ok {
		return nil
	}
	isNew := stored.Term <= 1 && !stored.HasVote && stored.Snapshot.Index == 0 && len(stored.WholeState) == 0
	if !isNew || len(stored.Entries) > 1 || len(stored.Entries) == 1 && !isBootstrapped(stored) {
		return nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("%w: SnapshotDir: %w", ErrConfig, err)
	}
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), ".snapshot") {
			if err := c.keepOrphan(storage, entry.Name()); err != nil {
				return err
			}
		}
	}
	return nil
}

// close lets other nodes have the folder.
func (f *files) close() {
	if f != nil {
		unlock(f.own)
		f.own.Close()
	}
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
	if _, err := decodeReference(state); (err == nil) != (c.SnapshotDir != "") {
		return errForm
	}
	return nil
}

// tidy removes the snapshots that a crash has left unfinished. To make one shows that the folder can be written to.
func tidy(folder string) error {
	probe, err := os.OpenFile(filepath.Join(folder, unfinished), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	probe.Close()
	files, err := os.ReadDir(folder)
	for _, file := range files {
		if strings.HasSuffix(file.Name(), unfinished) {
			err = errors.Join(err, os.Remove(filepath.Join(folder, file.Name())))
		}
	}
	return err
}

// whileOpen closes a file when the node ends, so that whoever reads or writes it stops. The
// context ends then, too; the function that is returned ends both.
func (n *Node) whileOpen(file *os.File) (context.Context, func()) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		select {
		case <-n.replica.done:
			file.Close()
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

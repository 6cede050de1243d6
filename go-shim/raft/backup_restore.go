package raft

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"pontoon.dev/go-shim/internal/addrbook"
	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/pinned"
	"pontoon.dev/go-shim/internal/snapdir"
	"pontoon.dev/go-shim/internal/wire"
)

// restoreBytesMax is the core's limit for a snapshot that is not a file, less room for the address.
const restoreBytesMax = 3<<29 - 1<<20

// Restore initializes storage from a backup, as the first server of a new cluster. The cluster's
// only member is server config.ID, with the given address. Start that server with the same config
// and storage. Then add the other servers, each with an empty storage and Config.Join; they may
// reuse the old servers' IDs. The new cluster has a new cluster ID, so it rejects servers that
// still use a storage of the old cluster.
//
// The storage and config.SnapshotDir must be empty, or Restore returns ErrNotEmpty. If the state
// machine keeps its own files (a DurableFSM), delete them before the call too.
//
// If config.SnapshotDir is set, Restore streams the backup into a file there. Otherwise it reads
// the whole backup into memory.
//
// Restore verifies the whole backup before it writes to the storage, which it does with one Save.
// ErrStorage or a crash may leave data behind: empty the storage and the SnapshotDir, and call
// Restore again. After any other error, such as ErrBadBackup, there is nothing to clean up.
func Restore(config Config, storage Storage, address string, backup io.Reader) (BackupInfo, error) {
	if len(config.Voters) > 0 || config.Profile != ProfileService {
		return BackupInfo{}, fmt.Errorf("%w: Restore sets the members, so it needs ProfileService and empty Config.Voters", ErrConfig)
	}
	if err := config.Validate(); err != nil {
		return BackupInfo{}, err
	}
	described := describeStorage(storage)
	stored, err := described.loadOutline()
	if err != nil {
		return BackupInfo{}, err
	}
	if stored.Term > 0 || len(stored.Entries) > 0 || stored.Snapshot.Index > 0 || len(stored.WholeState) > 0 {
		return BackupInfo{}, fmt.Errorf("%w: restore into a new storage", ErrNotEmpty)
	}
	if err := described.acquire(); err != nil {
		return BackupInfo{}, err
	}
	defer described.Lock.Release()
	state, err := OpenBackup(backup)
	if err != nil {
		return BackupInfo{}, err
	}
	var data []byte
	discard := func() {}
	if config.SnapshotDir == "" {
		data, err = restoreBytes(state)
	} else if err = snapdir.MakeDir(config.SnapshotDir); err != nil {
		err = fmt.Errorf("%w: SnapshotDir: %w", ErrConfig, err)
	} else {
		home, _ := pinned.Pin(config.SnapshotDir) // restoreFile reports an error
		defer home.Close()
		data, discard, err = restoreFile(state, home)
	}
	if err != nil {
		return BackupInfo{}, err
	}
	members := core.Membership{Voters: []uint64{config.ID}}
	err = Recover(config, seededStorage{storage, StoredSnapshot{
		Index: state.Info.Index, Term: state.Info.Term, Members: members.Encode(),
		Data: append(wire.Append(nil, addrbook.Book{config.ID: address}.Encode()), data...),
	}})
	if err != nil {
		if !errors.Is(err, ErrStorage) { // a failed Save may still refer to the file
			discard()
		}
		return BackupInfo{}, err
	}
	return state.Info, nil
}

// seededStorage shows an empty storage as if it held a snapshot, and stores that snapshot with the
// next change. The restored state is therefore never on disk without its new cluster ID.
type seededStorage struct {
	empty    Storage
	snapshot StoredSnapshot
}

func (s seededStorage) Load() (Stored, error) {
	return Stored{Term: s.snapshot.Term, Snapshot: s.snapshot}, nil
}

func (s seededStorage) Save(change *Change) error {
	change.Snapshot = s.snapshot
	return s.empty.Save(change)
}

func restoreBytes(state *BackupReader) ([]byte, error) {
	if size := state.Info.StateBytes; size > restoreBytesMax {
		return nil, fmt.Errorf("%w: the backup has %d bytes of state, and the limit without a SnapshotDir is %d", ErrTooLarge, size, restoreBytesMax)
	}
	return io.ReadAll(state)
}

// restoreFile makes the state a durable snapshot file. It returns the encoded reference, and a function that removes the file.
func restoreFile(state *BackupReader, home pinned.Dir) (encoded []byte, discard func(), err error) {
	entries, err := os.ReadDir(home.Path)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: SnapshotDir: %w", ErrConfig, err)
	}
	for _, entry := range entries {
		if entry.Name() != "lost+found" {
			return nil, nil, fmt.Errorf("%w: %s has the file %s: restore into an empty SnapshotDir", ErrNotEmpty, home.Path, entry.Name())
		}
	}
	file, err := home.OpenFile(filepath.Join(home.Path, "restore.part"), os.O_CREATE|os.O_EXCL|os.O_WRONLY)
	if err != nil {
		return nil, nil, fmt.Errorf("raft: restoring the snapshot file: %w", err)
	}
	defer home.Remove(file.Name())
	defer file.Close()
	if _, err := io.Copy(file, state); err != nil {
		return nil, nil, err
	}
	ref := &snapdir.Reference{Size: uint64(state.Info.StateBytes), Digest: state.digest.Sum(nil)}
	ref.Name = snapdir.Name(state.Info.Index, ref.Digest)
	path := filepath.Join(home.Path, ref.Name)
	discard = func() { home.Remove(path) }
	if err = file.Sync(); err == nil { // a file with its final name counts as durable
		err = errors.Join(home.Rename(file.Name(), path), snapdir.SyncDir(home.Path))
	}
	if err != nil {
		discard()
		return nil, nil, fmt.Errorf("raft: restoring the snapshot file: %w", err)
	}
	return ref.Encode(), discard, nil
}

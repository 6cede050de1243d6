package raft

import (
	"bufio"
	"cmp"
	"crypto/sha256"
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

// importIndexMax leaves half of the core's indexes for the new cluster.
const importIndexMax = 1 << 61

// Restore initializes storage from a backup, as the first server of a new cluster. The cluster's
// only member is server config.ID, with the given address. Start that server with the same config
// and storage. Then add the other servers, each with an empty storage and Config.Join; they may
// reuse the old servers' IDs. The new cluster has a new cluster ID, so it rejects servers that
// still use a storage of the old cluster.
//
// The storage and config.SnapshotDir must be empty, or Restore returns ErrNotEmpty. A DurableFSM
// must be empty when the server starts, or New returns that error.
//
// If config.SnapshotDir is set, Restore streams the backup into a file there. Otherwise it reads
// the whole backup into memory.
//
// Restore verifies the whole backup before it writes to the storage, which it does with one Save.
// ErrStorage or a crash may leave data behind: empty the storage and the SnapshotDir, and call
// Restore again. After any other error, such as ErrBadBackup, there is nothing to clean up.
func Restore(config Config, storage Storage, address string, backup io.Reader) (BackupInfo, error) {
	var state *BackupReader
	err := seed(config, storage, address, func() (first StoredSnapshot, err error) {
		if state, err = OpenBackup(backup); err != nil {
			return first, err
		}
		first.Index, first.Term = state.Info.Index, state.Info.Term
		if config.SnapshotDir == "" {
			first.Data, err = restoreBytes(state)
		}
		return first, err
	}, func(w io.Writer) error {
		_, err := io.Copy(w, state)
		return err
	})
	if err != nil {
		return BackupInfo{}, err
	}
	return state.Info, nil
}

// Import is like Restore, but takes the state from source, an FSM with a service's existing data. It calls
// source.Save once, and does not change source. It needs config.SnapshotDir.
//
// lastIndex is the highest log index that the data contains or that clients have seen, as in versions or fencing
// tokens, or 0 if there is none. The new cluster's entries have higher indexes. Import returns ErrConfig if lastIndex
// is above 2^61 or below the DurableIndex of source, or if the IsEmpty of source is true. It returns ErrSnapshotFailed
// if source cannot be saved.
func Import(config Config, storage Storage, address string, source Saver, lastIndex uint64) error {
	if source == nil || config.SnapshotDir == "" {
		return fmt.Errorf("%w: Import needs a source and a SnapshotDir", ErrConfig)
	}
	if lastIndex > importIndexMax {
		return fmt.Errorf("%w: the last index %d is above the limit of 2^61", ErrConfig, lastIndex)
	}
	if err := checkSource(source, lastIndex); err != nil {
		return err
	}
	first := StoredSnapshot{Index: max(lastIndex, 1), Term: 1}
	return seed(config, storage, address, func() (StoredSnapshot, error) { return first, nil }, func(w io.Writer) error {
		write, err := capture(source)
		if err == nil {
			err = write(w)
		}
		if err != nil {
			return fmt.Errorf("%w: %w", ErrSnapshotFailed, err)
		}
		return nil
	})
}

// checkSource checks the source of an import with those methods of a DurableFSM that it has.
func checkSource(source Saver, lastIndex uint64) error {
	if checker, ok := source.(interface{ IsEmpty() (bool, error) }); ok {
		if isEmpty, err := checker.IsEmpty(); err != nil {
			return fmt.Errorf("%w: IsEmpty of the source: %w", ErrApply, err)
		} else if isEmpty {
			return fmt.Errorf("%w: the source has no data to import: check the path from which it was opened", ErrConfig)
		}
	}
	if durable, ok := source.(interface{ DurableIndex() (uint64, error) }); ok {
		if index, err := durable.DurableIndex(); err != nil {
			return fmt.Errorf("%w: DurableIndex of the source: %w: if the data has never had an index, make that method return 0 for it. "+
				"See docs/reference/migrating.md#start-from-an-existing-database", ErrApply, err)
		} else if index > lastIndex {
			return fmt.Errorf("%w: the source has applied index %d, so its last index is not %d", ErrConfig, index, lastIndex)
		}
	}
	return nil
}

// seed makes an empty storage the first server of a new cluster. begin returns the index and the term of its
// snapshot. The state comes from write, or without a SnapshotDir from the Data that begin returns.
func seed(config Config, storage Storage, address string, begin func() (StoredSnapshot, error), write func(io.Writer) error) error {
	if len(config.Voters) > 0 || config.Profile != ProfileService {
		return fmt.Errorf("%w: Restore and Import set the members, so they need ProfileService and empty Config.Voters", ErrConfig)
	}
	if err := config.Validate(); err != nil {
		return err
	}
	described := describeStorage(storage)
	if err := described.acquireEmpty("use a new storage"); err != nil {
		return err
	}
	defer described.Lock.Release()
	first, err := begin()
	if err != nil {
		return err
	}
	discard := func() {}
	if config.SnapshotDir != "" {
		if err := snapdir.MakeDir(config.SnapshotDir); err != nil {
			return fmt.Errorf("%w: SnapshotDir: %w", ErrConfig, err)
		}
		home, _ := pinned.Pin(config.SnapshotDir) // restoreFile reports an error
		defer home.Close()
		if first.Data, discard, err = restoreFile(home, first.Index, write); err != nil {
			return err
		}
	}
	members := core.Membership{Voters: []uint64{config.ID}}
	first.Members = members.Encode()
	first.Data = append(wire.Append(nil, addrbook.Book{config.ID: address}.Encode()), first.Data...)
	err = Recover(config, seededStorage{storage, first})
	if err != nil && !errors.Is(err, ErrStorage) { // a failed Save may still refer to the file
		discard()
	}
	return err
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

// restoreFile makes the state a durable snapshot file that is marked as pending. It returns the encoded reference, and a
// function that removes the file.
func restoreFile(home pinned.Dir, index uint64, write func(io.Writer) error) (encoded []byte, discard func(), err error) {
	entries, err := os.ReadDir(home.Path)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: SnapshotDir: %w", ErrConfig, err)
	}
	for _, entry := range entries {
		if entry.Name() != "lost+found" {
			return nil, nil, fmt.Errorf("%w: %s has the file %s: use an empty SnapshotDir", ErrNotEmpty, home.Path, entry.Name())
		}
	}
	file, err := home.OpenFile(filepath.Join(home.Path, "restore.part"), os.O_CREATE|os.O_EXCL|os.O_WRONLY)
	if err != nil {
		return nil, nil, fmt.Errorf("raft: restoring the snapshot file: %w", err)
	}
	defer home.Remove(file.Name())
	defer file.Close()
	digest := sha256.New()
	buffer := bufio.NewWriterSize(io.MultiWriter(file, digest), 64<<10)
	if err := write(buffer); err != nil {
		return nil, nil, err
	}
	err = buffer.Flush() // it also has any error that write has ignored
	size, seekErr := file.Seek(0, io.SeekCurrent)
	ref := &snapdir.Reference{Size: uint64(size), Digest: digest.Sum(nil)}
	ref.Name = snapdir.Name(index, ref.Digest)
	path := filepath.Join(home.Path, ref.Name)
	mark, markErr := snapdir.MarkPending(home, path)
	discard = func() {
		home.Remove(path)
		home.Remove(mark)
	}
	if err = cmp.Or(err, seekErr, markErr, file.Sync()); err == nil { // a file with its final name counts as durable
		err = errors.Join(home.Rename(file.Name(), path), snapdir.SyncDir(home.Path))
	}
	if err != nil {
		discard()
		return nil, nil, fmt.Errorf("raft: restoring the snapshot file: %w", err)
	}
	return ref.Encode(), discard, nil
}

package raft

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/descriptors"
	"pontoon.dev/go-shim/internal/storageinfo"
)

// describedStorage is a Storage and what it can do besides Load and Save.
type describedStorage struct {
	Storage
	storageinfo.Info
	hasLostFiles atomic.Bool // the latest call of CheckFiles failed

	writer storageinfo.Writer
	given  Change // the argument of the latest Save; its memory is reused
}

func describeStorage(storage Storage) *describedStorage {
	return &describedStorage{Storage: storage, Info: storageinfo.Of(storage)}
}

// Save saves a change as the storage's Writer, which lets a storage.Group wait for its files or for a descriptor.
// A wrapper that builds its own Change hides the Writer. Without its files the Group then fails, and Save tries
// again, because a stopped node could not be rescued.
func (s *describedStorage) Save(change *Change) (err error) {
	_ = s.writer.Waiter.Retry(context.Background(), func() error {
		err = s.saveCopy(change)
		if errors.Is(err, descriptors.ErrDisplaced) {
			return err
		}
		return nil // any other error may follow a partial write
	})
	return err
}

// saveCopy keeps the change intact for another attempt, because a wrapper may replace its fields and entries.
func (s *describedStorage) saveCopy(change *Change) error {
	entries := append(s.given.Entries[:0], change.Entries...)
	s.given = *change
	s.given.Entries, s.given.origin = entries, s.writer.BeginSave()
	defer s.writer.EndSave()
	err := s.Storage.Save(&s.given)
	s.given = Change{Entries: entries} // the wrapper's own slice must not be reused
	return err
}

// acquire takes the storage's lock, or fails if a node runs on the storage.
func (s *describedStorage) acquire() error {
	if s.Lock == nil {
		s.Lock = storageinfo.LockOf(s.Storage)
	}
	if !s.Lock.Acquire() {
		return fmt.Errorf("%w: another node runs on this storage, or its last write hangs: stop it first, "+
			"or give each node its own Storage, such as a Memory or a Disk.Group number", ErrConfig)
	}
	return nil
}

// acquireEmpty is acquire for a storage that must never have been written. advice is the next step if it was.
func (s *describedStorage) acquireEmpty(advice string) error {
	stored, err := s.loadOutline()
	if err != nil {
		return err
	}
	if stored.Term > 0 || len(stored.Entries) > 0 || stored.Snapshot.Index > 0 || len(stored.WholeState) > 0 {
		return fmt.Errorf("%w: %s", ErrNotEmpty, advice)
	}
	return s.acquire()
}

// finishWithStorage frees the storage's lock once the node has stopped and its last write has ended.
func (r *replica) finishWithStorage() {
	if r.err != nil && !r.writer.isBusy {
		r.storageLock.Finish()
		r.storageLock = nil
	}
}

// loadOutline returns the content of the storage. If the log stays on disk, each run of committed commands
// is one entry, with the index of the last. Unlike with Load, an entry's position then does not give its index.
func (s *describedStorage) loadOutline() (stored Stored, err error) {
	s.writer.LoadBegan = storageinfo.Now()
	if s.Log == nil {
		stored, err = s.Load()
	} else {
		var outline core.Stored
		outline, err = s.Log.Outline()
		stored = storedOf(&outline)
	}
	s.writer.LoadEnded = storageinfo.Now()
	if err != nil {
		return Stored{}, fmt.Errorf("raft: loading from storage: %w", err)
	}
	return stored, nil
}

// makeCore creates a core from the result of loadOutline. Its cache has the size of a log file, which
// equals the default of Config.MaxInflightBytes.
func (s *describedStorage) makeCore(config core.Config, stored *core.Stored) (*core.Node, error) {
	if s.Log != nil {
		config.LogCacheBytes, stored.IsOutline = uint(s.Log.SegmentBytes()), true
	}
	return core.Make(config, stored, 0)
}

// warnOfDiscardedEnd repeats a warning that storage.Open has given to slog.Default, if the node has
// another logger. It is logged even if New fails, because the next Open finds an intact log.
func (c *Config) warnOfDiscardedEnd(warning string) {
	if warning != "" && c.Logger != nil && c.Logger != slog.Default() {
		c.Logger.Warn("storage: "+warning, "id", c.ID)
	}
}

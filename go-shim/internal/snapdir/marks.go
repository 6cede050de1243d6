package snapdir

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"pontoon.dev/go-shim/internal/pinned"
)

// Marks are empty files. Each shows that a state machine's data does not come from an interrupted Restore.
const (
	// pending is the suffix of a mark beside an imported or restored snapshot that no machine has begun to restore.
	pending = ".pending"
	// synced is the name of a mark that shows that the machine has stored an index since its last Restore began.
	synced = "synced"
)

// MarkPending marks the snapshot file at path. The caller syncs the directory.
func MarkPending(home pinned.Dir, path string) (mark string, err error) {
	return path + pending, home.Change(func() error { return os.WriteFile(path+pending, nil, 0o600) })
}

// MarkSynced records that the state machine has stored an index. The mark may be lost, which only omits a check.
func (d *Dir) MarkSynced() {
	if home, err := d.location.find(); err == nil && !IsSynced(d.Path) {
		_ = home.Change(func() error { return os.WriteFile(d.Join(synced), nil, 0o600) })
		d.location.noteFiles()
	}
}

// IsPending reports whether a snapshot file in dir is marked.
func IsPending(dir, name string) bool { return exists(filepath.Join(dir, name+pending)) }

// IsSynced reports whether dir has the mark of MarkSynced.
func IsSynced(dir string) bool { return exists(filepath.Join(dir, synced)) }

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// ClearMarks durably removes the marks, before a Restore of the named snapshot file.
func (d *Dir) ClearMarks(ctx context.Context, name string) error {
	marks := slices.DeleteFunc([]string{d.Join(name + pending), d.Join(synced)}, func(mark string) bool { return !exists(mark) })
	if len(marks) == 0 {
		return nil
	}
	home, err := d.location.find()
	if err != nil {
		return err
	}
	for _, mark := range marks {
		err = errors.Join(err, home.Remove(mark))
	}
	return errors.Join(err, d.sync(ctx))
}

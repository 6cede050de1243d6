package snapdir

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"pontoon.dev/go-shim/internal/pinned"
)

// pending is the suffix of an empty file beside an imported or restored snapshot. That file exists until a state machine
// begins to restore the snapshot, so it shows that the machine's data does not come from an interrupted Restore.
const pending = ".pending"

// MarkPending marks the snapshot file at path. The caller syncs the directory.
func MarkPending(home pinned.Dir, path string) (mark string, err error) {
	return path + pending, home.Change(func() error { return os.WriteFile(path+pending, nil, 0o600) })
}

// IsPending reports whether a snapshot file in dir is marked.
func IsPending(dir, name string) bool {
	_, err := os.Lstat(filepath.Join(dir, name+pending))
	return err == nil
}

// ClearPending durably removes the mark of a snapshot file, if it has one.
func (d *Dir) ClearPending(ctx context.Context, name string) error {
	if !IsPending(d.Path, name) {
		return nil
	}
	home, err := d.location.find()
	if err != nil {
		return err
	}
	return errors.Join(home.Remove(d.Join(name+pending)), d.sync(ctx))
}

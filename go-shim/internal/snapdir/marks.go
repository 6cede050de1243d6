package snapdir

import (
	"context"
	"errors"
	"os"
	"path/filepath"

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
	home, err := d.location.find()
	if err != nil {
		return
	}
	if isMarked, _ := exists(d.Join(synced)); !isMarked { // writing it again does no harm
		_ = home.Change(func() error { return os.WriteFile(d.Join(synced), nil, 0o600) })
		d.location.noteFiles()
	}
}

// Findings is what a start finds in a snapshot directory.
type Findings struct {
	HasFile   bool // the stored snapshot's file is there, and has its length
	IsPending bool // that file has the mark of MarkPending
	IsSynced  bool // the directory has the mark of MarkSynced
}

// Examine fails if it cannot tell whether a file exists. stored is the file of the stored snapshot, or nil.
func Examine(dir string, stored *Reference) (found Findings, err error) {
	if found.IsSynced, err = exists(filepath.Join(dir, synced)); err != nil || stored == nil {
		return found, err
	}
	path := filepath.Join(dir, stored.Name)
	if found.IsPending, err = exists(path + pending); err != nil {
		return found, err
	}
	info, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		return found, nil
	}
	found.HasFile = err == nil && uint64(info.Size()) == stored.Size
	return found, err
}

func exists(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// ClearMarks durably removes the marks, before a Restore of the named snapshot file.
func (d *Dir) ClearMarks(ctx context.Context, name string) error {
	var marks []string
	for _, mark := range []string{d.Join(name + pending), d.Join(synced)} {
		if isThere, err := exists(mark); err != nil {
			return err
		} else if isThere {
			marks = append(marks, mark)
		}
	}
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

package snapdir

import (
	"errors"
	"os"
	"path/filepath"
	"sync"

	"pontoon.dev/go-shim/internal/pinned"
)

// location decides whether the directory at a path is the node's own. That is the one that it opened, or one that
// it has taken since because the path was vacant.
type location struct {
	path   string
	parent pinned.Dir
	log    *pinned.Dir // nil if the node's storage has no known directory

	mu    sync.Mutex
	taken []lockedDir // an earlier one may be moved back
}

type lockedDir struct {
	pinned.Dir
	file *os.File
}

// take locks the directory at the path, and makes it the node's own.
func (l *location) take() error {
	file, err := os.Open(l.path)
	if err != nil {
		return err
	}
	dir, err := pinned.Pin(l.path)
	if err == nil && !lock(file) {
		err = ErrLocked
	}
	if err != nil {
		file.Close()
		return err
	}
	l.taken = append(l.taken, lockedDir{dir, file})
	return nil
}

func (l *location) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, dir := range l.taken {
		unlock(dir.file)
		dir.file.Close()
	}
}

// find returns the directory at the path if it is the node's own.
func (l *location) find() (pinned.Dir, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.findLocked()
}

func (l *location) findLocked() (_ pinned.Dir, err error) {
	for _, dir := range l.taken {
		if err = dir.Check(); err == nil {
			return dir.Dir, nil
		}
	}
	return pinned.Dir{}, err
}

// findOrCreate is find, but takes a vacant path. It creates no parents, which may have been moved and may return.
func (l *location) findOrCreate() (pinned.Dir, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if dir, err := l.findLocked(); err == nil || !l.isVacant() {
		return dir, err
	}
	isNew := os.Mkdir(l.path, 0o700) == nil // otherwise it exists, or take fails
	err := syncParent(l.path)
	if err == nil {
		err = l.take()
	}
	if err != nil {
		if isNew {
			os.Remove(l.path) // so that the path is vacant for the next attempt
		}
		return pinned.Dir{}, err
	}
	return l.findLocked()
}

// isVacant reports whether the node may use the path although its directory is no longer there.
func (l *location) isVacant() bool {
	entries, err := os.ReadDir(l.path)
	_, missing := os.Stat(l.path) // which needs no descriptor
	isMissing := errors.Is(missing, os.ErrNotExist)
	switch {
	case isMissing && l.parent.Check() == nil:
		return true
	case !isDeleted(l.taken[len(l.taken)-1].file):
		return false // it is hidden by a mount, or was moved, so this is another directory
	case l.log != nil && l.log.Check() != nil:
		return false // the whole data directory was replaced
	case isMissing:
		_, err := os.Stat(filepath.Dir(l.path))
		return err == nil
	default:
		return err == nil && len(entries) == 0
	}
}

// IsDisplaced reports whether the path leads to no directory in which the node may write a snapshot.
func (d *Dir) IsDisplaced() bool {
	d.location.mu.Lock()
	defer d.location.mu.Unlock()
	_, err := d.location.findLocked()
	return err != nil && !d.location.isVacant()
}

// Rename gives a file of the directory another name.
func (d *Dir) Rename(from, to string) error {
	dir, err := d.location.find()
	if err != nil {
		return err
	}
	return dir.Rename(d.Join(from), d.Join(to))
}

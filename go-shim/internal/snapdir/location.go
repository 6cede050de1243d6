package snapdir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"pontoon.dev/go-shim/internal/pinned"
)

// location decides whether the directory at a path is the node's own. That is the one that it opened, or one that
// it has taken since because the path was vacant.
type location struct {
	path      string
	hasOwnLog func() bool

	mu    sync.Mutex
	taken []pinned.Dir  // an earlier one may be moved back
	files []os.FileInfo // in the node's directory, when it was taken or a snapshot was completed
}

// take locks the directory at the path, and makes it the node's own.
func (l *location) take() error {
	file, err := os.Open(l.path)
	if err != nil {
		return err
	}
	if !lock(file) {
		file.Close()
		return ErrLocked
	}
	l.taken = append(l.taken, pinned.Dir{Path: l.path, File: file})
	l.files, _ = listComplete(l.path) // without the list, moved files are not recognized
	return nil
}

func (l *location) noteFiles() {
	files, err := listComplete(l.path)
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, other := l.findLocked(); err == nil && other == nil {
		l.files = files
	}
}

// listComplete describes the entries of a directory, except for incomplete snapshots.
func listComplete(path string) (files []os.FileInfo, err error) {
	entries, err := os.ReadDir(path)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && !(IsOwn(entry) && strings.HasSuffix(entry.Name(), partial)) {
			files = append(files, info)
		}
	}
	return files, err
}

func (l *location) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, dir := range l.taken {
		unlock(dir.File)
		dir.Close()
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
			return dir, nil
		}
	}
	return pinned.Dir{}, err
}

// findOrCreate is find, but takes a vacant path. It creates no parents, which may have been moved and may return.
func (l *location) findOrCreate() (pinned.Dir, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if dir, err := l.findLocked(); err == nil {
		return dir, nil
	} else if !l.isVacant() {
		return dir, fmt.Errorf("%w: unmount or move aside any other directory there, or put the server's own back", err)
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

// isVacant reports whether the node may use the path although its directory is no longer there. The path must be
// missing, or hold only files that were moved there from that directory.
func (l *location) isVacant() bool {
	if l.isMountedOver() || !l.hasOwnLog() {
		return false
	}
	if _, err := os.Lstat(l.path); errors.Is(err, os.ErrNotExist) {
		_, err = os.Stat(filepath.Dir(l.path))
		return err == nil
	}
	files, err := listComplete(l.path)
	return err == nil && !slices.ContainsFunc(files, l.isForeign)
}

func (l *location) isForeign(file os.FileInfo) bool {
	return !slices.ContainsFunc(l.files, func(own os.FileInfo) bool { return own.Name() == file.Name() && os.SameFile(own, file) })
}

// isMountedOver reports whether the latest directory still has a name, but that name leads elsewhere. Only Linux shows this.
func (l *location) isMountedOver() bool {
	latest := l.taken[len(l.taken)-1].File
	name, err := os.Readlink(fmt.Sprintf("/proc/self/fd/%d", latest.Fd()))
	if err != nil || strings.HasSuffix(name, " (deleted)") {
		return false
	}
	open, _ := latest.Stat() // after an error, they do not count as the same
	named, _ := os.Stat(name)
	return !os.SameFile(open, named)
}

// IsDisplaced reports whether the path leads to no directory in which the node may write a snapshot.
func (d *Dir) IsDisplaced() bool {
	d.location.mu.Lock()
	defer d.location.mu.Unlock()
	_, err := d.location.findLocked()
	return err != nil && !d.location.isVacant()
}

// Rename durably gives a file of the directory another name.
func (d *Dir) Rename(from, to string) error {
	dir, err := d.location.find()
	if err != nil {
		return err
	}
	if err := dir.Rename(d.Join(from), d.Join(to)); err != nil {
		return err
	}
	return SyncDir(d.Path)
}

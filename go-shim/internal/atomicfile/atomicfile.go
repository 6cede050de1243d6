// Package atomicfile writes small files so that a crash leaves their old or their new content. A file is
// staged under a temporary name, and renamed only after a successful sync.
package atomicfile

import (
	"bytes"
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"pontoon.dev/go-shim/internal/pinned"
	"pontoon.dev/go-shim/internal/volume"
)

const stagedPrefix = ".new-"

// Stage writes and syncs a private temporary file in dir, and returns its path.
func Stage(dir pinned.Dir, content []byte) (string, error) {
	var file *os.File
	err := dir.Change(func() (err error) {
		file, err = os.CreateTemp(dir.Path, stagedPrefix)
		return err
	})
	if err != nil {
		return "", err
	}
	disk := volume.Of(dir.Path)
	_, err = disk.Write(file, content)
	if err = errors.Join(err, disk.Sync(file), file.Close()); err != nil {
		dir.Remove(file.Name())
		return "", err
	}
	return file.Name(), nil
}

// Staged returns the paths of the temporary files in dir. After a crash they may be incomplete.
func Staged(dir string) (paths []string) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), stagedPrefix) {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	return paths
}

// Write creates or replaces a private file in dir, durably. It calls prepare before the rename.
func Write(dir pinned.Dir, path string, content []byte, prepare func(staged, path string) error) error {
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, content) {
		return Sync(path, filepath.Dir(path)) // this works on a full disk too
	}
	staged, err := Stage(dir, content)
	if err != nil {
		return err
	}
	defer dir.Remove(staged)
	if err := prepare(staged, path); err != nil {
		return err
	}
	if err := dir.Rename(staged, path); err != nil {
		return err
	}
	return Sync(filepath.Dir(path))
}

// MkdirAll creates a private directory and its missing parents with mkdir, and makes their names durable.
func MkdirAll(dir string, mkdir func(path string, mode os.FileMode) error) error {
	// filepath.Dir would drop the directory before a "..", which must exist too.
	if parent, name := filepath.Split(strings.TrimRight(dir, "/")); isMissing(dir) && dir != "." {
		if err := MkdirAll(cmp.Or(parent, "."), mkdir); err != nil {
			return err
		}
		if err := mkdir(parent+name, 0o700); err != nil && isMissing(dir) {
			return err
		}
	}
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return &os.PathError{Op: "mkdir", Path: dir, Err: syscall.ENOTDIR}
	}
	// An existing directory may come from a process that crashed before this sync.
	return Sync(filepath.Join(dir, ".."))
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, os.ErrNotExist)
}

// Sync makes files, or the entries of directories, durable. It skips those that cannot be synced at all.
func Sync(paths ...string) error {
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && info.Mode()&os.ModeNamedPipe != 0 {
			continue // a key may come from a pipe, which would wait for another writer
		}
		file, err := os.Open(path)
		if err == nil {
			err = volume.Of(path).Sync(file)
			file.Close()
		}
		if err != nil && !IsUnsyncable(err) {
			return err
		}
	}
	return nil
}

// IsUnsyncable reports whether an error says that a sync is not allowed or not implemented, as for the
// directories of some network file systems. EROFS does not count, because ext4 returns it after a failed write.
func IsUnsyncable(err error) bool {
	return errors.Is(err, os.ErrPermission) || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL)
}

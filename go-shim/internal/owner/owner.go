// Package owner keeps files usable for a server's user when root writes them.
package owner

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Keep calls write, which creates or replaces files and directories at some of the paths. If the
// process is root, a replaced file then has its former owner, group and mode, and a new one has the
// owner and group of its directory. A directory must be listed before its files.
func Keep(paths []string, write func() error) error {
	if os.Geteuid() != 0 {
		return write()
	}
	before := map[string]fs.FileInfo{}
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			before[path] = info
		}
	}
	err := write()
	for _, path := range paths {
		err = errors.Join(err, adopt(path, before[path]))
	}
	return err
}

// Inherit gives a new directory and all below it to the owner of the directory that contains it, if
// the process is root.
func Inherit(dir string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return adopt(path, nil)
	})
}

// MkdirAll creates a private directory and its missing parents, which Keep gives to the owner of the
// directory that exists.
func MkdirAll(dir string) error {
	var missing []string
	for path := filepath.Clean(dir); path != filepath.Dir(path); path = filepath.Dir(path) {
		if _, err := os.Lstat(path); errors.Is(err, os.ErrNotExist) {
			missing = append([]string{path}, missing...)
		}
	}
	return Keep(missing, func() error { return os.MkdirAll(dir, 0o700) })
}

// adopt gives path the owner and mode of former, or without one the owner of its directory.
func adopt(path string, former fs.FileInfo) error {
	// The directory's owner could put a link there, and must not get its target.
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ELOOP) || errors.Is(err, syscall.ENOTDIR) {
		return nil
	} else if err != nil {
		return err
	}
	defer file.Close()
	now, err := file.Stat()
	if err != nil || former != nil && os.SameFile(former, now) && former.ModTime().Equal(now.ModTime()) {
		return err
	}
	model := former
	if former == nil {
		if model, err = os.Stat(filepath.Dir(filepath.Clean(path))); err != nil {
			return err
		}
	} else if former.Mode() != now.Mode() {
		if err := file.Chmod(former.Mode()); err != nil {
			return err
		}
	}
	want, has := model.Sys().(*syscall.Stat_t), now.Sys().(*syscall.Stat_t)
	if want.Uid == has.Uid && want.Gid == has.Gid {
		return nil
	}
	return errors.Join(file.Chown(int(want.Uid), int(want.Gid)), file.Sync())
}

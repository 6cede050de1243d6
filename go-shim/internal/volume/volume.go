// Package volume is the part of a file system that can run out of space or fail: writes, syncs and
// the free space. Snapshots and small files are written through it, so that tests can simulate a
// finite or failing disk under real files.
package volume

import (
	"os"
	"path/filepath"
	"sync"
)

// Volume is the file system that holds a directory.
type Volume interface {
	// Write writes to a file at its current offset.
	Write(file *os.File, b []byte) (int, error)
	// Sync makes a file or a directory durable.
	Sync(file *os.File) error
	// Evict drops the clean pages of a file from the page cache, if the system can.
	Evict(file *os.File)
	// Space returns how many bytes this process may still write, and the size of the file system.
	Space(dir string) (free, total int64, err error)
}

var mounts sync.Map // Volumes by directory

// Mount makes v the Volume of dir and of everything below it, until unmount is called.
func Mount(dir string, v Volume) (unmount func()) {
	dir = filepath.Clean(dir)
	mounts.Store(dir, v)
	return func() { mounts.Delete(dir) }
}

// Of returns the Volume that holds dir. It is the operating system's unless a test has mounted one.
func Of(dir string) Volume {
	for dir = filepath.Clean(dir); ; dir = filepath.Dir(dir) {
		if v, ok := mounts.Load(dir); ok {
			return v.(Volume)
		}
		if dir == filepath.Dir(dir) {
			return system{}
		}
	}
}

// Reload makes later reads of a file come from the disk. It is for a file that an earlier process may have
// failed to sync: Linux keeps showing such pages, and no later sync writes them.
func Reload(file *os.File) error {
	disk := Of(file.Name())
	defer disk.Evict(file)
	return disk.Sync(file)
}

type system struct{}

func (system) Write(file *os.File, b []byte) (int, error) { return file.Write(b) }
func (system) Sync(file *os.File) error                   { return file.Sync() }

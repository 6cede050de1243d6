// Package simdisk is a simulated disk with a capacity and failing syncs. It is a volume.Volume for
// one directory, whose files stay real. Other users of the disk, such as a log, are charged to the
// same capacity.
//
// A file that is removed frees its space immediately, even if it is still open.
package simdisk

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
)

// Disk is a simulated disk. Its methods may be called from any goroutine.
type Disk struct {
	dir string

	mu          sync.Mutex
	capacity    int64
	charged     int64
	fileBytes   int64 // at least the size of the directory's files
	failingSync int   // 1 if the next sync fails, 2 for the one after it, and so on
	files       []*file
	names       []string // in the directory, at its latest successful sync
}

// file says how much of a file would survive a power failure.
type file struct {
	info   os.FileInfo
	synced int64 // the length of the prefix that is durable
	intact int64 // the length of the prefix that the next sync makes durable

	hasLostData bool // a sync has failed since the last eviction
}

// New returns a disk for a directory, which need not exist yet.
func New(dir string, capacity int64) *Disk {
	d := &Disk{dir: dir, capacity: capacity}
	d.measure()
	return d
}

// SetCapacity changes the size of the disk. What is stored stays.
func (d *Disk) SetCapacity(capacity int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.capacity = capacity
}

// FailSync makes the nth sync from now fail, or none if n is 0. As on Linux, the data that the sync
// should have written stays readable, but no later sync writes it.
func (d *Disk) FailSync(n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failingSync = n
}

// Charge sets the number of bytes that are stored outside the directory, unless they do not fit.
func (d *Disk) Charge(bytes int64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if bytes > d.charged && bytes+d.fileBytes > d.capacity && bytes+d.measure() > d.capacity {
		return syscall.ENOSPC
	}
	d.charged = bytes
	return nil
}

// Usage returns the size of the directory's files, and the bytes that are charged besides.
func (d *Disk) Usage() (files, charged int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.measure(), d.charged
}

func (d *Disk) measure() int64 {
	d.fileBytes = 0
	entries, _ := os.ReadDir(d.dir) // a missing directory takes no space
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil {
			d.fileBytes += info.Size()
		}
	}
	return d.fileBytes
}

// Space implements volume.Volume.
func (d *Disk) Space(string) (free, total int64, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return max(d.capacity-d.charged-d.measure(), 0), d.capacity, nil
}

// Write implements volume.Volume. It writes as much as fits.
func (d *Disk) Write(f *os.File, b []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	state := d.find(info)
	if state == nil {
		state = &file{info: info, synced: info.Size(), intact: info.Size()}
		d.files = append(d.files, state)
	}
	offset, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return 0, err
	}
	if d.charged+d.fileBytes+int64(len(b)) > d.capacity {
		d.measure()
	}
	room := max(d.capacity-d.charged-d.fileBytes, 0) + max(info.Size()-offset, 0)
	count, err := f.Write(b[:min(int64(len(b)), room)])
	d.fileBytes += int64(count)
	if state.synced = min(state.synced, offset); offset <= state.intact {
		state.intact = max(state.intact, offset+int64(count))
	}
	if err == nil && count < len(b) {
		err = &os.PathError{Op: "write", Path: f.Name(), Err: syscall.ENOSPC}
	}
	return count, err
}

// find returns the state of a file, or nil if nothing was written to it through the disk.
func (d *Disk) find(info os.FileInfo) *file {
	at := slices.IndexFunc(d.files, func(f *file) bool { return os.SameFile(f.info, info) })
	if at < 0 {
		return nil
	}
	f := d.files[at]
	f.synced, f.intact = min(f.synced, info.Size()), min(f.intact, info.Size()) // it may be truncated, or a new file
	return f
}

// Sync implements volume.Volume.
func (d *Disk) Sync(f *os.File) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	state, fails := d.find(info), d.failingSync == 1
	d.failingSync = max(d.failingSync-1, 0)
	switch {
	case fails:
		if state != nil {
			state.intact, state.hasLostData = state.synced, true
		}
		return &os.PathError{Op: "sync", Path: f.Name(), Err: syscall.EIO}
	case state != nil:
		state.synced = state.intact
	case filepath.Clean(f.Name()) == filepath.Clean(d.dir):
		entries, _ := os.ReadDir(d.dir)
		d.names = d.names[:0]
		for _, entry := range entries {
			d.names = append(d.names, entry.Name())
		}
	}
	return nil
}

// Evict implements volume.Volume. From the first byte that a failed sync has lost, the file then has zeros.
func (d *Disk) Evict(f *os.File) {
	d.mu.Lock()
	defer d.mu.Unlock()
	info, err := f.Stat()
	if err != nil {
		return
	}
	if state := d.find(info); state != nil && state.hasLostData {
		os.Truncate(f.Name(), state.intact)
		os.Truncate(f.Name(), info.Size())
		state.intact, state.hasLostData = info.Size(), false
	}
}

// IsDurable reports whether a file of the directory would survive a power failure, whole and with
// this name.
func (d *Disk) IsDurable(name string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	info, err := os.Stat(filepath.Join(d.dir, name))
	if err != nil || !slices.Contains(d.names, name) {
		return false
	}
	state := d.find(info)
	return state == nil || state.synced == info.Size()
}

package finite

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/internal/test/simdisk"
	"pontoon.dev/go-shim/internal/volume"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// disk is a server's data. It is the volume of its snapshot files, and its raft.Storage, which takes
// space on the same volume.
type disk struct {
	*simdisk.Disk
	host     *host
	dir      string
	transfer transfer
	realLog

	isFrozen      atomic.Bool // its server is dead, so nothing is written
	isTight       atomic.Bool // it has less than its usual capacity
	hasOverflowed atomic.Bool // and the log has filled it
	hasVanished   atomic.Bool // its snapshot directory is gone
	hasLostLog    atomic.Bool // and so is its log

	lastFastSave atomic.Int64 // in Unix nanoseconds; see seemsFast

	mu            sync.Mutex
	log           raft.Storage
	snapshotIndex uint64
	snapshotData  []byte
	entryBytes    []int64 // of the entries after the snapshot
	carried       int64   // what the log gained during the latest Restore, or any smaller size of it since
	loaded        int64   // the size of the log at the start, until the next snapshot
	durable       state   // of a DurableFSM
}

// These are the bounds that package raft states.
func (w *world) filesMax() int { return 4 + hostCount - 1 }
func (w *world) logBytesMax(carried int64) int64 {
	return max(4*snapshotBytes, carried) + backlogBytes + w.stateBytes + appendBytes + burstBytes
}

// capacity is the size of a disk that has just enough room for the bounds.
func (w *world) capacity() int64 {
	return (int64(w.filesMax())*w.stateBytes + w.logFilesMax()) * 10 / 9
}

// replaceDisk gives a stopped server an empty disk.
func (h *host) replaceDisk() {
	dir, err := os.MkdirTemp(h.world.root, h.address)
	search.Must(err)
	dir = filepath.Join(dir, "snapshots")
	d := &disk{Disk: simdisk.New(dir, h.world.capacity()), host: h, dir: dir, log: &storage.Memory{}}
	d.transfer.host, d.transfer.disk, h.disk = h, d, d
	h.world.locked(func() { h.world.unmounts = append(h.world.unmounts, volume.Mount(dir, d), volume.Mount(d.logDir(), d)) })
}

// Load implements raft.Storage.
func (d *disk) Load() (raft.Stored, error) {
	d.noteStart()
	return d.log.Load()
}

func (d *disk) noteStart() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.loaded, d.carried = sum(d.entryBytes), 0
}

func sum(sizes []int64) (total int64) {
	for _, size := range sizes {
		total += size
	}
	return total
}

// charge sets the space that the log takes, unless that does not fit.
func (d *disk) charge(bytes int64) error {
	err := d.Charge(bytes)
	if err != nil {
		d.hasOverflowed.Store(d.isTight.Load())
	}
	return err
}

// CheckFiles is the optional method of a raft.Storage.
func (d *disk) CheckFiles() error {
	if d.hasLostLog.Load() {
		return os.ErrNotExist
	}
	return nil
}

// Save implements raft.Storage.
func (d *disk) Save(change *raft.Change) error {
	w := d.host.world
	d.awaitSlowDisk(change)
	d.mu.Lock()
	defer d.mu.Unlock()
	index, sizes := d.snapshotIndex, d.entryBytes
	if next := change.Snapshot.Index; next > 0 {
		index, sizes = next, sizes[min(next-index, uint64(len(sizes))):]
	}
	if change.EntriesFrom > 0 {
		sizes = slices.Clone(sizes[:change.EntriesFrom-index-1])
	}
	for _, entry := range change.Entries {
		sizes = append(sizes, int64(len(entry.Data))+32)
	}
	total := sum(sizes)
	if d.isFrozen.Load() {
		return errKilled
	}
	if !w.isOnDisk {
		if err := d.charge(total); err != nil {
			return err
		}
	}
	if s := d.host.server.Load(); s != nil && s.fsm.isRestoring.Load() {
		d.carried = total - d.loaded
	}
	if change.Snapshot.Index > 0 {
		d.carried, d.loaded = min(d.carried, total), 0
	}
	if total > w.logBytesMax(d.carried) && len(change.Entries) > 0 && !d.host.mayExceedLogLimit() {
		w.Violate(bounds, "a log grows beyond its bound", "%v has %d KiB", d.host, total>>10)
	}
	if d.snapshotIndex, d.entryBytes = index, sizes; change.Snapshot.Index > 0 {
		d.snapshotData = bytes.Clone(change.Snapshot.Data)
		if name := d.storedFile(); name != "" && !d.hasVanished.Load() && !d.IsDurable(name) {
			w.Violate(bounds, "the log is replaced by a file that is not durable", "%v: %s", d.host, name)
		}
	}
	if err := d.log.Save(change); err != nil || !w.isOnDisk {
		return err
	}
	return d.chargeFiles() // only the store knows whether it could reuse a file
}

// mayExceedLogLimit is true while snapshots fail.
func (h *host) mayExceedLogLimit() bool {
	s := h.server.Load()
	if s == nil {
		return false
	}
	isExempt := errors.Is(s.node.Health(), raft.ErrSnapshotFailed)
	if isExempt {
		h.world.Count("exception: a log exceeds its limit")
	}
	return isExempt
}

// storedFile returns the name of the file that the log refers to, or "". The caller holds mu.
func (d *disk) storedFile() string {
	const length = len("00000000000000000000-0000000000000000")
	if at := bytes.Index(d.snapshotData, []byte(".snapshot")); at >= length {
		return string(d.snapshotData[at-length:at]) + ".snapshot"
	}
	return ""
}

// Write implements volume.Volume.
func (d *disk) Write(file *os.File, b []byte) (int, error) {
	if d.isFrozen.Load() {
		return 0, os.ErrClosed
	}
	count, err := d.Disk.Write(file, b)
	if count == 0 || !d.isTight.Load() {
		return count, err
	}
	size, _ := file.Seek(0, io.SeekCurrent) // the write has just succeeded
	if free, total, _ := d.Space(d.dir); free < min(total/10, size)/16 {
		d.host.world.Violate(bounds, "a file takes the space that the log needs", "%v has %d of %d KiB left after a write to %s",
			d.host, free>>10, total>>10, filepath.Base(file.Name()))
	}
	return count, err
}

// Sync implements volume.Volume.
func (d *disk) Sync(file *os.File) error {
	err := d.Disk.Sync(file)
	if err != nil {
		d.host.world.Note("    a sync of %s fails at %v", filepath.Base(file.Name()), d.host)
		d.transfer.forget()
	}
	return err
}

// files returns the names of the files that have content.
func (d *disk) files() (names []string) {
	entries, _ := os.ReadDir(d.dir)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && info.Size() > 0 {
			names = append(names, entry.Name())
		}
	}
	return names
}

// freeze ends all writes. The returned function undoes the removals since, which a process that is
// killed could not have made.
func (d *disk) freeze() (thaw func()) {
	d.isFrozen.Store(true)
	kept := d.dir + ".kept"
	linkFiles(d.dir, kept)
	return func() {
		linkFiles(kept, d.dir)
		search.Must(os.RemoveAll(kept))
		d.isFrozen.Store(false)
	}
}

// linkFiles gives a directory the files of another that it lacks.
func linkFiles(from, to string) {
	entries, _ := os.ReadDir(from)
	for _, entry := range entries {
		search.Must(os.MkdirAll(to, 0o700))
		if err := os.Link(filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name())); !os.IsExist(err) {
			search.Must(err)
		}
	}
}

// watchFiles checks the number of files. A file that is no longer needed may stay for an election timeout.
func (s *server) watchFiles() {
	excesses := 0
	s.poll(s.world.timeout, func() bool {
		files := s.disk.files()
		partial := slices.DeleteFunc(slices.Clone(files), func(name string) bool { return !strings.HasSuffix(name, ".part") })
		downloads := slices.DeleteFunc(slices.Clone(partial), func(name string) bool { return !strings.Contains(name, ".snapshot") })
		if excesses++; len(files) <= s.world.filesMax() && len(downloads) <= 1 && len(partial) <= len(downloads)+1 {
			excesses = 0
		} else if excesses > 2 {
			s.world.Violate(bounds, "files pile up", "%v has %v", s, files)
		}
		return false
	})
}

// checkLeftovers checks that a cluster without any transfer keeps only the files that its logs refer
// to, and those that are being written.
func (w *world) checkLeftovers() {
	for _, s := range w.running() {
		w.Count("check 2: a server's leftover files")
		if !search.Eventually(3*w.timeout, w.timeout/4, func() bool { return len(s.disk.leftovers(s.fsm.isWriting())) == 0 }) {
			w.Violate(bounds, "a file stays that nothing needs", "%v has %v", s, s.disk.leftovers(s.fsm.isWriting()))
		}
	}
}

func (d *disk) leftovers(isWriting bool) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(d.files(), func(name string) bool {
		return name == d.storedFile() || isWriting && !strings.Contains(name, ".snapshot")
	})
}

// repairDisks gives the disks their usual capacity, after a time in which failed work may be repeated.
func (w *world) repairDisks() {
	tight := slices.DeleteFunc(slices.Clone(w.hosts[:]), func(h *host) bool { return h.disk == nil || !h.disk.isTight.Load() })
	if len(tight) == 0 {
		return
	}
	time.Sleep(time.Minute + w.saveTime)
	w.Note("free the disks")
	w.disturb(func() {
		for _, h := range tight {
			h.disk.SetCapacity(w.capacity())
			h.disk.isTight.Store(false)
			h.disk.transfer.forget()
		}
	})
}

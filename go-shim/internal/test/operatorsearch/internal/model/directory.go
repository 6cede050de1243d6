package model

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing/synctest"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

const (
	inMemory   = "memory"
	onDisk     = "disk"
	noCommit   = "no-commit-index"
	withCommit = "commit-index"
	asBytes    = "bytes"
	asFiles    = "files"
	asDurable  = "durable" // files, and an FSM on disk
)

// directory is a server's data, and what the model knows about it. It is also the server's
// raft.Storage: it mirrors every Save in memory, so that the checks can read what it holds.
type directory struct {
	world *world
	path  string
	disk  *storage.Disk // nil unless the driver has opened it
	log   raft.Storage  // nil if the mirror is the only log

	logSeed uint64 // selects the faults of that log
	unmount func() // of its volume; nil if it has none

	user      uint64      // the ID of the running server
	owner     uint64      // the ID of the first server that wrote to it
	cluster   *cluster    // nil until it belongs to one
	isFounder bool        // it was recovered or restored
	isDamaged bool        // the operator has deleted some of its files
	isImage   bool        // it was rolled back, and has not caught up since
	hasData   atomic.Bool // its log has a term
	place                 // with package cluster

	mu          sync.Mutex
	mirror      *storage.Memory
	commitIndex uint64
	everSaved   map[position]string // the write in each entry that it has stored, or ""
	applied     []string            // the writes that its server has applied
	isRewritten bool                // it has applied two different histories
	needsTrial  bool                // the members or the snapshot have changed since the last trial recovery
}

func (w *world) newDirectory() *directory {
	d := &directory{world: w, path: filepath.Join(w.root, fmt.Sprint(len(w.directories))), mirror: &storage.Memory{}, needsTrial: true}
	d.logSeed = w.logSeed + uint64(len(w.directories))
	d.everSaved = map[position]string{}
	w.directories = append(w.directories, d)
	return d
}

func (d *directory) snapshotDir() string {
	if d.world.snapshots == asBytes {
		return ""
	}
	return filepath.Join(d.path, "snapshots")
}

func (d *directory) close() {
	if d.unmount != nil {
		d.unmount()
	}
	if d.disk != nil {
		must(d.disk.Close())
		d.disk, d.log = nil, nil
	}
}

// Load implements raft.Storage.
func (d *directory) Load() (raft.Stored, error) {
	if d.log != nil {
		return d.log.Load()
	}
	return d.stored(), nil
}

// Save implements raft.Storage.
func (d *directory) Save(change *raft.Change) error {
	if change.Term > 0 {
		d.hasData.Store(true)
	}
	if d.log != nil {
		if err := d.log.Save(change); err != nil || d.isDamaged {
			return err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.commitIndex = change.CommitIndex
	for _, e := range change.Entries {
		d.everSaved[position{e.Index, e.Term}] = string(writePattern.Find(e.Data))
	}
	if d.user != 0 && d.owner == 0 {
		d.owner = d.user
	}
	d.needsTrial = d.needsTrial || change.Snapshot.Index > 0 || slices.ContainsFunc(change.Entries, func(e raft.LogEntry) bool { return e.Change })
	return d.mirror.Save(change)
}

// stored returns what Load must return.
func (d *directory) stored() raft.Stored {
	d.mu.Lock()
	defer d.mu.Unlock()
	stored, err := d.mirror.Load()
	must(err)
	switch d.world.storage {
	case onDisk, withCommit:
		stored.CommitIndex = d.commitIndex
	case noCommit:
		stored.CommitIndex = 0
	}
	return stored
}

// copy returns what a copy of the files would be, or only of the snapshots, with the log in memory.
func (d *directory) copy(withLog bool) *directory {
	synctest.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.world.newDirectory()
	c.owner, c.cluster, c.isFounder, c.isDamaged = d.owner, d.cluster, d.isFounder, d.isDamaged
	c.mirror, c.commitIndex, c.applied = d.mirror.Copy(), d.commitIndex, slices.Clone(d.applied)
	c.hasData.Store(d.hasData.Load())
	c.spelling = d.spelling
	for _, name := range d.files() {
		if withLog || !strings.HasPrefix(name, "log") {
			c.write(name, d.read(name))
		}
	}
	return c
}

// file is a file whose content is followed by zeros.
type file struct {
	content string
	size    int64
}

// read reads a file whose content ends within 256 KiB. The rest of a log segment is zeros.
func (d *directory) read(name string) file {
	source, err := os.Open(filepath.Join(d.path, name))
	must(err)
	defer source.Close()
	info, err := source.Stat()
	must(err)
	content := make([]byte, min(info.Size(), 256<<10))
	_, err = io.ReadFull(source, content)
	must(err)
	return file{string(content), info.Size()}
}

func (d *directory) write(name string, f file) {
	path := filepath.Join(d.path, name)
	must(os.MkdirAll(filepath.Dir(path), 0o700))
	must(os.WriteFile(path, []byte(f.content), 0o600))
	must(os.Truncate(path, f.size))
}

// files returns the names of the directory's files, in order.
func (d *directory) files() (names []string) {
	fs.WalkDir(os.DirFS(d.path), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() { // the directory may not exist yet
			names = append(names, name)
		}
		return nil
	})
	return names
}

// writes returns the writes in the snapshot and the log, and how many of them the directory itself
// knows to be committed. hasSnapshot is false if neither the snapshot's file nor a durable FSM has its state.
func (d *directory) writes() (writes []string, committed int, hasSnapshot bool) {
	stored := d.stored()
	state, hasSnapshot := stored.Snapshot.Data, true
	if stored.Snapshot.Index > 0 && d.snapshotDir() != "" {
		state, hasSnapshot = nil, false
		entries, _ := os.ReadDir(d.snapshotDir())
		for _, entry := range entries {
			if bytes.Contains(stored.Snapshot.Data, []byte(entry.Name())) {
				state, _ = os.ReadFile(filepath.Join(d.snapshotDir(), entry.Name()))
				hasSnapshot = true
			}
		}
	}
	writes = decodeState(state)
	index, durable := d.durableState()
	isCheckpoint := bytes.Contains(stored.Snapshot.Data, []byte("checkpoint"))
	if index > stored.Snapshot.Index || index == stored.Snapshot.Index && index > 0 && !isCheckpoint {
		writes, hasSnapshot = durable, true
	} else {
		index = 0
	}
	committed = len(writes)
	for _, entry := range stored.Entries {
		if write := writePattern.Find(entry.Data); write != nil && entry.Index > index { // the identity may wrap the command
			if writes = append(writes, string(write)); entry.Index <= stored.CommitIndex {
				committed = len(writes)
			}
		}
	}
	return writes, committed, hasSnapshot
}

func (d *directory) appliedWrites() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.applied)
}

package operatorsearch

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// directory is a server's data, and what the model knows about it. It is also the server's
// raft.Storage: it mirrors every Save in memory, so that the checks can read what it holds.
type directory struct {
	world *world
	path  string
	disk  *storage.Disk // nil unless the log is on disk and open
	group *storage.Group

	user      uint64   // the ID of the running server
	owner     uint64   // the ID of the first server that wrote to it
	cluster   *cluster // nil until it belongs to one
	isFounder bool     // it was recovered or restored
	isDamaged bool     // the operator has deleted some of its files
	isImage   bool     // it was rolled back, and has not caught up since
	isStale   bool     // it was replaced and is mounted again, and has not caught up since

	mu          sync.Mutex
	mirror      *storage.Memory
	commitIndex uint64
	applied     []string  // the writes that its server has applied
	electedAt   time.Time // when it first stored a term after that of Bootstrap
	needsTrial  bool      // the members or the snapshot have changed since the last trial recovery
}

func (w *world) newDirectory() *directory {
	w.directories++
	return &directory{world: w, path: filepath.Join(w.root, fmt.Sprint(w.directories)), mirror: &storage.Memory{}, needsTrial: true}
}

func (d *directory) snapshotDir() string {
	if d.world.plan.snapshots == asBytes {
		return ""
	}
	return filepath.Join(d.path, "snapshots")
}

// open opens the log on disk. That is slow, so the log stays open between two runs of its server,
// unless files are deleted.
func (d *directory) open() (err error) {
	if d.world.plan.storage != onDisk {
		return nil
	}
	if d.disk == nil {
		if d.disk, err = d.world.library.open(filepath.Join(d.path, "log")); err != nil {
			return err
		}
		d.world.opened = append(d.world.opened, d)
	}
	d.group = d.disk.Group(1)
	return nil
}

func (d *directory) close() {
	if d.disk != nil {
		must(d.disk.Close())
		d.disk, d.group = nil, nil
	}
}

// Load implements raft.Storage.
func (d *directory) Load() (raft.Stored, error) {
	if d.group != nil {
		return d.group.Load()
	}
	return d.stored(), nil
}

// Save implements raft.Storage.
func (d *directory) Save(change *raft.Change) error {
	if d.group != nil {
		if err := d.group.Save(change); err != nil || d.isDamaged {
			return err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.commitIndex, d.owner = change.CommitIndex, cmp.Or(d.owner, d.user)
	d.needsTrial = d.needsTrial || change.Snapshot.Index > 0 || slices.ContainsFunc(change.Entries, func(e raft.LogEntry) bool { return e.Change })
	if d.electedAt.IsZero() && change.Term > 1 {
		d.electedAt = time.Now()
	}
	return d.mirror.Save(change)
}

// stored returns what Load must return.
func (d *directory) stored() raft.Stored {
	d.mu.Lock()
	defer d.mu.Unlock()
	stored, err := d.mirror.Load()
	must(err)
	switch d.world.plan.storage {
	case onDisk, withCommit:
		stored.CommitIndex = d.commitIndex
	case noCommit:
		stored.CommitIndex = 0
	}
	return stored
}

// copy returns what a copy of the files would be, or only of the snapshots, with the log in memory.
func (d *directory) copy(withLog bool) *directory {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.world.newDirectory()
	c.owner, c.cluster, c.isFounder, c.isDamaged = d.owner, d.cluster, d.isFounder, d.isDamaged
	c.mirror, c.commitIndex, c.applied = d.mirror.Copy(), d.commitIndex, slices.Clone(d.applied)
	for _, name := range d.files() {
		if withLog || !strings.HasPrefix(name, "log") {
			copyFile(filepath.Join(d.path, name), filepath.Join(c.path, name))
		}
	}
	return c
}

// copyFile copies a file whose content ends within 256 KiB. The rest of a log segment is zeros.
func copyFile(from, to string) {
	source, err := os.Open(from)
	must(err)
	defer source.Close()
	info, err := source.Stat()
	must(err)
	content, err := io.ReadAll(io.LimitReader(source, 256<<10))
	must(err)
	must(os.MkdirAll(filepath.Dir(to), 0o700))
	must(os.WriteFile(to, content, 0o600))
	must(os.Truncate(to, info.Size()))
}

// files returns the names of the files that hold data.
func (d *directory) files() []string {
	names, err := fs.Glob(os.DirFS(d.path), "*/*")
	must(err)
	return slices.DeleteFunc(names, func(name string) bool { return filepath.Base(name) == "lock" })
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

// journal is the FSM. Its state is the list of all writes, each of which is unique.
type journal struct {
	dir    *directory
	writes []string // guarded by dir.mu
	index  uint64

	isCrashed atomic.Bool // a durableJournal writes nothing more
}

func (j *journal) Apply(entry raft.Entry) any {
	j.update(entry.Index, append(j.writes, string(entry.Command)))
	return string(entry.Command)
}

func (j *journal) Restore(snapshot raft.Snapshot) (err error) {
	if snapshot.State != nil {
		if snapshot.Data, err = io.ReadAll(snapshot.State); err != nil {
			return err
		}
	}
	j.update(snapshot.Index, decodeState(snapshot.Data))
	return nil
}

func (j *journal) Save() (func(io.Writer) error, error) {
	state := encodeState(j.writes)
	return func(w io.Writer) error { _, err := w.Write(state); return err }, nil
}

func (j *journal) update(index uint64, writes []string) {
	j.dir.mu.Lock()
	defer j.dir.mu.Unlock()
	j.index, j.writes = index, writes
	if known := j.dir.applied; len(writes) > len(known) || !slices.Equal(writes, known[:len(writes)]) { // not a replay
		j.dir.needsTrial = j.dir.needsTrial || len(known) == 0
		j.dir.applied = slices.Clone(writes)
	}
}

func (j *journal) state() (index uint64, writes []string) {
	j.dir.mu.Lock()
	defer j.dir.mu.Unlock()
	return j.index, slices.Clone(j.writes)
}

const stateMarker = "state: "

func encodeState(writes []string) []byte { return []byte(stateMarker + strings.Join(writes, " ")) }

// decodeState also accepts a stored snapshot, which has the addresses before the state.
func decodeState(data []byte) []string {
	_, state, _ := bytes.Cut(data, []byte(stateMarker))
	return strings.Fields(string(state))
}

package peers

import (
	_ "embed"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing/synctest"

	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

// directory is a server's data, and what the model knows about it.
type directory struct {
	path    string
	id      uint64      // of the server that last ran on it
	host    *host       // where that ran
	cluster *model      // nil until it is known
	hasData atomic.Bool // its log has a term
	hasRun  bool        // since the members of its cluster were last seen

	hasLongSegment bool     // which makes a trial recovery too costly
	applied        []string // the longest list of writes that its server has applied
}

// emptyManifest is the manifest of a log without any record, whose only segment, log-1, has segmentBytes.
//
//go:embed testdata/manifest
var emptyManifest []byte

const segmentBytes = 64 << 10

func (w *world) blankDirectory() *directory {
	d := &directory{path: filepath.Join(w.root, fmt.Sprint(len(w.directories))), hasLongSegment: true}
	w.directories = append(w.directories, d)
	return d
}

// newDirectory returns an empty directory. Every start reads the log's segment twice, and a new one has
// 16 MiB. So in most plans the directory already has an empty log with a small segment.
func (w *world) newDirectory() *directory {
	d := w.blankDirectory()
	if log := datadir.Dir(d.path).Log(); !w.hasBlankDisks {
		d.hasLongSegment = false
		writeFile(filepath.Join(log, "manifest"), emptyManifest, int64(len(emptyManifest)))
		writeFile(filepath.Join(log, "log-1"), nil, segmentBytes)
	}
	return d
}

func writeFile(path string, content []byte, size int64) {
	search.Must(os.MkdirAll(filepath.Dir(path), 0o700))
	search.Must(os.WriteFile(path, content, 0o600))
	search.Must(os.Truncate(path, size))
}

// file is a file whose content is followed by zeros.
type file struct {
	content string
	size    int64
}

// files returns the directory's files by name. No content is longer than twice segmentBytes.
func (d *directory) files() map[string]file {
	files := map[string]file{}
	search.Must(fs.WalkDir(os.DirFS(d.path), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		source, err := os.Open(filepath.Join(d.path, name))
		search.Must(err)
		defer source.Close()
		info, err := source.Stat()
		search.Must(err)
		content := make([]byte, min(info.Size(), 2*segmentBytes))
		_, err = io.ReadFull(source, content)
		files[name] = file{string(content), info.Size()}
		return err
	}))
	return files
}

// copyOf copies a directory, as a snapshot of its volume does.
func (w *world) copyOf(d *directory) *directory {
	synctest.Wait()
	c := w.blankDirectory()
	c.id, c.hasLongSegment, c.applied = d.id, d.hasLongSegment, w.appliedBy(d)
	c.hasData.Store(d.hasData.Load())
	for name, f := range d.files() {
		writeFile(filepath.Join(c.path, name), []byte(f.content), f.size)
	}
	return c
}

func (w *world) appliedBy(d *directory) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(d.applied)
}

// watchedLog notes when a directory ceases to be empty.
type watchedLog struct {
	raft.Storage
	dir *directory
}

func (l watchedLog) Save(change *raft.Change) error {
	if change.Term > 0 {
		l.dir.hasData.Store(true)
	}
	return l.Storage.Save(change)
}

// journal is the FSM. Its state is the list of all writes, each of which is unique.
type journal struct {
	world  *world
	dir    *directory
	writes []string
}

func (j *journal) Apply(entry raft.Entry) any {
	if slices.Contains(j.writes, string(entry.Command)) {
		j.world.Violate(lastCopy, "a write is applied twice", "%s", entry.Command)
	}
	j.update(append(j.writes, string(entry.Command)))
	return nil
}

func (j *journal) Restore(snapshot raft.Snapshot) error {
	state, err := io.ReadAll(snapshot.State)
	if err == nil {
		j.update(strings.Fields(string(state)))
	}
	return err
}

func (j *journal) Save() (func(io.Writer) error, error) {
	state := strings.Join(j.writes, " ")
	return func(w io.Writer) error { _, err := io.WriteString(w, state); return err }, nil
}

func (j *journal) update(writes []string) {
	j.world.mu.Lock()
	defer j.world.mu.Unlock()
	if j.writes = writes; !agree(writes, j.dir.applied) {
		j.world.Violate(lastCopy, "a directory changes its history", "from %v to %v", j.dir.applied, writes)
	}
	if len(writes) > len(j.dir.applied) {
		j.dir.applied = slices.Clone(writes)
	}
}

func (j *journal) state() []string {
	j.world.mu.Lock()
	defer j.world.mu.Unlock()
	return slices.Clone(j.writes)
}

// agree reports whether one list of writes begins with the other.
func agree(a, b []string) bool {
	length := min(len(a), len(b))
	return slices.Equal(a[:length], b[:length])
}

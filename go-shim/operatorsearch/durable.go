package operatorsearch

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"pontoon.dev/go-shim/raft"
)

// durableJournal is a journal with a file in its server's directory. It writes the file for every
// second batch, and Restore is not atomic.
type durableJournal struct {
	*journal
	batches int
}

// machine returns the FSM that a node gets for a journal.
func (w *world) machine(j *journal) raft.FSM {
	if w.plan.snapshots != asDurable {
		return j
	}
	j.index, j.writes = j.dir.durableState()
	return &durableJournal{journal: j}
}

func (d *directory) statePath() string { return filepath.Join(d.path, "state", "journal") }

// durableState returns the content of a durableJournal's file.
func (d *directory) durableState() (index uint64, writes []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	content, _ := os.ReadFile(d.statePath()) // a missing file is an empty state
	fmt.Fscan(bytes.NewReader(content), &index)
	return index, decodeState(content)
}

func (j *durableJournal) store(index uint64) {
	j.dir.mu.Lock()
	defer j.dir.mu.Unlock()
	if !j.isCrashed.Load() {
		must(os.MkdirAll(filepath.Dir(j.dir.statePath()), 0o700))
		must(os.WriteFile(j.dir.statePath(), fmt.Appendf(nil, "%d %s", index, encodeState(j.writes)), 0o600))
	}
}

func (j *durableJournal) ApplyBatch(entries []raft.Entry) (results []any, err error) {
	for _, entry := range entries {
		results = append(results, j.Apply(entry))
	}
	if j.batches++; j.batches%2 == 0 {
		j.store(j.index)
	}
	return results, nil
}

func (j *durableJournal) Restore(snapshot raft.Snapshot) error {
	j.dir.world.count("a durable FSM restores a snapshot")
	j.store(0)
	time.Sleep(3 * saveDelay)
	return j.journal.Restore(snapshot)
}

func (j *durableJournal) Sync(index uint64) error {
	j.store(index)
	return nil
}

func (j *durableJournal) DurableIndex() (uint64, error) {
	index, _ := j.dir.durableState()
	return index, nil
}

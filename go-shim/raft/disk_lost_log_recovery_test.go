package raft_test

import (
	"bytes"
	"cmp"
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/trace"
)

// logAccident is a cluster on real files and without a SnapshotDir. The log of the affected server
// is deleted, the failed server is lost for good, and the intact server keeps its log.
type logAccident struct {
	*cluster
	dirs                     map[uint64]string
	storages                 map[uint64]raft.Storage
	appliedTerms             [4]atomic.Uint64 // of the last entry that each FSM got
	failed, affected, intact uint64
	keepsFailedLog           bool // the failed server is only down
}

// newLogAccident returns a cluster that has applied "old". The server that will fail is the leader.
func newLogAccident(servers *rafttest.Cluster) *logAccident {
	c := &logAccident{
		cluster:  &cluster{Cluster: servers, fsms: map[uint64]*journal{}},
		dirs:     map[uint64]string{},
		storages: map[uint64]raft.Storage{},
	}
	for _, id := range c.Voters {
		c.dirs[id] = c.TempDir()
		disk, err := storage.Open(c.dirs[id])
		c.must(err)
		c.Cleanup(func() { disk.Close() })
		c.storages[id] = disk.Group(1)
		c.must(raft.Bootstrap(c.storages[id], member(1), member(2), member(3)))
	}
	c.New = func(config raft.Config) (*raft.Node, error) {
		config.Voters = nil
		c.fsms[config.ID] = &journal{after: func(_ *journal, entry raft.Entry) { c.appliedTerms[config.ID].Store(entry.Term) }}
		return raft.New(config, c.fsms[config.ID], c.storages[config.ID], c.Network.Endpoint(config.ID))
	}
	c.StartAll()
	c.propose("old")
	c.agree("old")
	c.failed = c.id(c.Leader())
	c.affected = c.other(c.Leader())
	c.intact = c.other(c.Nodes[c.affected])
	return c
}

func (c *logAccident) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *logAccident) deleteLog() {
	synctest.Wait()
	c.must(os.RemoveAll(c.dirs[c.affected]))
	c.Until("the loss is reported", func() bool { return errors.Is(c.Nodes[c.affected].Health(), raft.ErrStorage) })
}

// commitUnannounced commits a command, and keeps the followers from learning that it is committed.
func (c *logAccident) commitUnannounced(command string) {
	known := c.Leader().State().CommitIndex
	c.Network.Filter(func(_, _ uint64, request []byte) bool {
		message, _, ok := raft.Describe(request)
		return !ok || message.Commit <= known
	})
	c.propose(command)
}

// beginTermWithoutEntry lets the failing server campaign, and delivers none of its entries.
func (c *logAccident) beginTermWithoutEntry() {
	term := c.Leader().State().Term
	c.Network.Filter(func(from, _ uint64, request []byte) bool {
		message, _, _ := raft.Describe(request)
		return from == c.failed && message.Type != trace.AppendEntries
	})
	c.Until("the term has risen", func() bool { return c.Nodes[c.affected].State().Term > term })
}

// compactIntactLog replaces all entries of the intact log by a snapshot. Load then returns the
// record of the server's identity as an entry, with the index after the snapshot.
func (c *logAccident) compactIntactLog() {
	node := c.Nodes[c.intact]
	synctest.Wait()
	c.must(node.Snapshot(node.State().AppliedIndex, []byte(c.fsms[c.intact].String())))
	synctest.Wait()
}

// bestBackup returns the backup with the highest index among the running servers, and its last entry's term.
func (c *logAccident) bestBackup() (info raft.BackupInfo, lastTerm uint64, backup *bytes.Buffer) {
	synctest.Wait()
	for _, id := range []uint64{c.affected, c.intact} {
		node := c.Nodes[id]
		if node == nil || node.State().AppliedIndex <= info.Index {
			continue
		}
		state := c.fsms[id].String()
		info = raft.BackupInfo{Index: node.State().AppliedIndex, Term: node.State().Term, StateBytes: int64(len(state))}
		lastTerm = c.appliedTerms[id].Load()
		backup = new(bytes.Buffer)
		c.must(raft.WriteBackup(backup, info, strings.NewReader(state)))
	}
	return info, lastTerm, backup
}

// bestLog returns the stopped server whose intact storage has the latest entry, and that entry.
func (c *logAccident) bestLog() (best uint64, last raft.LogEntry) {
	ids := []uint64{c.intact}
	if c.keepsFailedLog {
		ids = append(ids, c.failed)
	}
	for _, id := range ids {
		stored, err := c.storages[id].Load()
		c.must(err)
		entry := stored.Entries[len(stored.Entries)-1]
		order := cmp.Or(cmp.Compare(entry.Term, last.Term), cmp.Compare(entry.Index, last.Index))
		if order > 0 || (order == 0 && !entry.Change) {
			best, last = id, entry
		}
	}
	return best, last
}

// startNewCluster starts a cluster of one server from the better source, and returns that server's FSM.
func (c *logAccident) startNewCluster() *journal {
	info, lastTerm, backup := c.bestBackup()
	c.Crash(c.affected)
	c.Crash(c.intact)
	id, last := c.bestLog()
	if last.Index > info.Index && last.Term >= lastTerm {
		c.must(raft.Recover(raft.Config{ID: id}, c.storages[id]))
	} else {
		c.storages[id] = &storage.Memory{}
		_, err := raft.Restore(raft.Config{ID: id}, c.storages[id], member(id).Address, backup)
		c.must(err)
	}
	c.Start(id)
	return c.fsms[id]
}

// This models "Deleted log files without a SnapshotDir" in docs/reference/chosen-ids.md, but does not
// read that page. In each case, only one source has the acknowledged command "new".
func TestDeletedLogWithoutSnapshotDirLosesNoWrite(t *testing.T) {
	for name, accident := range map[string]func(c *logAccident){
		"the log has a write that no survivor applied": func(c *logAccident) {
			c.deleteLog()
			c.commitUnannounced("new")
		},
		"the log has a lower term than an unfinished election": func(c *logAccident) {
			c.deleteLog()
			c.commitUnannounced("new")
			c.beginTermWithoutEntry()
		},
		"the log has the write after a snapshot": func(c *logAccident) {
			c.compactIntactLog()
			c.deleteLog()
			c.commitUnannounced("new")
		},
		"the log of a stopped server has only a snapshot": func(c *logAccident) {
			c.deleteLog()
			c.propose("new")
			c.agree("old new", c.intact)
			c.compactIntactLog()
			c.Crash(c.intact)
		},
		"the log ties with the identity record of another": func(c *logAccident) {
			c.compactIntactLog()
			c.Crash(c.intact)
			c.commitUnannounced("new")
			c.Crash(c.failed)
			c.keepsFailedLog = true
			c.deleteLog()
		},
		"the backup ties with the log's identity record": func(c *logAccident) {
			c.compactIntactLog()
			c.Crash(c.intact)
			c.propose("new")
			c.agree("old new", c.affected)
			c.deleteLog()
		},
		"the backup has a higher index": func(c *logAccident) {
			c.Crash(c.intact)
			c.propose("new")
			c.agree("old new", c.affected)
			c.deleteLog()
		},
		"the backup has a lower index and a higher term": func(c *logAccident) {
			c.intact, c.failed = c.failed, c.intact
			c.Network.Isolate(c.intact, true)
			for range 10 {
				_, _, err := c.Nodes[c.intact].Start([]byte("uncommitted"))
				c.must(err)
			}
			synctest.Wait()
			c.Crash(c.intact)
			c.propose("new")
			c.agree("old new", c.affected)
			c.deleteLog()
		},
	} {
		t.Run(name, func(t *testing.T) {
			rafttest.Run(t, 3, func(servers *rafttest.Cluster) {
				c := newLogAccident(servers)
				accident(c)
				c.Crash(c.failed)
				fsm := c.startNewCluster()
				c.propose("next")
				if got, want := fsm.String(), "old new next"; got != want {
					c.Errorf("the new cluster has %q, want %q", got, want)
				}
			})
		})
	}
}

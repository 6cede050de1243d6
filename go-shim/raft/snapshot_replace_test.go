//go:build go1.25

package raft_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

var fileFaults = map[string]func(path string) error{
	"missing":   os.Remove,
	"truncated": func(path string) error { return os.Truncate(path, 1) },
	"flipped": func(path string) error {
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		content[0] ^= 1
		return os.WriteFile(path, content, 0o600)
	},
}

// stopWithSnapshot stops a follower that has a snapshot file and a durable state that is the given
// number of commands ahead of it. The cluster stays idle afterwards.
func (c *ledgers) stopWithSnapshot(ahead int) (id uint64) {
	c.Helper()
	leader, id := c.roles()
	c.write(leader, 3)
	time.Sleep(time.Second)
	_, err := c.Nodes[id].TakeSnapshot(c.Context())
	c.must(err)
	c.write(leader, ahead)
	c.agree()
	c.Crash(id)
	c.must(c.fsms[id].Sync(c.fsms[id].live.index))
	return id
}

// intactFile returns the path of a stopped server's snapshot file, which must pass the check.
func (c *ledgers) intactFile(id uint64) string {
	c.Helper()
	path, err := raft.CheckSnapshot(c.Stores[id], c.dirs[id])
	if path == "" || err != nil {
		c.Fatalf("CheckSnapshot: %q, %v", path, err)
	}
	return path
}

// runIdle runs a server for a while, and expects it to be healthy and to write this many snapshots.
func (c *ledgers) runIdle(id uint64, saves int) {
	c.Helper()
	c.Start(id)
	time.Sleep(5 * time.Second)
	if err, counts := c.Nodes[id].Health(), c.fsms[id].count(); err != nil || counts.saves != saves {
		c.Errorf("Health: %v; %d snapshots, want %d", err, counts.saves, saves)
	}
	c.agree()
	c.Crash(id)
}

func TestDurableFSMRepairsItsSnapshotFileInAnIdleCluster(t *testing.T) {
	for name, spoil := range fileFaults {
		for _, ahead := range []int{0, 1, 2} {
			t.Run(fmt.Sprintf("%s,ahead=%d", name, ahead), func(t *testing.T) {
				runLedgers(t, 3, nil, func(c *ledgers) {
					id := c.stopWithSnapshot(ahead)
					for range 2 { // the second fault hits the replacement
						c.must(spoil(c.intactFile(id)))
						if _, err := raft.CheckSnapshot(c.Stores[id], c.dirs[id]); !errors.Is(err, raft.ErrCorrupt) {
							c.Fatalf("before the repair: %v", err)
						}
						c.runIdle(id, 1)
						c.intactFile(id)
						c.runIdle(id, 0)
					}
					c.fsms[id] = &ledger{} // the file that passes the check is enough for a start
					c.runIdle(id, 0)

					c.Start(id)
					c.write(c.Leader().State().ID, 100)
					c.agree()
					c.Until("the removal of all files", func() bool {
						files, _ := os.ReadDir(c.dirs[id])
						return len(files) == 0
					})
				})
			})
		}
	}
}

// Another server may still ask for the file that was announced before the repair.
func TestRequestForAReplacedFileIsNotAFault(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		id := c.stopWithSnapshot(0)
		old := c.intactFile(id)
		c.must(os.Remove(old))
		c.Start(id)
		time.Sleep(time.Second)
		if _, err := c.Nodes[id].OpenSnapshot(filepath.Base(old), 0); !errors.Is(err, os.ErrNotExist) {
			c.Errorf("OpenSnapshot: %v", err)
		}
		time.Sleep(time.Second)
		c.must(c.Nodes[id].Health())
		_, err := c.Nodes[id].Backup(c.Context(), io.Discard)
		c.must(err)
	})
}

// A file at the same index may come from another cluster. This test also fixes the record's format.
func TestOnlyARecordedFileReplacesASnapshot(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		id := c.stopWithSnapshot(0)
		old, state := c.intactFile(id), []byte("w0 w1 w2")
		digest := sha256.Sum256(state)
		name := fmt.Sprintf("%s-%x.snapshot", filepath.Base(old)[:20], digest[:8])
		c.must(os.Remove(old))
		c.must(os.WriteFile(filepath.Join(c.dirs[id], name), state, 0o600))
		expectCorrupt := func(what string) {
			if path, err := raft.CheckSnapshot(c.Stores[id], c.dirs[id]); !errors.Is(err, raft.ErrCorrupt) {
				c.Errorf("%s: %q, %v", what, path, err)
			}
		}
		expectCorrupt("without a record")
		record := fmt.Appendf(nil, "\x2e%s\x08%s", name, digest[:])
		for i := range record {
			record[i] ^= 1
			c.must(os.WriteFile(old+".replaced", record, 0o600))
			expectCorrupt(fmt.Sprint("with a wrong bit in byte ", i))
			record[i] ^= 1
		}
		c.must(os.WriteFile(old+".replaced", record, 0o600))
		if path := c.intactFile(id); filepath.Base(path) != name {
			c.Errorf("CheckSnapshot returns %s, want %s", path, name)
		}
	})
}

package raft_test

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"

	"pontoon.dev/go-shim/raft"
)

// cachedLedger reports an index that a power cut would lose, as a database does after its process was killed.
type cachedLedger struct{ *ledger }

func (l cachedLedger) DurableIndex() (index uint64, err error) {
	l.with(func() { index = l.live.index })
	return index, nil
}

func TestPowerCutAfterAStartOnAnUnsyncedIndexKeepsTheServerStartable(t *testing.T) {
	runLedgers(t, 1, nil, func(c *ledgers) {
		c.write(1, 2)
		index, err := c.Nodes[1].TakeSnapshot(c.Context())
		c.must(err)
		c.Crash(1)
		// The process was killed inside the Sync that follows a Restore of that snapshot.
		c.must(os.Remove(filepath.Join(c.dirs[1], "synced")))
		fsm := &ledger{live: ledgerState{c.fsms[1].commands(), index}, durable: ledgerState{commands: []string{"half-restored"}}}
		c.fsms[1] = fsm
		node, err := raft.New(c.config(1), cachedLedger{fsm}, c.Stores[1], c.Network.Endpoint(1))
		c.must(err)
		synctest.Wait()
		c.must(node.Close())
		c.Start(1)
		c.write(1, 1)
		c.agree()
	})
}

func TestMarkThatCannotBeExaminedStopsTheStart(t *testing.T) {
	runLedgers(t, 1, nil, func(c *ledgers) {
		c.importInto(1, database(0, "x", "y"), 40)
		c.fsms[1] = database(0, "only", "copy")
		// In this directory a snapshot's path is short enough, and the path of its mark is too long.
		pathBytesMax := longestPath(c.dirs[1])
		files, err := os.ReadDir(c.dirs[1])
		c.must(err)
		c.dirs[1] = moveToPathOfLength(c.T, c.dirs[1], pathBytesMax-len("/"+files[0].Name()))
		c.rejects(1, syscall.ENAMETOOLONG, "cannot be examined")
	})
}

// longestPath returns the length of the longest path that the system accepts.
func longestPath(dir string) int {
	for path := dir; ; path += "/" {
		if _, err := os.Lstat(path + "/"); errors.Is(err, syscall.ENAMETOOLONG) {
			return len(path)
		}
	}
}

func moveToPathOfLength(t *testing.T, dir string, length int) string {
	path := t.TempDir()
	for len(path) < length-20 {
		path = filepath.Join(path, "0123456789")
	}
	path += "/d"
	for len(path) < length {
		path += "d"
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.Rename(dir, path)); err != nil {
		t.Fatal(err)
	}
	return path
}

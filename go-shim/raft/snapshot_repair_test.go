package raft_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
)

// snapshotFile takes a snapshot and returns its path.
func (c *cluster) snapshotFile(node *raft.Node, dir string) string {
	c.Helper()
	_, err := node.TakeSnapshot(c.Context())
	synctest.Wait()
	paths, _ := filepath.Glob(filepath.Join(dir, "*.snapshot"))
	if err != nil || len(paths) != 1 {
		c.Fatalf("snapshots %v: %v", paths, err)
	}
	return paths[0]
}

func TestIdleLeaderReplacesASnapshotThatAFollowerCannotUse(t *testing.T) {
	for name, spoil := range map[string]func(path string) error{
		"corrupt": func(path string) error { return os.WriteFile(path, []byte("stale"), 0o600) },
		"missing": os.Remove,
	} {
		t.Run(name, func(t *testing.T) {
			filed(t, func(c *cluster, folder func(id uint64) string) {
				c.StartAll()
				leader := c.Leader()
				late := c.other(leader)
				c.Network.Isolate(late, true)
				c.propose("a", late)
				if err := spoil(c.snapshotFile(leader, folder(c.id(leader)))); err != nil {
					c.Fatal(err)
				}
				c.Network.Isolate(late, false)
				c.agree("a")
				c.healthy()
				if count := strings.Count(c.logs.String(), "will be replaced"); count != 1 {
					c.Errorf("the log reports it %d times: %s", count, c.logs.String())
				}
				c.StartAll()
				c.propose("b")
				c.agree("a b")
			})
		})
	}
}

func TestFollowerReportsItsCorruptSnapshotUntilTheNextCommand(t *testing.T) {
	filed(t, func(c *cluster, folder func(id uint64) string) {
		c.StartAll()
		c.propose("a")
		c.agree("a")
		follower := c.Nodes[c.other(c.Leader())]
		if err := os.WriteFile(c.snapshotFile(follower, folder(c.id(follower))), []byte("stale"), 0o600); err != nil {
			c.Fatal(err)
		}
		_, backupErr := follower.Backup(c.Context(), io.Discard)
		_, snapshotErr := follower.TakeSnapshot(c.Context())
		if !errors.Is(backupErr, raft.ErrCorrupt) || !errors.Is(snapshotErr, raft.ErrCorrupt) {
			c.Errorf("Backup returns %v, and TakeSnapshot %v", backupErr, snapshotErr)
		}
		c.expectHealth(follower, raft.ErrSnapshotFailed, "checksum")
		c.propose("b")
		c.healthy()
		if _, err := follower.Backup(c.Context(), io.Discard); err != nil {
			c.Error(err)
		}
	})
}

func TestSnapshotWithoutItsLogIsNotAnEmptyServer(t *testing.T) {
	filed(t, func(c *cluster, folder func(id uint64) string) {
		c.StartAll()
		c.propose("a")
		c.agree("a")
		path := c.snapshotFile(c.Nodes[1], folder(1))
		c.Crash(1)
		for _, isBootstrapped := range []bool{false, true} {
			store := &rafttest.Storage{}
			if isBootstrapped {
				raft.Bootstrap(store, member(1))
			}
			config := raft.Config{ID: 1, Join: true, SnapshotDir: folder(1)}
			if _, err := raft.New(config, &saver{}, store, c.Network.Endpoint(1)); !errors.Is(err, raft.ErrCorrupt) || !strings.Contains(err.Error(), "last copy") {
				c.Fatalf("New returns %v", err)
			}
		}
		if _, err := os.Stat(path); err != nil {
			c.Error(err)
		}
		c.Start(1)
		c.agree("a")
	})
}

func TestVolatileStorageReusesItsSnapshotDirectory(t *testing.T) {
	filed(t, func(c *cluster, folder func(id uint64) string) {
		c.StartAll()
		c.propose("a")
		c.agree("a")
		c.snapshotFile(c.Nodes[1], folder(1))
		c.Crash(1)
		config := raft.Config{ID: 1, Join: true, SnapshotDir: folder(1), Logger: quietLogger}
		node, err := raft.New(config, &saver{}, &storage.Memory{}, c.Network.Endpoint(1))
		if err != nil {
			c.Fatal(err)
		}
		node.Close()
	})
}

func TestRequestForAnotherFileDoesNotMarkTheSnapshotCorrupt(t *testing.T) {
	filed(t, func(c *cluster, _ func(id uint64) string) {
		c.StartAll()
		c.propose("a")
		c.agree("a")
		node := c.Nodes[c.other(c.Leader())]
		index, err := node.TakeSnapshot(c.Context())
		if err != nil {
			c.Fatal(err)
		}
		if _, err := node.OpenSnapshot(fmt.Sprintf("%020d-0123456789abcdef.snapshot", index), 0); err == nil {
			c.Error("a missing file is opened")
		}
		time.Sleep(detection)
		c.expectHealth(node, nil)
	})
}

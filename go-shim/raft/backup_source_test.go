package raft_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"pontoon.dev/go-shim/raft"
)

// followerWithBackup starts the cluster, and returns a follower whose snapshot has its whole log.
func followerWithBackup(c *cluster) uint64 {
	c.StartAll()
	c.propose("a")
	c.agree("a")
	follower := c.other(c.Leader())
	if _, err := c.Nodes[follower].Backup(context.Background(), io.Discard); err != nil {
		c.Fatal(err)
	}
	return follower
}

func TestBackupUsesTheSnapshotFromBeforeARestart(t *testing.T) {
	filed(t, func(c *cluster, _ func(id uint64) string) {
		follower := followerWithBackup(c)
		c.Crash(follower)
		c.Start(follower)
		c.agree("a")
		var backup bytes.Buffer
		if _, err := c.Nodes[follower].Backup(context.Background(), &backup); err != nil {
			c.Fatal(err)
		}
		if state := stateOf(c.T, backup.Bytes()); state != "a" {
			c.Errorf("the backup has %q", state)
		}
	})
}

func TestBackupReportsADeletedSnapshot(t *testing.T) {
	filed(t, func(c *cluster, dir func(id uint64) string) {
		follower := followerWithBackup(c)
		files, err := os.ReadDir(dir(follower))
		for _, file := range files {
			err = errors.Join(err, os.Remove(filepath.Join(dir(follower), file.Name())))
		}
		if err != nil {
			c.Fatal(err)
		}
		if _, err := c.Nodes[follower].Backup(context.Background(), io.Discard); !errors.Is(err, raft.ErrCorrupt) {
			c.Errorf("got %v, want ErrCorrupt", err)
		}
	})
}

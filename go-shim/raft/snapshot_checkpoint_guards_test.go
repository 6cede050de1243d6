package raft_test

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

func TestDurableFSMSurvivesACrashAfterEachCommand(t *testing.T) {
	runLedgers(t, 1, func(config *raft.Config) { config.SnapshotBytes = 200 }, func(c *ledgers) {
		for range 20 {
			c.Leader()
			c.write(1, 1)
			time.Sleep(time.Second)
			c.Start(1)
		}
		if c.agree(); c.Nodes[1].State().SnapshotIndex == 0 {
			c.Error("the log was never compacted")
		}
	})
}

// A node may remove the file, so the FSM must have the snapshot's state on its own disk.
func TestDurableFSMIsSyncedWithEachSnapshotFile(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		leader, follower := c.roles()
		c.Crash(follower)
		time.Sleep(5 * time.Second)
		c.write(leader, 61)
		c.must(c.Nodes[leader].SetMemberData(context.Background(), leader, "an entry that the FSM does not get"))
		index, err := c.Nodes[leader].TakeSnapshot(context.Background())
		c.must(err)
		c.Start(follower)
		c.must(c.Nodes[follower].WaitApplied(context.Background(), index))
		for _, id := range []uint64{leader, follower} {
			if durable, _ := c.fsms[id].DurableIndex(); durable != index {
				c.Errorf("server %d has a file at index %d, and its FSM is durable up to %d", id, index, durable)
			}
		}
	})
}

// After a start, the node passes over the entries that the FSM has, in several batches.
func TestDurableFSMIsNotSavedAtAnIndexThatItHasPassed(t *testing.T) {
	snapshotBytes := uint64(1 << 30)
	runLedgers(t, 1, func(config *raft.Config) { config.SnapshotBytes = snapshotBytes }, func(c *ledgers) {
		for range 3 {
			c.written = append(c.written, strings.Repeat("x", 1<<20))
			_, err := c.Nodes[1].Propose(context.Background(), []byte(c.written[0]))
			c.must(err)
		}
		snapshotBytes = 1000
		c.Start(1)
		time.Sleep(time.Second)
		c.Start(1)
		c.Leader()
		c.write(1, 1)
		c.agree()
	})
}

// A follower would restore the empty file as its state.
func TestMissingSnapshotFileIsNotReplacedByAnEmptyOne(t *testing.T) {
	runLedgers(t, 1, nil, func(c *ledgers) {
		c.write(1, 5)
		_, err := c.Nodes[1].TakeSnapshot(context.Background())
		c.must(err)
		c.Crash(1)
		path, _ := raft.CheckSnapshot(c.Stores[1], c.dirs[1])
		c.must(os.Remove(path))
		c.fsms[1].savesNothing = true
		node, err := c.newNode(raft.Config{ID: 1})
		if err == nil {
			node.Close()
		}
		if !errors.Is(err, raft.ErrSnapshotFailed) || !strings.Contains(err.Error(), "Save wrote nothing") {
			c.Fatalf("got %v, want an ErrSnapshotFailed that says what to change", err)
		}
		c.fsms[1].savesNothing = false
		c.Start(1)
		c.agree()
	})
}

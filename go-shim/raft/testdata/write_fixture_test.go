//go:build go1.25

package raft_test

import (
	"context"
	"encoding/json"
	"os"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// TestWriteFixture writes checkpoint.json for fixture_test.go. Copy this file into go-shim/raft of a
// release, and run it there.
func TestWriteFixture(t *testing.T) {
	runLedgers(t, 1, nil, func(c *ledgers) {
		ctx, node := context.Background(), c.Leader()
		c.must(node.SetMemberData(ctx, 1, "in the checkpoint"))
		for node.State().SnapshotIndex == 0 {
			c.write(1, 1)
			time.Sleep(time.Second)
		}
		c.must(node.AddServer(ctx, raft.Member{ID: 2, Address: rafttest.Address(2), Learner: true, Data: "in the log"}))
		c.must(node.DemoteServer(ctx, 2))
		c.write(1, 1)
		c.Crash(1)
		stored, err := c.Stores[1].Load()
		c.must(err)
		encoded, err := json.Marshal(checkpointFixture{stored, c.written, c.fsms[1].live.index})
		c.must(err)
		c.must(os.WriteFile("checkpoint.json", encoded, 0o644))
	})
}

//go:build go1.25

package raft_test

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// minuteSaver has no state, and takes a minute to write it.
type minuteSaver struct{}

func (minuteSaver) Apply(raft.Entry) any        { return nil }
func (minuteSaver) Restore(raft.Snapshot) error { return nil }
func (minuteSaver) Save() (func(io.Writer) error, error) {
	return func(io.Writer) error { time.Sleep(time.Minute); return nil }, nil
}

// The first snapshot frees only one small entry, and no further entry can prompt the second.
func TestLogThatFillsDuringASnapshotGetsAnother(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.SnapshotDir, config.SnapshotBytes, config.MaxBacklogBytes = c.TempDir(), 1<<10, 32<<10
			return raft.New(config, minuteSaver{}, c.Stores[1], c.Network.Endpoint(1))
		}
		c.StartAll()
		propose := func(size int) error {
			_, err := c.Leader().Propose(context.Background(), make([]byte, size))
			time.Sleep(time.Second)
			return err
		}
		if err := errors.Join(propose(1<<10), propose(16<<10), propose(16<<10), propose(16<<10)); err != nil {
			c.Fatal(err)
		}
		if err := propose(1); !errors.Is(err, raft.ErrOverloaded) {
			c.Fatalf("a full log returns %v", err)
		}
		time.Sleep(2 * time.Minute)
		if err := propose(1); err != nil {
			c.Errorf("after the time for two snapshots: %v", err)
		}
	})
}

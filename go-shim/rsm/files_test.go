package rsm_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"path/filepath"
	"testing"
	"testing/synctest"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/rsm"
)

// streamedCounter is a counter that only supports snapshot files.
type streamedCounter struct{ counter }

func (*streamedCounter) Snapshot() []byte     { panic("Snapshot of a StreamMachine") }
func (*streamedCounter) Restore([]byte) error { panic("Restore of a StreamMachine") }

func (c *streamedCounter) Save() (func(io.Writer) error, error) {
	state := c.counter.Snapshot()
	return func(w io.Writer) error { _, err := w.Write(state); return err }, nil
}

func (c *streamedCounter) Load(r io.Reader) error {
	state, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return c.counter.Restore(state)
}

// A follower gets the state and the sessions from the leader's file, and every server from its own.
func TestSnapshotFilesKeepStateAndSessions(t *testing.T) {
	for _, newMachine := range []func() rsm.Machine{
		func() rsm.Machine { return &counter{} },
		func() rsm.Machine { return &streamedCounter{} },
	} {
		dir := t.TempDir()
		rafttest.Run(t, 3, func(servers *rafttest.Cluster) {
			c := &cluster{servers, map[uint64]*rsm.RSM{}}
			c.New = func(config raft.Config) (node *raft.Node, err error) {
				id := config.ID
				config.SnapshotDir = filepath.Join(dir, fmt.Sprint(id))
				c.replicas[id], node, err = rsm.Start(rsm.Config{
					Raft: config, Machine: newMachine(), Storage: c.Stores[id], Transport: c.Network.Endpoint(id), MaxStateBytes: limit,
				})
				return node, err
			}
			c.StartAll()
			ctx, leader := context.Background(), c.Leader().State().ID
			late := leader%3 + 1
			c.Crash(late)
			client, _ := c.replicas[leader].Open(ctx)
			wantSum := func(want uint64) func([]byte, error) {
				return func(answer []byte, err error) {
					if sum, _ := binary.Uvarint(answer); sum != want || err != nil {
						c.Fatalf("the sum is %d, want %d: %v", sum, want, err)
					}
				}
			}
			wantSum(5)(c.replicas[leader].SubmitOnce(ctx, client, 1, []byte{5}))
			for i := range uint64(100) {
				wantSum(6 + i)(c.replicas[leader].Submit(ctx, []byte{1}))
				synctest.Wait() // a snapshot's file takes no virtual time, so it must not overlap the writes
			}
			if state := c.Nodes[leader].State(); state.SnapshotIndex < 50 || state.StateBytes > limit {
				c.Fatalf("the log was not compacted: %+v", state)
			}
			c.Start(late)
			c.Until("the follower has the sessions", func() bool { return c.replicas[late].Sessions() == 1 })
			for _, id := range c.Voters {
				c.Crash(id)
			}
			c.StartAll()
			for _, id := range c.Voters {
				if old := c.Leader(); old != c.Nodes[id] {
					if err := old.TransferLeadership(ctx, id); err != nil {
						c.Fatal(err)
					}
				}
				c.Until("the server leads", func() bool { return c.Nodes[id].State().Role == raft.Leader })
				wantSum(5)(c.replicas[id].SubmitOnce(ctx, client, 1, []byte{5}))
				wantSum(105)(c.replicas[id].Submit(ctx, []byte{0}))
			}
		})
	}
}

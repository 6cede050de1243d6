package main

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func TestCountersSurviveFaults(t *testing.T) {
	rafttest.Check(t, rafttest.Spec[*counters]{
		Open: func(dir string) (*counters, error) {
			c := &counters{path: dir + "/state.db"}
			return c, c.open()
		},
		State: func(c *counters) any {
			values, err := c.all()
			return []any{values, err}
		},
		Command:  func(random *rand.Rand) []byte { return fmt.Append(nil, "name", random.IntN(20)) },
		Duration: 2 * time.Minute, // every command syncs a real file on each server
	})
}

func TestUnknownCommandFailsItsBatchAndStoresNothing(t *testing.T) {
	c := &counters{path: t.TempDir() + "/state.db"}
	if err := c.open(); err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, applyErr := c.ApplyBatch([]raft.Entry{{Index: 1, Command: []byte("visits")}, {Index: 2}})
	if index, err := c.DurableIndex(); applyErr == nil || index != 0 || err != nil {
		t.Errorf("ApplyBatch returned %v, and the index is %d: %v", applyErr, index, err)
	}
}

func TestNameMayHaveAnyBytes(t *testing.T) {
	c := &counters{path: t.TempDir() + "/state.db"}
	if err := c.open(); err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if results, err := c.ApplyBatch([]raft.Entry{{Index: 1, Command: []byte("\x00op:\xff")}}); err != nil || results[0] != uint64(1) {
		t.Errorf("ApplyBatch returned %v, %v", results, err)
	}
}

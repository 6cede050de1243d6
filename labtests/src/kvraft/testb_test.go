package kvraft

// Part B: servers that take snapshots.

import (
	"testing"

	"6.5840/kvtest"
	"6.5840/rafttest"
)

// testMaxState is the maxraftstate of this part in bytes.
const testMaxState = 1000

// A server that has missed more than the others still have in their logs gets
// a snapshot instead.
func TestSnapshotRPC3B(t *testing.T) {
	cfg := make_config(t, 3, false, testMaxState)
	defer cfg.cleanup()
	h := kvtest.NewHistory(t, &cfg.ops)

	cfg.begin("Test: InstallSnapshot RPC (3B)")
	rafttest.SnapshotRPC(rafttest.Store{
		Partition:  cfg.partition,
		CheckSizes: cfg.checkSizes,
		Client: func(servers []int) (put, expect func(key, value string)) {
			c := h.Client(cfg.makeClient(servers))
			return c.Put, c.Check
		},
	})
	cfg.end()
}

// A snapshot is about what the service holds, not about how it got there.
func TestSnapshotSize3B(t *testing.T) {
	const limit = 500
	cfg := make_config(t, 3, false, testMaxState)
	defer cfg.cleanup()
	c := kvtest.NewHistory(t, &cfg.ops).Client(cfg.makeClient(cfg.All()))

	cfg.begin("Test: snapshot size is reasonable (3B)")
	for i := 0; i < 200; i++ {
		c.Put("x", "0")
		c.Check("x", "0")
		c.Put("x", "1")
		c.Check("x", "1")
	}
	cfg.checkSizes()
	if size := cfg.SnapshotSize(); size > limit {
		t.Fatalf("a snapshot of %d bytes is too large; the limit is %d", size, limit)
	}
	cfg.end()
}

func TestSpeed3B(t *testing.T) {
	testSpeed(t, "3B", testMaxState)
}

func TestSnapshotRecover3B(t *testing.T) {
	GenericTest(t, "3B", 1, 5, false, true, false, testMaxState, false)
}

func TestSnapshotRecoverManyClients3B(t *testing.T) {
	GenericTest(t, "3B", 20, 5, false, true, false, testMaxState, false)
}

func TestSnapshotUnreliable3B(t *testing.T) {
	GenericTest(t, "3B", 5, 5, true, false, false, testMaxState, false)
}

func TestSnapshotUnreliableRecover3B(t *testing.T) {
	GenericTest(t, "3B", 5, 5, true, true, false, testMaxState, false)
}

func TestSnapshotUnreliableRecoverConcurrentPartition3B(t *testing.T) {
	GenericTest(t, "3B", 5, 5, true, true, true, testMaxState, false)
}

func TestSnapshotUnreliableRecoverConcurrentPartitionLinearizable3B(t *testing.T) {
	GenericTest(t, "3B", 15, 7, true, true, true, testMaxState, true)
}

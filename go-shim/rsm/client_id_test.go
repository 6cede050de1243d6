//go:build go1.25

package rsm

import (
	"bytes"
	"errors"
	"math"
	"testing"

	"pontoon.dev/go-shim/raft"
)

type logOfCluster struct {
	Log
	id uint64
}

func (l logOfCluster) Identity() raft.Identity { return raft.Identity{Cluster: l.id} }

func benchOfCluster(t *testing.T, id uint64, isUnique bool) *bench {
	b := newBench(t, Config{})
	b.log = logOfCluster{b, id}
	b.config.UniqueClientIDs = isUnique
	return b
}

func TestUniqueClientIDsBelongToOneCluster(t *testing.T) {
	b := benchOfCluster(t, math.MaxUint64, true)
	client := b.open()
	if client >= 1<<53 {
		t.Errorf("the ID %d does not fit a float64", client)
	}
	b.once("the session's client", client, 1, "a", "1", nil)
	for _, isUnique := range []bool{false, true} {
		stale := benchOfCluster(t, 12345, isUnique).open() // at the same index
		b.once("another cluster's client", stale, 1, "b", "", ErrNoSession)
		b.End(t.Context(), stale)
	}
	b.once("after another cluster's End", client, 2, "c", "2", nil)
	b.End(t.Context(), client)
	b.once("after End", client, 3, "d", "", ErrNoSession)
}

func TestUniqueClientIDsStayOutOfTheState(t *testing.T) {
	with, without := benchOfCluster(t, 12345, true), benchOfCluster(t, 12345, false)
	with.once("a masked ID", with.open(), 1, "a", "1", nil)
	without.open()
	without.once("an index", 1, 1, "a", "1", nil)
	if !bytes.Equal(with.snapshot(), without.snapshot()) {
		t.Error("the snapshots differ")
	}
}

func TestUniqueClientIDsReportWhatTheyLack(t *testing.T) {
	config := Config{Machine: &journal{}, UniqueClientIDs: true}
	if _, err := New(newBench(t, Config{}), config); !errors.Is(err, ErrConfig) {
		t.Errorf("a log without Identity: %v", err)
	}
	b := benchOfCluster(t, 0, true)
	b.once("without a cluster ID", maskedBit, 1, "a", "", ErrConfig)
	b.fail = func() error { return raft.ErrNotLeader }
	b.once("on a server that is joining", maskedBit, 1, "a", "", raft.ErrNotLeader)
	b = benchOfCluster(t, 12345, true)
	b.last = maskedBit
	if _, err := b.Open(t.Context()); !errors.Is(err, ErrConfig) {
		t.Errorf("an index that is too large: %v", err)
	}
}

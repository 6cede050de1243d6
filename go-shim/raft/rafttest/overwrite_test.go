package rafttest

import (
	"encoding/gob"
	"regexp"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

// merge is a faulty Restore, which keeps the keys that the snapshot does not have.
func (c *counts) merge(snapshot raft.Snapshot) error {
	return gob.NewDecoder(snapshot.State).Decode(&c.of)
}

// The first fault comes after five seconds, so these runs have none.
func TestShortCheckFindsARestoreThatMerges(t *testing.T) {
	plain := func(*raft.Node) raft.FSM {
		c := newCounts()
		return &custom{c, c.Apply, c.merge}
	}
	encode := func(fsm raft.FSM) []byte { return fsm.(*custom).encode() }
	files := variant(func(s *saver, c *counts) { s.restore = c.merge })
	for name, spec := range map[string]Spec[raft.FSM]{
		"snapshot files":        files,
		"long log tail":         {New: files.New, Config: raft.Config{LogTailBytes: 1 << 20}},
		"snapshots by the host": {New: plain, Snapshot: encode, Servers: 5},
		"lab profile":           {New: plain, Snapshot: encode, Config: raft.Config{Profile: raft.ProfileLab}},
		"snapshots from Apply": {New: func(node *raft.Node) raft.FSM {
			c := newCounts()
			return &custom{c, func(entry raft.Entry) any {
				result := c.Apply(entry)
				if entry.Index%150 == 0 {
					node.Snapshot(entry.Index, c.encode())
				}
				return result
			}, c.merge}
		}},
	} {
		t.Run(name, func(t *testing.T) { expectMergeFound(t, spec) })
	}
	t.Run("durable", func(t *testing.T) { expectMergeFound(t, filedSpec("Restore merges", &uses{})) })
}

func expectMergeFound[F raft.FSM](t *testing.T, spec Spec[F]) {
	spec.Command, spec.Duration = command, time.Second
	want := regexp.MustCompile(`(?s)does not restore the state.*over an older state`)
	for seed := range uint64(3) {
		if err := check(t, spec, seed); err == nil || !want.MatchString(err.Error()) {
			t.Errorf("seed %d: %v, want %s", seed, err, want)
		}
	}
}

package rafttest

import (
	"maps"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

type batchSaver struct {
	*saver
	applyBatch func([]raft.Entry) []any
}

func (b batchSaver) ApplyBatch(entries []raft.Entry) ([]any, error) {
	return b.applyBatch(entries), nil
}

// batched returns the Spec of a BatchFSM.
func batched(applyBatch func(c *counts, entries []raft.Entry) []any) Spec[raft.FSM] {
	return Spec[raft.FSM]{Command: command, Duration: 5 * time.Minute, New: func(*raft.Node) raft.FSM {
		c := newCounts()
		return batchSaver{&saver{&custom{c, nil, c.Restore}, c.save}, func(entries []raft.Entry) []any { return applyBatch(c, entries) }}
	}}
}

func applyEach(c *counts, entries []raft.Entry) (results []any) {
	for _, entry := range entries {
		results = append(results, c.Apply(entry))
	}
	return results
}

// expectFailure runs Check, whose error must match a pattern.
func expectFailure(t *testing.T, spec Spec[raft.FSM], want string) {
	t.Helper()
	seed := drawSeed(t)
	if err := check(t, spec, seed); err == nil || !regexp.MustCompile(want).MatchString(err.Error()) {
		t.Errorf("seed %d: %v, want %s", seed, err, want)
	}
}

func TestCheckAcceptsBatchesOfManySizes(t *testing.T) {
	var sizes [6]atomic.Bool
	spec := batched(func(c *counts, entries []raft.Entry) []any {
		sizes[min(len(entries), len(sizes))-1].Store(true)
		defer clear(entries)
		return applyEach(c, entries)
	})
	Check(t, spec)
	for _, size := range []int{1, 2, 3, len(sizes)} {
		if !sizes[size-1].Load() {
			t.Errorf("no batch had %d entries", size)
		}
	}
}

func TestCheckFindsFaultsOfBatches(t *testing.T) {
	const hint = `(?s).*in one call of ApplyBatch`
	for name, test := range map[string]struct {
		applyBatch func(*counts, []raft.Entry) []any
		want       string
	}{
		"work once per batch": {func(c *counts, entries []raft.Entry) []any {
			c.of["batches"]++
			return applyEach(c, entries)
		}, `different states at index` + hint},
		"reads that miss the batch's own writes": {func(c *counts, entries []raft.Entry) (results []any) {
			for _, entry := range entries {
				results = append(results, (&counts{of: maps.Clone(c.of)}).Apply(entry))
			}
			applyEach(c, entries)
			return results
		}, `different results` + hint},
		"one result per batch": {func(c *counts, entries []raft.Entry) []any {
			return applyEach(c, entries)[:1]
		}, `returned 1 results for \d+ entries`},
		"fault of one command": {func(c *counts, entries []raft.Entry) []any {
			for _, entry := range entries {
				if string(entry.Command) == "k7" {
					c.of["clock"] = int(time.Now().UnixNano())
				}
			}
			return applyEach(c, entries)
		}, `different states after the command "k7"`},
	} {
		t.Run(name, func(t *testing.T) {
			spec := batched(test.applyBatch)
			spec.Duration = time.Hour
			expectFailure(t, spec, test.want)
		})
	}
}

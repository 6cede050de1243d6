package rafttest

import (
	"bytes"
	"fmt"

	"pontoon.dev/go-shim/raft"
)

// batchReplica and durableBatchReplica are the replicas of a BatchFSM.
type (
	batchReplica[F raft.FSM]        struct{ *replica[F] }
	durableBatchReplica[F raft.FSM] struct{ durableReplica[F] }
)

func (r batchReplica[F]) ApplyBatch(entries []raft.Entry) ([]any, error) {
	return r.applyInParts(entries)
}

func (r durableBatchReplica[F]) ApplyBatch(entries []raft.Entry) ([]any, error) {
	return r.applyInParts(entries)
}

// applyInParts divides the node's batch at random. That batch is long after a restart or a partition.
func (r *replica[F]) applyInParts(entries []raft.Entry) (all []any, err error) {
	for len(entries) > 0 {
		size := 1
		if entries[0].Index > r.history.exactUntil {
			size = []int{1, 1 + r.random.IntN(len(entries)), len(entries)}[r.random.IntN(3)]
		}
		results, err := r.applyBatch(entries[:size:size])
		if err != nil {
			return nil, err
		}
		all, entries = append(all, results...), entries[size:]
	}
	return all, nil
}

// applyBatch makes one call of ApplyBatch, and returns a result for each entry.
func (r *replica[F]) applyBatch(entries []raft.Entry) ([]any, error) {
	defer r.enter()()
	var given []raft.Entry // the FSM may change the entries
	for _, entry := range entries {
		given = append(given, raft.Entry{Index: entry.Index, Command: bytes.Clone(entry.Command)})
	}
	first, last := given[0].Index, given[len(given)-1].Index
	if first < last {
		r.origin.batchFrom, r.origin.batchTo = first, last
	}
	results, err := any(r.fsm).(raft.BatchFSM).ApplyBatch(entries)
	if len(results) == 0 {
		results = make([]any, len(given))
	} else if err == nil && len(results) != len(given) {
		err = fmt.Errorf("ApplyBatch returned %d results for %d entries", len(results), len(given))
	}
	if err != nil {
		r.failUnlessStopped(fmt.Errorf("server %d cannot apply the indexes %d to %d: %w", r.id, first, last, err))
		r.applied.Store(0) // the state is undefined
		return nil, err
	}
	var isDue bool
	for i, entry := range given {
		isDue = r.compareResult(entry.Index, entry.Command, results[i])
	}
	r.finishApply(last, isDue)
	return results, nil
}

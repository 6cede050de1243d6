package stress

import (
	"errors"
	"slices"
	"sync"
	"testing"

	"pontoon.dev/go-shim/raft"
)

// place is where a command was applied. Under package rsm, its index and term are 0.
type place struct {
	position    int
	index, term uint64
}

func (p place) matches(result raft.Result) bool {
	return p.index == result.Index && p.term == result.Term
}

// history compares what the servers apply with the outcomes that the clients get.
type history struct {
	t *testing.T

	mu           sync.Mutex
	order        []uint64
	applied      map[uint64]place
	rejected     map[uint64]error
	acknowledged map[uint64]raft.Result
	started      map[uint64]raft.Result
	batches      [][]uint64 // the commands of each ProposeAll, which must keep their order
}

func newHistory(t *testing.T) *history {
	return &history{
		t: t, applied: map[uint64]place{}, rejected: map[uint64]error{},
		acknowledged: map[uint64]raft.Result{}, started: map[uint64]raft.Result{},
	}
}

func (h *history) noteApplied(id uint64, at place) {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, isKnown := h.applied[id]
	switch {
	case at.position < len(h.order):
		if h.order[at.position] != id {
			h.t.Errorf("servers differ at position %d: %d and %d", at.position, h.order[at.position], id)
		}
	case isKnown:
		h.t.Errorf("command %d is applied twice", id)
	default:
		h.applied[id] = at
		h.order = append(h.order, id)
	}
}

// isRejection reports whether an error promises that the command is never applied.
func isRejection(err error) bool {
	rejections := []error{raft.ErrOverloaded, raft.ErrNotLeader, raft.ErrSuperseded, raft.ErrTooLarge}
	return slices.ContainsFunc(rejections, func(rejection error) bool { return errors.Is(err, rejection) })
}

func (h *history) noteOutcome(id uint64, result raft.Result, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case err == nil:
		h.acknowledged[id] = result
		if result.Value != id {
			h.t.Errorf("command %d got the result of %v", id, result.Value)
		}
	case isRejection(err):
		h.rejected[id] = err
	}
}

func (h *history) noteStarted(id uint64, result raft.Result, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil {
		h.started[id] = result
	} else {
		h.rejected[id] = err
	}
}

func (h *history) noteBatch(ids []uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.batches = append(h.batches, ids)
}

// check runs after all clients and servers have stopped.
func (h *history) check() {
	for id, err := range h.rejected {
		if _, isApplied := h.applied[id]; isApplied {
			h.t.Errorf("command %d was applied after %v", id, err)
		}
	}
	for id, result := range h.acknowledged {
		if at, isApplied := h.applied[id]; !isApplied || !at.matches(result) {
			h.t.Errorf("command %d was acknowledged with %+v, and is at %+v", id, result, at)
		}
	}
	for id, result := range h.started {
		if at, isApplied := h.applied[id]; isApplied && !at.matches(result) {
			h.t.Errorf("command %d was started with %+v, and is at %+v", id, result, at)
		}
	}
	for _, ids := range h.batches {
		var positions []int
		for _, id := range ids {
			if at, isApplied := h.applied[id]; isApplied {
				positions = append(positions, at.position)
			}
		}
		if !slices.IsSorted(positions) {
			h.t.Errorf("the commands of a ProposeAll are at %v", positions)
		}
	}
}

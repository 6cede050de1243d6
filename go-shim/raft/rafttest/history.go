package rafttest

import (
	"bytes"
	"errors"
	"fmt"
	"hash/maphash"
	"sync"
	"sync/atomic"
)

const (
	// stateBytesPerCommand bounds the text of states that a replica renders, on average.
	stateBytesPerCommand = 2 << 10
	// textBytesMax bounds the texts that are kept for messages. Older states keep only their hash.
	textBytesMax = 64 << 20
)

// history has what the first replica to apply each command has returned, and its state afterwards.
type history struct {
	exactUntil    uint64 // states are compared after every command up to this index
	restores      atomic.Int64
	overwrites    atomic.Int64 // the restores over an older state
	lastRejection atomic.Pointer[error]

	mu         sync.Mutex
	seed       maphash.Seed
	records    map[uint64]*record // by index; 0 is the empty state
	last       uint64
	credit     int // bytes of state that may be rendered
	texts      []*record
	textBytes  int
	err        error
	vagueUntil uint64 // the index of a difference whose command is not known, or 0
}

// record is one command.
type record struct {
	previous        uint64 // the index of the command before it
	command, result []byte
	resultOrigin    origin
	isDue           bool // every replica compares its state

	hasState    bool
	stateHash   uint64
	state       []byte
	stateOrigin origin
}

// origin says where a result or state comes from.
type origin struct {
	server     uint64
	restoredAt uint64 // the index of the last snapshot that the FSM restored, or 0
	reopenedAt uint64 // the index of a DurableFSM when it was opened
	wasInUse   bool   // the FSM was not empty then
	equalAt    uint64 // the last index at which its state was compared

	batchFrom, batchTo uint64 // the indexes of its latest batch of several commands, or 0
}

// describeBatches returns a hint if one of two replicas that differ has applied a batch.
func describeBatches(a, b origin) string {
	if a.batchTo > b.batchTo {
		b = a
	}
	if b.batchTo == 0 {
		return ""
	}
	return fmt.Sprintf("\nServer %d applied the indexes %d to %d in one call of ApplyBatch. Results and states must not depend on where a batch ends.",
		b.server, b.batchFrom, b.batchTo)
}

func (o origin) String() string {
	switch {
	case o.restoredAt == 0 && o.reopenedAt > 0:
		return fmt.Sprintf("server %d (reopened at index %d)", o.server, o.reopenedAt)
	case o.restoredAt == 0:
		return fmt.Sprintf("server %d", o.server)
	case o.wasInUse:
		return fmt.Sprintf("server %d (restored the snapshot at index %d over an older state)", o.server, o.restoredAt)
	}
	return fmt.Sprintf("server %d (restored the snapshot at index %d)", o.server, o.restoredAt)
}

// occasion is how an FSM has reached the state that is compared.
type occasion int

const (
	whenApplied occasion = iota
	whenRestored
	whenReopened
)

func newHistory(exactUntil uint64) *history {
	return &history{exactUntil: exactUntil, seed: maphash.MakeSeed(), records: map[uint64]*record{0: {}}}
}

func (h *history) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

// fail keeps the first failure.
func (h *history) fail(err error) {
	h.locked(func() {
		if h.err == nil {
			h.err = err
		}
	})
}

func (h *history) failure() (err error) {
	h.locked(func() { err = h.err })
	return err
}

func (h *history) commandCount() (count int) {
	h.locked(func() { count = len(h.records) - 1 })
	return count
}

func (h *history) lastIndex() (index uint64) {
	h.locked(func() { index = h.last })
	return index
}

// commandAtOrBefore skips the entries that have no command.
func (h *history) commandAtOrBefore(index uint64) uint64 {
	h.locked(func() {
		for index = min(index, h.last); h.records[index] == nil; {
			index--
		}
	})
	return index
}

// compareResult records or compares the result of a command, and reports whether the replica must
// compare its state too.
func (h *history) compareResult(index uint64, command, result []byte, from origin) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.records[index]
	switch {
	case h.err != nil:
		return false
	case r == nil:
		h.credit = min(h.credit+stateBytesPerCommand, stateBytesPerCommand)
		r = &record{previous: h.last, command: command, result: result, resultOrigin: from, isDue: h.credit > 0 || index <= h.exactUntil}
		h.records[index], h.last = r, index
	case !bytes.Equal(result, r.result):
		first, second := excerpts(r.result, result)
		h.err = fmt.Errorf("replicas return different results for the command %s at index %d:\n\t%v: %s\n\t%v: %s%s",
			quote(command), index, r.resultOrigin, first, from, second, describeBatches(r.resultOrigin, from))
		if from.equalAt != r.previous || max(from.batchTo, r.resultOrigin.batchTo) > 0 {
			h.vagueUntil = 2 * index // the states may have differed before
		}
	}
	return r.isDue
}

// compareState records or compares the state after a command, and reports whether it is equal.
func (h *history) compareState(index uint64, state []byte, from origin, when occasion, isWholeFSM bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	r, hash := h.records[index], maphash.Bytes(h.seed, state)
	if r == nil || h.err != nil {
		return false
	}
	if !r.hasState {
		h.keep(r, state, hash, from)
	}
	if hash == r.stateHash {
		return true
	}
	var what string
	batches := describeBatches(r.stateOrigin, from)
	switch {
	case when == whenReopened:
		what = fmt.Sprintf("after a restart, the state is not the result of the entries up to its DurableIndex, %d", from.reopenedAt)
	case when == whenRestored:
		what = fmt.Sprintf("the snapshot at index %d does not restore the state that it was taken from", from.restoredAt)
	case batches != "": // the replicas may have compared their states at different indexes
		what = fmt.Sprintf("replicas have different states at index %d", index)
	case from.equalAt == r.previous:
		what = fmt.Sprintf("replicas have different states after the command %s at index %d", quote(r.command), index)
	default:
		what = fmt.Sprintf("replicas have different states after a command between the indexes %d and %d", from.equalAt+1, index)
	}
	if when == whenApplied && from.equalAt != r.previous || batches != "" {
		h.vagueUntil = 2 * index // a second run may commit other commands
	}
	first, second := excerpts(r.state, state)
	if r.state == nil {
		first = "(not kept)"
	}
	what += fmt.Sprintf(":\n\t%v: %s\n\t%v: %s%s", r.stateOrigin, first, from, second, batches)
	if isWholeFSM {
		what += "\nIf that part of the FSM is not replicated state, set Spec.State."
	}
	h.err = errors.New(what)
	return false
}

func (h *history) keep(r *record, state []byte, hash uint64, from origin) {
	r.hasState, r.stateHash, r.state, r.stateOrigin = true, hash, state, from
	h.texts, h.textBytes = append(h.texts, r), h.textBytes+cap(state)
	if r.isDue {
		h.credit -= len(state)
	}
	for ; h.textBytes > textBytesMax && len(h.texts) > 1; h.texts = h.texts[1:] {
		h.textBytes -= cap(h.texts[0].state)
		h.texts[0].state = nil
	}
}

func quote(command []byte) string {
	const limit = 200
	if len(command) > limit {
		return fmt.Sprintf("%q… (%d bytes)", command[:limit], len(command))
	}
	return fmt.Sprintf("%q", command)
}

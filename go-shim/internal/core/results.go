//go:build cgo && !pontoon_none

package core

// #include "pontoon.h"
import "C"

import (
	"bytes"
	"unsafe"
)

// This file converts the outputs of the C functions to Go values. A function that fails does not
// write its outputs, which then convert to zero values.

func newStep() C.PontoonStep { return C.PontoonStep{struct_size: C.sizeof_PontoonStep} }

func stepOf(step *C.PontoonStep) Step {
	return Step{
		DeadlineMS: uint64(step.deadline_ms),
		Work:       step.ready&C.PONTOON_READY_WORK != 0,
		Early:      step.ready&C.PONTOON_READY_EARLY != 0,
		Apply:      step.ready&C.PONTOON_READY_APPLY != 0,
		Reads:      step.ready&C.PONTOON_READY_READS != 0,
		Identity:   step.ready&C.PONTOON_READY_IDENTITY != 0,
		Load:       step.ready&C.PONTOON_READY_LOAD != 0,
		Events:     step.ready&C.PONTOON_READY_EVENTS != 0,
	}
}

func newStarted() C.PontoonStarted { return C.PontoonStarted{struct_size: C.sizeof_PontoonStarted} }

func startedOf(started *C.PontoonStarted) Started {
	return Started{Index: uint64(started.index), Term: uint64(started.term)}
}

// viewOf returns the library's bytes without copying them. The slice has no spare capacity, so an
// append copies it.
func viewOf(b C.PontoonBytes) []byte { return viewAs[byte](b.data, b.len) }

// viewAs returns an array of the library as a slice of T, which must have the layout of From.
func viewAs[T, From any](first *From, count C.size_t) []T {
	if count == 0 {
		return nil
	}
	return unsafe.Slice((*T)(unsafe.Pointer(first)), count)
}

func snapshotOf(s *C.PontoonSnapshot) Snapshot {
	return Snapshot{Index: uint64(s.index), Term: uint64(s.term), Data: viewOf(s.data), Members: viewOf(s.members)}
}

// fill sets s to views of from, and reuses the memory of s.Entries. It leaves out the entries if
// from has the whole state, which includes them.
func (s *Stored) fill(from *C.PontoonStored) {
	s.Term = uint64(from.term)
	s.HasVote, s.VotedFor = from.has_vote != 0, uint64(from.voted_for)
	s.CommitIndex = uint64(from.commit_index)
	s.Snapshot = snapshotOf(&from.snapshot)
	s.WholeState, s.WholeSnapshot = viewOf(from.whole_state), viewOf(from.whole_snapshot)
	s.EntriesFrom, s.Entries = uint64(from.entries_from), s.Entries[:0]
	if s.WholeState == nil {
		s.Entries = appendEntries(s.Entries, from.entries, from.entries_len)
	}
}

func appendEntries(to []Entry, first *C.PontoonEntry, count C.size_t) []Entry {
	for _, e := range unsafe.Slice(first, count) {
		to = append(to, Entry{
			Index:  uint64(e.index),
			Term:   uint64(e.term),
			Noop:   e.kind == C.PONTOON_ENTRY_NOOP || e.kind == C.PONTOON_ENTRY_OMITTED,
			Change: e.kind == C.PONTOON_ENTRY_CHANGE,
			Data:   viewOf(e.data),
		})
	}
	return to
}

func appendMessages(to []Message, first *C.PontoonMessage, count C.size_t) []Message {
	for _, m := range unsafe.Slice(first, count) {
		to = append(to, Message{
			To:      uint64(m.to),
			Ticket:  uint64(m.ticket),
			IsReply: m.is_reply != 0,
			Kind:    MessageKind(m.kind),
			Data:    viewOf(m.data),
		})
	}
	return to
}

// textOf returns the text before the first NUL.
func textOf(buffer []byte) string {
	text, _, _ := bytes.Cut(buffer, []byte{0})
	return string(text)
}

// withBuffer runs a C function that fills the caller's buffer and reports the length that it needs.
// It starts with a buffer of the given length, and calls again if that was too short.
func withBuffer[T any](length C.size_t, call func(buffer []T, needed *C.size_t) C.PontoonStatus) ([]T, C.PontoonStatus) {
	for {
		buffer := make([]T, length)
		if status := call(buffer, &length); status != C.PONTOON_OK {
			return nil, status
		}
		if length <= size(buffer) {
			return buffer[:length], C.PONTOON_OK
		}
	}
}

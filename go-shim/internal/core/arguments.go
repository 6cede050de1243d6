//go:build cgo && !pontoon_none

package core

// #include "pontoon.h"
import "C"

import (
	"runtime"
	"unsafe"
)

// This file converts Go values to the arguments of the C functions.

// data returns the address of b's first byte. cgo keeps it in place during the call.
func data(b []byte) *C.uint8_t { return (*C.uint8_t)(unsafe.SliceData(b)) }

// chars is data for a text.
func chars(b []byte) *C.char { return (*C.char)(unsafe.Pointer(unsafe.SliceData(b))) }

// cString returns text with a final NUL.
func cString(text string) *C.char { return chars(append([]byte(text), 0)) }

func size[T any](s []T) C.size_t { return C.size_t(len(s)) }

func flag(b bool) C.uint32_t {
	if b {
		return 1
	}
	return 0
}

// pinned returns the address of s, or nil if s is empty. cgo requires a Go pointer inside an
// argument to be pinned.
func pinned[T any](pin *runtime.Pinner, s []T) *T {
	if len(s) == 0 {
		return nil
	}
	pin.Pin(&s[0])
	return &s[0]
}

func bytesToC(pin *runtime.Pinner, b []byte) C.PontoonBytes {
	return C.PontoonBytes{data: (*C.uint8_t)(pinned(pin, b)), len: size(b)}
}

func snapshotToC(pin *runtime.Pinner, s *Snapshot) C.PontoonSnapshot {
	return C.PontoonSnapshot{
		index:   C.uint64_t(s.Index),
		term:    C.uint64_t(s.Term),
		data:    bytesToC(pin, s.Data),
		members: bytesToC(pin, s.Members),
	}
}

func entryToC(pin *runtime.Pinner, e *Entry) C.PontoonEntry {
	entry := C.PontoonEntry{index: C.uint64_t(e.Index), term: C.uint64_t(e.Term), data: bytesToC(pin, e.Data)}
	switch {
	case e.Change:
		entry.kind = C.PONTOON_ENTRY_CHANGE
	case e.Noop:
		entry.kind = C.PONTOON_ENTRY_NOOP
	default:
		entry.kind = C.PONTOON_ENTRY_COMMAND
	}
	return entry
}

func storedToC(pin *runtime.Pinner, s *Stored) C.PontoonStored {
	entries := make([]C.PontoonEntry, len(s.Entries))
	for i := range entries {
		entries[i] = entryToC(pin, &s.Entries[i])
		if s.IsOutline && s.Entries[i].IsOmitted() {
			entries[i].kind = C.PONTOON_ENTRY_OMITTED
		}
	}
	return C.PontoonStored{
		struct_size:    C.sizeof_PontoonStored,
		term:           C.uint64_t(s.Term),
		voted_for:      C.uint64_t(s.VotedFor),
		has_vote:       flag(s.HasVote),
		snapshot:       snapshotToC(pin, &s.Snapshot),
		entries_from:   C.uint64_t(s.EntriesFrom),
		entries:        pinned(pin, entries),
		entries_len:    size(entries),
		whole_state:    bytesToC(pin, s.WholeState),
		whole_snapshot: bytesToC(pin, s.WholeSnapshot),
		commit_index:   C.uint64_t(s.CommitIndex),
	}
}

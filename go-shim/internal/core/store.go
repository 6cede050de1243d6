//go:build cgo && !pontoon_none

package core

/*
#cgo noescape pontoon_store_save
#cgo nocallback pontoon_store_save
#include "pontoon.h"
*/
import "C"

import (
	"runtime"
	"slices"
	"unsafe"
)

// Store keeps on disk what the servers of any number of groups must find again. Save may
// be called while other methods are, but each method by one goroutine at a time.
type Store struct {
	handle C.PontoonStore
}

// OpenStore opens the store in a folder: ErrBusy if it is open already, ErrDecode if it is
// damaged.
func OpenStore(folder string) (*Store, error) {
	s := &Store{}
	path := append([]byte(folder), 0)
	return s, said(func(text *C.char, size C.size_t) C.PontoonStatus {
		return C.pontoon_store_open((*C.char)(pointer(path)), &s.handle, text, size)
	})
}

// OpenStoreReadOnly opens an existing store for Load. It neither migrates nor repairs it.
func OpenStoreReadOnly(folder string) (*Store, error) {
	s := &Store{}
	path := append([]byte(folder), 0)
	return s, said(func(text *C.char, size C.size_t) C.PontoonStatus {
		return C.pontoon_store_open_read_only((*C.char)(pointer(path)), &s.handle, text, size)
	})
}

// Load returns all that was saved for a group, copied.
func (s *Store) Load(group uint64) (Stored, error) {
	from := C.PontoonStored{}
	from.struct_size = C.size_t(unsafe.Sizeof(from))
	err := said(func(text *C.char, size C.size_t) C.PontoonStatus {
		return C.pontoon_store_load(s.handle, C.uint64_t(group), &from, text, size)
	})
	if err != nil {
		return Stored{}, err
	}
	defer C.pontoon_store_load(s.handle, 0, nil, nil, 0)
	stored := Stored{
		Term: uint64(from.term), HasVote: from.has_vote != 0, VotedFor: uint64(from.voted_for), CommitIndex: uint64(from.commit_index),
		EntriesFrom: uint64(from.entries_from),
	}
	count := int(from.entries_len)
	stored.Entries = appendEntries(slices.Grow(stored.Entries, count), from.entries, count)
	snapshotOf(&stored.Snapshot, &from.snapshot)
	bytes := len(stored.Snapshot.Data) + len(stored.Snapshot.Members)
	for i := range stored.Entries {
		bytes += len(stored.Entries[i].Data)
	}
	memory := make([]byte, 0, bytes)
	own := func(view *[]byte) {
		if len(*view) > 0 {
			start := len(memory)
			memory = append(memory, *view...)
			*view = memory[start:len(memory):len(memory)]
		}
	}
	own(&stored.Snapshot.Data)
	own(&stored.Snapshot.Members)
	for i := range stored.Entries {
		own(&stored.Entries[i].Data)
	}
	return stored, nil
}

// Save makes changes durable, at most one for each group, all of them or none, with one
// sync. ErrStorage is final: the store fails from then on.
func (s *Store) Save(saves []Save) error {
	if len(saves) == 0 {
		return nil
	}
	var pin runtime.Pinner
	defer pin.Unpin()
	changes, c := make([]C.PontoonStored, len(saves)), make([]C.PontoonSave, len(saves))
	pin.Pin(&changes[0])
	for i, save := range saves {
		changes[i] = storedOf(&pin, save.Change)
		c[i] = C.PontoonSave{group: C.uint64_t(save.Group), change: &changes[i]}
	}
	return said(func(text *C.char, size C.size_t) C.PontoonStatus {
		return C.pontoon_store_save(s.handle, unsafe.SliceData(c), C.size_t(len(c)), text, size)
	})
}

// Drop removes all that was saved for a group, durably.
func (s *Store) Drop(group uint64) error {
	return said(func(text *C.char, size C.size_t) C.PontoonStatus {
		return C.pontoon_store_drop(s.handle, C.uint64_t(group), text, size)
	})
}

// CheckFiles returns an error if one of the open store's files was deleted.
func (s *Store) CheckFiles() error {
	return said(func(text *C.char, size C.size_t) C.PontoonStatus {
		return C.pontoon_store_check_files(s.handle, text, size)
	})
}

// DiscardedEnd describes the unreadable end of the log that opening the store has found, or returns "".
// It needs no C function of its own, so that this module links with the library of 0.1.6, which reports nothing.
func (s *Store) DiscardedEnd() string {
	text := make([]byte, 8<<10) // it includes a path
	if C.pontoon_store_check_files(s.handle, (*C.char)(pointer(text)), C.size_t(len(text))) != C.PONTOON_OK {
		return ""
	}
	return cString(text)
}

// Close closes the store, also if it fails.
func (s *Store) Close() error {
	return said(func(text *C.char, size C.size_t) C.PontoonStatus {
		return C.pontoon_store_close(s.handle, text, size)
	})
}

// CheckStore checks the store in a folder, which must not be open, and tells what is in it.
func CheckStore(folder string) (string, error) {
	path := append([]byte(folder), 0)
	for report := make([]byte, 1<<16); ; {
		var needed C.size_t
		status := C.pontoon_store_check((*C.char)(pointer(path)), (*C.char)(pointer(report)), C.size_t(len(report)), &needed)
		if status != C.PONTOON_OK {
			return "", &Error{Status: Status(status), Text: cString(report)}
		}
		if int(needed) <= len(report) {
			return cString(report), nil
		}
		report = make([]byte, needed)
	}
}

// said is the error of a call that writes a sentence about it.
func said(call func(text *C.char, size C.size_t) C.PontoonStatus) error {
	text := make([]byte, 1024)
	if status := call((*C.char)(pointer(text)), C.size_t(len(text))); status != C.PONTOON_OK {
		return &Error{Status: Status(status), Text: cString(text)}
	}
	return nil
}

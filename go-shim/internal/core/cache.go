//go:build cgo && !pontoon_none

package core

// #include "pontoon.h"
import "C"

import "slices"

// This file has the calls that keep the log out of memory.

// Loaded is the result of Store.Read, for Node.LoadDone. The zero value has no entries.
type Loaded struct{ view C.PontoonEntries }

// Entries returns views of the entries.
func (l Loaded) Entries() []Entry { return appendEntries(nil, l.view.entries, l.view.entries_len) }

// IsEmpty reports whether there are no entries.
func (l Loaded) IsEmpty() bool { return l.view.entries_len == 0 }

// setLogCache calls pontoon_set_log_cache.
func (n *Node) setLogCache(bytes uint) error {
	status := C.pontoon_set_log_cache(n.handle, C.size_t(bytes))
	return n.errorOf(status)
}

// Load calls pontoon_load for the entries that the node needs from storage. It returns ErrNoWork if
// there are none, or if the previous load is not done.
func (n *Node) Load() (Load, error) {
	load := C.PontoonLoad{struct_size: C.sizeof_PontoonLoad}
	status := C.pontoon_load(n.handle, &load)
	return Load{FirstIndex: uint64(load.first_index), LastIndex: uint64(load.last_index)}, n.errorOf(status)
}

// LoadDone calls pontoon_load_done, which copies the entries. Pass none if the read failed, and after
// this call has rejected them.
func (n *Node) LoadDone(nowMS uint64, entries Loaded) (Step, error) {
	step := newStep()
	status := C.pontoon_load_done(n.handle, C.uint64_t(nowMS), entries.view.entries, entries.view.entries_len, &step)
	return stepOf(&step), n.errorOf(status)
}

// FirstIndex calls pontoon_first_index for the first entry that the node may still load.
func (n *Node) FirstIndex() (uint64, error) {
	var index C.uint64_t
	status := C.pontoon_first_index(n.handle, &index)
	return uint64(index), n.errorOf(status)
}

// Outline calls pontoon_store_load_outline. It returns a copy of all that was saved for a group, but each run of
// committed commands is one entry that IsOmitted.
func (s *Store) Outline(group uint64) (Stored, error) {
	from, text := C.PontoonStored{struct_size: C.sizeof_PontoonStored}, newErrorText()
	status := C.pontoon_store_load_outline(s.handle, C.uint64_t(group), &from, chars(text), size(text))
	if err := text.errorOf(status); err != nil {
		return Stored{}, err
	}
	defer C.pontoon_store_load(s.handle, 0, nil, nil, 0) // frees the library's copy
	stored := Stored{Entries: slices.Grow([]Entry(nil), int(from.entries_len))}
	stored.fill(&from)
	stored.CopyViews()
	return stored, nil
}

// Read calls pontoon_store_read. The result is valid until the next Read, ReadDone or Close.
func (s *Store) Read(group uint64, load Load, maxBytes int) (Loaded, error) {
	entries, text := C.PontoonEntries{struct_size: C.sizeof_PontoonEntries}, newErrorText()
	first, last := C.uint64_t(load.FirstIndex), C.uint64_t(load.LastIndex)
	status := C.pontoon_store_read(s.handle, C.uint64_t(group), first, last, C.size_t(maxBytes), &entries, chars(text), size(text))
	return Loaded{entries}, text.errorOf(status)
}

// ReadDone calls pontoon_store_read to free the result of Read.
func (s *Store) ReadDone() { C.pontoon_store_read(s.handle, 0, 0, 0, 0, nil, nil, 0) }

// Keep calls pontoon_store_keep, which keeps the entries from index on readable behind the snapshot.
func (s *Store) Keep(group, index uint64) error {
	text := newErrorText()
	status := C.pontoon_store_keep(s.handle, C.uint64_t(group), C.uint64_t(index), chars(text), size(text))
	return text.errorOf(status)
}

// Shrink calls pontoon_store_shrink, which removes the files that only kept entries need.
func (s *Store) Shrink() error {
	text := newErrorText()
	status := C.pontoon_store_shrink(s.handle, chars(text), size(text))
	return text.errorOf(status)
}

// RetireCorruptFiles calls pontoon_store_retire_corrupt_files. It fails while the store needs a file that it could not read.
func (s *Store) RetireCorruptFiles() error {
	text := newErrorText()
	status := C.pontoon_store_retire_corrupt_files(s.handle, chars(text), size(text))
	return text.errorOf(status)
}

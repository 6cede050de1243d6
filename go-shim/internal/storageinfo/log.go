package storageinfo

import "pontoon.dev/go-shim/internal/core"

// SegmentBytes is the size of a log file.
const SegmentBytes = 16 << 20

// Log is one node's log on disk, from which it reads old entries. Its methods may be called during a Save.
type Log interface {
	// Outline returns the stored state without the committed commands, as core.Store.Outline does.
	Outline() (core.Stored, error)
	// Read passes the first of these entries to use, which must not retain them. They are empty if the
	// log does not have the first one. If the read fails, use is not called.
	Read(load core.Load, use func(core.Loaded)) error
	// Keep keeps the entries from index on readable, although a snapshot replaces them.
	Keep(index uint64) error
	// Shrink discards the kept entries of all groups on the disk, and removes the oldest files if no group needs them.
	// After an error, the log is still usable.
	Shrink() error
	// Dir returns the directory of the log's files.
	Dir() string
	// SegmentBytes returns the constant, or less in a test. The node's cache and default trigger scale with it.
	SegmentBytes() uint64
}

package storageinfo

import (
	"time"

	"pontoon.dev/go-shim/internal/core"
)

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
	// It returns their size.
	Shrink() (freed uint64, err error)
	// Protect makes IsProtected true for a while, for all groups on the disk. It means that a follower needs kept entries.
	Protect(time.Duration)
	IsProtected() bool
	// RetireCorruptFiles takes a step toward removing the files in which a read has failed. It returns the error
	// of that read as long as a start would need such a file.
	RetireCorruptFiles() error
	// CheckFilesNow is the storage's CheckFiles, but never repeats an earlier result.
	CheckFilesNow() error
	// Dir returns the directory of the log's files.
	Dir() string
	// SegmentBytes returns the constant, or less in a test. The node's cache and default trigger scale with it.
	SegmentBytes() uint64
}

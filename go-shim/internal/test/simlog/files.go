package simlog

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"pontoon.dev/go-shim/raft"
)

const (
	// PinnedFilesMax is how many old files the neighbors may hold: eight times their data, plus one file.
	PinnedFilesMax = 3
	// releaseSteps is how many new segments it may take to copy from the old ones, and to release those.
	releaseSteps = 3
)

// FileBytes returns the size of the files in a log's directory.
func FileBytes(dir string) (bytes int64) {
	entries, _ := os.ReadDir(dir) // a missing directory takes no space
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}

// segments returns the number of the first record of each segment in a log's manifest.
func segments(dir string) (firsts []uint64) {
	const headerBytes, segmentBytes = 40, 24
	manifest, _ := os.ReadFile(filepath.Join(dir, "manifest")) // a test may have removed it
	for at := headerBytes; at+segmentBytes <= len(manifest); at += segmentBytes {
		firsts = append(firsts, binary.LittleEndian.Uint64(manifest[at:]))
	}
	return firsts
}

func countBefore(segments []uint64, segment uint64) int {
	count, _ := slices.BinarySearch(segments, segment)
	return count
}

// write is a saved snapshot or the first of some saved entries. They are in this segment or a later one.
type write struct{ index, segment uint64 }

// needs derives from a node's saves which segments it needs, independently of the store.
type needs struct {
	entries  []write
	snapshot write
	keptFrom uint64
	last     uint64   // the newest segment
	history  []uint64 // the oldest needed segment, at each new one
}

// oldest returns the oldest segment that the snapshot and the entries from index on may need.
func (n *needs) oldest(index uint64) (segment uint64) {
	for _, w := range n.entries {
		if w.index <= index {
			segment = w.segment
		}
	}
	return min(segment, n.snapshot.segment)
}

// note precedes a save. It describes the files that the log should have released by now, or returns "".
func (n *needs) note(dir string, change *raft.Change) (excess string) {
	if change.EntriesFrom == 0 && change.Snapshot.Index == 0 {
		return ""
	}
	if listed := segments(dir); len(listed) > 0 && listed[len(listed)-1] != n.last {
		n.last = listed[len(listed)-1]
		n.history = append(n.history, n.oldest(min(n.keptFrom, n.snapshot.index+1)))
		excess = n.check(listed)
	}
	if change.Snapshot.Index > 0 {
		n.snapshot = write{change.Snapshot.Index, n.last}
	}
	if change.EntriesFrom > 0 {
		n.entries = append(n.entries, write{change.EntriesFrom, n.last})
	}
	return excess
}

func (n *needs) check(listed []uint64) string {
	if len(n.history) <= releaseSteps {
		return ""
	}
	n.history = n.history[len(n.history)-1-releaseSteps:]
	if count := countBefore(listed, slices.Min(n.history)); count > PinnedFilesMax {
		return fmt.Sprintf("%d of %d files are older than all that the node needs", count, len(listed))
	}
	return ""
}

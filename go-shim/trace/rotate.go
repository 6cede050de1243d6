package trace

import (
	"os"
	"path/filepath"
	"slices"
	"time"
)

// Rotate turns on file rotation: whenever the trace file is full, the recording continues in a new
// file. Only the current file and the previous one are kept, so a long-running process keeps its
// recent events.
//
// Because old files are deleted, the caller should restate its server's state in each new file,
// with a [Resume] event. The result of [Recorder.Turn] changes when a new file begins.
func (r *Recorder) Rotate() {
	if r != nil {
		r.mu.Lock()
		r.rotates = true
		r.mu.Unlock()
	}
}

// Turn returns the number of times that the recording has moved to a new file.
func (r *Recorder) Turn() int {
	if r == nil {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.turn
}

// next goes on in another file, and tells whether there is one. mu is held.
func (r *Recorder) next() bool {
	if !r.rotates {
		return false
	}
	// Read merges files by time, so the new file continues the old one's clock, strictly after it.
	next, err := createIn(filepath.Dir(r.path), int64(r.limit), time.Unix(0, r.readAt+1))
	if err != nil {
		r.fail(err)
		return false
	}
	if err := r.file.close(r.at); err != nil {
		r.err = err
	}
	if r.older != "" {
		_ = os.Remove(r.older)
	}
	r.older, r.path = r.path, next.path
	r.file, r.at, r.readAt = next.file, next.at, next.readAt
	r.turn++
	ids := make([]uint64, 0, len(r.numbers))
	for id := range r.numbers {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, func(a, b uint64) int { return r.numbers[a] - r.numbers[b] })
	for _, id := range ids {
		r.record(r.name(id), r.latest)
	}
	return true
}

package raft

import (
	"fmt"
	"math"

	"pontoon.dev/go-shim/internal/core"
)

// Snapshots keep the log short only while the FSM and the disk keep up with the commands. If they
// do not, a node with a SnapshotDir stops taking entries, so that its log has a bound.

// sum adds sizes, which a configuration may have set to the largest number.
func sum(sizes ...uint64) (total uint64) {
	for _, size := range sizes {
		total += min(size, math.MaxUint64-total)
	}
	return total
}

// logBytesKept is the size up to which a leader keeps entries for a follower.
func (s *settings) logBytesKept() uint64 { return 4 * min(s.snapshotBytes, math.MaxUint64/4) }

// logLimit includes the size of the state, because the log grows while a snapshot is written.
func (r *replica) logLimit() uint64 {
	return sum(r.logBytesKept(), r.backlogBytesMax, r.snapshots.files.Largest())
}

// isLogFull is false while no snapshot could shorten the log, because a commit may need more entries.
func (r *replica) isLogFull() bool {
	if r.snapshots.files == nil || r.state.LogBytes < r.backlogBytesMax {
		return false
	}
	r.refresh()
	return r.state.LogBytes >= r.logLimit() && r.state.CommitIndex > r.state.SnapshotIndex+1
}

// logError returns why the log takes no more entries, or nil.
func (r *replica) logError() error {
	if r.disk.lost != nil || !r.isLogFull() {
		return r.disk.lost
	}
	return fmt.Errorf("%w: the log has %d bytes and its limit is %d, because snapshots or the state machine do not keep up: retry later, and check this server's disk",
		ErrOverloaded, r.state.LogBytes, r.logLimit())
}

// checkEntries returns why a follower must reject a request, or nil. A full log still takes a new
// leader's first entry, which that leader needs to serve reads.
func (r *replica) checkEntries(message []byte) error {
	reason := r.logError()
	if reason == nil {
		return nil
	}
	info, err := core.Describe(message)
	switch {
	case err != nil || info.IsReply:
		return nil
	case r.disk.lost != nil && (core.MessageKind(info.Kind) == core.InstallSnapshot || core.MessageKind(info.Kind) == core.PreVote):
		return reason // a probe is a PreVote too, so no membership change counts on this server
	case info.Entries == 0 || r.disk.lost == nil && info.EntriesTerm > r.state.LastTerm:
		return nil
	}
	return reason
}

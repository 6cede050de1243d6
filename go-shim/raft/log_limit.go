package raft

import (
	"context"
	"errors"
	"fmt"
	"math"

	"pontoon.dev/go-shim/internal/core"
)

// A node with a SnapshotDir holds entries back while its log is at a limit, and only while it does
// something that will shorten the log: it writes a snapshot, or applies entries for the next one.

// errLogFull is the ErrOverloaded after which Propose waits.
var errLogFull = fmt.Errorf("%w: the log has reached its limit", ErrOverloaded)

// sum adds sizes, which a configuration may have set to the largest number.
func sum(sizes ...uint64) (total uint64) {
	for _, size := range sizes {
		total += min(size, math.MaxUint64-total)
	}
	return total
}

// logBytesKept is the size up to which a leader keeps entries for a follower.
func (s *settings) logBytesKept() uint64 { return 4 * min(s.snapshotBytes, math.MaxUint64/4) }

// logLimit includes the size of the state, because the log grows while a snapshot is written. It has
// room for what arrived during a Restore, or the server would fall behind and restore again.
func (r *replica) logLimit() uint64 {
	return sum(max(r.logBytesKept(), r.snapshots.carried), r.backlogBytesMax, r.snapshots.files.Largest())
}

// isLogFull reports whether the server must hold entries back.
func (r *replica) isLogFull() bool {
	s := &r.snapshots
	switch {
	case s.files == nil:
		return false
	case s.writing > 0 && s.files.UsesReserve():
		return true
	case r.state.LogBytes < r.backlogBytesMax:
		return false
	}
	r.refresh()
	if r.state.LogBytes < r.logLimit() || r.state.CommitIndex <= r.state.SnapshotIndex+1 { // a commit may need more entries
		return false
	}
	if s.failure != nil || s.retry != 0 || r.applier.restoring > 0 && s.writing == 0 { // only the disk limits the log now
		r.startDiskCheck()
		return r.disk.isShort
	}
	return true
}

// logError returns why the log takes no more entries, or nil.
func (r *replica) logError() error {
	if r.disk.lost != nil || !r.isLogFull() {
		return r.disk.lost
	}
	return fmt.Errorf("%w at %d bytes, because snapshots or the state machine do not keep up: wait, and check this server's disk", errLogFull, r.state.LogBytes)
}

// isFull asks another server whether it holds entries back.
func (n *Node) isFull(ctx context.Context, id uint64) bool {
	welcome, _ := n.hello(ctx, id, never)
	return welcome.Text == logObstacle
}

// ended returns the error of a call whose context has ended.
func (r *replica) ended(ctx context.Context) error {
	if err := r.logError(); errors.Is(err, errLogFull) {
		return fmt.Errorf("%w: %w", ctx.Err(), err)
	}
	return ctx.Err()
}

// checkEntries returns why a follower must reject a request, or nil. A full log still takes a new
// leader's first entry, which that leader needs to serve reads. It also takes entries while a Propose
// waits for its result here, because the snapshot that would follow has no results.
func (r *replica) checkEntries(message []byte) error {
	reason := r.logError()
	if reason == nil || r.disk.lost == nil && !r.disk.isShort && r.proposals.calls.Len()+r.forwarding.calls.Len() > 0 {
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

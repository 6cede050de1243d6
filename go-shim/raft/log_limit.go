package raft

import (
	"context"
	"fmt"
	"math"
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

// logReserveMax is the most free space that is reserved for the log.
func (s *settings) logReserveMax() uint64 {
	return max(sum(s.snapshotBytes, s.snapshotBytes), defaultSnapshotBytes)
}

// logLimit includes the size of the state, because the log grows while a snapshot is written. It has
// room for what arrived during a Restore, or the server would fall behind and restore again.
func (r *replica) logLimit() uint64 {
	return sum(max(r.logBytesKept(), r.snapshots.restoreGrowth), r.backlogBytesMax, r.snapshots.files.Largest())
}

// logRoom says whether a log has room for more entries.
type logRoom int

const (
	logHasRoom       logRoom = iota
	logIsFull                // entries are held back until a snapshot has shortened the log
	logLimitedByDisk         // no snapshot is coming, so the log is full only if the disk is short of space
)

// logState is what decideLogRoom needs to know.
type logState struct {
	snapshotUsesReserve bool // a snapshot is being written into the disk space that is reserved for the log
	isAtLimit           bool
	canCompact          bool // enough entries are committed for a new snapshot
	snapshotsFail       bool
	isRestoring         bool // the FSM is restoring a snapshot, and none is being written
}

// decideLogRoom holds entries back only while the server does something that will make room for them.
func decideLogRoom(log logState) logRoom {
	switch {
	case log.snapshotUsesReserve:
		return logIsFull
	case !log.isAtLimit:
		return logHasRoom
	case !log.canCompact:
		return logHasRoom // the next commit may need more entries
	case log.snapshotsFail, log.isRestoring:
		return logLimitedByDisk
	default:
		return logIsFull
	}
}

// isLogFull reports whether the server must hold entries back.
func (r *replica) isLogFull() bool {
	s := &r.snapshots
	if s.files == nil {
		return false
	}
	if r.space.plan.IsCrowded && r.isReplaying() {
		return true // more entries would take the room of the snapshot that follows the replay
	}
	isAtLimit := r.isLogAtLimit()
	room := decideLogRoom(logState{
		snapshotUsesReserve: s.writing > 0 && s.files.UsesReserve(),
		isAtLimit:           isAtLimit,
		canCompact:          r.state.CommitIndex > r.state.SnapshotIndex+1,
		snapshotsFail:       s.failure != nil || s.retry != 0,
		isRestoring:         r.applier.restoring > 0 && s.writing == 0,
	})
	if room == logLimitedByDisk {
		r.startDiskCheck()
		return r.space.plan.IsShort
	}
	return room == logIsFull
}

// isLogAtLimit refreshes the state only for a log that may be near its limit, because each command asks.
func (r *replica) isLogAtLimit() bool {
	if r.state.LogBytes < r.backlogBytesMax {
		return false
	}
	r.refresh()
	return r.state.LogBytes >= r.logLimit()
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

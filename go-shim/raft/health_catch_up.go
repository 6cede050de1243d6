package raft

import (
	"fmt"

	"pontoon.dev/go-shim/internal/core"
)

// A server that has just started, or has restored a snapshot, does not know how far behind it is. It
// is healthy only once it has applied an index that the leader confirmed at most an election timeout
// earlier. A leader confirms the first entry of its own term.

// catchUp tracks that first confirmation.
type catchUp struct {
	isDone bool
	target applyTarget // its index is 0 while there is none
}

// noteCommitted takes an index that includes everything that was committed until just now.
func (r *replica) noteCommitted(index uint64) {
	c, now := &r.health.catchUp, r.timer.elapsed
	if !c.isDone && (c.target.index == 0 || now-c.target.at > r.electionTimeout) {
		c.target = applyTarget{index, now}
		r.checkCatchUp()
	}
}

// checkCatchUp follows each applied batch.
func (r *replica) checkCatchUp() {
	c := &r.health.catchUp
	if c.target.index == 0 || r.applier.applied < c.target.index {
		return
	}
	now := r.now()
	c.isDone = r.timer.elapsed-c.target.at <= r.electionTimeout || r.state.Role == core.Leader && r.applier.applied >= r.takeover.firstIndex
	if c.target = (applyTarget{}); !c.isDone {
		r.health.followUp = alarmIn(now, 0)
	}
}

// restartCatchUp follows a restored snapshot. The leader gets time to confirm a read, because a
// server that was not yet among its own members could not request one.
func (r *replica) restartCatchUp() {
	h, now := &r.health, r.now()
	if r.state.Role != core.Leader {
		h.catchUp, h.followUp = catchUp{}, alarmIn(now, 0)
		h.confirmedAt = max(h.confirmedAt, r.timer.elapsed-(evidenceTimeouts-1)*r.electionTimeout)
	}
}

// followUp runs soon after a change of the leader, and whenever catching up needs a new target. A
// follower's read also connects its transport to the new leader, whose death it can then notice.
func (r *replica) followUp() {
	if r.state.Role == core.Leader {
		r.forgetOffersAfterFailover()
		r.checkTakeover()
	} else {
		if r.state.HasLeader {
			r.offers.noteFollowed(r.events.leader, r.timer.elapsed)
		}
		r.startCheckRead()
	}
}

func (r *replica) catchUpError() error {
	if r.applier.restoring > 0 {
		return fmt.Errorf("%w: it is restoring the snapshot at index %d: wait until it has caught up", ErrBehind, r.applier.restoring)
	}
	return fmt.Errorf("%w: it has applied index %d, and has not caught up with the leader yet: wait until it has caught up", ErrBehind, r.applier.applied)
}

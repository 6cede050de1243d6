package raft

import (
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/internal/core"
)

// A round is one batch of the writer: a message to each follower, and a sync on each server if it has writes. It costs
// about the same for one call as for many, and serves all writes and reads that wait when it begins.
//
// The callers that a round has served often return with their next calls. If the next round left without them, the
// callers would split into groups that take turns, and each group would pay for its own rounds. So a round is held until
// they are back: while the FSM applies several commands, until those calls have resumed, and then for as long as the crowd
// expects further ones.
//
// A held read is still linearizable, because its index and its messages follow the hold.

// holdMax bounds a hold, which matters when the FSM is slow or callers do not return.
const holdMax = 5 * time.Millisecond

// crowdBytesMax is the size from which a round gains too little from further commands to wait for them.
const crowdBytesMax = 256 << 10

// round is the state of the next round.
type round struct {
	limit alarm // when the hold ends at the latest; 0 if there is none
	crowd crowd

	// These two are also used without the lock.
	isHeld          atomic.Bool
	resumingReaders atomic.Int64 // the Read calls that are released, and have not returned
}

// holdsRound begins or ends the hold, and reports whether there is one.
func (r *replica) holdsRound() bool {
	p, next := &r.proposals, &r.round
	isDue := r.writer.hasWork || len(p.queue.calls) > 0 || r.reads.isDue()
	isNeededElsewhere := p.forwarded.bytes > 0 || len(r.requests.waiting) > 0 // by another server's callers
	isFull := p.gate.HasQueue()
	mayWait := !r.writer.isUrgent && !isNeededElsewhere && !isFull
	if isDue && mayWait && r.expectsCallers() {
		if next.limit != 0 {
			return true
		}
		// Node.resume reads the flag after its call has resumed, so one side sees the other.
		next.isHeld.Store(true)
		if r.expectsCallers() {
			next.limit = alarmIn(r.now(), holdMax)
			return true
		}
	}
	next.limit = 0
	if next.isHeld.Load() {
		next.isHeld.Store(false)
	}
	return false
}

func (r *replica) expectsCallers() bool {
	p, crowd, isLeader := &r.proposals, &r.round.crowd, r.state.Role == core.Leader
	switch {
	case r.applier.hasGroup && r.applier.lastTook > crowd.took:
		return false // the FSM limits the rate, and would be idle during a round that has waited for it
	case isLeader && r.applier.hasGroup, p.calls.Resuming() > 0:
		return true
	case r.round.resumingReaders.Load() > 0 && !r.reads.needNoRound:
		return true
	case isLeader && r.isService && crowd.isIncomplete(waitingCalls(p, &r.reads)):
		r.now()
		return p.queue.backlogBytes()+p.backlog.unsaved() < crowdBytesMax && crowd.waits(r.timer.elapsed)
	}
	return false
}

// waitingCalls returns the number of writes and reads that wait for the next round.
func waitingCalls(p *proposals, rs *reads) int { return p.queue.added + rs.next.calls() }

// noteEnd precedes the release of callers.
func (next *round) noteEnd(now time.Duration, p *proposals, rs *reads) {
	inProgress := p.calls.Len() + len(p.queue.calls) + rs.inFlight.calls() + rs.next.calls()
	next.crowd.noteEnd(now, inProgress, waitingCalls(p, rs))
}

// resume follows each call that has its result. The last one of its kind may end the hold.
func (n *Node) resume(stillResuming int) {
	if stillResuming == 0 && n.replica.round.isHeld.Load() {
		n.mu.Lock()
		n.replica.schedule()
		n.mu.Unlock()
	}
}

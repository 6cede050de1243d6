package raft

import (
	"math"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/pending"
)

// callOutcome is what becomes of a waiting call after a change of leader.
type callOutcome int

const (
	keepWaiting callOutcome = iota
	failLeadershipLost
)

// waitingCall is a call whose entry this server has appended as leader.
type waitingCall struct {
	isLeader      bool // this server leads now
	isCurrentTerm bool // no term has begun since the entry was appended
	isCommitted   bool // the commit index has reached the entry's index
	isBehindHang  bool // this server has yet to store its log up to that index, and its disk hangs
	// isHandedOver is true shortly after this server has stepped down in a transfer, whose target has the entry.
	isHandedOver bool
	// isBehindRestore is true if the FSM is restoring a snapshot, and this server stepped down at least an
	// election timeout ago.
	isBehindRestore bool
}

// decideWaitingCall keeps a call waiting only if this server can finish it.
func decideWaitingCall(call waitingCall) callOutcome {
	switch {
	case call.isLeader && call.isCurrentTerm:
		return keepWaiting
	case !call.isCommitted && call.isLeader:
		return failLeadershipLost // the entry may be gone, and a new command would get its index
	case !call.isCommitted && !call.isHandedOver:
		return failLeadershipLost // no later leader may ever reach this server
	case !call.isCurrentTerm && call.isBehindHang:
		return failLeadershipLost // that may be why this server was replaced
	case call.isBehindRestore:
		return failLeadershipLost // a Restore can take minutes, while another server serves
	default:
		return keepWaiting // it needs only this server's disk and FSM
	}
}

// failOrphanedProposals fails the calls that decideWaitingCall gives up.
func (r *replica) failOrphanedProposals() {
	s := &r.state
	isBehindRestore := r.applier.restoring > 0 && r.timer.elapsed-r.takeover.steppedDownAt >= r.electionTimeout
	isDiskHung := r.isDiskHung()
	r.proposals.backlog.truncate(s.LastIndex)
	r.proposals.forwarded.truncate(s.LastIndex)
	r.proposals.calls.Fail(ErrLeadershipLost, func(c *pending.Call) bool {
		return decideWaitingCall(waitingCall{
			isLeader:        s.Role == core.Leader,
			isCurrentTerm:   c.Term >= s.Term,
			isCommitted:     c.Index <= s.CommitIndex,
			isBehindHang:    isDiskHung && c.Index > r.state.StableIndex,
			isHandedOver:    r.timer.elapsed < r.proposals.handedOverUntil,
			isBehindRestore: isBehindRestore,
		}) == failLeadershipLost
	})
}

// failStrandedCalls runs with each health check. It fails the calls that this server cannot finish.
func (r *replica) failStrandedCalls() {
	forwarded := &r.forwarding.calls
	if r.applier.restoring > 0 && r.applyingFor() >= r.electionTimeout {
		forwarded.FailRange(1, r.applier.restoring, ErrOvertaken)
		r.failOrphanedProposals()
	}
	if r.isDiskHung() || r.state.Role != core.Leader { // the latter ends the wait after a transfer
		r.failOrphanedProposals()
	}
	if r.disk.lost != nil && r.isDiskHung() { // the save waits for files that may never return
		r.proposals.calls.Fail(r.disk.lost, func(c *pending.Call) bool { return c.Index > r.state.StableIndex })
	}
	if r.disk.lost != nil { // the log takes no more entries
		forwarded.FailRange(r.state.LastIndex+1, math.MaxUint64, r.disk.lost)
	}
	if r.isStranded() {
		forwarded.FailPlaced(ErrLeadershipLost)
	}
}

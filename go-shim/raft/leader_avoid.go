package raft

import "log/slog"

// A leader with Config.AvoidLeadership offers the leadership to an idle voter. A voter with the option declines
// such offers, so leadership cannot move in a circle that way. The type offers limits the attempts. A leader with a
// slow disk makes the same offer.

// offerLeadership starts a transfer, and records it.
func (r *replica) offerLeadership(to voterReport) {
	if r.startTransfer(to.id) != nil {
		return // the next health check tries again
	}
	wait, isRetry := r.offers.record(to, r.state.Term, r.timer.elapsed)
	switch {
	case !r.avoidsLeadership:
		r.noteSlowHandover(to.id)
	case isRetry:
		r.logLater(slog.LevelWarn, "raft: this leader avoids leadership, and tries again a voter that did not keep it",
			"to", to.id, "next_attempt", wait, "remedy", "check that voter's disk, and its network to the other voters")
	default:
		r.logLater(slog.LevelInfo, "raft: this leader avoids leadership, and transfers it", "to", to.id)
	}
}

// forgetOffersAfterFailover runs on a new leader. Its first commit shows which voters reply.
func (r *replica) forgetOffersAfterFailover() {
	first := r.takeover.firstIndex
	if r.state.CommitIndex < first {
		return
	}
	r.offers.forgetAfterFailover(func(id uint64) (isMember, hasReplied bool) {
		peer, isMember := r.peer(id)
		return isMember, peer.Match >= first
	})
}

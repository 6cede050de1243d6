package raft

import (
	"log/slog"
	"maps"
	"time"
)

// A leader with Config.AvoidLeadership transfers leadership to an idle voter. A voter with the option never
// reports itself as idle, so leadership cannot move in a circle that way. But a voter can look healthy and
// still be unable to lead, for example if it reaches no majority. Each attempt interrupts the service, so
// the leader remembers its attempts, and waits much longer after each one that has failed.

const (
	acceptedTimeouts  = 30 // a voter that leads one term for this many election timeouts has accepted its offer
	offerWaitTimeouts = 5  // the wait after the first offer
	offerWaitFactor   = 10
	offerWaitMax      = 5000 // in election timeouts
)

// offer is the latest transfer to a voter that has not yet shown that it can lead.
type offer struct {
	at, wait time.Duration // when it was made, and how long after that the next must wait
	session  uint64        // identifies the voter's process

	// wasLastLeader is true if this server has followed that voter, and no other since. A restart is then no
	// excuse, or a voter that keeps crashing would get the leadership at each start.
	wasLastLeader bool
}

// isSameProcess reports whether two session numbers come from one run of a server. A run counts them up
// from a random 63-bit number.
func isSameProcess(earlier, later uint64) bool { return later-earlier < 1<<32 }

// isExcused reports whether a restart of the voter explains why the offer has failed.
func (o offer) isExcused(v voterReport) bool {
	return !o.wasLastLeader && !isSameProcess(o.session, v.session)
}

// deferredVoters has the latest offer to each voter whose next one must still wait.
type deferredVoters map[uint64]offer

// has is false for a voter that is excused, or whose reply may still show that.
func (d deferredVoters) has(v voterReport) bool {
	o, isDeferred := d[v.id]
	return isDeferred && !isPending(v) && !o.isExcused(v)
}

func (r *replica) deferredVoters() deferredVoters {
	deferred := deferredVoters{}
	for id, o := range r.takeover.offers {
		if r.timer.elapsed < o.at+o.wait {
			deferred[id] = o
		}
	}
	return deferred
}

// offerLeadership starts a transfer, and records it.
func (r *replica) offerLeadership(to voterReport) {
	t := &r.takeover
	if r.startTransfer(to.id) != nil {
		return // the next health check tries again
	}
	wait := offerWaitTimeouts * r.electionTimeout
	if previous, hasFailed := t.offers[to.id]; hasFailed && !previous.isExcused(to) {
		wait = min(offerWaitFactor*previous.wait, offerWaitMax*r.electionTimeout)
		r.logLater(slog.LevelWarn, "raft: this leader avoids leadership, and tries again a voter that did not keep it",
			"to", to.id, "next_attempt", wait, "remedy", "check that voter's disk, and its network to the other voters")
	} else {
		r.logLater(slog.LevelInfo, "raft: this leader avoids leadership, and transfers it", "to", to.id)
	}
	if t.offers == nil {
		t.offers = map[uint64]offer{}
	}
	t.offeredIn = r.state.Term
	t.offers[to.id] = offer{at: r.timer.elapsed, wait: wait, session: to.session}
}

// forgetOffersAfterFailover gives the other voters a new chance if the previous leader has not replied in
// this term, because a fault has then moved the leadership. The offers to all silent voters are kept, so a
// voter or a site whose link keeps failing does not get the leadership back each time.
func (r *replica) forgetOffersAfterFailover() {
	t := &r.takeover
	if len(t.offers) == 0 || t.followed.term <= t.offeredIn || r.state.CommitIndex < t.firstIndex {
		return
	}
	if previous, isMember := r.peer(t.followed.id); isMember && previous.Match < t.firstIndex {
		maps.DeleteFunc(t.offers, func(id uint64, _ offer) bool {
			voter, _ := r.peer(id)
			return voter.Match >= t.firstIndex
		})
	}
}

// noteFollowed records since when this follower has had its leader.
func (r *replica) noteFollowed() {
	if t := &r.takeover; r.state.HasLeader && r.events.leader != t.followed {
		t.followed, t.followedSince = r.events.leader, r.timer.elapsed
		for id, o := range t.offers {
			o.wasLastLeader = id == t.followed.id
			t.offers[id] = o
		}
	}
}

func (r *replica) forgetAcceptedOffer() {
	t := &r.takeover
	isStillLeading := r.state.HasLeader && r.events.leader == t.followed
	if isStillLeading && r.timer.elapsed-t.followedSince >= acceptedTimeouts*r.electionTimeout {
		delete(t.offers, t.followed.id)
	}
}

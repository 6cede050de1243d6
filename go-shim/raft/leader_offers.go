package raft

import (
	"maps"
	"time"
)

// A voter can look healthy and still be unable to lead, for example if it reaches no majority. Each attempt
// interrupts the service, so a server that avoids leadership remembers its attempts, and waits much longer
// after each one that has failed.

// An offer has failed unless its voter keeps the leadership, for a minute with the default election timeout. The waits
// then grow from 10 s to about three hours. An orderly restart of the voter is not a failure, and neither is a crash
// during the transfer.
const (
	acceptedTimeouts  = 30 // a voter that leads one term for this many election timeouts has accepted its offer
	offerWaitTimeouts = 5  // the wait after the first offer
	offerWaitFactor   = 10
	offerWaitMax      = 5000 // in election timeouts
)

// offers is the record of the transfers that a server has made because of Config.AvoidLeadership or its slow disk.
// Its times are durations since the node started.
type offers struct {
	electionTimeout time.Duration

	latest        map[uint64]offer // by voter
	latestTerm    uint64           // in which this server last made an offer
	followed      leadership       // the latest leader other than this server
	followedSince time.Duration
}

func newOffers(electionTimeout time.Duration) offers {
	return offers{electionTimeout: electionTimeout, latest: map[uint64]offer{}}
}

// offer is the latest transfer to a voter that has not yet shown that it can lead.
type offer struct {
	at, wait time.Duration // when it was made, and how long after that the next must wait
	session  uint64        // identifies the voter's process

	// mayHaveCrashed is true if this server has followed that voter and no other since, and has not got the
	// leadership from it by a transfer. A restart is then no excuse, or a voter that keeps crashing would get
	// the leadership at each start.
	mayHaveCrashed bool
}

// isSameProcess reports whether two session numbers come from one run of a server. A run counts them up
// from a random 63-bit number.
func isSameProcess(earlier, later uint64) bool { return later-earlier < 1<<32 }

// isExcused reports whether a restart of the voter explains why the offer has failed.
func (o offer) isExcused(v voterReport) bool {
	return !o.mayHaveCrashed && !isSameProcess(o.session, v.session)
}

// deferredVoters has the latest offer to each voter whose next one must still wait.
type deferredVoters map[uint64]offer

// has is false for a voter that is excused, or whose reply may still show that.
func (d deferredVoters) has(v voterReport) bool {
	o, isDeferred := d[v.id]
	return isDeferred && !isPending(v) && !o.isExcused(v)
}

func (o *offers) deferred(now time.Duration) deferredVoters {
	deferred := deferredVoters{}
	for id, made := range o.latest {
		if now < made.at+made.wait {
			deferred[id] = made
		}
	}
	return deferred
}

// record notes an offer. It returns how long the next one to that voter must wait, and whether the previous one failed.
func (o *offers) record(to voterReport, term uint64, now time.Duration) (wait time.Duration, isRetry bool) {
	previous, hasPrevious := o.latest[to.id]
	isRetry = hasPrevious && !previous.isExcused(to)
	wait = offerWaitTimeouts * o.electionTimeout
	if isRetry {
		wait = min(offerWaitFactor*previous.wait, offerWaitMax*o.electionTimeout)
	}
	o.latestTerm = term
	o.latest[to.id] = offer{at: now, wait: wait, session: to.session}
	return wait, isRetry
}

// noteFollowed records since when this server has followed its leader.
func (o *offers) noteFollowed(leader leadership, now time.Duration) {
	if leader == o.followed {
		return
	}
	o.followed, o.followedSince = leader, now
	for id, made := range o.latest {
		made.mayHaveCrashed = id == leader.id
		o.latest[id] = made
	}
}

// noteTransfer records that the leader has transferred its leadership to this server, as in an orderly restart.
// The offer still counts as failed if that voter keeps running, because it has then been unable to serve.
func (o *offers) noteTransfer() {
	if made, ok := o.latest[o.followed.id]; ok {
		made.mayHaveCrashed = false
		o.latest[o.followed.id] = made
	}
}

// forgetAccepted forgets the offer to the current leader once that has led for long enough.
func (o *offers) forgetAccepted(leader leadership, now time.Duration) {
	if leader == o.followed && now-o.followedSince >= acceptedTimeouts*o.electionTimeout {
		delete(o.latest, leader.id)
	}
}

// forgetAfterFailover gives the other voters a new chance if the previous leader has not replied in this
// server's term, because a fault has then moved the leadership. The offers to all silent voters are kept, so a
// voter or a site whose link keeps failing does not get the leadership back each time.
func (o *offers) forgetAfterFailover(replyOf func(id uint64) (isMember, hasReplied bool)) {
	if len(o.latest) == 0 || o.followed.term <= o.latestTerm {
		return
	}
	if isMember, hasReplied := replyOf(o.followed.id); !isMember || hasReplied {
		return
	}
	maps.DeleteFunc(o.latest, func(id uint64, _ offer) bool {
		_, hasReplied := replyOf(id)
		return hasReplied
	})
}

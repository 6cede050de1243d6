package raft

import (
	"context"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/core"
)

const (
	// leaderlessRetry is the interval between ReadIndex attempts while no leader is known.
	leaderlessRetry = 5 * time.Millisecond
	// readsPerRoundTrip is about how many ReadIndex requests are in flight on a long link. A call waits for that
	// fraction of a request's time, or for a millisecond, so that concurrent calls share a request.
	readsPerRoundTrip = 16
)

// reads are the waiting Read calls. The reply to a ReadIndex request serves all calls that began before it was sent.
type reads struct {
	next      *readGroup   // the calls that began after the latest request; nil if there are none
	requested []*readGroup // these wait for their index, oldest first
	indexed   []*readGroup // these have their index and wait for the FSM

	id      uint64        // of the latest request
	checkID uint64        // of the health check's request, until that has a reply; otherwise 0
	follow  alarm         // until when the next group waits for the requests in flight
	retry   alarm         // when to repeat those
	pause   time.Duration // before the next attempt, if the transport reports a loss
	// needNoRound is true if the latest request had its index immediately, as with a lease or a sole voter.
	needNoRound bool
	// The leader's Handle waits for a round trip with each of a follower's requests. If the transport may queue them,
	// they would add up, so a follower then sends one at a time.
	mayQueue, isOneAtATime bool
}

// isDue reports whether calls wait for the next round.
func (rs *reads) isDue() bool {
	return rs.next != nil && (len(rs.requested) == 0 || rs.follow == 0 && !rs.isOneAtATime)
}

func (rs *reads) isInFlight() bool { return len(rs.requested) > 0 || rs.checkID != 0 }

// followAt returns when waiting calls become due, or core.NoDeadline.
func (rs *reads) followAt() uint64 {
	if rs.next == nil || rs.isDue() || rs.isOneAtATime {
		return core.NoDeadline
	}
	return rs.follow.at()
}

// readGroup is the Read calls that share a ReadIndex request.
type readGroup struct {
	id          uint64 // of that request
	requestedAt time.Duration
	index       uint64        // the FSM must have applied the log up to here
	done        chan struct{} // closed when it has
	waiting     int           // calls that were not canceled

	isReleased bool // done is closed, and the waiting calls count as resuming
}

// calls returns the number of waiting calls. g may be nil.
func (g *readGroup) calls() int {
	if g == nil {
		return 0
	}
	return g.waiting
}

func (g *readGroup) release(next *round) {
	next.resumingReaders.Add(int64(g.waiting))
	g.isReleased = true
	close(g.done)
}

// Read makes a linearizable read possible: it waits until this server's FSM has applied every
// command that was acknowledged before the call. When it returns nil, read the FSM directly.
//
// Read works on any server, not only on the leader, and writes nothing to the log. It uses
// ReadIndex (Raft thesis, §6.4), and concurrent calls share one round of messages. While there is
// no leader, Read blocks until ctx ends. Node.Health says why there is no leader.
func (n *Node) Read(ctx context.Context) error {
	began := n.readTimer.begin()
	var group *readGroup
	err := n.act(ctx, func(r *replica) error {
		group = r.addRead()
		return nil
	})
	if err != nil {
		return err
	}
	select {
	case <-group.done:
	case <-ctx.Done():
		err = n.leaveRead(ctx, group)
	case <-n.replica.done:
		err = n.leaveRead(ctx, group)
	}
	if err == nil {
		n.readTimer.end(began)
		n.resume(int(n.replica.round.resumingReaders.Add(-1)))
	}
	return err
}

// leaveRead takes a call out of its group and returns the reason, unless the group has been released meanwhile.
func (n *Node) leaveRead(ctx context.Context, group *readGroup) error {
	return n.locked(func(r *replica) error {
		if group.isReleased {
			return nil
		}
		if group.waiting--; group.waiting == 0 {
			r.reads.indexed = slices.DeleteFunc(r.reads.indexed, func(g *readGroup) bool { return g == group })
		}
		return ctx.Err()
	})
}

// addRead adds a call to the group of the next request.
func (r *replica) addRead() *readGroup {
	rs := &r.reads
	if rs.next == nil {
		rs.next = &readGroup{done: make(chan struct{})}
	}
	group := rs.next
	group.waiting++
	if group.waiting > 1 {
		return group
	}
	if len(rs.requested) > 0 {
		rs.follow.fire(r.now())
	} else if rs.needNoRound {
		r.requestReadIndex()
	}
	r.schedule()
	return group
}

// startCheckRead requests a read index for the health check, unless a request is in flight or due.
func (r *replica) startCheckRead() {
	if rs := &r.reads; !rs.isInFlight() && rs.next == nil && r.mayCheckRead() {
		rs.checkID = rs.id + 1
		r.requestReadIndex()
	}
}

// mayCheckRead is false while requests would only queue behind a stalled write, which Health
// reports as ErrDiskHangs. Behind a shorter write they must queue, or every check could be skipped.
func (r *replica) mayCheckRead() bool {
	return r.state.HasLeader && r.savingFor() <= r.electionTimeout
}

// requestReadIndex requests an index for all calls that lack one.
func (r *replica) requestReadIndex() {
	rs, now := &r.reads, r.now()
	rs.id++
	rs.isOneAtATime = rs.mayQueue && r.state.Role != core.Leader
	if group := rs.next; group != nil {
		group.id, group.requestedAt = rs.id, r.timer.elapsed
		rs.requested, rs.next = append(rs.requested, group), nil
		rs.follow = alarmIn(now, (r.timer.elapsed-rs.requested[0].requestedAt)/readsPerRoundTrip)
	}
	r.health.noteReadRequest(r.timer.elapsed, r.electionTimeout)
	step, err := r.core.Read(now, rs.id)
	if err != nil {
		r.fail(err)
		return
	}
	if rs.retry == 0 {
		rs.retry = alarmIn(now, r.electionTimeout/4)
	}
	r.record(step)
	rs.needNoRound = !rs.isInFlight()
	r.round.isUrgent = r.round.isUrgent || !rs.needNoRound
}

// repeatReadSoon follows the loss of a request, or a change of the leader. The first repetition is
// immediate, and further ones back off.
func (r *replica) repeatReadSoon() {
	if rs := &r.reads; rs.isInFlight() {
		rs.retry = min(rs.retry, alarmIn(milliseconds(r.timer.elapsed), rs.pause))
		rs.pause = min(max(2*rs.pause, leaderlessRetry), r.electionTimeout/16)
	}
}

// retryRead repeats the requests that got no index, unless their result is no longer needed.
func (r *replica) retryRead() {
	rs := &r.reads
	rs.requested = slices.DeleteFunc(rs.requested, func(g *readGroup) bool { return g.waiting == 0 })
	if !r.mayCheckRead() {
		rs.checkID = 0
	}
	if rs.isInFlight() || rs.next != nil {
		r.requestReadIndex()
	}
}

// takeReadIndexes takes the core's ReadIndex results.
func (r *replica) takeReadIndexes() {
	results, err := r.core.Reads()
	if err != nil {
		return // the next input reports the failure
	}
	rs, now := &r.reads, milliseconds(r.timer.elapsed)
	for _, result := range results {
		switch {
		case result.HasIndex != 0:
			r.noteReadIndex(result.Read, result.Index)
			r.setReadIndex(result.Read, result.Index)
		case len(rs.requested) > 0 && result.Read >= rs.requested[0].id:
			rs.retry = min(rs.retry, alarmIn(now, leaderlessRetry))
		}
	}
}

// setReadIndex gives the result of request id to the calls that began before that request.
func (r *replica) setReadIndex(id, index uint64) {
	rs := &r.reads
	served := 0
	for ; served < len(rs.requested) && rs.requested[served].id <= id; served++ {
		group := rs.requested[served]
		group.index = index
		if group.waiting > 0 && index <= r.applier.applied {
			group.release(&r.round)
		} else if group.waiting > 0 {
			rs.indexed = append(rs.indexed, group)
		}
	}
	if served > 0 && !rs.needNoRound {
		r.round.noteEnd(r.timer.elapsed)
	}
	rs.requested = slices.Delete(rs.requested, 0, served)
	if id >= rs.checkID {
		rs.checkID = 0
	}
	switch {
	case !rs.isInFlight():
		rs.retry, rs.pause = 0, 0
	case served > 0:
		rs.retry, rs.pause = alarmIn(milliseconds(r.timer.elapsed), r.electionTimeout/4), 0
	}
}

// complete releases the reads whose index is applied.
func (rs *reads) complete(applied uint64, next *round) {
	for _, group := range rs.indexed {
		if group.index <= applied {
			group.release(next)
		}
	}
	rs.indexed = slices.DeleteFunc(rs.indexed, func(group *readGroup) bool { return group.isReleased })
}

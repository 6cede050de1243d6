package raft

import (
	"context"
	"slices"
	"time"
)

// leaderlessRetry is the interval between ReadIndex attempts while no leader is known.
const leaderlessRetry = 5 * time.Millisecond

// reads are the waiting Read calls. One ReadIndex request is in flight at a time, and its reply
// serves only the calls that began before it was sent.
type reads struct {
	next     *readGroup    // the calls that began after the request in flight; nil if there are none
	inFlight *readGroup    // nil if no request is in flight
	indexed  []*readGroup  // these have their index and wait for the FSM
	firstID  uint64        // of the first attempt of the request in flight
	id       uint64        // of its latest attempt
	retry    alarm         // when to repeat that request
	pause    time.Duration // before the next attempt, if the transport reports a loss
	// needNoRound is true if the latest request had its index immediately, as with a lease or a sole voter.
	needNoRound bool
}

// isDue reports whether calls wait for the next round, and not for the request in flight.
func (rs *reads) isDue() bool { return rs.next != nil && (rs.inFlight == nil || rs.inFlight.isCheck) }

// readGroup is the Read calls that share a ReadIndex request.
type readGroup struct {
	index   uint64        // the FSM must have applied the log up to here
	done    chan struct{} // closed when it has
	waiting int           // calls that were not canceled
	isCheck bool          // the health check made the group, and no call waits for it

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
	if rs.isDue() && group.waiting == 1 {
		if rs.needNoRound {
			r.requestNextRead()
		}
		r.schedule()
	}
	return group
}

// startCheckRead requests a read index for the health check, unless a request is in flight or due.
func (r *replica) startCheckRead() {
	if rs := &r.reads; rs.inFlight == nil && rs.next == nil && r.mayCheckRead() {
		rs.next = &readGroup{isCheck: true}
		r.requestNextRead()
	}
}

// mayCheckRead is false while requests would only queue behind a stalled write, which Health
// reports as ErrDiskHangs. Behind a shorter write they must queue, or every check could be skipped.
func (r *replica) mayCheckRead() bool {
	return r.state.HasLeader && r.savingFor() <= r.electionTimeout
}

// requestNextRead replaces the request in flight by one for the next group, if there is one.
func (r *replica) requestNextRead() {
	rs := &r.reads
	rs.inFlight, rs.next, rs.retry, rs.firstID = rs.next, nil, 0, rs.id+1
	if rs.inFlight != nil {
		r.requestReadIndex()
	}
}

func (r *replica) requestReadIndex() {
	r.reads.id++
	now := r.now()
	r.noteReadRequest()
	step, err := r.core.Read(now, r.reads.id)
	if err != nil {
		r.fail(err)
		return
	}
	r.reads.retry = alarmIn(now, r.electionTimeout/4)
	r.record(step)
	r.reads.needNoRound = r.reads.inFlight == nil
	r.writer.isUrgent = r.writer.isUrgent || !r.reads.needNoRound
}

// repeatReadSoon follows the loss of a request, or a change of the leader. The first repetition is
// immediate, and further ones back off.
func (r *replica) repeatReadSoon() {
	if rs := &r.reads; rs.inFlight != nil {
		rs.retry = min(rs.retry, alarmIn(milliseconds(r.timer.elapsed), rs.pause))
		rs.pause = min(max(2*rs.pause, leaderlessRetry), r.electionTimeout/16)
	}
}

// retryRead repeats a request that got no index, unless its result is no longer needed.
func (r *replica) retryRead() {
	if group := r.reads.inFlight; group.waiting > 0 || group.isCheck && r.mayCheckRead() {
		r.requestReadIndex()
	} else {
		r.requestNextRead()
	}
}

// takeReadIndexes takes the core's ReadIndex results.
func (r *replica) takeReadIndexes() {
	results, err := r.core.Reads()
	if err != nil {
		return // the next input reports the failure
	}
	rs := &r.reads
	for _, result := range results {
		if result.HasIndex != 0 {
			r.noteReadIndex(result.Read, result.Index)
		}
		switch group := rs.inFlight; {
		case group == nil || result.Read < rs.firstID || result.Read > rs.id:
		case result.HasIndex != 0:
			if !rs.needNoRound && !group.isCheck {
				r.round.noteEnd(r.timer.elapsed)
			}
			group.index, rs.pause = result.Index, 0
			if group.waiting > 0 && group.index <= r.applier.applied {
				group.release(&r.round)
			} else if group.waiting > 0 {
				rs.indexed = append(rs.indexed, group)
			}
			rs.inFlight, rs.retry = nil, 0
		case !group.isCheck:
			rs.retry = alarmIn(milliseconds(r.timer.elapsed), leaderlessRetry)
		}
	}
}

// complete releases the reads whose index is applied.
func (rs *reads) complete(applied uint64, next *round) {
	left := rs.indexed[:0]
	for _, group := range rs.indexed {
		if group.index <= applied {
			group.release(next)
		} else {
			left = append(left, group)
		}
	}
	clear(rs.indexed[len(left):])
	rs.indexed = left
}

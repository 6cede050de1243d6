package raft

import (
	"context"
	"time"
)

// leaderlessRetry is the interval between ReadIndex attempts while no leader is known.
const leaderlessRetry = 5 * time.Millisecond

// reads are the waiting Read calls. One ReadIndex request is in flight at a time, and its reply
// serves only the calls that began before it was sent.
type reads struct {
	next     *readGroup   // the calls that began after the request in flight; nil if there are none
	inFlight *readGroup   // nil if no request is in flight
	indexed  []*readGroup // these have their index and wait for the FSM
	id       uint64       // of the request in flight
	retry    alarm        // when to repeat that request
}

// readGroup is the Read calls that share a ReadIndex request.
type readGroup struct {
	index   uint64        // the FSM must have applied the log up to here
	done    chan struct{} // closed when it has
	waiting int           // calls that were not canceled
}

// Read waits until the FSM of this server, which need not be the leader, has applied every
// command that was acknowledged before the call. Reading the FSM afterwards is linearizable.
// Nothing is written to the log: the leader confirms its leadership, once for all waiting reads
// (Raft thesis, §6.4).
func (n *Node) Read(ctx context.Context) error {
	var group *readGroup
	err := n.locked(func(r *replica) error {
		group = r.addRead()
		return nil
	})
	if err != nil {
		return err
	}
	select {
	case <-group.done:
		return nil
	case <-ctx.Done():
	case <-n.replica.done:
	}
	return n.locked(func(*replica) error {
		group.waiting--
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
	if rs.inFlight == nil {
		r.requestNextRead()
		r.schedule()
	}
	return group
}

// requestNextRead replaces the request in flight by one for the next group, if there is one.
func (r *replica) requestNextRead() {
	rs := &r.reads
	rs.inFlight, rs.next, rs.retry = rs.next, nil, 0
	if rs.inFlight != nil {
		r.requestReadIndex()
	}
}

func (r *replica) requestReadIndex() {
	r.reads.id++
	now := r.now()
	step, err := r.core.Read(now, r.reads.id)
	if err != nil {
		r.fail(err)
		return
	}
	r.reads.retry = alarmIn(now, r.electionTimeout)
	r.writer.isUrgent = true
	r.record(step)
}

// retryRead repeats a request that got no index, unless all its calls were canceled.
func (r *replica) retryRead() {
	if r.reads.inFlight.waiting == 0 {
		r.requestNextRead()
	} else {
		r.requestReadIndex()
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
		switch {
		case result.Read != rs.id || rs.inFlight == nil:
		case result.HasIndex == 0:
			rs.retry = alarmIn(milliseconds(r.timer.elapsed), leaderlessRetry)
		default:
			rs.inFlight.index = result.Index
			rs.indexed = append(rs.indexed, rs.inFlight)
			r.requestNextRead()
		}
	}
	rs.complete(r.applier.applied)
}

// complete releases the reads whose index is applied.
func (rs *reads) complete(applied uint64) {
	left := rs.indexed[:0]
	for _, group := range rs.indexed {
		if group.index <= applied {
			close(group.done)
		} else {
			left = append(left, group)
		}
	}
	clear(rs.indexed[len(left):])
	rs.indexed = left
}

package raft

import (
	"math"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/stack"
)

// timer is a node's clock and its only timer. Its times count from started.
type timer struct {
	started  time.Time
	elapsed  time.Duration // at the latest input
	deadline uint64        // when the core needs a tick, in milliseconds
	armed    time.Duration // when handle fires; noDeadline if it is not set
	handle   *time.Timer
	callback func() // Node.onTimer
}

const noDeadline = time.Duration(math.MaxInt64)

func (t *timer) stop() {
	if t.handle != nil {
		t.handle.Stop()
	}
}

// alarm is a time in milliseconds at which the node has something to do. The zero value is not set.
type alarm uint64

func alarmIn(now uint64, wait time.Duration) alarm { return alarm(now + max(milliseconds(wait), 1)) }

// at returns the alarm's time, or core.NoDeadline.
func (a alarm) at() uint64 {
	if a == 0 {
		return core.NoDeadline
	}
	return uint64(a)
}

// fire reports whether the alarm is due, and clears it if so.
func (a *alarm) fire(now uint64) bool {
	if now < a.at() {
		return false
	}
	*a = 0
	return true
}

func milliseconds(d time.Duration) uint64 { return uint64(d / time.Millisecond) }

// now reads the clock.
func (r *replica) now() uint64 {
	r.timer.elapsed = time.Since(r.timer.started)
	return milliseconds(r.timer.elapsed)
}

// nextTick returns when the core gets its next tick. A leader's tick waits a little for a held round, which then
// carries the commit index without a message of its own. The other ticks wait during a write, because they produce a batch.
func (r *replica) nextTick() uint64 {
	isLeader := r.state.Role == core.Leader
	switch {
	case r.writer.isBusy && !(isLeader && r.isService):
		return core.NoDeadline
	case isLeader && r.round.limit != 0:
		return sum(r.timer.deadline, milliseconds(r.grid()))
	default:
		return r.timer.deadline
	}
}

// arm makes the timer fire at the next deadline or earlier. Most inputs only postpone the
// deadline, and then cost no timer operation.
func (r *replica) arm() {
	t := &r.timer
	nextMS := min(r.nextTick(), r.round.limit.at(), r.reads.followAt(),
		r.reads.retry.at(), r.snapshots.retry.at(), r.health.check.at(), r.health.followUp.at())
	next := noDeadline
	if nextMS < milliseconds(noDeadline) {
		next = time.Duration(nextMS) * time.Millisecond
	}
	if r.round.pool.hasHeld {
		next = min(next, r.round.pool.limit)
	}
	if next >= t.armed || r.err != nil {
		return
	}
	t.armed = next
	wait := next - time.Since(t.started)
	if r.heartbeat > 0 && wait > r.heartbeat/2 {
		wait = r.align(wait)
	}
	// In a synctest bubble, a timer that is already due can crash Go's race detector.
	wait = max(wait, time.Nanosecond)
	if t.handle == nil {
		t.handle = time.AfterFunc(wait, t.callback)
	} else {
		t.handle.Reset(wait)
	}
}

// align rounds a wait so that the timers of many nodes fire together: their heartbeats share
// the transport's writes, and the CPUs wake up once. A leader's timer fires slightly late. Any
// other fires slightly early and is armed again for the rest.
func (r *replica) align(wait time.Duration) time.Duration {
	grid := r.grid()
	past := time.Duration(time.Now().Add(wait).UnixNano()) % grid
	if r.state.Role == core.Leader {
		return wait + grid - past
	}
	return wait - past
}

// grid is the interval to which align rounds. It takes little of the followers' margin, of which
// the core's clock may already take a millisecond.
func (s *settings) grid() time.Duration {
	return max(min(s.heartbeat, s.electionTimeoutMin-s.heartbeat-time.Millisecond)/8, 1)
}

func (n *Node) onTimer() {
	stack.Grow()
	n.mu.Lock()
	defer n.mu.Unlock()
	if r := n.replica; r.err == nil {
		r.timer.armed = noDeadline
		r.tick(r.now())
	}
}

// tick fires the alarms, and gives the core its tick if that is due.
func (r *replica) tick(now uint64) {
	if r.round.limit.fire(now) {
		r.round.isUrgent = true
	}
	r.reads.follow.fire(now)
	if r.snapshots.endPause(now) {
		r.checkSnapshotSoon()
	}
	if r.reads.retry.fire(now) {
		r.retryRead()
	}
	if r.health.followUp.fire(now) {
		r.followUp()
	}
	if r.health.check.fire(now + r.checkLead()) {
		r.checkHealth()
	}
	if r.err != nil || now < r.nextTick() {
		r.schedule()
		return
	}
	r.counters.Ticks++
	step, err := r.core.Tick(now)
	if err == nil && !step.Work {
		step.DeadlineMS = max(step.DeadlineMS, now+1)
	}
	r.advanceNow(step, err)
}

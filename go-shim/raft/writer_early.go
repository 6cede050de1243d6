package raft

import (
	"time"

	"pontoon.dev/go-shim/internal/core"
)

// A leader keeps replicating while its own Save is slow (Raft thesis, §10.2.1). The writer is inside
// that Save, so the timer's goroutine sends the requests. Only ProfileService does this: in the labs, a
// leader must save before it sends.

// slowSave is how long a Save must last before requests overtake it. Behind a faster one they leave
// with the next batch, which takes fewer messages and fewer syncs on the followers.
const slowSave = 2 * time.Millisecond

// earlyState tracks the requests that may leave during a Save.
type earlyState struct {
	isDue     bool  // the core has such requests
	isSending bool  // a goroutine uses the core's views of the previous ones
	alarm     alarm // when to take them
	more      alarm // when the core may have further ones without any input
}

// maySendEarly reports whether requests are due that may overtake the current Save. After half an
// election timeout the disk counts as hung: the leader falls silent, so that it is replaced.
func (r *replica) maySendEarly() bool {
	w := &r.writer
	isDue := r.early.isDue || r.reads.isDue() && r.state.Role == core.Leader
	return isDue && !r.early.isSending && r.isService && r.err == nil && w.isBusy &&
		r.timer.elapsed-w.busySince < r.electionTimeout/2 && r.addresses.AreUsable() && !r.isSavingClusterID()
}

// isSavingClusterID reports whether the cluster's ID may still wait for this leader's first Save. A follower
// must not learn of a commit before that ID, because package rsm would give out client IDs without it.
func (r *replica) isSavingClusterID() bool {
	return r.identity.Cluster == 0 && r.applier.applied < r.takeover.firstIndex
}

// scheduleEarly sets the alarm. Requests leave immediately if the Save has long been slow. While they
// wait for the writer to send its own, the alarm is a millisecond away, or the timer would spin.
func (r *replica) scheduleEarly() {
	if r.early.alarm != 0 || !r.maySendEarly() {
		return
	}
	now, wait := milliseconds(r.timer.elapsed), r.writer.busySince+slowSave-r.timer.elapsed
	if wait <= -time.Millisecond && !r.writer.batch.isUnsent.Load() {
		r.early.alarm = alarm(now)
	} else {
		r.early.alarm = alarmIn(now, max(wait, 0))
	}
}

// takeEarly returns the requests that are due and the sender's address. If there are any, the
// caller sends them without the lock and then calls finishEarly.
func (r *replica) takeEarly() (requests []core.Message, sender string) {
	now := milliseconds(r.timer.elapsed)
	if r.early.more.fire(now) {
		r.early.isDue = true // the core says so if it has none
		r.scheduleEarly()
	}
	if !r.early.alarm.fire(now) || !r.maySendEarly() || r.writer.batch.isUnsent.Load() {
		return nil, ""
	}
	if r.reads.isDue() {
		r.requestNextRead()
	}
	requests, step, err := r.core.Early(now)
	switch err {
	case nil:
		r.record(step)
	case core.ErrNoWork:
		r.early.isDue = false
	default:
		r.fail(err)
	}
	if len(requests) == 0 || r.err != nil {
		return nil, ""
	}
	r.expectMoreEarly()
	r.early.isSending = true
	r.retain()
	return requests, r.writer.batch.sender
}

// expectMoreEarly follows new entries and new requests. The core gives out one request for each follower and then
// waits for Config.CoalesceDelay. It gets no tick during a Save, so a longer backlog would wait for the next reply.
func (r *replica) expectMoreEarly() {
	isLong := r.proposals.backlog.bytes > requestBytes
	if isLong && r.writer.isBusy && r.isService && r.early.more == 0 {
		r.early.more = alarmIn(milliseconds(r.timer.elapsed), r.coalesceDelay)
		r.arm()
	}
}

func (r *replica) finishEarly() {
	r.early.isSending = false
	r.schedule()
	r.release()
}

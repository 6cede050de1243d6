package raft

import "time"

// When several commands are applied together, their clients return with the next commands within
// microseconds. If the first of them woke the writer, it would get a batch of its own, and with
// a fast storage and network it would keep the others waiting for the CPU. So the writer waits
// while the batching window is open: until the FSM has applied the whole group and every Propose
// call that it completed has resumed.

// windowMax bounds the batching window, which matters when the FSM is slow.
const windowMax = 5 * time.Millisecond

// keepWindowOpen opens or closes the batching window and reports whether it is open.
func (r *replica) keepWindowOpen() bool {
	p := &r.proposals
	mayWait := !r.writer.isUrgent && !p.gate.HasQueue() // no further command can join while some wait at the gate
	if mayWait && (r.writer.hasWork || len(p.queue.calls) > 0) && r.expectsProposals() {
		if p.window != 0 {
			return true
		}
		// Node.wait reads the flag after its call has resumed, so one side sees the other.
		p.isWindowOpen.Store(true)
		if r.expectsProposals() {
			p.window = alarmIn(r.now(), windowMax)
			return true
		}
	}
	if p.window = 0; p.isWindowOpen.Load() {
		p.isWindowOpen.Store(false)
	}
	return false
}

func (r *replica) expectsProposals() bool {
	return r.applier.hasGroup || r.proposals.calls.Resuming() > 0
}

package raft

import "fmt"

// turn is what one goroutine does for the replica without the lock: it sends the output, and then writes the batch.
// Either may be nil. At most one output and one batch are in progress at a time.
type turn struct {
	output *output
	batch  *batch
}

// schedule ends every step of the replica. It wakes a goroutine if a turn is due, unless the
// round is held, and arms the timer.
func (r *replica) schedule() {
	if r.err != nil {
		return
	}
	holdsWrites := r.holdsWrites()
	if !r.holdsRound() {
		if !holdsWrites {
			r.appendQueued()
		}
		switch w := &r.writer; {
		case r.sender.isBusy: // finishOutput schedules again
		case !w.isBusy && (w.hasWork || r.hasOutput()):
			signal(w.wake)
		case !r.hasOutput():
			r.round.isUrgent = false
		case r.maySend():
			signal(r.sender.wake)
		case r.reads.next != nil && len(r.reads.requested) == 0:
			r.requestReadIndex() // it may need no message
		}
	}
	r.advanceGate()
	r.arm()
}

// takeTurn returns all that can be sent now, and the next batch if mayWrite is set. The caller passes the result
// to Node.perform.
func (r *replica) takeTurn(mayWrite bool) (t turn) {
	if r.err != nil || r.sender.isBusy || !r.maySend() {
		return t
	}
	r.beginRound()
	requests := r.takeEarly()
	if mayWrite && !r.writer.isBusy && r.err == nil {
		t.batch = r.takeBatch(len(requests) > 0)
	}
	if t.batch != nil && t.batch.work != nil && !r.writer.savesFirst {
		requests = append(requests, t.batch.work.Early...)
	}
	t.output = r.takeOutput(requests)
	r.round.isUrgent = false
	r.rejectStrayReplies()
	r.schedule()
	return t
}

var errPanicked = fmt.Errorf("%w: the storage or the transport panicked, or called runtime.Goexit", ErrStorage)

// perform carries out a turn, and returns it to the replica. It does so during a panic
// too, so that a caller that recovers finds a stopped node instead of one that hangs.
func (n *Node) perform(t turn) {
	if t == (turn{}) {
		return
	}
	err := errPanicked
	defer func() { n.finishTurn(t, err) }()
	if t.output != nil {
		n.sendOutput(t.output)
	}
	if t.batch == nil {
		err = nil
		return
	}
	if t.output != nil {
		n.finishTurn(turn{output: t.output}, nil) // further messages may leave during the Save
		t.output = nil
	}
	err = n.writeBatch(t.batch)
}

func (n *Node) finishTurn(t turn, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := n.replica
	if err != nil {
		r.stop(err)
	}
	if t.output != nil {
		r.finishOutput()
	}
	if t.batch != nil {
		r.finishBatch(err)
	}
}

package main

import (
	"errors"
	"os"
	"time"
)

// A pipeline is executed in parts. Without a majority each part would wait for its own timeout, so the
// input that arrived together with a command that timed out is overdue: it does not wait for a leader again.

// pipelineGap is how much later input must arrive to get a timeout of its own. Many clients send the
// commands of independent callers on one connection.
const pipelineGap = time.Second

// readAheadDelay is how long a command waits before the connection collects the input behind it.
const readAheadDelay = pipelineGap / 2

// readAheadBytes limits that input, so that a client that keeps sending is still slowed down.
const readAheadBytes = 1 << 20

// execute is server.execute for this connection's next commands.
func (c *connection) execute(group [][][]byte) (replies []reply, err error) {
	if c.raw.isOverdue {
		if state := c.server.node.State(); !state.HasLeader {
			return nil, notLeaderIn(state)
		}
		c.raw.isRestOverdue = false
	}
	// A leader without a majority steps down long before the timeout, which ends its writes. Reading ahead
	// would only cost memory, for each connection of a burst.
	if hasWrite(group) && c.server.isSettledLeader() {
		return c.server.execute(group)
	}
	c.raw.markOverdueAfter(readAheadDelay, func() { replies, err = c.server.execute(group) })
	return replies, err
}

// markOverdueAfter runs a command, which must not use the connection, and reads ahead after the delay. If the command
// takes the whole timeout, the input that arrived within pipelineGap of its start is overdue.
func (d *duplex) markOverdueAfter(delay time.Duration, command func()) {
	began, done := time.Now(), make(chan struct{})
	var earlyBytes int
	reader := time.AfterFunc(delay, func() {
		defer close(done)
		earlyBytes = d.readAhead(began.Add(pipelineGap))
	})
	command()
	if reader.Stop() {
		return
	}
	d.SetReadDeadline(time.Unix(1, 0))
	<-done
	d.SetReadDeadline(time.Time{})
	if time.Since(began) >= timeout {
		d.isOverdue = true
		d.overdueBytes = earlyBytes
		d.isRestOverdue = d.overdueBytes >= readAheadBytes
	}
}

// readAhead adds input to the backlog, and returns how much of the backlog arrived before end.
func (d *duplex) readAhead(end time.Time) (earlyBytes int) {
	earlyBytes = d.backlog.Len()
	for d.backlog.Len() < readAheadBytes {
		if err := d.backlog.readOnce(d.Conn, bufferSize); err != nil { // a later Read finds a closed connection
			d.hasInputEnded.CompareAndSwap(false, !errors.Is(err, os.ErrDeadlineExceeded))
			break
		}
		if !time.Now().After(end) {
			earlyBytes = d.backlog.Len()
		}
	}
	return earlyBytes
}

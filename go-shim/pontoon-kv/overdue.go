package main

import (
	"io"
	"time"
)

// A pipeline is executed in parts. Without a majority each part would wait for its own timeout, so the
// input that has waited behind a command that timed out is overdue: it does not wait for a leader again.

// readAheadDelay is how long a command waits before the connection collects the input behind it.
const readAheadDelay = time.Second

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
	c.raw.markOverdueAfter(func() { replies, err = c.server.execute(group) })
	return replies, err
}

// markOverdueAfter runs a command, which must not use the connection. If that takes the whole timeout,
// the input that has arrived by then is overdue.
func (d *duplex) markOverdueAfter(command func()) {
	began, done := time.Now(), make(chan struct{})
	reader := time.AfterFunc(readAheadDelay, func() {
		defer close(done)
		io.CopyN(&d.backlog, d.Conn, int64(readAheadBytes-d.backlog.Len())) // a later Read finds a closed connection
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
		d.overdueBytes = d.backlog.Len()
		d.isRestOverdue = d.overdueBytes >= readAheadBytes
	}
}

// Package gate decides when a leader's commands enter its log, and in which order.
//
// A burst that entered the log at once would become one long write, which looks like a hung disk. So commands
// wait in their callers' memory until the log ahead of them is nearly sent and saved. The gate measures no
// time and no rate. It follows replication, whose flow control already adapts to the followers.
package gate

import "container/list"

// Backlog is the end of a leader's log, in bytes.
type Backlog struct {
	Unsent  uint64 // not yet sent to a majority
	Unsaved uint64 // not yet given to the leader's storage
}

// Lane is a class of commands. Each lane is a FIFO queue, and the lanes get equal shares of the bytes.
type Lane int

// The lanes. The first one wins a tie.
const (
	Short     Lane = iota // these would otherwise wait for the whole of another client's burst
	Forwarded             // their sender waits only so long for a reply
	Long
	lanes
)

const (
	// shortBytes is the size below which a call's commands are Short.
	shortBytes = 16 << 10
	// unsavedSlack is how much of a Save may precede a command that exceeds the limit together with it. Without
	// that, a trickle of short commands would keep a very long one out of every Save.
	unsavedSlack = 1 << 20
)

// LaneOf returns the lane of a local call whose commands have this size.
func LaneOf(bytes uint64) Lane {
	if bytes < shortBytes {
		return Short
	}
	return Long
}

// Ticket is a call's place at the gate. It is queued, then called, and in either state it ends with Leave.
type Ticket struct {
	// Called is closed when the commands may enter the log.
	Called chan struct{}

	lane     Lane
	commands int
	bytes    uint64
	element  *list.Element // nil once it is called
}

type queue struct {
	tickets list.List
	served  uint64 // the bytes that this lane has been given, or has missed while it was empty
}

// Gate has the calls that wait in front of a log. Set Limits before use. It is not safe for concurrent use.
type Gate struct {
	Limits Backlog

	queues      [lanes]queue
	queued      int    // tickets
	clock       uint64 // queue.served before the latest call
	commands    int    // of all tickets
	bytes       uint64 // of all tickets
	calledBytes uint64 // of the called tickets, which have their room in the log already
	overtaken   uint64 // the bytes that have bypassed the queued tickets, and that those may make up for
}

// Commands returns the number of commands of all tickets.
func (g *Gate) Commands() int { return g.commands }

// Bytes returns the size of all tickets.
func (g *Gate) Bytes() uint64 { return g.bytes }

// HasQueue reports whether a ticket has yet to be called.
func (g *Gate) HasQueue() bool { return g.queued > 0 }

// Passes reports whether new commands may enter the log without a ticket.
func (g *Gate) Passes(bytes uint64, log Backlog) bool { return !g.HasQueue() && g.fits(bytes, log) }

// fits is true for commands of any size once the log is sent and saved.
func (g *Gate) fits(bytes uint64, log Backlog) bool {
	unsent, unsaved := log.Unsent+g.calledBytes, log.Unsaved+g.calledBytes
	if unsent >= g.Limits.Unsent {
		return false
	}
	return unsaved < unsavedSlack || unsaved+bytes <= g.Limits.Unsaved
}

// Join queues a call whose commands enter the log together.
func (g *Gate) Join(lane Lane, commands int, bytes uint64) *Ticket {
	if !g.HasQueue() {
		g.overtaken = 0
	}
	q, t := &g.queues[lane], &Ticket{Called: make(chan struct{}), lane: lane, commands: commands, bytes: bytes}
	q.served = max(q.served, g.clock) // an idle lane saves up no share
	t.element = q.tickets.PushBack(t)
	g.queued++
	g.commands += commands
	g.bytes += bytes
	return t
}

// Leave ends a ticket, after its commands have entered the log or its call has given up. Advance must follow.
func (g *Gate) Leave(t *Ticket) {
	if t.element != nil {
		g.dequeue(t)
	} else {
		g.calledBytes -= t.bytes
	}
	g.commands -= t.commands
	g.bytes -= t.bytes
}

// Overtake records a command that has entered the log because it cannot wait. As many queued bytes may follow
// it regardless of the limits, or a stream of such commands would keep the gate closed.
func (g *Gate) Overtake(bytes uint64) { g.overtaken += bytes }

// Advance calls the tickets for which the log has room now.
func (g *Gate) Advance(log Backlog) {
	for t := g.next(); t != nil; t = g.next() {
		switch {
		case g.fits(t.bytes, log):
			g.overtaken -= min(t.bytes, g.overtaken)
		case t.bytes <= g.overtaken:
			g.overtaken -= t.bytes
		default:
			return
		}
		g.call(t)
	}
}

// CallAll calls every ticket, regardless of the limits.
func (g *Gate) CallAll() {
	for t := g.next(); t != nil; t = g.next() {
		g.call(t)
	}
}

// next returns the first ticket of the lane that has been served least, or nil.
func (g *Gate) next() *Ticket {
	var least *queue
	for i := range g.queues {
		q := &g.queues[i]
		if q.tickets.Len() == 0 {
			continue
		}
		if least == nil || q.served < least.served {
			least = q
		}
	}
	if least == nil {
		return nil
	}
	return least.tickets.Front().Value.(*Ticket)
}

func (g *Gate) call(t *Ticket) {
	q := &g.queues[t.lane]
	g.clock = q.served
	q.served += t.bytes
	g.dequeue(t)
	g.calledBytes += t.bytes
	close(t.Called)
}

func (g *Gate) dequeue(t *Ticket) {
	g.queues[t.lane].tickets.Remove(t.element)
	t.element = nil
	g.queued--
}

// Package gate decides when a leader's commands enter its log, and in which order.
//
// A burst that entered the log at once would delay every later command. So commands wait in their callers' memory
// until the log ahead of them is nearly sent and saved. The gate measures no time and no rate. It follows
// replication, whose flow control already adapts to the followers.
//
// The order is start-time fair queuing. Virtual time is counted in bytes: queue.served is the virtual time at which a
// lane's next ticket starts, and Gate.clock is the start of the ticket that was called last.
package gate

import "container/list"

// Backlog is the end of a leader's log, in bytes.
type Backlog struct {
	Unsent    uint64 // not yet sent to a majority
	Unsaved   uint64 // not yet given to the leader's storage
	Forwarded uint64 // the part of Unsent that came through the lane Forwarded
}

// Limits bound a Backlog. Unsent bounds its Forwarded too.
type Limits struct{ Unsent, Unsaved uint64 }

// Lane is a class of commands, and a FIFO queue.
type Lane int

// Short and Long have the leader's own calls, and get equal shares of the bytes. Short commands would otherwise wait
// for the whole of another client's burst.
//
// The sender of a Forwarded batch waits only so long for its receipt, and sends little meanwhile. So that lane
// has its own allowance of unsent bytes, and does not wait for the others' to be sent.
const (
	Short Lane = iota
	Long
	Forwarded
	lanes
)

const (
	// shortBytes is the size below which a call's commands are Short.
	shortBytes = 16 << 10
	// unsavedSlack is how much of a batch may precede a command that exceeds the limit together with it. Without
	// that, a trickle of short commands would keep a very long one out of every batch.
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
	round    uint64        // Gate.round when it joined
	element  *list.Element // nil once it is called
}

type queue struct {
	tickets list.List
	served  uint64 // the bytes that this lane has been given, or has missed while it was empty
	called  uint64 // the bytes of its called tickets, which have their room in the log already
}

func (q *queue) first() *Ticket {
	if q.tickets.Len() == 0 {
		return nil
	}
	return q.tickets.Front().Value.(*Ticket)
}

// Gate has the calls that wait in front of a log. Set Limits before use. It is not safe for concurrent use.
type Gate struct {
	Limits Limits

	queues    [lanes]queue
	clock     uint64 // queue.served before the latest call of a Short or Long ticket
	commands  int    // of all tickets
	bytes     uint64 // of all tickets
	overtaken uint64 // the bytes that have bypassed the Short and Long tickets, and that those may make up for
	round     uint64 // the number of calls of Mark
	marked    int    // the commands of the tickets from earlier rounds
}

// Commands returns the number of commands of all tickets.
func (g *Gate) Commands() int { return g.commands }

// Bytes returns the size of all tickets.
func (g *Gate) Bytes() uint64 { return g.bytes }

// HasQueue reports whether a ticket has yet to be called.
func (g *Gate) HasQueue() bool { return g.nextLocal() != nil || g.queues[Forwarded].first() != nil }

// Mark marks the tickets that exist now.
func (g *Gate) Mark() {
	g.round++
	g.marked = g.commands
}

// HasMarked reports whether a marked ticket has yet to leave.
func (g *Gate) HasMarked() bool { return g.marked > 0 }

// Passes reports whether new commands may enter the log without a ticket.
func (g *Gate) Passes(lane Lane, bytes uint64, log Backlog) bool {
	earlier := g.nextLocal()
	if lane == Forwarded {
		earlier = g.queues[Forwarded].first()
	}
	return earlier == nil && g.fits(lane, bytes, log)
}

// fits is true for commands of any size once the log is sent and saved.
func (g *Gate) fits(lane Lane, bytes uint64, log Backlog) bool {
	called := g.queues[Short].called + g.queues[Long].called + g.queues[Forwarded].called
	unsent, unsaved := log.Unsent+called, log.Unsaved+called
	if lane == Forwarded {
		unsent = log.Forwarded + g.queues[Forwarded].called
	}
	if unsent >= g.Limits.Unsent {
		return false
	}
	return unsaved < unsavedSlack || unsaved+bytes <= g.Limits.Unsaved
}

// Join queues a call whose commands enter the log together.
func (g *Gate) Join(lane Lane, commands int, bytes uint64) *Ticket {
	if g.nextLocal() == nil {
		g.overtaken = 0
	}
	t := &Ticket{Called: make(chan struct{}), lane: lane, commands: commands, bytes: bytes, round: g.round}
	q := &g.queues[lane]
	q.served = max(q.served, g.clock) // an idle lane saves up no share
	t.element = q.tickets.PushBack(t)
	g.commands += commands
	g.bytes += bytes
	return t
}

// Leave ends a ticket, after its commands have entered the log or its call has given up. Advance must follow.
func (g *Gate) Leave(t *Ticket) {
	if q := &g.queues[t.lane]; t.element != nil {
		q.tickets.Remove(t.element)
	} else {
		q.called -= t.bytes
	}
	if t.round < g.round {
		g.marked -= t.commands
	}
	g.commands -= t.commands
	g.bytes -= t.bytes
}

// Overtake records commands that have entered the log without waiting for the Short and Long tickets. As many
// bytes of those may follow regardless of the limits, or a stream of such commands would keep them out.
func (g *Gate) Overtake(bytes uint64) { g.overtaken += bytes }

// Advance calls the tickets for which the log has room now.
func (g *Gate) Advance(log Backlog) {
	forwarded := &g.queues[Forwarded]
	for t := forwarded.first(); t != nil && g.fits(Forwarded, t.bytes, log); t = forwarded.first() {
		g.call(t)
	}
	for t := g.nextLocal(); t != nil; t = g.nextLocal() {
		if !g.fits(t.lane, t.bytes, log) && t.bytes > g.overtaken {
			return
		}
		g.overtaken -= min(t.bytes, g.overtaken)
		q := &g.queues[t.lane]
		g.clock = q.served
		q.served += t.bytes
		g.call(t)
	}
}

// CallAll calls every ticket, regardless of the limits.
func (g *Gate) CallAll() {
	for i := range g.queues {
		for t := g.queues[i].first(); t != nil; t = g.queues[i].first() {
			g.call(t)
		}
	}
}

// nextLocal returns the first ticket of Short or Long, whichever has been served less, or nil.
func (g *Gate) nextLocal() *Ticket {
	short, long := &g.queues[Short], &g.queues[Long]
	switch {
	case long.first() == nil:
		return short.first()
	case short.first() != nil && short.served <= long.served:
		return short.first()
	default:
		return long.first()
	}
}

func (g *Gate) call(t *Ticket) {
	q := &g.queues[t.lane]
	q.tickets.Remove(t.element)
	q.called += t.bytes
	t.element = nil
	close(t.Called)
}

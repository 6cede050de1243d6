package trace

import (
	"errors"
	"time"
)

// LinesEnv names the environment variable that turns on the recording of source lines (see [Line]).
// Any non-empty value does so, provided that the test also has a random seed in [SeedEnv].
const LinesEnv = "PONTOON_TRACE_LINES"

// The kinds of the records that hold a Line, and a string that later lines refer to by its
// number. The first string has number 1, and 0 is the empty one.
const (
	lineRecord Kind = 129
	lineString Kind = 130
)

// LineKind says what the code under test did at the source line that a [Line] records.
type LineKind uint8

// The kinds of [Line] records. Each comment names the fields of Line that the kind sets besides
// Stack and Server.
const (
	_ LineKind = iota
	// LineCall marks a source line that sent an RPC, called a method of the Raft or of its storage,
	// or received from applyCh. That action is also recorded as an [Event], and Line.Before is that
	// event's index in Trace.Events. If a clerk sent the RPC, Value is the number of its operation (see
	// [Invoke]), or 0 if that is unknown.
	LineCall
	// LineReturn marks the return statement by which an RPC handler or a method of the Raft
	// returned. The Before field is the index of the event that records the result.
	LineReturn
	// LineDelivery marks the source line that sent a message on applyCh. The Before field is the
	// index of the event that records the receipt of the message.
	LineDelivery
	// LineWrite marks a source line that changed one of Raft's state variables. Field says which
	// variable, and Name is its name in the code under test. Value is the new value, and Text is
	// its printed form. For nextIndex and matchIndex, Peer is the server whose element changed.
	// Stack is empty if the source line is not known.
	LineWrite
	// LineInitial gives the value of one of Raft's state variables when the constructor returns, unless
	// a [LineWrite] has given it. It sets the same fields. Its source line is in the constructor.
	LineInitial
	// LineAssign marks an assignment in the service that runs on top of Raft. The Name field is the
	// assignment's left-hand side. If the goroutine was applying a log entry that it had received
	// from applyCh, the Value field is that entry's index. Otherwise it is 0.
	//
	// In Raft, it marks a line that overwrote log entries in place.
	LineAssign
	// LineHold reports a lock that has kept another goroutine waiting for a second or more. It
	// marks the source line at which the holder acquired the lock.
	//
	// The Age field is how long the lock has been held. The Value field is an ID for this
	// acquisition, which related Lines repeat. The Text field says what the holder is doing now,
	// such as "chan send" or [HolderEnded]. The Name field holds the holder's current stack.
	LineHold
	// LineKept marks a return statement at which a function returned while still holding a lock. It
	// follows the [LineHold] that reports the lock, and has the same Value field.
	LineKept
	// LineWait marks a source line at which a goroutine is waiting for a lock. The Age field is how
	// long it has waited. Value identifies the acquisition that blocks it, as in its [LineHold].
	// Text is [HolderWaits] if the goroutine holds the lock itself.
	LineWait
	// LineUnlock records the release of a lock that a [LineHold] has reported. The Value field is
	// the same as in that LineHold, and Age is how long the lock was held.
	LineUnlock
	// LineMisuse marks a source line that caused a warning or an error from the encoder, labgob or
	// gob. The Text field is the message.
	LineMisuse
	// LineEnd marks the source line at which the process panicked or exited.
	LineEnd
	// LinesFull means that the space for [Line] records in the trace file is used up. No further
	// Lines are recorded.
	LinesFull
	// LinePending marks the source line at which a goroutine was waiting when the test failed. Text is its
	// state, such as "chan receive", and Age is how long ago its work began, or 0 if that is unknown.
	//
	// If the test or labrpc had called the student's code, Name is the called function, and Value is the
	// log index that Start last returned to the goroutine, or 0. Otherwise Name is empty, and the goroutine
	// was applying the entry with the index Value, or is Raft's own and blocked on a channel.
	LinePending
	// LineGuard marks the condition of an if statement. Name is its source, and Text is its result and its
	// operands. It belongs to the log index Value of a service, or to the RPC Call. Elsewhere in Raft, only
	// the last evaluation before the test failed is recorded, and Age is how long ago that was. A condition
	// in a handler of Raft is recorded with the reply, and also has an Age.
	LineGuard
	// LineRange marks a loop over the map Name, which a service ran for the entry with the index Value.
	LineRange
	// LineDiffer reports that the service's state after the log index Value was not the same on Server and
	// on Peer. Peer may be an earlier incarnation of Server. Name is the first element that differs, and
	// Text has its two values, each on a line. It is recorded when the test fails. Age is how long ago
	// the states were compared, or 0 if that is unknown.
	LineDiffer
	// LineStored reports that the entry with the index Value changed the element Name of the service's
	// state to Text. The element is stored under a key that a clerk has used. A LineStored without a Name
	// gives the index up to which all such changes in its Group were recorded.
	LineStored
	// LineConfig marks a call of the shard controller's Query whose result contradicts its argument or an
	// earlier result. Text says how.
	LineConfig
	// LineDelay marks a scheduling point at which labrun has delayed a goroutine, or let others run first.
	// Value is the point's ID.
	LineDelay
)

// Special values of Line.Text, which describe the goroutine that holds a contended lock.
const (
	// HolderEnded, in a [LineHold], means that the goroutine that holds the lock has exited.
	HolderEnded = "ended"
	// HolderInRPC, in a [LineHold], means that the goroutine that holds the lock is waiting for an
	// RPC's reply.
	HolderInRPC = "in an RPC"
	// HolderDelivers, in a [LineHold], means that the goroutine that holds the lock is blocked in a
	// send on applyCh.
	HolderDelivers = "chan send on applyCh"
	// HolderSpins, in a [LineHold], means that the goroutine that holds the lock runs a loop that
	// never waits.
	HolderSpins = "in a busy loop"
	// HolderWaits, in a [LineWait], means that a goroutine is waiting for a lock that it holds
	// itself.
	HolderWaits = "holder"
)

// StateField identifies one of a Raft server's state variables, such as currentTerm or commitIndex
// in Figure 2 of the paper.
type StateField uint8

// The state variables of a Raft server whose changes a [Line] of kind LineWrite can record.
const (
	_ StateField = iota
	StateTerm
	// StateRole is the server's role. Line.Value is a [Role], or -1 if the implementation's value
	// could not be matched to one.
	StateRole
	StateVote
	// StateLogLength is the length of the slice that holds the server's log.
	StateLogLength
	// StateLogIndex is the index of the last log entry, or -1 if the log is empty. It is recorded
	// instead of StateLogLength if the implementation's entries store their own index.
	StateLogIndex
	// StateSnapshot is the last index that the server's snapshot covers (lastIncludedIndex).
	StateSnapshot
	StateCommit
	StateApplied
	StateNext
	StateMatch
)

// Line records one action of the code under test, such as a change to Raft's state, together with
// the source line that performed it. Its [LineKind] determines which fields are set.
type Line struct {
	At     time.Duration // the time since the first event of the trace
	Before int           // the index in Trace.Events of the first event after this line
	Kind   LineKind
	Field  StateField
	Group  uint16
	Server int // the server whose code ran; None for a client, or if unknown
	Peer   int
	// Call is the Message.ID of the RPC that the goroutine was working on: the request that it was
	// handling, or else the last one that it sent. It is 0 if there is none.
	Call       uint64
	Value      int64
	Age        time.Duration
	Name, Text string
	// Stack is the source line and its callers, innermost first, such as "log.go:12 merge <
	// rpc.go:80 AppendEntries".
	Stack string
}

// Line adds l to the trace, with the given time. It does nothing unless r has a random seed (see
// [SeedEnv]). Line records may fill up to a quarter of the file's size limit, and later ones are
// dropped.
func (r *Recorder) Line(at time.Time, l *Line) {
	if r == nil || r.seed == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lineBytes > r.limit/4 {
		return
	}
	begin := r.at
	if r.lineBytes > r.limit/4-4*(maxFixed+maxText) {
		l, r.lineBytes = &Line{Kind: LinesFull, Server: None, Peer: None}, r.limit
	}
	// The record has the time of the one before it, because an event may still be recorded for an earlier time.
	r.record(&Event{
		Kind: lineRecord, Server: l.Server, Peer: l.Peer, Group: l.Group, Text: l.Text,
		Term: uint64(l.Kind&15) | uint64(l.Field)<<4 | uint64(l.Kind>>4)<<12, Index: uint64(l.Value), LogTerm: r.intern(l.Name), Last: r.intern(l.Stack),
		Message: &Message{ID: l.Call, Term: uint64(r.after(at) - r.latest), Index: uint64(l.Age)},
	}, r.latest)
	r.lineBytes += r.at - begin
}

// intern returns the number of a string, and records the string if it is new.
func (r *Recorder) intern(text string) uint64 {
	if text != "" && r.strings[text] == 0 {
		if r.strings == nil {
			r.strings = map[string]uint64{}
		}
		r.strings[text] = uint64(len(r.strings) + 1)
		r.record(&Event{Kind: lineString, Server: None, Peer: None, Text: text}, r.latest)
	}
	return r.strings[text]
}

// lineKind returns the kind of the line in a record. Its bits are on both sides of the field's.
func lineKind(e *Event) LineKind { return LineKind(e.Term&15 | e.Term>>12<<4) }

// keepLine is the inverse of Recorder.Line and Recorder.intern.
func (p *part) keepLine(e *Event) error {
	if p.names == nil {
		p.names = []string{""}
	}
	if e.Kind == lineString {
		p.names = append(p.names, e.Text)
		return nil
	}
	if e.Message == nil || max(e.LogTerm, e.Last) >= uint64(len(p.names)) {
		return errors.New("a line is corrupt")
	}
	ahead := e.Message.Term
	if ahead >= uint64(maxGap) {
		ahead = 0
	}
	p.lines = append(p.lines, Line{
		At: e.At + time.Duration(ahead), Before: len(p.events), Kind: lineKind(e), Field: StateField(e.Term >> 4),
		Group: e.Group, Server: e.Server, Peer: e.Peer, Call: e.Message.ID, Value: int64(e.Index), Age: time.Duration(e.Message.Index),
		Name: p.names[e.LogTerm], Text: p.text(e.Text), Stack: p.names[e.Last],
	})
	return nil
}

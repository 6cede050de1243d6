package trace

import (
	"errors"
	"time"
)

// LinesEnv names the environment variable that makes a seeded run record Lines, if it is not empty.
const LinesEnv = "PONTOON_TRACE_LINES"

// The kinds of the records that hold a Line, and a string that later lines refer to by its
// number. The first string has number 1, and 0 is the empty one.
const (
	lineRecord Kind = 129
	lineString Kind = 130
)

// LineKind says what the code did at a Line.
type LineKind uint8

// The kinds of lines. Each comment names the fields that are set besides Stack and the server.
const (
	_ LineKind = iota
	// LineCall caused the event at Before: it called Call, Start or the persister, or received from applyCh.
	LineCall
	// LineReturn is the return statement of the handler or method whose result is the event at Before.
	LineReturn
	// LineDelivery sent the message on applyCh that the event at Before receives.
	LineDelivery
	// LineWrite changed a Field of Raft's state, whose own name is Name, to Value, which reads as Text.
	// Peer is the index into nextIndex or matchIndex. Stack is empty if the line is not known.
	LineWrite
	// LineInitial is a LineWrite for the value that a field has when it is first seen. Stack is the constructor.
	LineInitial
	// LineAssign is a service's assignment to the expression Name. Value is the index that the
	// goroutine last received from applyCh, or 0.
	LineAssign
	// LineHold took a lock Age ago, and others have long waited for it. Value identifies this hold.
	// Text is the holder's state, such as "chan send" or HolderEnded, and Name is its stack now.
	LineHold
	// LineKept returned with the lock of hold Value held.
	LineKept
	// LineWait has waited for the lock of hold Value for Age. Text is HolderWaits if it is the holder.
	LineWait
	// LineUnlock ends hold Value, which lasted for Age.
	LineUnlock
	// LineMisuse caused the warning or error Text from labgob or gob.
	LineMisuse
	// LineEnd panicked or exited.
	LineEnd
	// LinesFull is the last line of a trace that has no room for more.
	LinesFull
)

// Texts of a LineHold and of a LineWait.
const (
	HolderEnded = "ended"
	HolderInRPC = "in an RPC"
	HolderWaits = "holder"
)

// StateField is a part of Raft's state in Figure 2.
type StateField uint8

// The fields that a LineWrite can change.
const (
	_ StateField = iota
	StateTerm
	StateRole // Value is a Role, or -1 if the value has no known meaning
	StateVote
	StateLogLength // Value is the length of the slice
	StateLogIndex  // replaces StateLogLength if entries store their index; Value is the last one's, or -1
	StateSnapshot  // lastIncludedIndex
	StateCommit
	StateApplied
	StateNext
	StateMatch
)

// Line is something that the code under test did, and where.
type Line struct {
	At     time.Duration // like Event.At
	Before int           // index of the first event after it
	Kind   LineKind
	Field  StateField
	Group  uint16
	Server int // None if it is not known, or is a clerk
	Peer   int
	// Call is the ID of the request that the goroutine handles, or whose reply it received last, or 0.
	Call       uint64
	Value      int64
	Age        time.Duration
	Name, Text string
	// Stack is the line and its callers, such as "log.go:12 merge < rpc.go:80 AppendEntries".
	Stack string
}

// Line records what the code did at a time. It changes no event, and does nothing in a run without
// a seed. Lines may take a quarter of the file.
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
		Term: uint64(l.Kind) | uint64(l.Field)<<4, Index: uint64(l.Value), LogTerm: r.intern(l.Name), Last: r.intern(l.Stack),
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
	if len(p.lines) == maxEvents {
		return errTooMany
	}
	ahead := e.Message.Term
	if ahead >= uint64(maxGap) {
		ahead = 0
	}
	p.lines = append(p.lines, Line{
		At: e.At + time.Duration(ahead), Before: len(p.events), Kind: LineKind(e.Term & 15), Field: StateField(e.Term >> 4),
		Group: e.Group, Server: e.Server, Peer: e.Peer, Call: e.Message.ID, Value: int64(e.Index), Age: time.Duration(e.Message.Index),
		Name: p.names[e.LogTerm], Text: p.text(e.Text), Stack: p.names[e.Last],
	})
	return nil
}

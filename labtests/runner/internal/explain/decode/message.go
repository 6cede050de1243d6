package decode

import (
	"regexp"
	"strings"

	"pontoon.dev/go-shim/trace"
)

func IsInternal(k trace.Kind) bool { return k >= trace.Timeout }

func RestoredNothing(e *trace.Event) bool {
	return e.Term == 0 && e.Index == 0 && e.LogTerm == 0 && e.Last == 0
}

// IsStart reports whether a recording of a server begins with such an event.
func IsStart(k trace.Kind) bool { return k == trace.Make || k == trace.Resume }

// Position is an entry's place and term.
type Position struct{ Term, Index uint64 }

// Less compares logs that end there (§5.4.1).
func (p Position) Less(q Position) bool {
	return p.Term < q.Term || p.Term == q.Term && p.Index < q.Index
}

// Implausible is beyond every term and index of a test: the trace is damaged there.
const Implausible = 1 << 40

// preVoteFlag matches what a request for a vote says beside Figure 2's fields if it may
// be for a trial vote.
var preVoteFlag = regexp.MustCompile(`(?i)prevote|:(true|false)\b`)

// IsExtension reports whether m is of an RPC that neither Figure 2 nor Figure 13 has. None
// of them changes a log.
func IsExtension(m *trace.Message) bool { return m.Type >= trace.PreVote }

// Readable reports whether what m says of itself can be taken at its word.
func Readable(m *trace.Message) bool {
	if m == nil || !m.Known || m.Type == trace.Other || IsExtension(m) {
		return false
	}
	if m.Term >= Implausible || m.Index >= Implausible || m.LogTerm >= Implausible || m.Commit >= Implausible || m.EntriesTerm >= Implausible || m.Entries < 0 {
		return false
	}
	// A trial vote follows other rules. It may be told by a field of its own.
	return m.Type != trace.RequestVote || m.Text == "" || !preVoteFlag.MatchString(m.Text)
}

// UnreadableChange reports whether a request may change a log in a way that cannot be read.
func UnreadableChange(m *trace.Message) bool {
	return IsRaft(m) && !Readable(m) && !IsExtension(m) && m.Type != trace.RequestVote
}

// LastCovered is how far the entries of an AppendEntries, or a snapshot, reach.
func LastCovered(m *trace.Message) uint64 {
	if m.Type == trace.InstallSnapshot {
		return m.Index
	}
	return LastCarried(m)
}

// LastCarried is how far a leader's request can extend a log. Some Rafts send the entries
// that follow a snapshot along with it.
func LastCarried(m *trace.Message) uint64 { return m.Index + uint64(m.Entries) }

// EmptyReply reports whether a handler left no answer at all: its server ended
// meanwhile.
func EmptyReply(m *trace.Message) bool { return m.Text == "" && m.Bytes == 0 }

// FromLeader reports whether m is a leader's request.
func FromLeader(m *trace.Message) bool {
	return Readable(m) && (m.Type == trace.AppendEntries || m.Type == trace.InstallSnapshot) && m.Term > 0
}

func IsRaft(m *trace.Message) bool {
	return m.Type != trace.Other || strings.HasPrefix(m.Method, "Raft.")
}

// LastEntry is the last entry that a request tells of.
func LastEntry(m *trace.Message) Position {
	if m.Type == trace.AppendEntries && m.Entries > 0 {
		return Position{m.EntriesTerm, LastCovered(m)}
	}
	return Position{m.LogTerm, m.Index}
}

// SameRequest compares all but the call's number.
func SameRequest(a, b *trace.Message) bool {
	one, other := *a, *b
	one.ID, other.ID = 0, 0
	return one == other
}

func Differ(a, b uint64) bool { return a != 0 && b != 0 && a != b }

type ServerTerm struct {
	Server int
	Term   uint64
}

// Owner is the server at which e happens: a request arrives at, and is answered
// by, the one that it was sent to.
func Owner(e *trace.Event) int {
	if e.Kind == trace.Handle || e.Kind == trace.Reply {
		return e.Peer
	}
	return e.Server
}

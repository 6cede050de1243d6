package decode

import (
	"regexp"
	"strings"

	"pontoon.dev/go-shim/trace"
)

func IsInternal(k trace.Kind) bool { return k >= trace.Timeout }

// IsStart reports whether a server's recording can begin with an event of this kind.
func IsStart(k trace.Kind) bool { return k == trace.Make || k == trace.Resume }

// Position is an entry's term and index.
type Position struct{ Term, Index uint64 }

// Less reports whether a log that ends at p is less up to date than one that ends at q (§5.4.1).
func (p Position) Less(q Position) bool {
	return p.Term < q.Term || p.Term == q.Term && p.Index < q.Index
}

// Implausible is above every term and index of a test. Such a value means that the trace is corrupt.
const Implausible = 1 << 40

// preVoteFlag matches an extra field that may mark a RequestVote as a pre-vote.
var preVoteFlag = regexp.MustCompile(`(?i)prevote|:(true|false)\b`)

// IsExtension reports whether m belongs to an RPC outside Figures 2 and 13. None of those changes a log.
func IsExtension(m *trace.Message) bool { return m.Type >= trace.PreVote }

// Readable reports whether m is a request of Figure 2 or 13 whose fields can be trusted.
func Readable(m *trace.Message) bool {
	if m == nil || !m.Known || m.Type == trace.Other || IsExtension(m) {
		return false
	}
	if max(m.Term, m.Index, m.LogTerm, m.Commit, m.EntriesTerm) >= Implausible || m.Entries < 0 {
		return false
	}
	// A pre-vote follows other rules.
	return m.Type != trace.RequestVote || m.Text == "" || !preVoteFlag.MatchString(m.Text)
}

// UnreadableChange reports whether a request may change a log in a way that cannot be read.
func UnreadableChange(m *trace.Message) bool {
	return IsRaft(m) && !Readable(m) && !IsExtension(m) && m.Type != trace.RequestVote
}

// LastCovered returns the last index of an AppendEntries' entries, or of a snapshot.
func LastCovered(m *trace.Message) uint64 {
	if m.Type == trace.InstallSnapshot {
		return m.Index
	}
	return LastCarried(m)
}

// LastCarried is like LastCovered, but includes entries that some Rafts send along with a snapshot.
func LastCarried(m *trace.Message) uint64 { return m.Index + uint64(m.Entries) }

// EmptyReply reports whether a handler filled in nothing, because its server was killed.
func EmptyReply(m *trace.Message) bool { return m.Text == "" && m.Bytes == 0 }

// FromLeader reports whether m is a leader's request.
func FromLeader(m *trace.Message) bool {
	return Readable(m) && (m.Type == trace.AppendEntries || m.Type == trace.InstallSnapshot) && m.Term > 0
}

func IsRaft(m *trace.Message) bool {
	return m.Type != trace.Other || strings.HasPrefix(m.Method, "Raft.")
}

// LastEntry returns the last entry that a request mentions.
func LastEntry(m *trace.Message) Position {
	if m.Type == trace.AppendEntries && m.Entries > 0 {
		return Position{m.EntriesTerm, LastCovered(m)}
	}
	return Position{m.LogTerm, m.Index}
}

// SameRequest compares everything but the call's ID.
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

// Owner returns the server at which e happens. For a Handle or a Reply that is the receiver.
func Owner(e *trace.Event) int {
	if e.Kind == trace.Handle || e.Kind == trace.Reply {
		return e.Peer
	}
	return e.Server
}

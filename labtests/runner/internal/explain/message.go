package explain

import (
	"regexp"

	"pontoon.dev/go-shim/trace"
)

// call is a request and what became of it. Indices are of its events in the
// trace, -1 for those that were not seen.
type call struct {
	from, to                         int
	sent, handled, replied, returned int
	fromLife, toLife                 int // toLife is the one that handled it; 0: it had ended
	request, reply                   *trace.Message
	arrived                          bool // the answer did
	ghost                            bool // what is left of a killed server has sent it, or nobody knows which life
	// What is left of a killed server has sent it for certain, or got the answer.
	sentLate, returnedLate bool
	overtaken              bool // a later request of a leader was handled before
	alone                  bool // as it was handled: no other request that may change the log was
	followed               bool // another such request began to be handled before this one's reply
	amidUnread             bool // a request that cannot be read was being handled when this one began
	// What the receiver was known to be when it began to handle the request.
	shown   uint64 // the highest term it had been seen in
	shownAt int
	tail    position
	changes int
}

// position is an entry's place and term.
type position struct{ term, index uint64 }

// less compares logs that end there (§5.4.1).
func (p position) less(q position) bool {
	return p.term < q.term || p.term == q.term && p.index < q.index
}

// absurd is beyond every term and index of a test: the trace is damaged there.
const absurd = 1 << 40

// trial matches what a request for a vote says beside Figure 2's fields if it may
// be for a trial vote.
var trial = regexp.MustCompile(`(?i)prevote|:(true|false)\b`)

// extension reports whether m is of an RPC that neither Figure 2 nor Figure 13 has. None
// of them changes a log.
func extension(m *trace.Message) bool { return m.Type >= trace.PreVote }

// plain reports whether what m says of itself can be taken at its word.
func plain(m *trace.Message) bool {
	if m == nil || !m.Known || m.Type == trace.Other || extension(m) {
		return false
	}
	if m.Term >= absurd || m.Index >= absurd || m.LogTerm >= absurd || m.Commit >= absurd || m.EntriesTerm >= absurd || m.Entries < 0 {
		return false
	}
	// A trial vote follows other rules. It may be told by a field of its own.
	return m.Type != trace.RequestVote || m.Text == "" || !trial.MatchString(m.Text)
}

// unreadChange reports whether a request may change a log in a way that cannot be read.
func unreadChange(m *trace.Message) bool {
	return isRaft(m) && !plain(m) && !extension(m) && m.Type != trace.RequestVote
}

// covered is how far the entries of an AppendEntries, or a snapshot, reach.
func covered(m *trace.Message) uint64 {
	if m.Type == trace.InstallSnapshot {
		return m.Index
	}
	return reaches(m)
}

// reaches is how far a leader's request can extend a log. Some Rafts send the entries
// that follow a snapshot along with it.
func reaches(m *trace.Message) uint64 { return m.Index + uint64(m.Entries) }

// verified reports whether a yes means that the receiver has looked into its log.
func (c *cluster) verified(k *call) bool { return k.request.Entries > 0 || c.looks || c.tells[k.to] }

// answered reports whether both sides of a call can be read.
func (k *call) answered() bool {
	return plain(k.request) && k.reply != nil && k.reply.Known && k.reply.Term < absurd
}

// firm reports whether the one that answered was alive all the time. What a
// server says while it is being killed may arrive, too.
func (k *call) firm() bool { return k.toLife > 0 }

// granted reports whether the call brought a vote.
func (k *call) granted() bool {
	return k.answered() && k.request.Type == trace.RequestVote && k.reply.OK
}

// acknowledged is up to where the call says that the receiver's log agrees with
// the sender's, 0 if it does not say.
func (k *call) acknowledged() uint64 {
	if !k.answered() {
		return 0
	}
	switch k.request.Type {
	case trace.AppendEntries:
		if k.reply.OK {
			return max(covered(k.request), k.reply.Index)
		}
	case trace.InstallSnapshot:
		if k.reply.Term <= k.request.Term {
			return reaches(k.request)
		}
	}
	return 0
}

// commits is up to where the receiver may have committed because of the call.
func (k *call) commits() uint64 {
	switch {
	case k.request.Type == trace.InstallSnapshot:
		return k.request.Index
	case k.answered() && !k.reply.OK:
		return 0
	}
	return k.request.Commit
}

// silent reports whether a handler left no answer at all: its server ended
// meanwhile.
func silent(m *trace.Message) bool { return m.Text == "" && m.Bytes == 0 }

// fromLeader reports whether m is a leader's request.
func fromLeader(m *trace.Message) bool {
	return plain(m) && (m.Type == trace.AppendEntries || m.Type == trace.InstallSnapshot) && m.Term > 0
}

package decode

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
)

// Indexes says how each field of a Raft's messages counts log entries. Figure 2 and the labs count
// from 1. Many Rafts count from 0 in some or all fields, and others send -1 for an empty log.
type Indexes struct {
	prev, lastLog, commit, snapshot uint64 // what to add to each field: 0 or 1
	exclusive                       bool   // leaderCommit is the first index that is not committed
	lastLogAssumed                  bool   // no message shows that lastLogIndex counts from 0
	Misfit                          string // a field that fits no convention; indexes are then not read
}

// Note returns a sentence for findings whose indexes differ from those in the messages, or "".
func (i Indexes) Note() string {
	if i.lastLogAssumed {
		return i.WithoutLastLog().Note() + " (labrun assumes that lastLogIndex counts from 0; the messages leave that open.)"
	}
	var fields []string
	for at, add := range []uint64{i.prev, i.lastLog, i.commit, i.snapshot} {
		if add > 0 {
			fields = append(fields, []string{"prevLogIndex", "lastLogIndex", "leaderCommit", "lastIncludedIndex"}[at])
		}
	}
	switch {
	case len(fields) > 0:
		return " (This Raft counts " + strings.Join(fields, ", ") + " from 0. Other indexes here count from 1.)"
	case i.exclusive:
		return " (This Raft's leaderCommit is 1 for an empty log; it is read as the first index that is not committed.)"
	}
	return ""
}

// WithoutLastLog returns the conventions of all fields but lastLogIndex.
func (i Indexes) WithoutLastLog() Indexes {
	i.lastLog, i.lastLogAssumed = 0, false
	return i
}

// Plain reports whether all fields count from 1, so that they can be compared with recorded variables.
func (i Indexes) Plain() bool { return i == Indexes{} }

// Commit returns this Raft's own value of commitIndex when it has committed an index.
func (i Indexes) Commit(index uint64) uint64 {
	if i.exclusive {
		return index + 1
	}
	return index - min(index, i.commit)
}

// usage is what the values of one index field show.
type usage struct {
	highest        map[uint64]uint64 // by term: the highest index that it gives an entry of that term
	negative, zero bool              // it was negative; it gave an entry the index 0
}

func (u *usage) add(m *trace.Message) {
	for _, entry := range []Position{{m.LogTerm, m.Index}, LastEntry(m)} {
		if int64(entry.Index) >= 0 && int64(entry.Term) > 0 {
			u.highest[entry.Term] = max(u.highest[entry.Term], entry.Index)
		}
	}
	u.negative, u.zero = u.negative || int64(m.Index) < 0, u.zero || m.Index == 0 && int64(m.LogTerm) > 0
}

// compare counts the terms in which the field stays one below the last index that Start returned, and
// the terms in which it reaches that index.
func (u *usage) compare(started map[uint64]uint64) (from0, from1 int) {
	for term, last := range started {
		if sent, known := u.highest[term]; known && sent >= last {
			from1++
		} else if known && sent+1 == last {
			from0++
		}
	}
	return from0, from1
}

// indexEvidence is what a test's messages and calls show about its indexes.
type indexEvidence struct {
	prev, lastLog   usage
	started         map[uint64]uint64 // by term: the highest index that Start returned
	highest, commit uint64            // the highest index that Start returned, and the highest leaderCommit
	followed        uint64            // the highest index that a server applied which had never led
	installed       []uint64          // the indexes of the snapshots that were sent
	saved           map[uint64]bool   // the indexes of the snapshots that services took
	negativeCommit  bool
	commitAhead     bool // leaderCommit was 1 before any entry existed
	relative        bool // an entry had index 0 after its server's log was compacted
}

func collectIndexEvidence(events []trace.Event) *indexEvidence {
	s := &indexEvidence{started: map[uint64]uint64{}, prev: usage{highest: map[uint64]uint64{}}, lastLog: usage{highest: map[uint64]uint64{}}}
	s.saved = map[uint64]bool{}
	compacted := map[int]time.Duration{} // when each server first had a snapshot
	installs := map[uint64]uint64{}      // the terms of InstallSnapshot calls, by ID
	led := map[int]bool{}
	for i := range events {
		e := &events[i]
		switch m := e.Message; {
		case e.Kind == trace.Propose && e.Flag && int64(e.Index) > 0:
			s.started[e.Term], s.highest, led[e.Server] = max(s.started[e.Term], e.Index), max(s.highest, e.Index), true
		case e.Kind == trace.Receive && !led[e.Server]:
			s.followed = max(s.followed, e.Index)
		case e.Kind == trace.Enter && e.Text == "Snapshot":
			compacted[e.Server], s.saved[e.Index] = cmp.Or(compacted[e.Server], e.At), true
		case e.Kind == trace.Reply && m != nil && installs[m.ID] > 0 && m.Term <= installs[m.ID]:
			compacted[e.Peer] = cmp.Or(compacted[e.Peer], e.At)
		case e.Kind != trace.Send || m == nil || !m.Known:
		case m.Type == trace.InstallSnapshot:
			installs[m.ID], s.installed = m.Term, append(s.installed, m.Index)
		case m.Type == trace.AppendEntries, m.Type == trace.RequestVote:
			// A request may be prepared before a snapshot and sent a moment after it.
			at, has := compacted[e.Server]
			s.relative = s.relative || m.Index == 0 && int64(m.LogTerm) > 0 && has && e.At-at >= time.Millisecond
			if m.Type == trace.RequestVote {
				s.lastLog.add(m)
				continue
			}
			s.commitAhead = s.commitAhead || m.Commit == 1 && m.Index == 0 && m.Entries == 0 && s.commit == 0 && s.highest == 0 && len(s.prev.highest) == 0
			s.negativeCommit, s.commit = s.negativeCommit || int64(m.Commit) < 0, uint64(max(int64(s.commit), int64(m.Commit)))
			s.prev.add(m)
		}
	}
	return s
}

// IndexesOf learns how each field counts, by comparing it with Start and applyCh, which count from 1.
func IndexesOf(events []trace.Event) (i Indexes) {
	s := collectIndexEvidence(events)
	from0, from1 := s.prev.compare(s.started)
	reachesStart := s.commit >= s.highest // a leaderCommit that counts from 0 never does
	ownEntry := false
	switch {
	case s.relative:
		return Indexes{Misfit: "prevLogIndex or lastLogIndex"}
	case !s.prev.negative && !s.prev.zero && !s.negativeCommit:
		i.exclusive = s.commitAhead
	case from0 > 0 && from1 == 0:
		i.prev = 1
	case !s.prev.zero && (from1 > 1 || from1 == 1 && from0 == 0 || len(s.prev.highest) == 0): // only an empty log is -1
	case s.prev.zero && s.prev.negative && s.negativeCommit && len(s.installed) == 0:
		// Start counts from 0 too, and returns 1 first because the Raft puts an entry of its own at 0.
		i.prev, ownEntry = 1, true
	default:
		return Indexes{Misfit: "prevLogIndex"}
	}
	switch {
	case ownEntry, s.negativeCommit && !reachesStart && (i.prev == 1 || s.followed == s.commit+1):
		i.commit = 1
	case !reachesStart && (i.prev == 1 || s.negativeCommit), i.prev == 1 && s.negativeCommit:
		return Indexes{Misfit: "leaderCommit"}
	}
	switch {
	case ownEntry, s.lastLog.zero:
		i.lastLog = 1
	case s.lastLogMayCountFrom0(i.prev == 1): // raising it cannot make a vote look wrong
		i.lastLog, i.lastLogAssumed = 1, true
	}
	switch from1 := s.allSaved(0); {
	case s.allSaved(1) && (i.prev == 1 || !from1):
		i.snapshot = min(1, uint64(len(s.installed)))
	case i.prev == 1 && !from1:
		return Indexes{Misfit: "lastIncludedIndex"}
	}
	return i
}

// lastLogMayCountFrom0 is false if every candidate's log was empty, because -1 may only mark an empty log.
func (s *indexEvidence) lastLogMayCountFrom0(prevDoes bool) bool {
	if _, from1 := s.lastLog.compare(s.started); from1 > 0 || len(s.lastLog.highest) == 0 {
		return false
	}
	return prevDoes || (s.lastLog.negative && !s.prev.negative)
}

// allSaved reports whether a service took each snapshot that was sent, after add is added to its index.
func (s *indexEvidence) allSaved(add uint64) bool {
	return !slices.ContainsFunc(s.installed, func(index uint64) bool { return !s.saved[index+add] })
}

// Normalize returns events whose indexes count from 1 and are not negative. A Start that returned no index
// counts as rejected.
func (i Indexes) Normalize(events []trace.Event) []trace.Event {
	clean := events // a copy, once there is something to change
	for at := range events {
		e := i.message(&events[at]).Natural()
		if e.Kind == trace.Propose && e.Flag && e.Index == 0 {
			unwritten := *e
			unwritten.Flag, e = false, &unwritten
		}
		if e != &events[at] {
			if &clean[0] == &events[0] {
				clean = slices.Clone(events)
			}
			clean[at] = *e
		}
	}
	return clean
}

func (i Indexes) message(e *trace.Event) *trace.Event {
	if e.Message == nil || i == (Indexes{}) || e.Kind != trace.Send && e.Kind != trace.Reply {
		return e
	}
	changed, m := *e, *e.Message
	changed.Message = &m
	switch empty := m.Index == 0 && int64(m.LogTerm) <= 0; {
	case i.Misfit != "":
		m.Known = false
	case e.Kind == trace.Reply || !m.Known:
		m.Index *= 1 - i.prev // how far a follower's log matches; the request shows that too
	case m.Type == trace.InstallSnapshot:
		m.Index += i.snapshot
	case m.Type == trace.RequestVote && !empty:
		m.Index += i.lastLog
	case i.exclusive:
		m.Commit -= min(m.Commit, 1)
	case !empty: // a heartbeat may have no index at all
		m.Index, m.Commit = m.Index+i.prev, m.Commit+i.commit
	}
	return &changed
}

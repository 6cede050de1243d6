package decode

import (
	"slices"
	"time"

	"pontoon.dev/go-shim/trace"
)

// Indexes tells how a Raft's messages count the entries of its log. Figure 2 and
// the labs count from 1. Many Rafts count from 0 in their messages, and add 1 in
// Start and ApplyMsg. Others say -1 where the log is empty, and count from 1.
type Indexes struct {
	// What to add to the indexes of entries, of leaderCommit and of snapshots: 0 or 1.
	Entries, commit, snapshot uint64
	Exclusive                 bool // leaderCommit is the first index that is not committed
	Unknown                   bool // none of that fits: messages are not read
}

// indexEvidence is what a run's messages and calls tell of its indexes.
type indexEvidence struct {
	started                  map[uint64]uint64 // by term: the highest index that Start returned
	sent                     map[uint64]uint64 // by term: the highest index that a message gives an entry of that term
	highest                  uint64            // that Start returned
	commit                   uint64            // the highest leaderCommit
	installed                []uint64          // where the snapshots end that are sent,
	saved                    []uint64          // and those that services took
	negative, negativeCommit bool              // an index is negative, or a leaderCommit
	entryAtZero              bool              // an entry has index 0
	commitAhead              bool              // leaderCommit was 1 before any entry existed
	relative                 bool              // and it was sent after a snapshot, which must have had that entry
}

func collectIndexEvidence(events []trace.Event) *indexEvidence {
	s := &indexEvidence{started: map[uint64]uint64{}, sent: map[uint64]uint64{}}
	compacted := map[int]time.Duration{} // when each server first had a snapshot
	compact := func(server int, at time.Duration) {
		if _, before := compacted[server]; !before {
			compacted[server] = at
		}
	}
	installs := map[uint64]uint64{} // the terms of InstallSnapshot calls, by ID
	for i := range events {
		e := &events[i]
		switch m := e.Message; {
		case e.Kind == trace.Propose && e.Flag && int64(e.Index) > 0:
			s.started[e.Term] = max(s.started[e.Term], e.Index)
			s.highest = max(s.highest, e.Index)
		case e.Kind == trace.Enter && e.Text == "Snapshot":
			compact(e.Server, e.At)
			s.saved = append(s.saved, e.Index)
		case e.Kind == trace.Reply && m != nil && installs[m.ID] > 0 && m.Term <= installs[m.ID]:
			compact(e.Peer, e.At)
		case e.Kind != trace.Send || m == nil || !m.Known:
		case m.Type == trace.InstallSnapshot:
			installs[m.ID] = m.Term
			s.installed = append(s.installed, m.Index)
		case m.Type == trace.AppendEntries, m.Type == trace.RequestVote:
			// A request may be prepared before a snapshot and sent a moment after it.
			at, has := compacted[e.Server]
			s.request(m, has && e.At-at >= time.Millisecond)
		}
	}
	return s
}

func (s *indexEvidence) request(m *trace.Message, compacted bool) {
	entry := func(index, term uint64) {
		if int64(index) >= 0 && int64(term) > 0 {
			s.sent[term] = max(s.sent[term], index)
		}
	}
	entry(m.Index, m.LogTerm)
	if m.Entries > 0 {
		entry(LastCovered(m), m.EntriesTerm)
	}
	if m.Type == trace.AppendEntries && m.Commit == 1 && m.Index == 0 && m.Entries == 0 && s.commit == 0 && s.highest == 0 && len(s.sent) == 0 {
		s.commitAhead = true
	}
	s.negative = s.negative || int64(m.Index) < 0
	if m.Index == 0 && int64(m.LogTerm) > 0 {
		s.entryAtZero, s.relative = true, s.relative || compacted
	}
	if s.negativeCommit = s.negativeCommit || int64(m.Commit) < 0; int64(m.Commit) > 0 {
		s.commit = max(s.commit, m.Commit)
	}
}

// IndexesOf finds out how messages count. Start tells, which counts from 1: the
// last entry of a term has its index there, or one less.
func IndexesOf(events []trace.Event) Indexes {
	s := collectIndexEvidence(events)
	if !s.negative && !s.entryAtZero && !s.negativeCommit {
		return Indexes{Exclusive: s.commitAhead}
	}
	from0, from1 := 0, 0
	for term, last := range s.started {
		switch sent, any := s.sent[term]; {
		case any && sent >= last:
			from1++
		case any && sent+1 == last:
			from0++
		}
	}
	fromStart := s.commit >= s.highest // a commit index that counts from 0 never gets there
	switch {
	case s.relative:
		return Indexes{Unknown: true}
	case from0 > 0 && from1 == 0 && s.negativeCommit != fromStart:
		i := Indexes{Entries: 1, snapshot: 1}
		if s.negativeCommit {
			i.commit = 1
		}
		// Snapshots may end at the index that the service gave.
		if !s.allSaved(1) {
			i.snapshot, i.Unknown = 0, !s.allSaved(0)
		}
		return i
	case !s.entryAtZero && (!s.negativeCommit || fromStart) && (from1 > 1 || from1 == 1 && from0 == 0 || len(s.sent) == 0):
		return Indexes{}
	case s.entryAtZero && s.negative && s.negativeCommit && len(s.installed) == 0:
		// The messages alone show that they count from 0. Start does too, and usually
		// returns 1 first because the Raft puts an entry of its own at 0.
		return Indexes{Entries: 1, commit: 1}
	}
	return Indexes{Unknown: true}
}

// allSaved reports whether services took the snapshots that are sent, if their
// indexes have to be raised by add.
func (s *indexEvidence) allSaved(add uint64) bool {
	return !slices.ContainsFunc(s.installed, func(index uint64) bool { return !slices.Contains(s.saved, index+add) })
}

// Normalize returns events whose indexes count from 1, and which have neither
// negative numbers nor commands that Start took and gave no index.
func (i Indexes) Normalize(events []trace.Event) []trace.Event {
	var clean []trace.Event // a copy, once there is something to change
	for at := range events {
		e := i.message(&events[at]).Natural()
		if e.Kind == trace.Propose && e.Flag && e.Index == 0 {
			unwritten := *e
			unwritten.Flag, e = false, &unwritten
		}
		if e == &events[at] {
			continue
		}
		if clean == nil {
			clean = slices.Clone(events)
		}
		clean[at] = *e
	}
	if clean == nil {
		return events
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
	case i.Unknown:
		m.Known = false
	case i.Exclusive:
		m.Commit -= min(m.Commit, 1)
	case e.Kind == trace.Reply || !m.Known:
		m.Index = 0 // where a follower's log agrees: the request tells that, too
	case m.Type == trace.InstallSnapshot:
		m.Index += i.snapshot
	case !empty: // a heartbeat may have no index at all
		m.Index += i.Entries
		m.Commit += i.commit
	}
	return &changed
}

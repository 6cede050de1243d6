package model

import (
	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// restore handles the Make of a self-reporting server.
func (s *Server) restore(e Step) {
	memory := s.Log
	s.Log, s.members = s.Disk.log, membership{}
	if e.Last > s.Log.Last() { // the recording begins later than the log
		s.Log.compact(e.Last, 0)
	}
	switch {
	case e.Index < s.Log.Last():
		s.Log.truncate(e.Index + 1)
	case e.Index > s.Log.Last() && e.Index-s.Log.Last() < MaxEntries:
		// These entries were persisted just before the crash, too late to be recorded.
		if memory.Term(e.Index) == e.LogTerm {
			s.Log.copyFrom(&memory, min(s.Disk.Dirty, s.Log.Last()+1), e.Index)
		}
		s.Log.extend(e.Index, 0)
	}
	if s.Log.Term(e.Index) != e.LogTerm {
		s.Log.forget(e.Last + 1)
		if e.Index == s.Log.Last() {
			s.Log.put(e.Index, e.Index, e.LogTerm)
		}
	}
	if e.Last > s.Log.Base {
		s.Log.compact(e.Last, s.Log.Term(e.Last))
	}
	s.Term, s.Role, s.RoleAt = e.Term, e.Role, e.Pos
	s.VotedAt, s.PersistedAt, s.Latest, s.Installing = -1, -1, e, 0
	kept := s.Durable
	s.Durable = durableState{Term: e.Term, Last: e.Index, At: e.Pos}
	s.Commit, s.Applied = e.Last, e.Last
	s.Disk = disk{Term: e.Term, log: s.Log, Dirty: s.Log.Last() + 1}
	if kept.voted && kept.Term == e.Term {
		s.Disk.Vote, s.Disk.Voted, s.Disk.VoteAt, s.Disk.Kept = kept.vote, true, kept.voteAt, true
		s.Durable.vote, s.Durable.voted, s.Durable.voteAt = kept.vote, true, kept.voteAt
	}
	// A restart may lose a term that no other server saw.
	s.SeenTerm, s.SeenTermAt = e.Term, e.Pos
}

// Restored reports whether e is the Commit that a server restores from storage. It has no LogTerm.
func (s *Server) Restored(e Step) bool {
	return e.Kind == trace.Commit && e.LogTerm == 0 && s.Latest.Event != nil && decode.IsStart(s.Latest.Kind)
}

// updateInternal applies an internal event of a running server.
func (c *Cluster) updateInternal(s *Server, e Step) {
	if s.Restored(e) {
		c.HighestSnapshot = max(c.HighestSnapshot, e.Index)
	}
	s.Latest = e
	switch e.Kind {
	case trace.RoleChange:
		s.Term, s.Role, s.RoleAt = e.Term, e.Role, e.Pos
		s.observeTerm(e.Term, e.Pos)
		if e.Role == trace.Leader {
			if r := c.leadershipOf(e.Term, s, e.Pos); r != nil && !r.LogKnown {
				r.Log, r.LogKnown = s.Log, true
			}
		}
	case trace.Member:
		s.members.update(e)
	case trace.Vote:
		s.observeTerm(e.Term, e.Pos)
		if e.Term > s.VotedIn || e.Term == s.VotedIn && e.Peer != s.VotedTo {
			s.VotedIn, s.VotedAt, s.VotedTo = e.Term, e.Pos, e.Peer
		}
	case trace.Append:
		s.Log.put(e.Index, e.Last, e.LogTerm)
		s.Disk.Dirty = min(s.Disk.Dirty, e.Index)
		if r := c.Leaders[s.Term]; r != nil && r.LogKnown && r.Leader == s.ID && e.Peer == s.ID {
			r.Log.put(e.Index, e.Last, e.LogTerm)
		}
	case trace.Truncate:
		s.Log.truncate(e.Index)
		s.Durable.Last = min(s.Durable.Last, e.Index-min(e.Index, 1))
		s.Disk.Dirty = min(s.Disk.Dirty, e.Index)
	case trace.Persist:
		s.Disk.persist(s, e)
		s.PersistedAt = e.Pos
		c.markDurable(s, e.Pos)
	case trace.Commit:
		c.recordCommit(s, e)
		s.Commit = max(s.Commit, e.Index)
	case trace.Apply:
		s.Applied = max(s.Applied, e.Index)
	case trace.Snapshot:
		s.Log.compact(e.Index, e.LogTerm)
	case trace.Install:
		c.HighestSnapshot = max(c.HighestSnapshot, e.Index)
		s.install(e)
	}
}

// install compacts the log up to a snapshot. Later entries stay, unless a Truncate came before.
func (s *Server) install(e Step) {
	if e.Index > s.Log.Base {
		s.Log.compact(e.Index, e.LogTerm)
		s.Disk.Dirty = min(s.Disk.Dirty, e.Index+1)
	}
	s.Commit, s.Installing = max(s.Commit, e.Index), max(s.Installing, e.Index)
}

// persist applies a Persist event. Entries that were overwritten during the write become unknown.
func (d *disk) persist(s *Server, e Step) {
	if !d.Kept || e.Term > d.Term || e.Peer != d.Vote {
		d.Vote, d.VoteAt, d.Kept = e.Peer, e.Pos, false
	}
	d.Term, d.Voted = max(d.Term, e.Term), true
	if e.Index > s.Log.Last() || s.Log.Term(e.Index) != e.LogTerm && e.Index >= s.Log.Base {
		d.log.forget(d.Dirty)
		return
	}
	d.log.copyFrom(&s.Log, d.Dirty, e.Index)
	d.Dirty = max(d.Dirty, e.Index+1)
}

// Has reports whether the entry at index, of term, is durable, as far as known.
func (d *disk) Has(index, term uint64) bool {
	if index <= d.log.Base {
		return true
	}
	found := d.log.Term(index)
	return index <= d.log.Last() && (found == 0 || found == term)
}

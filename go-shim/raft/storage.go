package raft

import "pontoon.dev/go-shim/internal/core"

// Storage keeps what a server must find again after a crash. Package storage has one on disk
// and one in memory.
//
// Neither method writes to what it is given, or keeps it, after it has returned. The
// node calls one of them at a time, and holds no lock meanwhile. It does not recover from a panic
// in either: Save runs on the node's goroutines, so a panic there ends the process.
type Storage interface {
	// Load returns the result of all Saves so far: the zero Stored if there was none.
	// New calls it once.
	Load() (Stored, error)

	// Save makes a change durable before it returns. After a crash at any moment, Load
	// finds every Save that has returned nil. Of the Save that was under way it finds
	// the whole change or nothing: a term without its vote can vote twice, and a new
	// snapshot without its part of the log leaves a gap.
	//
	// Save does, in this order:
	//   1. Replace the term and the vote.
	//   2. If Snapshot.Index is not 0, replace the snapshot, and remove all entries up to
	//      that index.
	//   3. If EntriesFrom is not 0, remove all entries from that index on, and append
	//      Entries. There may be none to append.
	//
	// An error ends the node. The node does not try again, for after a failed write
	// nobody knows what a crash would leave.
	Save(change *Change) error
}

// Stored is all that a Storage holds.
type Stored struct {
	// Term is the latest term that the server has seen. If HasVote is set, VotedFor got
	// this server's vote in that term.
	Term     uint64
	HasVote  bool
	VotedFor uint64
	// Snapshot is the latest snapshot. Its Index is 0 if there is none.
	Snapshot StoredSnapshot
	// Entries are the log after the snapshot. The first has Snapshot.Index + 1.
	Entries []LogEntry
	// CommitIndex is that of the last Change, or 0 if the Storage does not keep it. With
	// it, entries up to there are applied immediately. It is optional, because the node also
	// stores with its identity which membership changes are committed.
	CommitIndex uint64

	// WholeState and WholeSnapshot are what the last Change had there. A Storage that
	// keeps these two returns nothing else.
	WholeState, WholeSnapshot []byte
}

// Change is what a Save makes durable.
type Change struct {
	// Term, HasVote and VotedFor are as in Stored, and always set.
	Term     uint64
	HasVote  bool
	VotedFor uint64
	// Snapshot is a new snapshot. Its Index is 0 if the stored one stays.
	Snapshot StoredSnapshot
	// EntriesFrom is where the log changes, and the index of the first of Entries. It
	// is 0 if the log stays as it is.
	EntriesFrom uint64
	Entries     []LogEntry
	// CommitIndex is an index that is known to be committed.
	CommitIndex uint64

	// WholeState is everything that Load must return, but for the snapshot's data, as
	// one byte string. WholeSnapshot is that data. Both are empty without
	// Config.WholeState, and with it there are no Entries.
	WholeState, WholeSnapshot []byte
}

// StoredSnapshot is the service's state after all entries up to Index, and who belonged
// to the cluster then. Index is 0 if there is none.
type StoredSnapshot struct {
	Index, Term   uint64
	Data, Members []byte
}

// LogEntry is an entry of the log.
type LogEntry struct {
	Index, Term uint64
	// Noop tells that the entry has no command, and Change that Data is no command but a
	// change of the members. The node also stores its identity in entries with Change set,
	// so a Storage must return every entry exactly as it was saved.
	Noop, Change bool
	Data         []byte
}

// core translates for package core.
func (s *Stored) core() *core.Stored {
	stored := &core.Stored{
		Term: s.Term, HasVote: s.HasVote, VotedFor: s.VotedFor, Snapshot: core.Snapshot(s.Snapshot),
		WholeState: s.WholeState, WholeSnapshot: s.WholeSnapshot, CommitIndex: s.CommitIndex,
	}
	if len(s.Entries) > 0 {
		stored.EntriesFrom = s.Snapshot.Index + 1
	}
	for _, entry := range s.Entries {
		stored.Entries = append(stored.Entries, core.Entry(entry))
	}
	return stored
}

// set makes c what a batch tells storage. It reuses the memory of c's entries.
func (c *Change) set(from *core.Stored) *Change {
	c.Term, c.HasVote, c.VotedFor = from.Term, from.HasVote, from.VotedFor
	c.Snapshot = StoredSnapshot(from.Snapshot)
	c.EntriesFrom, c.Entries = from.EntriesFrom, c.Entries[:0]
	for i := range from.Entries {
		c.Entries = append(c.Entries, LogEntry(from.Entries[i]))
	}
	c.CommitIndex = from.CommitIndex
	c.WholeState, c.WholeSnapshot = from.WholeState, from.WholeSnapshot
	return c
}

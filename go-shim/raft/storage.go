package raft

import (
	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/storageinfo"
)

// Storage holds a server's persistent state, which must survive a crash. Package storage has an
// implementation on disk and one in memory.
//
// A method must not modify or retain its argument after it has returned. The node makes one call at
// a time, and holds no lock during it. The node does not recover from a panic in either method.
// Save runs on the node's goroutines or in the caller of Node.Handle. If that caller recovers, the node has stopped.
//
// A Storage on disk may also have the method below, as storage.Group does. The node calls it once per
// election timeout, even during Save. It rejects commands and entries while the method fails.
//
//	func (s *MyStorage) CheckFiles() error // fails if the files were deleted or truncated
type Storage interface {
	// Load returns the state that all calls of Save so far have produced, including the calls before
	// a restart. It returns the zero Stored if nothing was ever saved. raft.New calls it, except on
	// a storage.Group, from which the node reads entries as it needs them.
	Load() (Stored, error)

	// Save makes a change durable before it returns. After a crash at any moment, Load must return
	// every change whose Save returned nil. A Save must be atomic: a crash keeps the whole change
	// or none of it. For example, a server that kept a new term but lost its vote could vote twice
	// in that term.
	//
	// Save does, in this order:
	//   1. Replace the term and the vote.
	//   2. If Snapshot.Index is not 0, replace the snapshot, and remove all entries up to
	//      that index.
	//   3. If EntriesFrom is not 0, remove all entries from that index on, and append
	//      Entries. There may be none to append.
	//
	// An error stops the node. The node does not retry, because after a failed write it is unknown
	// what is durable. The exception is the error of a wrapped storage.Group that has written nothing,
	// because its files are missing, if it is returned as it is or with %w. A wrapper that has saved
	// the change to another Group meanwhile must skip that one, or pass the same bytes again.
	Save(change *Change) error
}

// Stored is the whole content of a Storage.
type Stored struct {
	// Term is the latest term that the server has seen. If the HasVote field is true, the server has
	// voted in that term, for the server whose ID is in the VotedFor field.
	Term     uint64
	HasVote  bool
	VotedFor uint64
	// Snapshot is the latest snapshot. Its Index is 0 if there is none.
	Snapshot StoredSnapshot
	// Entries are the log after the snapshot. The first has the index Snapshot.Index + 1.
	Entries []LogEntry
	// CommitIndex is the value of Change.CommitIndex in the last Save. It lets a restarted node
	// apply the entries up to that index immediately, without waiting for a leader. Storing it is
	// optional: a Storage can safely return 0.
	CommitIndex uint64

	// WholeState and WholeSnapshot are for a Storage that cannot append, and so gets the entire
	// state in every Save (see Config.WholeState). Its Load returns the two byte strings from the
	// last Change here, and leaves all other fields zero. Any other Storage leaves these two fields
	// empty.
	WholeState, WholeSnapshot []byte
}

// Change is the update that one Save makes durable.
//
// A Storage that wraps a storage.Group should pass on the Change, or a copy made by assignment. An
// unexported field lets the Group tell two nodes apart, and wait for missing files.
type Change struct {
	// Term is the server's current term. If the HasVote field is true, the server has voted in that
	// term, for the server in the VotedFor field. Every Change sets all three fields, even if they
	// are unchanged.
	Term     uint64
	HasVote  bool
	VotedFor uint64
	// Snapshot is a new snapshot. Its Index is 0 if the stored snapshot is unchanged.
	Snapshot StoredSnapshot
	// EntriesFrom is the index at which the log changes: Save removes all stored entries from this
	// index on, and then appends the Entries field. It is 0 if the log is unchanged.
	EntriesFrom uint64
	Entries     []LogEntry
	// CommitIndex is a log index that is known to be committed. A Storage may keep it and return it
	// in Stored.CommitIndex, so that a restarted node can apply entries without waiting for a
	// leader. It decreases only from 1 to 0, when a server discards the entry that Bootstrap wrote.
	CommitIndex uint64

	// WholeState and WholeSnapshot are for a Storage that cannot append, and are empty unless the
	// option Config.WholeState is set. With that option, every Change carries the entire persistent
	// state in these two fields, and the Entries field is empty. WholeSnapshot is the snapshot's
	// data, and WholeState encodes everything else.
	WholeState, WholeSnapshot []byte

	origin
}

type origin = storageinfo.Origin

// StoredSnapshot is a snapshot as a Storage holds it. It covers the log up to Index, which is 0 if
// there is no snapshot. The Data field encodes the state machine's state, and the Members field
// encodes the membership at that index. A Storage treats both as opaque bytes.
type StoredSnapshot struct {
	Index, Term   uint64
	Data, Members []byte
}

// LogEntry is an entry of the log.
type LogEntry struct {
	Index, Term uint64
	// Noop and Change mark entries that hold no command. The Noop field is true for a no-op entry.
	// The Change field is true if Data holds a membership change or other metadata, such as the
	// cluster's ID. A Storage must return both flags, like the rest of the entry, exactly as they
	// were saved.
	Noop, Change bool
	Data         []byte
}

// storedOf is the reverse of Stored.core, for a storage without WholeState.
func storedOf(from *core.Stored) Stored {
	stored := Stored{
		Term: from.Term, HasVote: from.HasVote, VotedFor: from.VotedFor,
		Snapshot: StoredSnapshot(from.Snapshot), CommitIndex: from.CommitIndex,
	}
	for _, entry := range from.Entries {
		stored.Entries = append(stored.Entries, LogEntry(entry))
	}
	return stored
}

// lastIndex returns the index of the last stored entry, or else the snapshot's.
func (s *Stored) lastIndex() uint64 {
	if len(s.Entries) == 0 {
		return s.Snapshot.Index
	}
	return s.Entries[len(s.Entries)-1].Index
}

// core translates for package core.
func (s *Stored) core() *core.Stored {
	stored := &core.Stored{
		Term: s.Term, HasVote: s.HasVote, VotedFor: s.VotedFor, Snapshot: core.Snapshot(s.Snapshot),
		WholeState: s.WholeState, WholeSnapshot: s.WholeSnapshot, CommitIndex: s.CommitIndex,
	}
	if len(s.Entries) > 0 {
		stored.EntriesFrom = s.Snapshot.Index + 1
		stored.Entries = make([]core.Entry, 0, len(s.Entries))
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

package raft

import "io"

// FSM is the service's state machine. The node calls it from one goroutine, one call at a time,
// holding no lock, and keeps replicating while it works.
//
// An FSM may call these methods of its node: Done, Err, Health, Identity, Members, OpenSnapshot,
// Snapshot, Start, State, Stats, Stop, Subscribe, TransferLeadership.
//
// It must not call any other, or wait for a goroutine that does. Propose, Read, WaitApplied, TakeSnapshot,
// Shutdown and the membership changes wait for the FSM, so they would block it until their
// context is done, and Close would block it forever. Health reports that as ErrApplyStalled.
//
// The node does not recover a panic of the FSM: the process exits with that panic.
type FSM interface {
	// Apply applies a committed entry. Indexes ascend, and a node applies each once. After a restart
	// they begin after the last snapshot, or after the index of a DurableFSM. All servers apply the
	// same entries in the same order, so Apply must depend only on the state and the entry. The
	// result goes to the Propose that waits for the entry on this server, if there is one.
	Apply(entry Entry) any
	// Restore replaces the whole state with a snapshot. The node calls it at startup, and when this
	// server is so far behind that the leader no longer has the entries that it needs. An error
	// stops the node.
	Restore(snapshot Snapshot) error
}

// BatchFSM is an FSM that applies several entries at a time, for instance in one transaction, and
// that can fail. The node calls ApplyBatch instead of Apply.
type BatchFSM interface {
	FSM
	// ApplyBatch applies one or more entries, about 1 MiB at most unless a single one is larger.
	// Their indexes ascend and may have gaps. Servers divide the log into different batches, so the
	// outcome must not depend on that. It returns one result for each entry, or none at all.
	//
	// An error stops the node with ErrApply. It is for a fault of this server, such as a full disk.
	// Reject an invalid command in its result, because every server will get the same command.
	ApplyBatch(entries []Entry) (results []any, err error)
}

// DurableFSM is an FSM that keeps its state on disk, together with the index of the last entry in it.
// A restart then neither restores a snapshot nor applies an entry again. The node compacts its log
// without writing a snapshot, and calls Save only for a follower that is too far behind, for Backup
// and for TakeSnapshot. It needs a Config.SnapshotDir.
//
// The state is a part of the server's data: keep, copy and remove it together with the storage. New
// returns ErrCorrupt if it is ahead of the log, or behind the log's start with no snapshot to restore.
// It does not detect another cluster's state whose index lies within the log.
//
// Restore need not be atomic, provided that DurableIndex stays below the snapshot's index until the
// whole state is durable. After a crash the node then calls Restore again.
type DurableFSM interface {
	Saver
	// DurableIndex returns the index that was made durable with the state, or 0 for an empty state.
	// Store it in the same transaction as the entry's effect. When New calls it, the state must be
	// exactly the result of the entries up to that index. The writes since the last Sync may be lost.
	DurableIndex() (uint64, error)
	// Sync makes the present state durable, with this index. It may be higher than the last entry's,
	// because not every entry has a command. The node calls Sync after Restore and before it drops
	// entries from the log. An error stops the node with ErrApply.
	Sync(index uint64) error
}

// Stopper is an FSM that is notified when its node has stopped using it. Stopped is the last call
// that the FSM gets, on the same goroutine as the other calls.
type Stopper interface {
	Stopped()
}

// Entry is a committed command.
type Entry struct {
	Index, Term uint64
	// Command is the command that was passed to Start or Propose, or nil if it was empty. The FSM
	// owns the slice.
	Command []byte
}

// Snapshot is the service's state after all entries up to Index.
type Snapshot struct {
	Index, Term uint64
	// Data is the state that the service passed to Node.Snapshot, on this or another server, or nil
	// if it was empty. The FSM owns the slice.
	Data []byte
	// State replaces Data if Config.SnapshotDir is set, and reads the bytes that Saver.Save wrote.
	// Read it before Restore returns. Reading fails if the node is closed.
	State io.Reader
}

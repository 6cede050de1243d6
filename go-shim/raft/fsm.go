package raft

import "io"

// FSM is the service's state machine. The node calls it from one goroutine, one call at a time,
// holding no lock, and keeps replicating while it works.
//
// An FSM may call these methods of its node: Done, Err, Health, Identity, Members, OpenSnapshot,
// Snapshot, Start, State, Stats, Stop, Subscribe, TransferLeadership.
//
// An FSM must not call any other method of its node, or wait for a goroutine that does. Propose,
// Read, WaitApplied, TakeSnapshot, Shutdown and the membership changes wait for the FSM, so they
// would block it until their context is done, and Close would block it forever. Health reports a
// blocked FSM as ErrApplyStalled.
//
// The node does not recover a panic of the FSM: the process exits with that panic.
type FSM interface {
	// Apply applies a committed entry to the state machine. A node passes each entry once, in order
	// of index. After a restart it resumes after the last snapshot, or for a DurableFSM after the
	// index that DurableIndex returned. All servers apply the same entries in the same order, so
	// Apply must depend only on the state and the entry. If a Propose call on this server is waiting
	// for the entry, it returns Apply's result.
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
	// Returning an error stops the node with ErrApply. Do so only for a local fault, such as a full
	// disk. Report an invalid command in that command's result instead: every server gets the same
	// command, so an error would stop them all.
	ApplyBatch(entries []Entry) (results []any, err error)
}

// DurableFSM is an FSM that keeps its state on disk, together with the index of the last entry that
// it has applied. After a restart the node continues from that index, and does not restore a
// snapshot or replay earlier entries. The node also compacts its log without writing a snapshot. It
// calls Save only for a follower that is too far behind, for Backup and for TakeSnapshot. A
// DurableFSM needs Config.SnapshotDir.
//
// The FSM's files are part of the server's data: keep, copy and remove them together with the
// Storage. New returns ErrCorrupt if the FSM's index is beyond the end of the log. It also does so
// if the entries after that index were compacted and there is no snapshot to restore. New cannot
// detect that the files come from another cluster if their index lies within the log.
//
// Restore need not be atomic, provided that DurableIndex stays below the snapshot's index until the
// whole state is durable. After a crash the node then calls Restore again.
type DurableFSM interface {
	Saver
	// DurableIndex returns the log index up to which the FSM's state is stored on disk, or 0 for an
	// empty state. Store each entry's index in the same transaction as the entry's effect. New calls
	// DurableIndex at startup, and the state must then be exactly the result of the entries up to
	// that index. A crash may lose the entries that were applied since the last Sync.
	DurableIndex() (uint64, error)
	// Sync makes the current state durable, and stores index as the value for DurableIndex to return.
	// index may be higher than the index of the last entry passed to Apply, because the FSM does not
	// get entries without a command. The node calls Sync after Restore and before it drops entries
	// from the log. An error stops the node with ErrApply.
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
	// The State field is set instead of Data if Config.SnapshotDir is set. It is a reader for the
	// bytes that Saver.Save wrote, and is valid only until FSM.Restore returns. Reading fails if the
	// node is closed.
	State io.Reader
}

package raft

import (
	"errors"
	"fmt"

	"pontoon.dev/go-shim/internal/core"
)

// These errors are returned by [New] and [Config.Validate]; test for them with errors.Is.
var (
	// ErrConfig: the configuration is invalid.
	ErrConfig = errors.New("raft: bad configuration")
	// ErrCorrupt: the stored state is corrupt or inconsistent.
	ErrCorrupt = errors.New("raft: stored state is corrupt")
	// ErrVersion: the stored state was written by a later version of Pontoon.
	ErrVersion = errors.New("raft: stored state was written by a later version")
)

// These errors are returned by Node's methods; test for them with errors.Is. For each error that
// Propose can return, the comment says whether the command may still be committed and applied.
var (
	// ErrNotLeader: this server is not the leader, or with ProfileService is a leader without recent
	// contact with a majority. The command was not appended. To find the leader, use errors.As with a
	// *NotLeaderError.
	ErrNotLeader = errors.New("raft: not the leader")
	// ErrOverloaded is returned for a command if the commands that are accepted but not yet applied
	// have reached Config.MaxBacklogBytes. At the log's limit (see Config.SnapshotBytes), Start returns
	// it. Propose returns it if its context ends while it waits for room in the log, or for its turn to
	// enter it. The command was not appended. Retry after a pause.
	ErrOverloaded = errors.New("raft: too many commands are pending")
	// ErrSuperseded: another entry was committed at the command's index. The
	// command was not and will not be committed.
	ErrSuperseded = errors.New("raft: another leader's entry took the command's place")
	// ErrLeadershipLost is returned by Propose if the leader that got the command may have lost its
	// leadership before the command was applied. The command may still be committed.
	//
	// Propose returns it if a newer term begins or this server steps down before the command is committed.
	// It also does so if this server's disk then hangs before it has the command, or if this server is
	// restoring a snapshot an election timeout after it has stepped down. A forwarded command gets it if
	// this server loses contact with that leader.
	ErrLeadershipLost = errors.New("raft: lost leadership before the command was applied")
	// ErrOvertaken is returned by Propose if this server installed a snapshot that covers the
	// command's index, and so cannot know the command's result. The command may or may not have been
	// committed.
	//
	// A command that was forwarded to the leader can also get this error under extreme load. This
	// server may apply such a command before the leader has reported its index, and must then keep
	// the result until that report arrives. If more than 65,536 results are waiting in this way,
	// the additional ones are lost.
	ErrOvertaken = errors.New("raft: a snapshot was installed before the command's result was known")
	// ErrClosed is returned by calls on a node that was stopped or closed. A command whose Propose
	// was still waiting at that time may still be committed.
	ErrClosed = errors.New("raft: node is closed")
	// ErrTooLarge: the command exceeds 32 MiB and was not appended.
	ErrTooLarge = errors.New("raft: too large")
	// ErrOutOfRange is returned by Node.Snapshot for an index that is not applied yet, or that the
	// previous snapshot already covers. Nothing changed.
	ErrOutOfRange = errors.New("raft: snapshot index out of range")
	// ErrBadRequest is returned by Handle for bytes that are not a valid request for this server: for
	// example, they are corrupt, are a reply, or are addressed to another server. With ProfileLab, a
	// request from a server that is not a voter is invalid too. Nothing changed.
	ErrBadRequest = errors.New("raft: bad request")
)

// These errors stop a node permanently; test for them with errors.Is. Node.Err and the node's other
// methods then return the error. A command whose Propose was waiting may still be committed.
var (
	// ErrStorage: Storage.Save failed. The node does not retry, because it cannot know what is
	// durable. Create a new node with New. A node whose log files were deleted or truncated reports
	// ErrStorage too, but keeps running, so that Backup can save its state.
	ErrStorage = errors.New("raft: writing to storage failed")
	// ErrRestore: FSM.Restore failed.
	ErrRestore = errors.New("raft: restoring a snapshot failed")
	// ErrApply: a method of a BatchFSM or a DurableFSM failed. The error wraps the cause.
	ErrApply = errors.New("raft: the state machine failed")
	// ErrInvariant reports that an invariant of Raft was violated. Either Pontoon has a bug, or the
	// committed entries in this server's log differ from the entries in the leader's log.
	ErrInvariant = errors.New("raft: invariant violated")
)

var errGoexit = errors.New("raft: the state machine, storage, transport or logger called runtime.Goexit, as t.Fatal does")

// NotLeaderError is the error for a command that was rejected because this server is not the
// leader. It matches ErrNotLeader, and names the leader if this server knows it.
type NotLeaderError struct {
	// Term is the current term.
	Term uint64
	// Leader is the ID of the leader, at which the caller should retry. Ignore it unless the field
	// named Known is true.
	Leader uint64
	// Known is true if this server knows the leader.
	Known bool
}

// Error returns the error message, which includes the leader's ID if it is known.
func (e *NotLeaderError) Error() string {
	if !e.Known {
		return ErrNotLeader.Error() + ", and none is known"
	}
	return fmt.Sprintf("%v: ask server %d", ErrNotLeader, e.Leader)
}

// Is makes errors.Is(e, ErrNotLeader) true.
func (e *NotLeaderError) Is(target error) bool { return target == ErrNotLeader }

// withoutRejection returns an error of the FSM or the storage for wrapping. Waiting calls get it too, so it
// must not match the errors which say that their command was not committed.
func withoutRejection(err error) error {
	if isRejection(err) {
		return errors.New(err.Error())
	}
	return err
}

// isRejection reports whether an error proves that its command will never be committed.
func isRejection(err error) bool {
	return errors.Is(err, ErrNotLeader) || errors.Is(err, ErrOverloaded) || errors.Is(err, ErrTooLarge) || errors.Is(err, ErrSuperseded)
}

// makeError translates the failure of core.Make.
func makeError(err error) error {
	switch {
	case errors.Is(err, core.ErrDecode):
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	case errors.Is(err, core.ErrUnknownPeer):
		return fmt.Errorf("%w: %w", ErrIdentity, err)
	case errors.Is(err, core.ErrVersion):
		return fmt.Errorf("%w: %w", ErrVersion, err)
	case errors.Is(err, core.ErrConfig), errors.Is(err, core.ErrTooLarge):
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	return fmt.Errorf("raft: %w", err)
}

// fatal tells the failures that end a node from refusals of one input.
func fatal(err error) bool {
	status, isStatus := errors.AsType[core.Status](err)
	if !isStatus {
		return true
	}
	switch status {
	case core.ErrDecode, core.ErrVersion, core.ErrTooLarge, core.ErrNotLeader, core.ErrUnknownPeer, core.ErrOutOfRange, core.ErrNoWork,
		core.ErrBusy, core.ErrMembers, core.ErrSnapshot:
		return false
	}
	return true
}

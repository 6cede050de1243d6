package raft

import (
	"errors"
	"fmt"

	"pontoon.dev/go-shim/internal/core"
)

// Errors of New and Validate, for errors.Is.
var (
	// ErrConfig: the configuration is invalid.
	ErrConfig = errors.New("raft: bad configuration")
	// ErrCorrupt: the stored state is corrupt or inconsistent.
	ErrCorrupt = errors.New("raft: stored state is corrupt")
	// ErrVersion: the stored state was written by a later version of Pontoon.
	ErrVersion = errors.New("raft: stored state was written by a later version")
)

// Errors of Node's methods, for errors.Is. Each error that a command can get says whether the
// command may still be committed and applied.
var (
	// ErrNotLeader: this server is not the leader, or is a leader without recent contact with a
	// majority. The command was not appended. To find the leader, use errors.As with a
	// *NotLeaderError.
	ErrNotLeader = errors.New("raft: not the leader")
	// ErrOverloaded: the leader has Config.MaxBacklogBytes of commands that are not applied yet.
	// The command was not appended. Retry at the same server after a pause.
	ErrOverloaded = errors.New("raft: too many commands are pending")
	// ErrSuperseded: another entry was committed at the command's index. The
	// command was not and will not be committed.
	ErrSuperseded = errors.New("raft: another leader's entry took the command's place")
	// ErrLeadershipLost: a newer term began, this server stepped down, or it lost contact with the
	// leader to which it forwarded, while the command was not yet applied. It may still be committed.
	ErrLeadershipLost = errors.New("raft: lost leadership before the command was applied")
	// ErrOvertaken: a snapshot from another leader replaced the entries around
	// the command's index. The command may be part of it. A forwarded command also fails with it if
	// 65,536 entries with commands equal to those in flight were applied before the leader replied.
	ErrOvertaken = errors.New("raft: a snapshot was installed before the command's result was known")
	// ErrClosed: the node was closed. A command that waited may still be
	// committed.
	ErrClosed = errors.New("raft: node is closed")
	// ErrTooLarge: the command exceeds 32 MiB and was not appended.
	ErrTooLarge = errors.New("raft: too large")
	// ErrOutOfRange: the index of a snapshot is not applied yet, or the previous snapshot already
	// covers it. Nothing changed.
	ErrOutOfRange = errors.New("raft: snapshot index out of range")
	// ErrBadRequest: the bytes passed to Handle are not a valid request for this server. For
	// example, they are corrupt, a reply, or addressed to another server. Only ProfileLab also
	// rejects a sender because it is not a voter. Nothing changed.
	ErrBadRequest = errors.New("raft: bad request")
)

// Errors that stop a node, for errors.Is. Err and the node's other methods then return them. A
// command that was waiting may still be committed.
var (
	// ErrStorage: Storage.Save failed. The node does not retry, because it cannot know what is
	// durable. Create a new node with New.
	ErrStorage = errors.New("raft: writing to storage failed")
	// ErrRestore: FSM.Restore failed.
	ErrRestore = errors.New("raft: restoring a snapshot failed")
	// ErrApply: a method of a BatchFSM or a DurableFSM failed. The error wraps the cause.
	ErrApply = errors.New("raft: the state machine failed")
	// ErrInvariant: an invariant of Raft was violated, by a bug of Pontoon or
	// because this server's committed log contradicts its leader's.
	ErrInvariant = errors.New("raft: invariant violated")
)

// NotLeaderError is the ErrNotLeader of a rejected command. It names the leader, if that is known.
type NotLeaderError struct {
	// Term is the current term.
	Term uint64
	// Leader is the server to ask instead, if Known.
	Leader uint64
	Known  bool
}

// Error names the leader, if it is known.
func (e *NotLeaderError) Error() string {
	if !e.Known {
		return ErrNotLeader.Error() + ", and none is known"
	}
	return fmt.Sprintf("%v: ask server %d", ErrNotLeader, e.Leader)
}

// Is makes errors.Is(e, ErrNotLeader) true.
func (e *NotLeaderError) Is(target error) bool { return target == ErrNotLeader }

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
	var status core.Status
	if !errors.As(err, &status) {
		return true
	}
	switch status {
	case core.ErrDecode, core.ErrVersion, core.ErrTooLarge, core.ErrNotLeader, core.ErrUnknownPeer, core.ErrOutOfRange, core.ErrNoWork,
		core.ErrBusy, core.ErrMembers, core.ErrSnapshot:
		return false
	}
	return true
}

package etcd

import (
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
)

// maxEntryBytes is the core's limit for an entry, and for the entries of one message.
const maxEntryBytes = 32 << 20

// waitingMax is how many membership changes may wait at a leader.
const waitingMax = 64

// errNoLeader rejects a proposal that is possible once there is a leader.
var errNoLeader = errors.New("no leader is known")

// Propose proposes a command for the log. A follower forwards it to the leader.
func (rn *RawNode) Propose(data []byte) error { return dropped(rn.propose(proposal(data))) }

// ProposeConfChange proposes a membership change. A follower forwards it to the leader.
func (rn *RawNode) ProposeConfChange(change pb.ConfChangeI) error {
	entries, err := changeProposal(change)
	if err != nil {
		return err
	}
	return dropped(rn.propose(entries))
}

func proposal(data []byte) []Entry { return []Entry{entry{data: data}.wire()} }

func changeProposal(change pb.ConfChangeI) ([]Entry, error) {
	typ, data, err := pb.MarshalConfChange(change)
	return []Entry{entry{typ: typ, data: data}.wire()}, err
}

func dropped(err error) error {
	if err == errNoLeader {
		return ErrProposalDropped
	}
	return err
}

// propose appends all entries to the log or none of them, or forwards them to the leader.
func (rn *RawNode) propose(entries []Entry) error {
	size, err := checkProposal(entries)
	switch limit := rn.config.MaxUncommittedEntriesSize; {
	case err != nil:
		rn.config.Logger.Warningf("%x: %v", rn.config.ID, err)
		return err
	case !rn.state.HasLeader:
		return errNoLeader
	case rn.state.Role != core.Leader && !rn.config.DisableProposalForwarding:
		rn.forward(entries)
		return nil
	case rn.state.Role != core.Leader, !rn.isVoter(rn.config.ID), rn.transfer.to != None,
		limit > 0 && size > 0 && rn.uncommitted > 0 && rn.uncommitted+size > limit:
		return ErrProposalDropped
	}
	for _, e := range entries {
		if err := rn.append(readEntry(e)); err != nil {
			return err // only for the first entry: nothing changes the leader's state in between
		}
	}
	return nil
}

// checkProposal returns the size of the entries' data, or why no leader could append them.
func checkProposal(entries []Entry) (size uint64, err error) {
	if len(entries) == 0 {
		return 0, fmt.Errorf("%w: the MsgProp has no entries", ErrProposalDropped)
	}
	for _, wire := range entries {
		e := readEntry(wire)
		length := len(e.data)
		if e.typ != pb.EntryNormal {
			change, err := changeOf(e)
			if err != nil {
				return 0, fmt.Errorf("%w: %v", ErrProposalDropped, err)
			}
			length = len(change.Context)
		}
		if length > maxEntryBytes {
			return 0, fmt.Errorf("%w: the entry has %d bytes, and Pontoon's limit is %d", ErrProposalDropped, length, maxEntryBytes)
		}
		size += uint64(len(e.data))
	}
	return size, nil
}

// append adds an entry to the leader's log.
func (rn *RawNode) append(e entry) error {
	if e.typ != pb.EntryNormal {
		return rn.appendChange(e)
	}
	_, step, err := rn.core.Start(rn.now, e.data)
	if err = rn.took(step, err); errors.Is(err, core.ErrNotLeader) {
		return ErrProposalDropped // the leader has lost its majority
	}
	if err == nil {
		rn.uncommitted += uint64(len(e.data))
	}
	return err
}

// appendChange adds a membership change to the leader's log, or queues it until the core can take it.
func (rn *RawNode) appendChange(e entry) error {
	change, err := changeOf(e)
	if err != nil {
		return err
	}
	if reason := rn.conflict(change); reason != "" {
		return rn.ignoreChange(reason)
	}
	err = core.ErrBusy
	// The queued changes may be waiting for the end of the joint configuration.
	if len(rn.changes.waiting) == 0 || len(change.Steps) == 0 && len(rn.members.Outgoing) > 0 {
		err = rn.startChange(change)
	}
	switch {
	case err == nil:
		rn.uncommitted += uint64(len(e.data))
	case errors.Is(err, core.ErrBusy) && len(rn.changes.waiting) < waitingMax:
		rn.changes.waiting = append(rn.changes.waiting, e)
	default:
		return rn.ignoreChange(err.Error())
	}
	return nil
}

// conflict returns why raft/v3's validation drops a change now, or "".
func (rn *RawNode) conflict(change *core.Change) string {
	switch {
	case rn.config.DisableConfChangeValidation:
	case rn.changes.proposed > rn.delivered:
		return fmt.Sprintf("the change in entry %d is not applied yet", rn.changes.proposed)
	case len(rn.changes.open) == 0 && len(rn.members.Outgoing) > 0 && len(change.Steps) > 0:
		return "the joint configuration must end first"
	}
	return ""
}

// ignoreChange appends an empty entry in place of a change, as raft/v3 does.
func (rn *RawNode) ignoreChange(reason string) error {
	rn.config.Logger.Warningf("%x: dropping a membership change: %s", rn.config.ID, reason)
	return rn.append(entry{})
}

func (rn *RawNode) startChange(change *core.Change) error {
	// The core rejects the ID of a removed server. raft/v3 leaves that rule to the program.
	reusesID := func(step core.ChangeStep) bool {
		return step.Standing != core.Removed && slices.Contains(rn.members.Removed, step.ID)
	}
	if slices.ContainsFunc(change.Steps, reusesID) {
		members := rn.members
		members.Removed = nil
		if err := rn.setMembers(members); err != nil {
			return err
		}
	}
	started, step, err := rn.core.StartChange(rn.now, change, false)
	if err = rn.took(step, err); err == nil {
		rn.changes.proposed = started.Index
	}
	return err
}

// proposeWaiting proposes the queued changes again. Like any proposal, they may be dropped.
func (rn *RawNode) proposeWaiting() {
	waiting := rn.changes.waiting
	rn.changes.waiting = nil
	for _, e := range waiting {
		_ = rn.propose([]Entry{e.wire()})
	}
}

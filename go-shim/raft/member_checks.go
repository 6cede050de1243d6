package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pontoon.dev/go-shim/internal/core"
)

// ErrNoMajority: after the change, no majority of the voters would be reachable from the leader.
// Nothing changed. The error is also an ErrMembers.
var ErrNoMajority = errors.New("no majority would be reachable")

// checkMajority rejects a change that removes a voter, unless a majority of the remaining voters
// replies to the leader. The error is a core.ErrBusy while that depends on a server that has not
// caught up yet.
func (r *replica) checkMajority(change *core.Change) error {
	members, err := r.core.Members()
	if err != nil {
		return err
	}
	voters, removes := votersAfter(members.Voters, change)
	if r.refresh(); !removes || len(voters) == 0 || r.state.Role != core.Leader {
		return nil // the core decides
	}
	peers, err := r.core.Peers()
	if err != nil {
		return err
	}
	var behind, silent []uint64
	for _, peer := range peers {
		switch {
		case !slices.Contains(voters, peer.ID):
		case !peer.Active:
			silent = append(silent, peer.ID)
		case peer.Match == 0 || slices.Contains(r.identity.Untrusted, peer.ID):
			behind = append(behind, peer.ID) // a new leader takes every server for active at first
		}
	}
	switch spare := (len(voters) - 1) / 2; {
	case len(silent) > spare:
		return fmt.Errorf("%w: %w: the voters would be %v, and %v did not reply within an election timeout: "+
			"remove those first, or force the removal", ErrMembers, ErrNoMajority, voters, silent)
	case len(silent)+len(behind) > spare:
		return fmt.Errorf("%w: the voters would be %v, and %v must catch up first", core.ErrBusy, voters, behind)
	}
	return nil
}

// votersAfter returns the voters after a change, and whether it removes one.
func votersAfter(before []uint64, change *core.Change) (voters []uint64, removes bool) {
	voters = slices.Clone(before)
	for _, step := range change.Steps {
		voters = slices.DeleteFunc(voters, func(id uint64) bool { return id == step.ID })
		if step.Standing == core.Voter {
			voters = append(voters, step.ID)
		} else if slices.Contains(before, step.ID) {
			removes = true
		}
	}
	slices.Sort(voters)
	return voters, removes
}

// checkReplacement rejects the arguments of ReplaceServer before anything changes. A leader
// first applies the changes that are in its log, because they may make the arguments valid.
func (n *Node) checkReplacement(ctx context.Context, old uint64, m Member, change *core.Change) error {
	if old == m.ID {
		return fmt.Errorf("%w: server %d cannot take its own place: give the new one another ID", ErrMembers, old)
	}
	for last := n.State().LastIndex; ; {
		n.mu.Lock()
		isCurrent, err := n.replica.replacementError(old, m, change, last)
		n.mu.Unlock()
		if isCurrent || err == nil {
			return err
		}
		if ended := pause(ctx, changePause); ended != nil {
			return fmt.Errorf("%w: %w", ended, err)
		}
	}
}

// replacementError checks a replacement against the present members. isCurrent is false if the
// leader has yet to apply its log up to last.
func (r *replica) replacementError(old uint64, m Member, change *core.Change, last uint64) (isCurrent bool, err error) {
	if r.err != nil {
		return true, r.err
	}
	if r.isFixed {
		return true, errFixed
	}
	if r.refresh(); r.state.Role != core.Leader {
		return true, r.notLeader()
	}
	members, err := r.core.Members()
	if err != nil {
		return true, err
	}
	isCurrent = r.applier.applied >= last
	isMember := slices.Contains(slices.Concat(members.Voters, members.Learners), old)
	wasMember := slices.Contains(slices.Concat(members.Removed, members.Outgoing), old)
	isVoter := slices.Contains(members.Voters, m.ID)
	voters, _ := votersAfter(members.Voters, change)
	switch {
	case !isMember && !(wasMember && (isVoter || slices.Contains(members.Learners, m.ID))): // a call may be repeated
		return isCurrent, fmt.Errorf("%w: server %d is not a member, so it cannot be replaced", ErrMembers, old)
	case isVoter && (isMember || m.Learner):
		return isCurrent, fmt.Errorf("%w: server %d is already a voter, so it cannot replace server %d", ErrMembers, m.ID, old)
	case len(voters) == 0:
		return isCurrent, fmt.Errorf("%w: a learner cannot replace the only voter, server %d", ErrMembers, old)
	}
	if err := r.checkMajority(change); m.Learner && errors.Is(err, ErrNoMajority) {
		return true, err
	}
	return true, nil
}

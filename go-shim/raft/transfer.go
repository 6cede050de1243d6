package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pontoon.dev/go-shim/internal/core"
)

// TransferLeadership makes the voter with the given ID the leader, and waits until this server has
// stepped down.
//
// It first waits, for at most an election timeout, until that voter can serve: it must have applied
// what this server has applied, and must not be restoring a snapshot. The node then rejects commands
// until the voter starts a new term. If the voter is not ready, or does not start a term within
// another election timeout, TransferLeadership returns ErrNotTransferred and this server remains
// the leader.
func (n *Node) TransferLeadership(ctx context.Context, to uint64) error {
	if err := n.awaitTarget(ctx, to); err != nil {
		return err
	}
	var voters []uint64
	var applied uint64
	err := n.locked(func(r *replica) error {
		voters, _ = r.transferTargets() // transferTo reports why there are none
		applied = r.applier.applied
		return nil
	})
	if err == nil && slices.Contains(voters, to) {
		_, err = n.awaitReady(ctx, []uint64{to}, applied)
	}
	if err != nil {
		return err
	}
	return n.transferTo(ctx, to)
}

// transferTo transfers leadership to a voter, whether it is ready or not.
func (n *Node) transferTo(ctx context.Context, to uint64) error {
	var term uint64
	err := n.locked(func(r *replica) error {
		term = r.publicState().Term
		if to == r.state.ID && r.state.Role == core.Leader { // the core would cancel another caller's transfer
			return fmt.Errorf("%w: server %d is already the leader", ErrMembers, to)
		}
		step, err := r.core.Transfer(r.now(), to)
		switch {
		case err == nil:
			r.advanceNow(step, nil)
		case err == core.ErrNotLeader:
			return r.notLeader()
		case errors.Is(err, core.ErrMembers):
			return fmt.Errorf("%w: %s%w", ErrMembers, r.describeTarget(to), err)
		}
		return err
	})
	if err != nil {
		return err
	}
	isTransferred := false
	err = n.awaitBriefly(ctx, func(r *replica) bool {
		isTransferred = r.state.Role != core.Leader || r.state.Term != term
		return isTransferred
	})
	if err == nil && !isTransferred {
		return fmt.Errorf("%w: server %d did not become the leader", ErrNotTransferred, to)
	}
	return err
}

// describeTarget returns a clause that says why a server cannot become the leader, or "".
func (r *replica) describeTarget(to uint64) string {
	at := slices.IndexFunc(r.events.members, func(m Member) bool { return m.ID == to })
	switch {
	case at < 0:
		return fmt.Sprintf("server %d is not a member: ", to)
	case r.events.members[at].Learner:
		return fmt.Sprintf("server %d is a learner: ", to)
	}
	return ""
}

// awaitTarget rejects a voter that cannot win an election, before the transfer blocks commands or
// deposes this leader.
func (n *Node) awaitTarget(ctx context.Context, to uint64) error {
	isReady := false
	err := n.awaitBriefly(ctx, func(r *replica) bool {
		peers, _ := r.core.Peers()
		target, _ := r.member(to)
		isReady = target.Learner || !slices.ContainsFunc(peers, func(p core.Peer) bool { // the core rejects a non-voter
			return p.ID == to && (!p.Active || slices.Contains(r.identity.Untrusted, to))
		})
		return isReady
	})
	if err == nil && !isReady {
		return fmt.Errorf("%w: server %d does not reply, or waits for admission", ErrNotTransferred, to)
	}
	return err
}

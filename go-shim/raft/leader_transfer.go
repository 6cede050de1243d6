package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/nodetypes"
	"pontoon.dev/go-shim/internal/pause"
)

// TransferLeadership makes the voter with the given ID the leader, and waits until this server has
// stepped down. The node rejects commands meanwhile. If the voter does not reply, or does not start a
// new term within an election timeout, TransferLeadership returns ErrNotTransferred and this server
// remains the leader.
//
// If the voter is behind because its log is at its limit, the call first waits until it has caught up.
// A voter that then cannot serve, for example because it is restoring a snapshot, passes leadership on
// to one that can. In a burst, all commands that are waiting enter the log before the transfer begins, so
// the voter may need several calls to catch up.
func (n *Node) TransferLeadership(ctx context.Context, to uint64) error {
	committed := n.state().CommitIndex
	isBehind := func(p Peer) bool { return p.ID == to && p.IsActive && p.MatchIndex < committed }
	for wasFull := false; slices.ContainsFunc(n.stats((*replica).publicState).Peers, isBehind) && (wasFull || n.isFull(ctx, to)); wasFull = true {
		if err := pause.For(ctx, n.replica.heartbeat); err != nil {
			return fmt.Errorf("%w: %w at server %d, which must catch up first", err, errLogFull, to)
		}
	}
	return n.transferTo(ctx, to)
}

func (n *Node) transferTo(ctx context.Context, to uint64) error {
	if err := n.awaitTarget(ctx, to); err != nil {
		return err
	}
	if ctx.Err() == nil && n.isOtherVoter(to) {
		if err := n.emptyGate(ctx); err != nil {
			return err
		}
	}
	var term uint64
	err := n.act(ctx, func(r *replica) error {
		term = r.publicState().Term
		if r.isHandingOver() && !r.proposals.isDraining { // either target could win, which only Shutdown does not mind
			return fmt.Errorf("%w: this leader's disk is slow, and it is already transferring leadership", ErrNotTransferred)
		}
		return r.startTransfer(to)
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

func (n *Node) isOtherVoter(id uint64) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	member, isMember := n.replica.member(id)
	return isMember && !member.Learner && id != n.replica.state.ID
}

func (r *replica) isTransferring() bool { return r.timer.elapsed < r.proposals.transferEndsAt }

func (r *replica) startTransfer(to uint64) error {
	if to == r.state.ID && r.state.Role == core.Leader { // the core would cancel another caller's transfer
		return fmt.Errorf("%w: server %d is already the leader", ErrMembers, to)
	}
	r.appendQueued() // the transfer would reject the held calls
	if r.err != nil {
		return r.err
	}
	step, err := r.core.Transfer(r.now(), to)
	switch {
	case err == nil:
		r.proposals.transferEndsAt = r.timer.elapsed + r.electionTimeout
		r.advanceNow(step, nil)
	case err == core.ErrNotLeader:
		return r.notLeader()
	case errors.Is(err, core.ErrMembers):
		return fmt.Errorf("%w: %s%w", ErrMembers, r.describeTarget(to), err)
	}
	return err
}

// describeTarget returns a clause that says why a server cannot become the leader, or "".
func (r *replica) describeTarget(to uint64) string {
	target, isMember := nodetypes.FindMember(r.events.members, to)
	switch {
	case !isMember:
		return fmt.Sprintf("server %d is not a member: ", to)
	case target.Learner:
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

package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/nodetypes"
	"pontoon.dev/go-shim/internal/pause"
)

// ErrAddress is returned by a membership change, such as AddServer, that gives a server a new
// address. The leader contacted that address, and got no reply or a reply from a different server.
// Nothing changed. The error also matches ErrMembers.
var ErrAddress = errors.New("the address is not confirmed")

var errOtherStorage = errors.New("a server with that ID and another storage replies there, while the member runs at its present address")

// addressRisk is what a wrong address for a server would cost.
type addressRisk struct {
	isInUse   bool   // the server replies at its present address
	isVoter   bool   // it has a vote
	isAlone   bool   // it is the only member, so no server uses its address yet
	isShared  bool   // another member has the new address
	otherUser uint64 // that member
}

func (r *replica) addressRisk(m Member) (addressRisk, error) {
	if err := r.checkLeader(); err != nil {
		return addressRisk{}, err
	}
	members, membersErr := r.core.Members()
	peers, peersErr := r.core.Peers()
	if err := errors.Join(membersErr, peersErr); err != nil {
		return addressRisk{}, r.fail(err)
	}
	if slices.Contains(members.Removed, m.ID) {
		return addressRisk{}, fmt.Errorf("%w: server %d %w", ErrMembers, m.ID, nodetypes.ErrRemovedID)
	}
	isSelf := m.ID == r.state.ID
	risk := addressRisk{isInUse: isSelf, isVoter: slices.Contains(members.Voters, m.ID), isAlone: isSelf && len(peers) == 0}
	for _, peer := range peers {
		if peer.ID == m.ID && peer.Active && (risk.isVoter || peer.Match > 0) {
			risk.isInUse = true
		}
	}
	for _, other := range r.events.members {
		if other.ID != m.ID && other.Address == m.Address && m.Address != "" {
			risk.isShared, risk.otherUser = true, other.ID
		}
	}
	return risk, nil
}

// checkAddress returns nil if the table in ADDRESSES.md accepts m.Address.
func (n *Node) checkAddress(ctx context.Context, m Member) error {
	if _, ok := n.transport.(Addresser); !ok {
		return nil // the transport finds servers by their IDs
	}
	settings, began := &n.replica.settings, time.Now()
	cause := errNoReply
	for {
		var risk addressRisk
		err := n.locked(func(r *replica) (err error) {
			risk, err = r.addressRisk(m)
			return err
		})
		if err != nil {
			return err
		}
		limit, rest := settings.electionTimeout, settings.heartbeat
		if risk.isInUse && m.ID != n.state().ID {
			limit, rest = settings.trialLimit(), settings.electionTimeout/2
		}
		result, err := n.tryAddress(ctx, m, limit)
		switch {
		case err != nil:
			return unconfirmedAddress(err, m, cause)
		case errors.Is(result.err, core.ErrUnknownPeer):
			return n.rejectAddress(m, risk, result.err)
		case result.err == nil && (result.probed == core.ProbedKnown || !risk.isInUse):
			return nil
		case result.err == nil:
			cause = errOtherStorage
		case result.err == errOnTrial:
		case risk.isAlone || m.Learner && !risk.isVoter && !risk.isInUse && !risk.isShared:
			n.warn("raft: a server does not reply at its new address", "server", m.ID, "address", m.Address, "cause", result.err)
			return nil
		default:
			cause = result.err
		}
		if (risk.isVoter || risk.isInUse || risk.isShared) && time.Since(began) >= 2*settings.electionTimeout {
			return n.rejectAddress(m, risk, cause)
		}
		if err := pause.For(ctx, rest); err != nil {
			return unconfirmedAddress(err, m, cause)
		}
	}
}

// unconfirmedAddress is the error of a check that err has ended. A server with another ID closes the connection, so
// it looks like one that is down.
func unconfirmedAddress(err error, m Member, cause error) error {
	return fmt.Errorf("%w: server %d at %q: %v: check that it runs there, and has that ID", err, m.ID, m.Address, cause)
}

// trialLimit is how long a running member may get no requests. A heartbeat interval of silence can
// precede the trial and another can follow it, and the leader must not step down in that time.
func (s *settings) trialLimit() time.Duration {
	return max(min(s.electionTimeoutMin*3/4, s.electionTimeout/2-s.heartbeat), s.electionTimeoutMin/8)
}

func (n *Node) rejectAddress(m Member, risk addressRisk, cause error) error {
	advice := "correct the address, or start the server there first"
	if risk.isShared {
		advice = fmt.Sprintf("it is the address of server %d", risk.otherUser)
	} else if m.ID == n.state().ID {
		advice = "correct the address, or transfer leadership first if this server cannot connect to itself"
	}
	err := fmt.Errorf("%w: %w: server %d at %q: %v: %s", ErrMembers, ErrAddress, m.ID, m.Address, cause, advice)
	n.warn("raft: rejected a new address", "reason", err)
	return err
}

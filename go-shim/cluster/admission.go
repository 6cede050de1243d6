package cluster

import (
	"context"
	"errors"
	"fmt"

	"pontoon.dev/go-shim/internal/dialer"
	"pontoon.dev/go-shim/raft"
)

// role is a server's place among the members.
type role int

const (
	notMember      role = iota
	joiningLearner      // it waits for its vote
	demotedLearner
	voter
)

// applicant is a server that asks the leader for a place.
type applicant struct {
	role              role
	isAddressRecorded bool // the members list it with exactly the address that it gives
	declinesVote      bool // it has Config.Learner
}

// incumbent is a member other than the applicant.
type incumbent struct {
	id               uint64
	role             role
	hasSameAddress   bool // its address is spelled like the applicant's
	leadsToApplicant bool // the applicant replies at its address
}

// changeKind is a membership change of one server.
type changeKind int

const (
	recordLearner changeKind = iota // store the applicant's address, as a learner
	recordVoter                     // store the address of an applicant that already votes
	displace                        // remove an incumbent
	promote                         // give the applicant a vote; this leaves a demoted one a learner
	demote                          // mark the applicant as a learner that no leader promotes by itself
)

// memberChange is one step of an admission.
type memberChange struct {
	kind      changeKind
	incumbent uint64 // for displace
}

// decideChanges returns the membership changes, in order, that give an applicant its role and make it the
// only member at its socket. They never take a vote from the applicant.
func decideChanges(a applicant, incumbents []incumbent) (changes []memberChange) {
	// This comes first, so that AddServer rejects a removed server before that can displace its successor.
	if !a.isAddressRecorded {
		kind := recordLearner
		if a.role == voter {
			kind = recordVoter
		}
		changes = append(changes, memberChange{kind: kind})
	}
	for _, other := range incumbents {
		if isDisplaced(other, a) {
			changes = append(changes, memberChange{displace, other.id})
		}
	}
	// This comes last, because a server that has its role stops asking, and displaces fewer incumbents.
	switch {
	case a.role == voter:
	case !a.declinesVote:
		changes = append(changes, memberChange{kind: promote})
	case a.role != demotedLearner:
		changes = append(changes, memberChange{kind: demote})
	}
	return changes
}

// isDisplaced reports whether an applicant takes an incumbent's place.
func isDisplaced(other incumbent, a applicant) bool {
	switch {
	case other.hasSameAddress:
		return true
	case !other.leadsToApplicant:
		return false
	case a.role == notMember, a.role == joiningLearner:
		return true // a new directory, under another spelling of the address
	default:
		return other.role == joiningLearner // between established members, a stale DNS record is more likely
	}
}

func (s *Server) roleOf(m raft.Member) role {
	switch {
	case !m.Learner:
		return voter
	case s.IsDemoted(m.ID):
		return demotedLearner
	default:
		return joiningLearner
	}
}

// admit makes the changes of decideChanges. A repeated call continues where the last one ended.
func (s *Server) admit(ctx context.Context, m raft.Member) error {
	if err := s.checkRepliesAtAddress(ctx, m); err != nil {
		return err
	}
	members, err := s.Members()
	if err != nil {
		return err
	}
	a := applicant{declinesVote: m.Learner}
	if known, isMember := find(members, m.ID); isMember {
		if err := s.checkSameSocket(ctx, known, raftAddress(m.Address)); err != nil {
			return err
		}
		a.role = s.roleOf(known)
		a.isAddressRecorded = known.Address == m.Address
	}
	for _, change := range decideChanges(a, s.surveyIncumbents(ctx, members, m)) {
		switch change.kind {
		case recordLearner, recordVoter:
			err = s.AddServer(ctx, raft.Member{ID: m.ID, Address: m.Address, Learner: change.kind == recordLearner})
		case displace:
			err = s.displace(ctx, change.incumbent, m.ID)
		case demote:
			err = s.DemoteServer(ctx, m.ID)
		case promote:
			err = s.AddJoiningServer(ctx, m)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Server) checkRepliesAtAddress(ctx context.Context, m raft.Member) error {
	if m.ID == s.nodeConfig.ID {
		return nil
	}
	found := s.call(ctx, raftAddress(m.Address), request{})
	if found.err != nil {
		return fmt.Errorf("the leader does not reach this server: %v: "+
			"check the address, the network and the certificates", found)
	}
	if found.ID != m.ID {
		return fmt.Errorf("another server replies to the leader at %s: give each server an address of its own", found.at)
	}
	return nil
}

// checkSameSocket lets a member change the spelling of its address, but not move.
func (s *Server) checkSameSocket(ctx context.Context, known raft.Member, address string) error {
	stored := raftAddress(known.Address)
	if stored == address || s.call(ctx, dialer.AnyHost+stored, request{}).Address == address {
		return nil
	}
	return fmt.Errorf("%w: server %d is the member at %s: start this server with an empty directory",
		raft.ErrMembers, known.ID, stored)
}

// surveyIncumbents finds out how the address of each other member relates to the applicant m.
func (s *Server) surveyIncumbents(ctx context.Context, members []raft.Member, m raft.Member) (incumbents []incumbent) {
	found := s.callAll(ctx, addressesOf(members, dialer.AnyHost), request{})
	for i, other := range members {
		if other.ID != m.ID {
			incumbents = append(incumbents, incumbent{
				id:               other.ID,
				role:             s.roleOf(other),
				hasSameAddress:   raftAddress(other.Address) == raftAddress(m.Address),
				leadsToApplicant: found[i].ID == m.ID,
			})
		}
	}
	return incumbents
}

// displace removes a member whose address belongs to a successor now. It waits until the successor has
// caught up and the member is silent, so the old directory can still return until then.
func (s *Server) displace(ctx context.Context, old, successor uint64) error {
	committed := s.State().CommitIndex
	for {
		peers := map[uint64]raft.Peer{}
		for _, p := range s.Stats().Peers {
			peers[p.ID] = p
		}
		previous, hasPrevious := peers[old]
		peers[s.nodeConfig.ID] = raft.Peer{MatchIndex: committed} // the successor may be the leader itself
		next, hasNext := peers[successor]
		if !hasPrevious || !hasNext {
			return errors.New("the leader or the members have changed: wait")
		}
		hasCaughtUp := next.MatchIndex >= committed && next.Silence < s.timeouts.round
		if hasCaughtUp && previous.Silence >= s.timeouts.silence {
			break
		}
		if err := s.pause(ctx, s.timeouts.round/10, nil); err != nil {
			return err
		}
	}
	if s.IsDemoted(old) && successor != s.nodeConfig.ID {
		if err := s.DemoteServer(ctx, successor); err != nil {
			return err
		}
	}
	return s.RemoveServer(ctx, old)
}

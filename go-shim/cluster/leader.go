package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pontoon.dev/go-shim/raft"
)

// Remove removes the member at an address. It works on any member, and returns the errors of
// raft.Node.RemoveServer. The removed server does not join again until its directory is empty.
func (s *Server) Remove(ctx context.Context, address string) error {
	if err := s.Read(ctx); err != nil {
		return err
	}
	members := s.membersAt(address)
	if len(members) == 0 {
		return fmt.Errorf("%w: no member has the address %s", raft.ErrMembers, address)
	}
	for _, m := range members {
		own := s.status("")
		if own.Leader == "" {
			return &raft.NotLeaderError{}
		}
		if err := s.callLeader(ctx, own.Leader, request{Remove: m.ID, Cluster: own.Cluster}); err != nil {
			return err
		}
	}
	return nil
}

// change is the leader's side of a join or a removal.
func (s *Server) change(ctx context.Context, req request) (err error) {
	if req.Join != 0 {
		// The caller may be this server's own membership goroutine, and a leader that is removed never ends a Read.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.timeouts.change)
		defer cancel()
		defer func() {
			if errors.Is(err, raft.ErrNotLeader) || errors.Is(err, context.DeadlineExceeded) {
				err = fmt.Errorf("%w. If that lasts, check the members' health and the network between them", err)
			} else if errors.Is(err, raft.ErrAddress) { // admit has just reached the server, so its Raft node is what is silent
				err = fmt.Errorf("%w. If that lasts, check this server's disk and its network connection to the leader", err)
			}
		}()
	}
	if s.State().Role != raft.Leader {
		return fmt.Errorf("%w: %s", raft.ErrNotLeader, s.config.Address)
	}
	if err := s.Read(ctx); err != nil { // the members are then current
		return err
	}
	if own := s.Identity().Cluster; req.Cluster != 0 && req.Cluster != own {
		return fmt.Errorf("%w: %s belongs to cluster %016x, not %016x", raft.ErrMembers, s.config.Address, own, req.Cluster)
	}
	if req.Remove != 0 {
		return s.RemoveServer(ctx, req.Remove)
	}
	return s.admit(ctx, raft.Member{ID: req.Join, Address: req.MemberAddress})
}

// admit makes m a voter and the only member at its address. Each step is a membership change of one
// server, and a repeated call continues where the last one ended.
func (s *Server) admit(ctx context.Context, m raft.Member) error {
	address := raftAddress(m.Address)
	if m.ID != s.nodeConfig.ID {
		if found := s.call(ctx, address, request{}); found.err != nil {
			return fmt.Errorf("the leader does not reach this server: %v: check the address, the network and the certificates", found)
		} else if found.ID != m.ID {
			return fmt.Errorf("another server replies to the leader at %s: give each server an address of its own", address)
		}
	}
	members, err := s.Members()
	if err != nil {
		return err
	}
	known, isMember := find(members, m.ID)
	if isMember && raftAddress(known.Address) != address {
		return fmt.Errorf("%w: server %d is the member at %s: start this server with an empty directory", raft.ErrMembers, m.ID, raftAddress(known.Address))
	}
	if known.Address != m.Address { // it rejects a removed server, before that can displace its successor
		if err := s.AddServer(ctx, raft.Member{ID: m.ID, Address: m.Address, Learner: !isMember || known.Learner}); err != nil {
			return err
		}
	}
	for _, other := range s.membersAt(address) {
		if other.ID != m.ID {
			if err := s.displace(ctx, other.ID, m.ID); err != nil {
				return err
			}
		}
	}
	if isMember && !known.Learner {
		return nil
	}
	return s.AddJoiningServer(ctx, m)
}

// displace removes a member whose address belongs to a successor now. It waits until the successor has
// caught up and the member is silent, so the old directory can still return until then.
func (s *Server) displace(ctx context.Context, old, successor uint64) error {
	for committed := s.State().CommitIndex; ; {
		peers := s.Stats().Peers
		isReady := successor == s.nodeConfig.ID || slices.ContainsFunc(peers, func(p raft.Peer) bool {
			return p.ID == successor && p.MatchIndex >= committed && p.Silence < s.timeouts.round
		})
		isGone := slices.ContainsFunc(peers, func(p raft.Peer) bool { return p.ID == old && p.Silence >= s.timeouts.silence })
		if isReady && isGone {
			break
		}
		if s.pause(ctx, s.timeouts.round/10) != nil {
			return errors.New("this server replaces the previous member at its address when it has caught up and that member is silent: wait")
		}
	}
	if s.IsDemoted(old) && successor != s.nodeConfig.ID {
		if err := s.DemoteServer(ctx, successor); err != nil {
			return err
		}
	}
	return s.RemoveServer(ctx, old)
}

package cluster

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"regexp"
	"time"

	"pontoon.dev/go-shim/internal/dialer"
	"pontoon.dev/go-shim/internal/nodetypes"
	"pontoon.dev/go-shim/raft"
)

// loopback matches an address that leads to another server on each machine.
var loopback = regexp.MustCompile(`^(localhost|127\.[\d.]+|\[::1\]):`)

// MemberAddress returns the stored address of the member that replies at address, which may be another spelling of
// it. It returns address itself if no member replies there, or if s is nil.
func (s *Server) MemberAddress(ctx context.Context, address string) string {
	if s != nil && len(s.membersAt(address)) == 0 && checkAddress(address) == nil {
		if m, ok := s.replier(ctx, address); ok && (!loopback.MatchString(address) || loopback.MatchString(m.Address)) {
			return raftAddress(m.Address)
		}
	}
	return address
}

// replier returns the member that replies at address, whichever host its certificate names.
func (s *Server) replier(ctx context.Context, address string) (raft.Member, bool) {
	found := s.call(ctx, dialer.AnyHost+address, request{})
	members, _ := s.Members()
	m, ok := nodetypes.FindMember(members, found.ID)
	return m, ok && found.Cluster == s.Identity().Cluster
}

// checkSilentMembers looks for a member that replies in place of another. See README.md.
func (s *Server) checkSilentMembers(invited []status) error {
	for _, st := range invited {
		here := s.membersAt(st.at)
		if len(here) != 1 || st.ID == here[0].ID || st.err != nil && !errors.As(st.err, new(x509.HostnameError)) {
			continue
		}
		if m, ok := s.replier(s.ctx, st.at); ok && m.ID != here[0].ID && !s.awaitsVote(m) {
			if !s.awaitsVote(here[0]) {
				return fmt.Errorf("the member at %s replies at %s too, in place of server %d: correct that name. "+
					"Only if that server is gone for good, remove server %[3]d", raftAddress(m.Address), st.at, here[0].ID)
			}
			_ = s.awaitChange(s.ctx, joinRequest(m, 0)) // the next round tries again
		}
	}
	return nil
}

func (s *Server) checkLeader() error {
	if s.State().Role != raft.Leader {
		return fmt.Errorf("%w: %s. If that lasts, check the members' health and the network between them", raft.ErrNotLeader, s.config.Address)
	}
	return nil
}

// change is the leader's side of a join or a removal.
func (s *Server) change(ctx context.Context, req request) error {
	if err := s.readWhile(ctx, s.checkLeader); err != nil { // the members are then current
		return err
	}
	if own := s.Identity().Cluster; req.Cluster != 0 && req.Cluster != own {
		return fmt.Errorf("%w: %s belongs to cluster %016x, not %016x", raft.ErrMembers, s.config.Address, own, req.Cluster)
	}
	if req.Remove != 0 {
		return s.RemoveServer(ctx, req.Remove)
	}
	err := s.admit(ctx, req.applicant())
	if errors.Is(err, raft.ErrAddress) { // admit has just reached the server, so its Raft node is what is silent
		return fmt.Errorf("%w. If that lasts, check this server's disk and its network connection to the leader", err)
	}
	return err
}

// readWhile is Read that gives up when check returns an error, because a Read on a server that was
// removed never ends.
func (s *Server) readWhile(ctx context.Context, check func() error) error {
	if err := check(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	read := make(chan error, 1)
	go func() { read <- s.Read(ctx) }()
	for {
		select {
		case err := <-read:
			return err
		case <-time.After(s.timeouts.round / 2):
		}
		if err := check(); err != nil {
			return err
		}
	}
}

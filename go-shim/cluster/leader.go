package cluster

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"time"

	"pontoon.dev/go-shim/internal/dialer"
	"pontoon.dev/go-shim/internal/hook"
	"pontoon.dev/go-shim/raft"
)

func init() { hook.MemberAddress = spelling }

// loopback matches an address that leads to another server on each machine.
var loopback = regexp.MustCompile(`^(localhost|127\.[\d.]+|\[::1\]):`)

// spelling returns the stored address of the member that replies at address, or else address itself.
func spelling(ctx context.Context, server any, address string) string {
	if s := server.(*Server); s != nil && len(s.membersAt(address)) == 0 && checkAddress(address) == nil {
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
	m, ok := find(members, found.ID)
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
				return fmt.Errorf("the member at %s replies at %s too, in place of server %d: correct that name, or remove %[2]s", raftAddress(m.Address), st.at, here[0].ID)
			}
			_ = s.awaitChange(s.ctx, request{Join: m.ID, MemberAddress: m.Address}) // the next round tries again
		}
	}
	return nil
}

// Remove removes the member at an address, which may be spelled in any way while that member runs. It
// works on any member, and returns the errors of raft.Node.RemoveServer. The removed server does not
// join again until its directory is empty.
func (s *Server) Remove(ctx context.Context, address string) error {
	if err := s.Read(ctx); err != nil {
		return err
	}
	members := s.membersAt(spelling(ctx, s, address))
	if len(members) == 0 {
		return fmt.Errorf("%w: no member has the address %s", raft.ErrMembers, address)
	}
	for _, m := range members {
		for err := errInProgress; err != nil; {
			if own := s.status(""); own.Leader != "" {
				err = s.callLeader(ctx, own.Leader, request{Remove: m.ID, Cluster: own.Cluster})
			}
			if errors.Is(err, errInProgress) || errors.Is(err, raft.ErrNotLeader) {
				err = cmp.Or(s.pause(ctx, s.timeouts.round/10, nil), errInProgress)
			}
			if err != nil && err != errInProgress {
				return err
			}
		}
	}
	return nil
}

// task is a join or a removal on the leader. It has no deadline, but ends when its request is not repeated.
type task struct {
	result chan error
	ctx    context.Context
	cancel context.CancelFunc
	expiry *time.Timer // calls cancel
}

var errInProgress = errors.New("the leader waits until the members have caught up, and until a member that is being replaced " +
	"is silent: if that lasts, check the members' health, their disks and the network between them")

// awaitChange starts the task for a request unless it is running, and waits briefly for its result.
func (s *Server) awaitChange(ctx context.Context, req request) error {
	s.mu.Lock()
	maps.DeleteFunc(s.tasks, func(_ request, t *task) bool { return t.ctx.Err() != nil })
	t, wait, limit := s.tasks[req], s.timeouts.reply, s.timeouts.reply+s.timeouts.absence
	if t == nil {
		t = &task{result: make(chan error, 1)}
		t.ctx, t.cancel = context.WithCancel(s.ctx)
		t.expiry, s.tasks[req] = time.AfterFunc(limit, t.cancel), t
		go func() { t.result <- s.change(t.ctx, req) }()
	}
	t.expiry.Reset(limit)
	s.mu.Unlock()
	if req.Remove != 0 {
		wait = s.timeouts.absence // a server of 0.1.3 does not repeat that request
	}
	select {
	case err := <-t.result:
		t.cancel()
		return err
	case <-ctx.Done():
		t.cancel()
		return ctx.Err()
	case <-time.After(wait):
		return cmp.Or(s.checkLeader(), errInProgress) // a leader that is removed never ends a Read
	}
}

func (s *Server) checkLeader() error {
	if s.State().Role != raft.Leader {
		return fmt.Errorf("%w: %s. If that lasts, check the members' health and the network between them", raft.ErrNotLeader, s.config.Address)
	}
	return nil
}

// change is the leader's side of a join or a removal.
func (s *Server) change(ctx context.Context, req request) error {
	if err := s.checkLeader(); err != nil {
		return err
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
	err := s.admit(ctx, raft.Member{ID: req.Join, Address: req.MemberAddress})
	if errors.Is(err, raft.ErrAddress) { // admit has just reached the server, so its Raft node is what is silent
		return fmt.Errorf("%w. If that lasts, check this server's disk and its network connection to the leader", err)
	}
	return err
}

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/hook"
	"pontoon.dev/go-shim/raft"
)

// Init creates a cluster, which the waiting servers then join. Call it once, on one of the servers in
// Config.Peers, as an operator's command and not at every start. It returns when this server leads and
// its peers have joined, but waits for the peers only a few seconds.
//
// Init first asks the peers, and the peers that they list. It changes nothing and returns
// ErrInitialized if one of them belongs to a cluster, or ErrSilentPeer if one does not reply within an
// election timeout. Of several concurrent calls at most one succeeds. If ctx ends or the server crashes,
// call Init again: the cluster either exists or does not.
//
// A server that has just started waits one and a half election timeouts first, so that a cluster that
// lists this address or has a member there can reach it. Init cannot know of a cluster if every listed
// server has lost its directory and no other member reaches them.
func (s *Server) Init(ctx context.Context) error { return s.initialize(ctx, false) }

// ForceInit is like Init, but ignores the peers that do not reply, and this server need not be in
// Config.Peers. If a silent peer belongs to a cluster, there are then two clusters.
func (s *Server) ForceInit(ctx context.Context) error { return s.initialize(ctx, true) }

func (s *Server) initialize(ctx context.Context, isForced bool) error {
	if s.State().Term > 0 {
		return fmt.Errorf("%w: %s belongs to a cluster", ErrInitialized, s.config.Address)
	}
	if err := s.pause(ctx, time.Until(s.started.Add(s.timeouts.silence+s.timeouts.reply)), nil); err != nil {
		return err
	}
	if !s.network.isOpen.Load() {
		if own := s.call(ctx, s.config.Address, request{}); !s.network.isOpen.Load() {
			return fmt.Errorf("%w: %w: %v: check that the address leads to this machine", ErrWrongAddress, errUnreached, own)
		}
	}
	var peers []status
	created := make(chan error, 1)
	go func() { // it keeps the server marked for as long as its disk takes
		var err error
		if peers, err = s.create(ctx, isForced); err == nil {
			s.nodeConfig.Logger.Info("cluster: initialized a new cluster", "address", s.config.Address, "forced", isForced)
		}
		created <- err
	}()
	select {
	case err := <-created:
		if err != nil {
			return err
		}
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := s.Read(ctx); err != nil {
		return fmt.Errorf("cluster: the cluster was created, but does not serve yet: %w", err)
	}
	s.wake()
	isMissing := func(peer status) bool {
		return peer.err == nil && !slices.ContainsFunc(s.membersAt(peer.Address), func(m raft.Member) bool { return !m.Learner })
	}
	for end := time.Now().Add(s.timeouts.absence); slices.ContainsFunc(peers, isMissing) && time.Now().Before(end); {
		if s.pause(ctx, s.timeouts.round/10, nil) != nil {
			break
		}
	}
	return nil
}

// create makes this server the only member of a new cluster, and returns the peers that it has asked.
// The server is marked before it asks, so of two servers that ask each other, one sees the other's mark.
func (s *Server) create(ctx context.Context, isForced bool) (peers []status, err error) {
	if s.markInitializing(true) {
		return nil, fmt.Errorf("%w: another init is in progress at %s", ErrInitialized, s.config.Address)
	}
	defer s.markInitializing(false)
	for began := time.Now(); ; {
		peers = s.askAllPeers(ctx)
		isContended, err := s.checkPeers(peers, isForced)
		mayBeStarting := errors.Is(err, ErrSilentPeer) && time.Since(began) < s.timeouts.reply
		if ctx.Err() != nil || err != nil && !mayBeStarting {
			return nil, cmp.Or(ctx.Err(), err)
		} else if err == nil && !isContended {
			break
		}
		if err := s.pause(ctx, s.timeouts.round/10, nil); err != nil {
			return nil, err
		}
	}
	err = hook.Bootstrap(ctx, s.Node, s.nodeConfig, s.config.memberAddress())
	if errors.Is(err, raft.ErrNotEmpty) {
		return nil, fmt.Errorf("%w: %s has joined a cluster", ErrInitialized, s.config.Address)
	}
	return peers, err
}

func (s *Server) markInitializing(now bool) (before bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before, s.isInitializing = s.isInitializing, now
	return before
}

// askAllPeers invites this server's peers and inviters, and then the servers that those name.
func (s *Server) askAllPeers(ctx context.Context) (all []status) {
	var asked []string
	for {
		named := s.status("").Peers
		for _, peer := range all {
			if peer.IsEmpty {
				named = append(named, peer.Peers...)
			}
		}
		next := s.others(named, asked...)
		if len(next) == 0 {
			return all
		}
		asked = append(asked, next...)
		all = append(all, s.callAll(ctx, next, request{Inviter: s.config.Address})...)
	}
}

// checkPeers returns why this server must not create a cluster. Of two servers that try, the one with
// the lower address waits (isContended) until the other has given up or succeeded.
func (s *Server) checkPeers(peers []status, isForced bool) (isContended bool, err error) {
	var silent []status
	isListed := len(s.config.Peers) == 0 || slices.Contains(s.config.Peers, s.config.Address)
	for _, peer := range peers {
		switch {
		case peer.err != nil:
			silent = append(silent, peer)
		case peer.ID == s.nodeConfig.ID: // another name of this server
			isListed = isListed || slices.Contains(s.config.Peers, peer.at)
		case !peer.IsEmpty:
			return false, fmt.Errorf("%w: %v", ErrInitialized, peer)
		case peer.IsInitializing && peer.Address <= s.config.Address:
			return false, fmt.Errorf("%w: another init is in progress at %s", ErrInitialized, peer.at)
		case peer.IsInitializing:
			isContended = true
		}
	}
	switch {
	case isForced:
	case len(silent) > 0:
		err = fmt.Errorf("%w: %s: start all peers first. Force the init only if none of them has ever belonged to a cluster", ErrSilentPeer, describe(silent))
	case !isListed:
		err = fmt.Errorf("%w: the peers do not include %s, so they would not find its cluster: initialize one of the peers instead", raft.ErrConfig, s.config.Address)
	}
	return isContended, err
}

// others returns the distinct addresses, without this server's and the excluded ones.
func (s *Server) others(addresses []string, excluded ...string) (rest []string) {
	for _, address := range addresses {
		if address != "" && address != s.config.Address && !slices.Contains(excluded, address) && !slices.Contains(rest, address) {
			rest = append(rest, address)
		}
	}
	return rest
}

// pause waits for d or for a value from early, unless ctx ends or the node stops.
func (s *Server) pause(ctx context.Context, d time.Duration, early <-chan struct{}) error {
	select {
	case <-time.After(d):
	case <-early:
	case <-ctx.Done():
		return ctx.Err()
	case <-s.Done():
		return cmp.Or(s.Err(), raft.ErrClosed)
	}
	return nil
}

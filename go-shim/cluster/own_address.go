package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/nodetypes"
	"pontoon.dev/go-shim/internal/resolve"
	"pontoon.dev/go-shim/transport"
)

const (
	// ownAddressTimeout bounds what checkSuppliedListener adds to a start.
	ownAddressTimeout = 500 * time.Millisecond
	// ownAddressAttempts allows for connections that are lost to an Accept of a closed server.
	ownAddressAttempts = 3
)

// checkAddress decides whether the server may start, and whether it may send before it is reached at its address.
func (s *Server) checkAddress(info nodetypes.StorageInfo, options transport.Options) error {
	if options.Address != s.config.Address {
		awaitsPeers := info.IsNewCluster && len(s.others(s.config.Peers)) > 0 // they may start later, and reach it then
		return s.checkOwnAddress(info.IsOnlyVoter && !awaitsPeers)
	}
	if options.Listener != nil && info.IsOnlyVoter {
		if err := s.checkSuppliedListener(info); err != nil {
			return err
		}
	}
	isSupplied := options.Listener != nil || options.Dialer != nil
	s.network.isOpen.Store(isProvedByListening(s.config.Address, s.trustsOwnRequest, isSupplied))
	return nil
}

// checkSuppliedListener looks for the original of an only voter that may be a copy. A server that is not reached
// still starts, because it may be behind NAT, or its program may serve the port only after Open.
func (s *Server) checkSuppliedListener(info nodetypes.StorageInfo) error {
	s.tcp.Group(controlGroup).Serve(handler{s: s, isStarting: true})
	ctx, cancel := context.WithTimeout(s.ctx, ownAddressTimeout)
	defer cancel()
	var other status
	for attempt := 0; attempt < ownAddressAttempts && ctx.Err() == nil; attempt++ {
		other = s.call(ctx, s.config.Address, request{})
		isSameMember := other.err == nil && other.ID == info.ID && other.Cluster == info.Cluster
		switch {
		case isSameMember, other.err == nil && other.Address == s.config.Address:
			return errOtherProcess(s.config.Address)
		case s.network.isOpen.Load():
			return nil
		}
	}
	s.nodeConfig.Logger.Warn("cluster: this only voter was not reached at its address, and starts anyway because it has its own "+
		"listener. If it is a copy of another machine, it is now a second cluster. Serve the port before Open. "+
		"See docs/reference/go-service.md#your-own-listener", "address", s.config.Address, "reason", other.String())
	return nil
}

func errOtherProcess(address string) error {
	return fmt.Errorf("%w: another process already replies at %s, and may have later writes: leave it running"+seeOtherAddress,
		ErrWrongAddress, address)
}

// checkOwnAddress tests an address that the server has not bound. An only voter must be reached there,
// because it sends no request before it serves, and so a copy of its machine would be a second cluster.
func (s *Server) checkOwnAddress(mustBeReached bool) error {
	s.tcp.Group(controlGroup).Serve(handler{s: s, isStarting: true})
	for began := time.Now(); ; time.Sleep(s.timeouts.round) {
		other := s.call(s.ctx, s.config.Address, request{})
		switch {
		case other.err == nil && other.Address == s.config.Address:
			return errOtherProcess(other.Address)
		case !mustBeReached || s.network.isOpen.Load():
			return nil
		case portOf(s.tcp.Address()) == portOf(s.config.Address) && isOwnPod(s.config.Address):
			s.network.isOpen.Store(true)
			return nil
		case time.Since(began) >= s.timeouts.absence:
			return fmt.Errorf("%w: %w: %v: check that the address leads to this machine"+seeOtherAddress, ErrWrongAddress, errUnreached, other)
		}
	}
}

// isProvedByListening reports whether a server that listens on its own address may send before it is reached there.
func isProvedByListening(address string, trustsOwnRequest, hasListenerOrDialer bool) bool {
	switch {
	case trustsOwnRequest:
		return true // there may be no other server to reach it
	case hasListenerOrDialer:
		return false // a listener may be bound to anything whatever its Addr says, and a tunnel may lead anywhere
	case loopback.MatchString(address):
		return true // all members are on this machine, which a copy cannot reach
	default:
		return !resolve.HasName(address) // a copy of the machine may resolve a name to itself
	}
}

// explainUnreached names the other servers that do not reply, because the same cause may keep them from calling back.
func (s *Server) explainUnreached(asked []status) error {
	reason := errUnreached
	if silent := slices.DeleteFunc(asked, func(st status) bool { return st.err == nil }); len(silent) > 0 {
		reason = fmt.Errorf("%w, and %s", reason, describe(silent))
	}
	return fmt.Errorf("%w: start the other members, or check that %s leads to this machine", reason, s.config.Address)
}

package cluster

import (
	"fmt"
	"slices"
	"strings"
)

// clusterExists returns Init's error for an existing cluster. The argument found says how it was
// noticed, and servers are the addresses that have replied for it.
//
// If the cluster has servers that Config.Peers does not list, the operator may have meant to create a
// separate one, for example at the address of a removed server. The error then gives the cause.
func (s *Server) clusterExists(found string, servers ...string) error {
	s.mu.Lock()
	inviters := slices.Clone(s.inviters)
	s.mu.Unlock()
	members, _ := s.Members()
	servers = slices.Concat(servers, addressesOf(members, ""))
	if len(servers) == 0 { // it is joining, and has not received the members yet
		servers = inviters
	}
	unlisted := s.others(servers, s.config.Peers...)
	if len(unlisted) == 0 {
		return fmt.Errorf("%w: %s", ErrInitialized, found)
	}
	return fmt.Errorf("%w: %s: %s. Check the peers of its servers"+seeTwoClusters,
		ErrInitialized, found, joinCause(s.config.Address, unlisted, inviters))
}

// joinCause explains how the server at address has met a cluster with the unlisted servers.
func joinCause(address string, unlisted, inviters []string) string {
	for _, server := range unlisted {
		if slices.Contains(inviters, server) {
			return fmt.Sprintf("%s invited this server while it was empty, "+
				"because that cluster lists %s as a peer or a member", server, address)
		}
	}
	// A restart forgets the inviters, so only the other servers can be named.
	return fmt.Sprintf("that cluster includes %s, which this server's peers do not list", strings.Join(unlisted, ", "))
}

package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/pontoon-kv/internal/logclock"
	"pontoon.dev/go-shim/raft"
)

const (
	// probeTimeout is how long a server waits for another's reply to PROBE.
	probeTimeout = 2 * time.Second
	// startTimeout is how long init waits for a server to open a port.
	startTimeout = 5 * time.Second
)

// probe is PROBE: this server's ID, its cluster's ID, and its wall clock in milliseconds. It needs no
// password, so that a server can ask a doubtful address without giving the password away.
func (c *connection) probe(args [][]byte) reply {
	s := c.server
	if len(args) == 2 && lower(args[1]) == "leader" {
		return s.probeLeader()
	} else if len(args) > 1 {
		return failure("ERR %v: use PROBE or PROBE LEADER", errSyntax)
	}
	return text(fmt.Sprintf("%d %016x %d", s.node.State().ID, s.node.Identity().Cluster, s.db.clock.Wall()))
}

// probed is a reply to PROBE. It is zero behind a proxy that rejects that command.
type probed struct {
	server, cluster uint64
	wall            int64 // its clock in milliseconds
	clock           logclock.Reading
}

// probe asks the server at a client address who it is.
func (s *server) probe(at string, secure *tls.Config) (probed, error) {
	conn, err := openRemote(probeTimeout, at, secure)
	if err != nil {
		return probed{}, err
	}
	defer conn.Close()
	before := s.db.clock.Wall()
	if err := conn.recognize(probeTimeout, probeTimeout); err != nil {
		return probed{}, err
	}
	found := conn.identity
	found.clock = logclock.NewReading(found.server, before, found.wall, s.db.clock.Wall())
	return found, nil
}

// is returns an error if the reply shows that it comes from another server than id of this cluster.
func (p probed) is(id, cluster uint64) error {
	switch {
	case p.server != 0 && p.server != id:
		return fmt.Errorf("server %d replies there", p.server)
	case p.cluster != 0 && cluster != 0 && p.cluster != cluster:
		return fmt.Errorf("a server of cluster %016x replies there, and this is cluster %016x", p.cluster, cluster)
	}
	return nil
}

// isShared reports whether all of several members have this client address, as behind a load balancer.
func isShared(members []raft.Member, at string) bool {
	return len(members) > 1 && !slices.ContainsFunc(members, func(m raft.Member) bool { return address.Clients(m.Address) != at })
}

// isAt reports whether a reply from a member's client address may come from that member, or through a load balancer
// from another one.
func (s *server) isAt(m raft.Member, found probed) bool {
	if isShared(s.shownMembers(), address.Clients(m.Address)) {
		m.ID = found.server
	}
	return found.is(m.ID, s.node.Identity().Cluster) == nil
}

func isCertificateError(err error) bool {
	return errors.As(err, new(*tls.CertificateVerificationError))
}

// runID is run_id in INFO, by which a client notices a restart.
var runID = fmt.Sprintf("%016x%016x%08x", rand.Uint64(), rand.Uint64(), rand.Uint32())

// isDialError reports whether nothing has accepted a connection.
func isDialError(err error) bool {
	var failed *net.OpError
	return errors.As(err, &failed) && failed.Op == "dial"
}

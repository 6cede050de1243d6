package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/pontoon-kv/internal/logclock"
	"pontoon.dev/go-shim/raft"
)

const (
	// probeTimeout is how long a server waits for another's reply to PROBE.
	probeTimeout = 2 * time.Second
	// startTimeout is how long RAFT ADD waits for a new server to open a port.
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

// probed is a reply to PROBE. It is zero for a build without that command.
type probed struct {
	server, cluster uint64
	wall            int64 // its clock in milliseconds
	clock           logclock.Reading
	isFirstRelease  bool // f46fc80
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

// checkClientAddress waits until server id replies at a client address, which clients will be
// redirected to. A new server must not run f46fc80, which would misread entries of version 2.
func (s *server) checkClientAddress(ctx context.Context, id uint64, at string, isNew bool) error {
	limit := probeTimeout
	if isNew {
		limit = startTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for secure := s.access.tls; ; time.Sleep(redirectPause) {
		found, err := s.probe(at, secure)
		if isCertificateError(err) { // the server uses TLS, so plain text would only hide the cause
			return fmt.Errorf("has an invalid -clients-cert at %s: %v", at, err)
		}
		if errors.Is(err, errOtherProgram) {
			return fmt.Errorf("is not at its client address: %v", err)
		}
		if err == nil && found.isFirstRelease && isNew {
			return errors.New("runs an older build: upgrade it first")
		} else if err == nil {
			if err = found.is(id, s.node.Identity().Cluster); err == nil || isShared(s.shownMembers(), at) {
				return nil
			}
			return fmt.Errorf("is not at %s: %v. Give the server's own -clients address", at, err)
		} else if ctx.Err() != nil && isDialError(err) {
			return fmt.Errorf("does not reply at %s: %v. Start it or correct the address; if only clients can reach that address, add FORCE", at, err)
		} else if ctx.Err() != nil {
			return fmt.Errorf("does not reply at %s: %v", at, err)
		}
		if secure == nil {
			secure = s.access.tls
		} else { // the server may not use TLS yet
			secure = nil
		}
	}
}

func isCertificateError(err error) bool {
	return errors.As(err, new(*tls.CertificateVerificationError))
}

// runID tells this process from one that runs on a copy of its directory.
var runID = fmt.Sprintf("%016x%016x%08x", rand.Uint64(), rand.Uint64(), rand.Uint32())

var processFields = regexp.MustCompile(`(?m)^(process|run)_id:\w+`)

// checkNotRunning rejects a new address for a member that still runs, as another process, at its present one.
func (s *server) checkNotRunning(known raft.Member, clients string) error {
	present := address.Clients(known.Address)
	if found, err := s.probe(present, s.access.tls); !s.mayBeMember(known.ID, found, err) {
		return nil
	}
	old, oldErr := callUnrecognized(present, s.access, probeTimeout, "INFO")
	next, nextErr := callUnrecognized(clients, s.access, probeTimeout, "INFO")
	if oldErr != nil || !strings.Contains(old, fmt.Sprintf("pontoon_id:%d\r", known.ID)) ||
		nextErr == nil && slices.Equal(processFields.FindAllString(old, -1), processFields.FindAllString(next, -1)) {
		return nil
	}
	return fmt.Errorf("still runs at %s, so the server at %s is a copy: stop one of them, and recover a copy before you start it", present, clients)
}

// isDialError reports whether nothing has accepted a connection.
func isDialError(err error) bool {
	var failed *net.OpError
	return errors.As(err, &failed) && failed.Op == "dial"
}

package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/go-shim/internal/dialer"
)

// verifyClient checks that an accepted connection has the certificate of server id, or one that
// Options.Host admits.
func (t *TCP) verifyClient(conn *tls.Conn, id uint64, ownNamesID bool) error {
	chains := conn.ConnectionState().VerifiedChains
	if len(chains) == 0 {
		return errors.New("it has no verified certificate")
	}
	if t.options.Host != "" {
		return t.verifyClientHost(chains[0][0], ownNamesID)
	}
	if err := chains[0][0].VerifyHostname(ServerName(id)); err != nil {
		return fmt.Errorf("it says that it is server %d: %w", id, err)
	}
	return nil
}

// verifyClientHost keeps out the other clients of an authority that was chosen when certificates had
// to name a server ID. It admits the known servers' hosts, so that they can switch one at a time.
func (t *TCP) verifyClientHost(certificate *x509.Certificate, ownNamesID bool) error {
	if !ownNamesID || namesID(certificate) {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for at := range t.remotes {
		if host, _, _ := net.SplitHostPort(at.address); certificate.VerifyHostname(host) == nil {
			return nil
		}
	}
	return fmt.Errorf("its certificate (%v) names neither a server ID nor a member's host: check whose it is. "+
		"See docs/reference/tls.md#switch-to-host-certificates", certificate.Subject)
}

var serverNames = regexp.MustCompile(`^server-\d+\.pontoon$`)

func namesID(certificate *x509.Certificate) bool {
	return slices.ContainsFunc(certificate.DNSNames, serverNames.MatchString)
}

// validName returns the name under which a certificate counts for a host, or "". That is the host or, as
// Options.Host describes, a server ID. For the empty host it is any name.
func validName(certificate *x509.Certificate, host string) string {
	names := slices.Clone(certificate.DNSNames)
	for _, ip := range certificate.IPAddresses {
		names = append(names, ip.String())
	}
	if certificate.VerifyHostname(host) == nil {
		return host
	} else if at := slices.IndexFunc(names, func(name string) bool { return host == "" || serverNames.MatchString(name) }); at >= 0 {
		return names[at]
	}
	return ""
}

// connectTo opens a connection, and leaves the verification of names to crypto/tls. That must know the server's
// name beforehand, so a certificate with another valid name takes a second attempt, once.
func (t *TCP) connectTo(ctx context.Context, at place, via route) (net.Conn, error) {
	if t.options.Host == "" {
		return t.connectAs(ctx, at.address, ServerName(at.id), via)
	}
	address, isAnyHost := strings.CutPrefix(at.address, dialer.AnyHost)
	host, _, _ := net.SplitHostPort(address)
	known, _ := t.names.Load(at.address)
	name, _ := known.(string)
	conn, err := t.connectAs(ctx, address, cmp.Or(name, host), via)
	if mismatch := (x509.HostnameError{}); errors.As(err, &mismatch) {
		if isAnyHost {
			host = ""
		}
		name = validName(mismatch.Certificate, host)
		t.names.Store(at.address, name)
		if name != "" {
			return t.connectAs(ctx, address, name, via)
		}
	}
	return conn, err
}

func (t *TCP) connectAs(ctx context.Context, address, name string, via route) (net.Conn, error) {
	conn, err := t.openSocket(ctx, address, via)
	own := t.credentials.Load()
	if err != nil || own == nil {
		return conn, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	secure := tls.Client(conn, clientConfig(own.config, name))
	if err := secure.HandshakeContext(ctx); err != nil {
		conn.Close()
		if record := (tls.RecordHeaderError{}); errors.As(err, &record) && isText(record.RecordHeader[:]) {
			err = otherProtocol(record.RecordHeader[:])
		}
		return nil, fmt.Errorf("transport: %s: %w", address, err)
	}
	return secure, nil
}

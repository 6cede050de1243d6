package transport

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
)

// serverConfig returns the TLS configuration for an accepted connection. It requires TLS 1.3 and
// a verified client certificate, whatever a GetConfigForClient hook returns.
func serverConfig(base *tls.Config) *tls.Config {
	config := base.Clone()
	config.ClientAuth, config.ClientCAs, config.MinVersion = tls.RequireAndVerifyClientCert, base.RootCAs, tls.VersionTLS13
	if hook := base.GetConfigForClient; hook != nil {
		config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			chosen, err := hook(hello)
			if chosen == nil || err != nil {
				return nil, err
			}
			chosen = chosen.Clone()
			// A nil pool would stand for the system's authorities.
			chosen.ClientCAs = cmp.Or(chosen.ClientCAs, chosen.RootCAs, base.RootCAs)
			chosen.ClientAuth, chosen.MinVersion = tls.RequireAndVerifyClientCert, tls.VersionTLS13
			return chosen, nil
		}
	}
	return config
}

// verifyClient checks that an accepted connection has the certificate of server id, or one that
// Options.Host admits.
func (t *TCP) verifyClient(conn *tls.Conn, id uint64) error {
	chains := conn.ConnectionState().VerifiedChains
	if len(chains) == 0 {
		return errors.New("it has no verified certificate")
	}
	if t.options.Host != "" {
		return t.verifyClientHost(chains[0][0])
	}
	if err := chains[0][0].VerifyHostname(ServerName(id)); err != nil {
		return fmt.Errorf("it says that it is server %d: %w", id, err)
	}
	return nil
}

// verifyClientHost keeps out the other clients of an authority that was chosen when certificates had
// to name a server ID. It admits the known servers' hosts, so that they can switch one at a time.
func (t *TCP) verifyClientHost(certificate *x509.Certificate) error {
	if !t.credentials.Load().namesID || namesID(certificate) {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for at := range t.remotes {
		if host, _, _ := net.SplitHostPort(at.address); certificate.VerifyHostname(host) == nil {
			return nil
		}
	}
	return fmt.Errorf("its certificate (%v) names neither a server ID nor a member's host: if it is a new server, "+
		"first give this server a certificate for its host", certificate.Subject)
}

var serverNames = regexp.MustCompile(`^server-\d+\.pontoon$`)

func namesID(certificate *x509.Certificate) bool {
	return slices.ContainsFunc(certificate.DNSNames, serverNames.MatchString)
}

// verifyHost checks that a certificate names the host or, as Options.Host describes, a server ID.
func verifyHost(certificate *x509.Certificate, host string) error {
	if namesID(certificate) {
		return nil
	}
	return certificate.VerifyHostname(host)
}

// expectHost makes a client verify the chain as usual, and the name with verifyHost.
func expectHost(config *tls.Config, address string) {
	host, _, _ := net.SplitHostPort(address)
	next := config.VerifyConnection
	config.ServerName, config.InsecureSkipVerify = host, true // crypto/tls cannot skip the name alone
	config.VerifyConnection = func(state tls.ConnectionState) (err error) {
		chain := state.PeerCertificates
		if state.VerifiedChains, err = chain[0].Verify(verifyOptions(chain, config.RootCAs)); err == nil {
			err = verifyHost(chain[0], host)
		}
		if err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
		} else if next != nil {
			return next(state)
		}
		return nil
	}
}

func verifyOptions(chain []*x509.Certificate, roots *x509.CertPool) x509.VerifyOptions {
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	return options
}

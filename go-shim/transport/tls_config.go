package transport

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"time"
)

// serverConfig returns the TLS configuration for an accepted connection. It requires TLS 1.3 and a
// client certificate that decideClientTrust accepts, whatever a GetConfigForClient hook returns.
func serverConfig(base *tls.Config) *tls.Config {
	config := base.Clone()
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (chosen *tls.Config, err error) {
		if base.GetConfigForClient != nil {
			if chosen, err = base.GetConfigForClient(hello); err != nil {
				return nil, err
			}
		}
		return requireClientCertificate(base, chosen, hello.ServerName), nil
	}
	return config
}

// requireClientCertificate returns a copy of the result of base's hook, or of base if that is nil.
func requireClientCertificate(base, hooked *tls.Config, serverName string) *tls.Config {
	chosen := cmp.Or(hooked, base)
	roots, clients := base.RootCAs, cmp.Or(chosen.ClientCAs, chosen.RootCAs, base.ClientCAs)
	required := []*x509.CertPool{roots}
	if clients != nil && !clients.Equal(roots) {
		own := ownClientChain(base, clients)
		settings := trustSettings{
			clientCAs:  classifyPool(clients, own),
			isFromHook: hooked != nil && cmp.Or(hooked.ClientCAs, hooked.RootCAs) != nil,
		}
		if settings.clientCAs == poolOwn && classifyPool(chosen.RootCAs, own) == poolOwn {
			roots = chosen.RootCAs // the hook may have reloaded the cluster's authorities
		}
		if settings.isFromHook && isMemberName(base, serverName) {
			// The handshake always names a hook's pool, so the members choose their certificate by it.
			if chain := clientChainFor(base, clients); classifyPool(clients, chain) == poolOwn {
				own, settings.clientCAs = chain, poolOwn
			}
		}
		settings.rootCAs = classifyPool(roots, own)
		required = decideClientTrust(settings).pools(roots, clients)
	}
	config := chosen.Clone()
	config.MinVersion = tls.VersionTLS13
	config.ClientAuth = tls.RequireAndVerifyClientCert
	config.ClientCAs = required[0]
	// That pool is checked again, because a client may resume a session of another port that shares base.
	requireChains(config, required)
	return config
}

// isMemberName reports whether the other members can ask for this server by that name. For any other name,
// a hook's result is meant for other clients.
func isMemberName(base *tls.Config, serverName string) bool {
	chain := parseChain(&base.Certificates[0])
	if len(chain) == 0 {
		return false
	}
	if serverName == "" {
		return len(chain[0].IPAddresses) > 0 // TLS sends no name for an IP address
	}
	return chain[0].VerifyHostname(serverName) == nil
}

// ignoresClientCAs reports whether a configuration has a pool for clients that decides nothing.
func ignoresClientCAs(base *tls.Config) bool {
	return base.ClientCAs != nil && !base.ClientCAs.Equal(requireClientCertificate(base, nil, "").ClientCAs)
}

// clientConfig returns the TLS configuration for a connection to the server that has a name.
func clientConfig(base *tls.Config, name string, hasHost bool) *tls.Config {
	config := base.Clone()
	config.MinVersion = tls.VersionTLS13
	config.ServerName = name
	if !base.InsecureSkipVerify {
		return config // crypto/tls checks RootCAs and the name
	}
	own := parseChain(&base.Certificates[0])
	trusted := decideServerTrust(trustSettings{
		rootCAs:     classifyPool(base.RootCAs, own),
		clientCAs:   classifyPool(base.ClientCAs, own),
		skipsVerify: true,
		hasVerifier: base.VerifyPeerCertificate != nil || base.VerifyConnection != nil,
		hasHost:     hasHost,
	})
	requireChains(config, trusted.pools(base.RootCAs, base.ClientCAs))
	return config
}

func (t trust) pools(roots, clients *x509.CertPool) []*x509.CertPool {
	switch t {
	case trustUnverified:
		return nil
	case trustClientCAs:
		return []*x509.CertPool{clients}
	case trustBothPools:
		return []*x509.CertPool{clients, roots}
	default:
		return []*x509.CertPool{roots}
	}
}

// requireChains makes config reject a peer unless its certificate chains to each pool.
func requireChains(config *tls.Config, pools []*x509.CertPool) {
	next, now := config.VerifyConnection, config.Time
	if now == nil {
		now = time.Now
	}
	config.VerifyConnection = func(state tls.ConnectionState) error {
		for _, pool := range pools {
			chains, err := verifyChain(state.PeerCertificates, pool, now())
			if err != nil {
				return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
			}
			if len(state.VerifiedChains) == 0 {
				state.VerifiedChains = chains
			}
		}
		if next == nil {
			return nil
		}
		return next(state)
	}
}

// verifyChain checks the signatures and the validity of a chain, but not its names or key usages.
func verifyChain(chain []*x509.Certificate, pool *x509.CertPool, at time.Time) ([][]*x509.Certificate, error) {
	if len(chain) == 0 {
		return nil, errors.New("there is no certificate")
	}
	intermediates := x509.NewCertPool()
	for _, intermediate := range chain[1:] {
		intermediates.AddCert(intermediate)
	}
	anyUsage := []x509.ExtKeyUsage{x509.ExtKeyUsageAny}
	return chain[0].Verify(x509.VerifyOptions{Roots: pool, Intermediates: intermediates, CurrentTime: at, KeyUsages: anyUsage})
}

// classifyPool also tries the ends of the certificate's validity, so that its expiry changes no trust.
func classifyPool(pool *x509.CertPool, own []*x509.Certificate) poolKind {
	if pool == nil || pool.Equal(x509.NewCertPool()) {
		return poolEmpty
	}
	if len(own) == 0 {
		return poolForeign
	}
	for _, at := range []time.Time{time.Now(), own[0].NotAfter, own[0].NotBefore} {
		if _, err := verifyChain(own, pool, at); err == nil {
			return poolOwn
		}
	}
	return poolForeign
}

// parseChain returns nil for a certificate that is empty or invalid.
func parseChain(certificate *tls.Certificate) []*x509.Certificate {
	chain, _ := x509.ParseCertificates(bytes.Join(certificate.Certificate, nil))
	return chain
}

// ownClientChain returns the certificate with which this server connects to the others. If a callback
// chooses by the authorities that a server names, its choice for RootCAs comes first.
func ownClientChain(base *tls.Config, clients *x509.CertPool) []*x509.Certificate {
	if base.GetClientCertificate != nil {
		for _, pool := range []*x509.CertPool{base.RootCAs, clients} {
			if chain := askForClientChain(base, pool); len(chain) > 0 {
				return chain
			}
		}
	}
	for i := range base.Certificates {
		if chain := parseChain(&base.Certificates[i]); len(chain) > 0 && allowsClients(chain[0]) {
			return chain
		}
	}
	return nil
}

// clientChainFor returns the certificate that this server has for one that names the authorities of pool, or nil.
func clientChainFor(base *tls.Config, pool *x509.CertPool) []*x509.Certificate {
	if base.GetClientCertificate != nil {
		return askForClientChain(base, pool)
	}
	for i := range base.Certificates {
		chain := parseChain(&base.Certificates[i])
		if classifyPool(pool, chain) == poolOwn && allowsClients(chain[0]) {
			return chain
		}
	}
	return nil
}

func allowsClients(certificate *x509.Certificate) bool {
	usages := certificate.ExtKeyUsage
	return len(usages) == 0 ||
		slices.Contains(usages, x509.ExtKeyUsageClientAuth) ||
		slices.Contains(usages, x509.ExtKeyUsageAny)
}

// askForClientChain calls GetClientCertificate. It makes a handshake in memory, because only crypto/tls
// can give that callback a complete request with a context.
func askForClientChain(base *tls.Config, pool *x509.CertPool) []*x509.Certificate {
	near, far := net.Pipe()
	defer near.Close()
	near.SetDeadline(time.Now().Add(handshakeTimeout))
	go func() {
		defer far.Close()
		client := &tls.Config{InsecureSkipVerify: true, GetClientCertificate: base.GetClientCertificate}
		_ = tls.Client(far, client).Handshake() // the other end sees the outcome
	}()
	server := tls.Server(near, &tls.Config{
		Certificates:           base.Certificates,
		ClientAuth:             tls.RequestClientCert,
		ClientCAs:              pool,
		SessionTicketsDisabled: true,
	})
	if server.Handshake() != nil {
		return nil
	}
	return server.ConnectionState().PeerCertificates
}

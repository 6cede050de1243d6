package transport

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

// This file has all the rules of the deprecated Options.TLS. Programs depend on them, so do not change them.
//
// A service may share that configuration with other uses, such as an HTTPS port. A pool or a flag in it may
// then be meant for other parties. The evidence that a pool is meant for the cluster is that it contains the
// authority of this server's own certificate.

// trust names the pools to which a peer's certificate must chain.
type trust int

const (
	trustRootCAs trust = iota
	trustClientCAs
	trustBothPools  // it must chain to each
	trustUnverified // only the configuration's callbacks check it, if it has any
)

// poolKind is how a pool relates to the certificate that this server presents in the peer's role.
type poolKind int

const (
	poolEmpty   poolKind = iota // or nil
	poolForeign                 // it has only other authorities
	poolOwn                     // that certificate chains to it
)

// trustSettings are the parts of the options that decide whom TLS trusts.
type trustSettings struct {
	rootCAs, clientCAs poolKind
	isFromHook         bool // GetConfigForClient has returned the pool for clients
	skipsVerify        bool // InsecureSkipVerify
	hasVerifier        bool // VerifyPeerCertificate or VerifyConnection
	hasHost            bool // Options.Host
}

// decideClientTrust decides which clients may connect to this server.
func decideClientTrust(s trustSettings) trust {
	switch {
	case s.clientCAs == poolOwn && s.rootCAs == poolOwn:
		return trustBothPools // either may also have authorities for another use
	case s.clientCAs == poolOwn:
		return trustClientCAs // client certificates have an authority of their own
	case s.clientCAs == poolForeign && s.rootCAs == poolEmpty:
		return trustClientCAs // no other pool can be the cluster's
	case s.isFromHook:
		return trustBothPools // every release enforces that pool, which may list the allowed peers
	default:
		return trustRootCAs // Listen rejects a nil pool, which would stand for the system's authorities
	}
}

// decideServerTrust decides to which servers this one sends requests.
func decideServerTrust(s trustSettings) trust {
	switch {
	case !s.skipsVerify, s.rootCAs == poolOwn:
		return trustRootCAs // the flag, like a callback, may be meant for other connections
	case s.hasVerifier:
		return trustUnverified // this is how crypto/tls lets a program do its own verification
	case s.clientCAs == poolOwn:
		return trustClientCAs
	case s.hasHost && s.rootCAs == poolForeign:
		return trustRootCAs // release 0.1.3 ignored the flag here, so a program may rely on this pool
	default:
		return trustUnverified // no pool is known to be the cluster's
	}
}

// sharedTLS is the policy of Options.TLS. It remembers its evidence and its decisions, so that a pool
// stays in force when the evidence for it disappears.
type sharedTLS struct {
	base *tls.Config
	id   uint64
	host string // Options.Host

	mu          sync.Mutex          // not held during the user's callbacks
	logger      *slog.Logger        // nil until start
	own         []*x509.Certificate // the latest certificate from GetClientCertificate
	isOwnByRoot bool                // the callback has returned it for the authorities of RootCAs
	clients     trust               // the decision in force for base.ClientCAs
	clientsFor  []*x509.Certificate // the certificate behind that decision
	servers     trust               // the first decision that verifies servers, or trustUnverified
}

// sharedCredentials checks Options.TLS.
func (o *Options) sharedCredentials() (*credentials, error) {
	c, err := o.newCredentials(o.TLS)
	if err != nil {
		return nil, err
	}
	c.policy = &sharedTLS{base: o.TLS, id: o.ID, host: o.Host, servers: trustUnverified}
	return c, nil
}

const ignoredClientCAs = "transport: ClientCAs is ignored, because this server's own certificate does not chain to it: " +
	"replace Options.TLS by Options.PeerTLS, which enforces every pool. Leave ClientCAs out if it is for another port"

// start makes the first decisions. Listen does not wait for it, because a callback may block.
func (s *sharedTLS) start(logger *slog.Logger) {
	s.mu.Lock()
	s.logger = logger
	s.mu.Unlock()
	s.serverTrust()
	if s.base.ClientCAs != nil && s.baseClientTrust() == trustRootCAs {
		logger.Warn(ignoredClientCAs)
	}
}

func (s *sharedTLS) serverConfig() *tls.Config {
	return afterHook(s.base, func(hello *tls.ClientHelloInfo, hooked *tls.Config) *tls.Config {
		required := []*x509.CertPool{s.base.RootCAs}
		if hooked != nil && poolForClients(hooked) != nil {
			required = s.hookedPools(hello, hooked)
		} else if s.base.ClientCAs != nil {
			required = s.baseClientTrust().pools(s.base.RootCAs, s.base.ClientCAs)
		}
		config := requireClientCertificate(cmp.Or(hooked, s.base), required[0])
		// That pool is checked again, because a client may resume a session of another port that shares base.
		requireChains(config, required)
		return config
	})
}

// baseClientTrust decides whether base.ClientCAs, which is not nil, applies to a client.
func (s *sharedTLS) baseClientTrust() trust {
	roots, clients := s.base.RootCAs, s.base.ClientCAs
	if clients == roots {
		return trustClientCAs
	}
	// Equal pools can still differ in their constraints.
	hasSameAuthorities := clients.Equal(roots)
	if hasSameAuthorities && classifyPool(clients, listedClientChain(s.base)) == poolOwn {
		return s.keepClientTrust(trustBothPools, nil)
	}
	own, isKnown := s.ownClientChain(clients)
	settings := trustSettings{rootCAs: classifyPool(roots, own), clientCAs: classifyPool(clients, own)}
	decided := decideClientTrust(settings)
	switch {
	case hasSameAuthorities && settings.rootCAs != poolOwn:
		return s.keepClientTrust(trustBothPools, own)
	case isKnown, hasSameAuthorities:
		return s.keepClientTrust(decided, own)
	case decided == trustRootCAs && listedChainFor(s.base, clients) != nil:
		return trustBothPools // either pool may be the cluster's, until the callback works
	default:
		return decided // a guess, which the callback's first certificate replaces
	}
}

// keepClientTrust returns the decision in force. Only a new certificate that chains to the other pool alone
// drops a pool, because the members' new certificates would otherwise be rejected.
func (s *sharedTLS) keepClientTrust(decided trust, own []*x509.Certificate) trust {
	isInNeitherPool := decided == trustRootCAs && classifyPool(s.base.RootCAs, own) != poolOwn
	s.mu.Lock()
	before := s.clients
	isRenewed := !slices.EqualFunc(own, s.clientsFor, (*x509.Certificate).Equal)
	dropsPool := before == trustBothPools || decided == trustRootCAs
	if !dropsPool || (isRenewed && !isInNeitherPool) {
		s.clients, s.clientsFor = decided, own
	}
	after, logger := s.clients, s.logger
	s.mu.Unlock()
	if after == trustRootCAs && after != before && logger != nil {
		logger.Warn(ignoredClientCAs)
	}
	return after
}

// hookedPools returns the pools for a client for which GetConfigForClient has returned one. That one is the first.
func (s *sharedTLS) hookedPools(hello *tls.ClientHelloInfo, hooked *tls.Config) []*x509.CertPool {
	roots, clients := s.base.RootCAs, poolForClients(hooked)
	if clients.Equal(roots) {
		return trustBothPools.pools(roots, clients) // their constraints may differ
	}
	own, _ := s.ownClientChain(clients)
	settings := trustSettings{clientCAs: classifyPool(clients, own), isFromHook: true}
	if settings.clientCAs == poolOwn && classifyPool(hooked.RootCAs, own) == poolOwn {
		roots = hooked.RootCAs // the hook may have reloaded the cluster's authorities
	}
	settings.rootCAs = classifyPool(roots, own)
	decided := decideClientTrust(settings)
	if !isOwnName(s.base, hello.ServerName) {
		return decided.pools(roots, clients)
	}
	// The handshake always names a hook's pool, so the members choose their certificate by it.
	second := clientChainFor(s.base, clients)
	switch {
	case classifyPool(clients, second) != poolOwn:
	case classifyPool(roots, second) == poolOwn:
		decided = trustBothPools
	case decided == trustBothPools && s.isMembersPool(hello, clients):
		decided = trustClientCAs
	}
	return decided.pools(roots, clients)
}

// isOwnName reports whether this server's certificate is valid for the name that a client asks for.
func isOwnName(base *tls.Config, serverName string) bool {
	chain := parseChain(&base.Certificates[0])
	if len(chain) == 0 {
		return false
	}
	if serverName == "" {
		return len(chain[0].IPAddresses) > 0 // TLS sends no name for an IP address
	}
	return chain[0].VerifyHostname(serverName) == nil
}

// isMembersPool reports whether the hook, which has returned pool for hello, also returns it for the name
// that the members ask for. Otherwise the pool is meant for other clients.
func (s *sharedTLS) isMembersPool(hello *tls.ClientHelloInfo, pool *x509.CertPool) bool {
	member := *hello
	member.ServerName = ServerName(s.id)
	if chain := parseChain(&s.base.Certificates[0]); s.host != "" && len(chain) > 0 {
		member.ServerName = strings.TrimSuffix(validName(chain[0], s.host), ".")
	}
	if net.ParseIP(member.ServerName) != nil {
		member.ServerName = ""
	}
	if member.ServerName == hello.ServerName {
		return true
	}
	hooked, err := s.base.GetConfigForClient(&member)
	return err == nil && hooked != nil && pool.Equal(poolForClients(hooked))
}

func (s *sharedTLS) clientConfig(name string) *tls.Config {
	config := peerTLS{s.base}.clientConfig(name)
	if config.InsecureSkipVerify { // otherwise crypto/tls checks RootCAs and the name
		requireChains(config, s.serverTrust().pools(s.base.RootCAs, s.base.ClientCAs))
	}
	return config
}

func (s *sharedTLS) serverTrust() trust {
	if !s.base.InsecureSkipVerify {
		return trustRootCAs
	}
	own := parseChain(&s.base.Certificates[0])
	decided := decideServerTrust(trustSettings{
		rootCAs:     classifyPool(s.base.RootCAs, own),
		clientCAs:   classifyPool(s.base.ClientCAs, own),
		skipsVerify: true,
		hasVerifier: hasVerifier(s.base),
		hasHost:     s.host != "",
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.servers == trustUnverified {
		s.servers = decided
	}
	return s.servers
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
// chooses by the authorities that a server names, its choice for RootCAs comes first. If it has none for
// ClientCAs either, its previous choice stands. isKnown is false if it has never made one.
func (s *sharedTLS) ownClientChain(clients *x509.CertPool) (chain []*x509.Certificate, isKnown bool) {
	if s.base.GetClientCertificate == nil {
		return listedClientChain(s.base), true
	}
	chain = askForClientChain(s.base, s.base.RootCAs)
	isByRoot := len(chain) > 0
	if !isByRoot {
		chain = askForClientChain(s.base, clients)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	mayBeRenewal := clients == s.base.ClientCAs // hookedPools finds the certificate for a hook's pool itself
	if isByRoot || (len(chain) > 0 && (mayBeRenewal || !s.isOwnByRoot)) {
		s.own, s.isOwnByRoot = chain, isByRoot
	}
	if s.own == nil {
		return listedClientChain(s.base), false
	}
	return s.own, true
}

// listedClientChain returns the first of base.Certificates that allows client authentication, or nil.
func listedClientChain(base *tls.Config) []*x509.Certificate {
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
	return listedChainFor(base, pool)
}

// listedChainFor is like listedClientChain, for the certificates that chain to pool.
func listedChainFor(base *tls.Config, pool *x509.CertPool) []*x509.Certificate {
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

package transport

// A service may share its tls.Config with other uses, such as an HTTPS port. A pool or a flag in it may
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

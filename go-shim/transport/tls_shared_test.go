//go:build go1.25

package transport

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"sync/atomic"
	"testing"
)

// startShared returns a function that reports whether Options.TLS admits a client that asks for a name.
func startShared(config *tls.Config) func(client *tls.Certificate, name string) bool {
	policy := must((&Options{Host: "a", TLS: config}).load()).policy.(*sharedTLS)
	policy.start(slog.New(slog.DiscardHandler))
	return func(client *tls.Certificate, name string) bool {
		return handshakes(holderOf(client, config.RootCAs), policy.serverConfig(), name)
	}
}

func TestOnlyARenewalDropsClientCAs(t *testing.T) {
	roots, clients := sign(nil, "roots"), sign(nil, "clients")
	certificates := map[rune]*tls.Certificate{'r': sign(roots, "raft"), 'c': sign(clients, "raft"), '0': {}}
	certificates['x'] = sign(sign(nil, "neither"), "raft")
	// Each step has the callback's result, where ! is an error, and the client that then gets in.
	for _, c := range []struct{ listed, results, admitted string }{
		{"r", "c!0xr!c", "ccccrrc"},
		{"rc", "c!0xr!c", "ccccrrc"},
		{"rc", "r!0r", "rrrr"},
		{"rc", "!c!", "-cc"},
		{"rc", "!r!", "-rr"},
		{"r", "!r!", "rrr"},
		{"r", "!c!", "rcc"},
	} {
		var result atomic.Int32
		config := &tls.Config{RootCAs: poolOf(roots), ClientCAs: poolOf(clients)}
		for _, letter := range c.listed {
			config.Certificates = append(config.Certificates, *certificates[letter])
		}
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if certificate := certificates[result.Load()]; certificate != nil {
				return certificate, nil
			}
			return nil, errCallback
		}
		result.Store(rune(c.results[0]))
		admits := startShared(config)
		for step, letter := range c.results {
			result.Store(letter)
			for _, client := range "rc" {
				if got := admits(certificates[client], "a"); got != (rune(c.admitted[step]) == client) {
					t.Errorf("%+v, step %d: client %c is admitted: %v", c, step, client, got)
				}
			}
		}
	}
}

func TestConstraintsCountInASharedConfiguration(t *testing.T) {
	company := sign(nil, "company")
	member, outsider := sign(company, "raft"), sign(company, "web")
	only := func(name string) *x509.CertPool {
		pool := x509.NewCertPool()
		pool.AddCertWithConstraint(company.Leaf, onlyNamed(name))
		return pool
	}
	for name, c := range map[string]struct {
		roots, clients, hooked *x509.CertPool
		admitsOutsider         bool
	}{
		"RootCAs":      {only("raft"), poolOf(company), nil, false},
		"ClientCAs":    {poolOf(company), only("raft"), nil, false},
		"hook":         {poolOf(company), nil, only("raft"), false},
		"another port": {poolOf(company), only("web"), nil, true},
	} {
		config := &tls.Config{Certificates: []tls.Certificate{*member}, RootCAs: c.roots, ClientCAs: c.clients}
		config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
			return &tls.Config{Certificates: config.Certificates, ClientCAs: c.hooked}, nil
		}
		if admits := startShared(config); !admits(member, "a") || admits(outsider, "a") != c.admitsOutsider {
			t.Errorf("%s: the member is admitted: %v, the outsider: %v", name, admits(member, "a"), admits(outsider, "a"))
		}
	}
}

func TestNameThatAClientChoosesDropsNoPool(t *testing.T) {
	members, others := sign(nil, "members"), sign(nil, "others")
	second := sign(others, "web")
	// The hook has the others' pool for name b. The members ask for name a.
	for forMembers, pool := range map[string]*x509.CertPool{"no": nil, "their own": poolOf(members), "the same": poolOf(others)} {
		config := &tls.Config{Certificates: []tls.Certificate{*sign(members, "raft"), *second}, RootCAs: poolOf(members)}
		config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			switch {
			case hello.ServerName != "a":
				return &tls.Config{Certificates: config.Certificates, ClientCAs: poolOf(others)}, nil
			case pool == nil:
				return nil, nil
			default:
				return &tls.Config{Certificates: config.Certificates, ClientCAs: pool}, nil
			}
		}
		for _, name := range []string{"a", "b"} {
			if got := startShared(config)(second, name); got != (forMembers == "the same") {
				t.Errorf("the members get %s pool; admitted under the name %s: %v", forMembers, name, got)
			}
		}
	}
}

func TestRenewalByACallbackThatSelectsByAuthority(t *testing.T) {
	old, next := sign(nil, "old"), sign(nil, "next")
	for name, clients := range map[string]*x509.CertPool{"next": poolOf(next), "both": poolOf(old, next)} {
		var own atomic.Pointer[tls.Certificate]
		own.Store(sign(old, "raft"))
		config := &tls.Config{Certificates: []tls.Certificate{*own.Load()}, RootCAs: poolOf(old), ClientCAs: clients}
		config.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return own.Load(), request.SupportsCertificate(own.Load())
		}
		admits := startShared(config)
		for step, authority := range []*tls.Certificate{old, next, old} {
			own.Store(sign(authority, "raft"))
			if !admits(sign(authority, "raft"), "a") {
				t.Errorf("ClientCAs has %s, step %d: a member is rejected", name, step)
			}
		}
	}
}

//go:build go1.25

package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/simnet"
	"pontoon.dev/go-shim/internal/truthtable"
)

// certificateKinds are the names of servers 1 and 2 in the certificates of all releases.
var certificateKinds = []struct {
	hasHost bool
	names   [2]string
}{
	{false, [2]string{ServerName(1), ServerName(2)}},
	{true, [2]string{ServerName(7), ServerName(8)}},
	{true, [2]string{"a", "b"}},
}

// forEachCertificateKind runs a test with a client and a server. Each call of send uses a new connection.
func forEachCertificateKind(t *testing.T, edit func(client, server *tls.Config), test func(t *testing.T, send func() error, logs *logLines)) {
	for _, kind := range certificateKinds {
		t.Run(fmt.Sprint(kind), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				authority, logs := must(NewAuthority("test")), &logLines{}
				network := simnet.New(func(_, _ string) simnet.Link { return simnet.Link{} })
				var configs [2]*tls.Config
				for i, name := range kind.names {
					dir := t.TempDir()
					configs[i] = must(LoadTLS(must(dir, authority.WriteHost(dir, name))))
				}
				edit(configs[0], configs[1])
				var groups [2]*Group
				for i, host := range []string{"a", "b"} {
					options := Options{ID: uint64(i + 1), TLS: configs[i], Listener: must(network.Listen(host + ":1")), Logger: logs.logger()}
					if kind.hasHost {
						options.Host = host
					}
					tcp := must(Listen(options))
					t.Cleanup(func() { tcp.Close(); time.Sleep(time.Minute) })
					groups[i] = tcp.Group(1)
				}
				groups[1].Serve(handlerFunc(echo))
				test(t, func() error {
					groups[0].SetAddress(2, "b:1")
					defer groups[0].SetAddress(2, "")
					return (<-sendTo2(groups[0], []byte("x"))).err
				}, logs)
			})
		})
	}
}

func TestTrustSettingsTakeEffect(t *testing.T) {
	revoked := errors.New("revoked")
	byChains := func(_ [][]byte, chains [][]*x509.Certificate) error {
		if len(chains) > 0 {
			return revoked
		}
		return nil
	}
	byState := func(state tls.ConnectionState) error { return byChains(nil, state.VerifiedChains) }
	later := func() time.Time { return time.Now().AddDate(3, 0, 0) }
	for name, c := range map[string]struct {
		edit       func(client, server *tls.Config)
		isAccepted bool
	}{
		"none":                         {func(_, _ *tls.Config) {}, true},
		"client VerifyPeerCertificate": {func(c, _ *tls.Config) { c.VerifyPeerCertificate = byChains }, false},
		"server VerifyPeerCertificate": {func(_, s *tls.Config) { s.VerifyPeerCertificate = byChains }, false},
		"client VerifyConnection":      {func(c, _ *tls.Config) { c.VerifyConnection = byState }, false},
		"server VerifyConnection":      {func(_, s *tls.Config) { s.VerifyConnection = byState }, false},
		"client Time":                  {func(c, _ *tls.Config) { c.Time = later }, false},
		"server Time":                  {func(_, s *tls.Config) { s.Time = later }, false},
		"client RootCAs":               {func(c, _ *tls.Config) { c.RootCAs = x509.NewCertPool() }, false},
		"server RootCAs":               {func(_, s *tls.Config) { s.RootCAs = x509.NewCertPool() }, false},
		"ClientCAs of another port":    {func(_, s *tls.Config) { s.ClientCAs = x509.NewCertPool() }, true},
		"separate ClientCAs":           {func(_, s *tls.Config) { s.ClientCAs, s.RootCAs = s.RootCAs, x509.NewCertPool() }, true},
		"InsecureSkipVerify":           {func(c, _ *tls.Config) { c.RootCAs, c.InsecureSkipVerify = x509.NewCertPool(), true }, true},
		"GetConfigForClient": {func(_, s *tls.Config) {
			chosen := &tls.Config{Certificates: s.Certificates, VerifyPeerCertificate: byChains}
			s.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return chosen, nil }
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			forEachCertificateKind(t, c.edit, func(t *testing.T, send func() error, logs *logLines) {
				for range 2 {
					if err := send(); (err == nil) != c.isAccepted {
						t.Errorf("got %v", err)
					}
				}
				if isIgnored := logs.count("ClientCAs is ignored") == 1; isIgnored != (name == "ClientCAs of another port") {
					t.Errorf("a warning that ClientCAs is ignored: %v", isIgnored)
				}
				if name == "none" && logs.count("WARN") > 0 {
					t.Error("valid certificates caused a warning")
				}
			})
		})
	}
}

func TestSecondCertificateCountsOnlyUnderAMemberName(t *testing.T) {
	members, customers := must(NewAuthority("members")), must(NewAuthority("customers"))
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	issue := func(authority *Authority, host string) *tls.Config {
		dir := t.TempDir()
		return must(LoadTLS(must(dir, authority.WriteHost(dir, host))))
	}
	for _, c := range []struct {
		host, dialed string
		isAccepted   bool
	}{
		{"a", "a", true},
		{"a", "api", false},
		{"a", "10.0.0.1", false},
		{"10.0.0.1", "10.0.0.1", true},
		{"10.0.0.1", "api", false},
	} {
		server, https, client := issue(members, c.host), issue(customers, "api"), issue(customers, "b")
		server.Certificates = append(server.Certificates, https.Certificates...)
		server.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return https, nil }
		client.ServerName, client.InsecureSkipVerify = c.dialed, true
		far := must(net.Dial("tcp", listener.Addr().String()))
		near := must(listener.Accept())
		go func() { _, _ = io.Copy(io.Discard, tls.Client(far, client)) }()
		if err := tls.Server(near, (&sharedTLS{base: server, host: c.host}).serverConfig()).Handshake(); (err == nil) != c.isAccepted {
			t.Errorf("%+v: got %v", c, err)
		}
		near.Close()
		far.Close()
	}
}

func TestResumedSessionIsVerifiedWithItsChains(t *testing.T) {
	for side := range 2 {
		var resumed atomic.Int64
		forEachCertificateKind(t, func(client, server *tls.Config) {
			resumed.Store(0)
			client.ClientSessionCache = tls.NewLRUClientSessionCache(4)
			server.SetSessionTicketKeys([][32]byte{{1}})
			[]*tls.Config{client, server}[side].VerifyConnection = func(state tls.ConnectionState) error {
				if state.DidResume && len(state.VerifiedChains) > 0 && resumed.Add(1) > 1 {
					return errors.New("revoked")
				}
				return nil
			}
		}, func(t *testing.T, send func() error, _ *logLines) {
			if first, second, third := send(), send(), send(); first != nil || second != nil || third == nil {
				t.Errorf("side %d: got %v, %v and %v, want only the third to fail", side, first, second, third)
			}
		})
	}
}

var (
	poolKinds  = map[string]poolKind{"empty": poolEmpty, "foreign": poolForeign, "own": poolOwn}
	trustNames = map[trust]string{trustRootCAs: "roots", trustClientCAs: "clients", trustBothPools: "both", trustUnverified: "any"}
)

func settingsOf(in truthtable.Inputs) trustSettings {
	return trustSettings{poolKinds[in["roots"]], poolKinds[in["clients"]], in.Is("hook"),
		in.Is("skip"), in.Is("verifier"), in.Is("host")}
}

func TestClientTrustTable(t *testing.T) {
	truthtable.Check(t, `
		roots          clients  hook  result
		*              empty    no    roots
		*              empty    yes   both
		own,foreign    foreign  no    roots
		own,foreign    foreign  yes   both
		empty          foreign  *     clients
		own            own      *     both
		empty,foreign  own      *     clients
	`, func(in truthtable.Inputs) string { return trustNames[decideClientTrust(settingsOf(in))] })
}

func TestServerTrustTable(t *testing.T) {
	truthtable.Check(t, `
		skip  roots          verifier  clients        host  result
		no    *              *         *              *     roots
		yes   own            *         *              *     roots
		yes   empty,foreign  yes       *              *     any
		yes   empty,foreign  no        own            *     clients
		yes   foreign        no        empty,foreign  yes   roots
		yes   foreign        no        empty,foreign  no    any
		yes   empty          no        empty,foreign  *     any
	`, func(in truthtable.Inputs) string { return trustNames[decideServerTrust(settingsOf(in))] })
}

package transport

import (
	"crypto/tls"
	"errors"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/test/simnet"
)

func TestCertificateMustNameTheDialedHost(t *testing.T) {
	for _, c := range []struct {
		authority, name, dialed, wantedInReason string
	}{
		{"ours", "b", "b", ""},
		{"ours", "10.0.0.2", "10.0.0.2", ""},
		{"ours", "*.kv.test", "b.kv.test", ""},
		{"ours", ServerName(7), "b", ""},
		{"ours", "c", "b", "not b"},
		{"theirs", "b", "b", "unknown authority"},
	} {
		synctest.Test(t, func(t *testing.T) {
			authorities := map[string]*Authority{"ours": must(NewAuthority("ours")), "theirs": must(NewAuthority("theirs"))}
			network, logs := simnet.New(func(_, _ string) simnet.Link { return simnet.Link{} }), &logLines{}
			start := func(id uint64, a *Authority, name, at string) *TCP {
				dir := t.TempDir()
				host := strings.Replace(name, "*", "b", 1)
				tcp := must(Listen(Options{ID: id, Host: host, TLSDir: must(dir, a.WriteHost(dir, name)), Listener: must(network.Listen(at + ":1")), Logger: logs.logger()}))
				t.Cleanup(func() { tcp.Close(); time.Sleep(time.Minute) })
				return tcp
			}
			server := start(2, authorities[c.authority], c.name, c.dialed).Group(1)
			server.Serve(handlerFunc(echo))
			server.SetAddress(1, "a:1")
			group := start(1, authorities["ours"], "a", "a").Group(1)
			for _, id := range []uint64{2, anyServer} {
				failed := make(chan error, 1)
				group.SetAddress(id, c.dialed+":1")
				group.Send(id, []byte("x"), func(_ []byte, err error) { failed <- err })
				if err := <-failed; (err == nil) != (c.wantedInReason == "") || err != nil && !strings.Contains(err.Error(), c.wantedInReason) {
					t.Errorf("server %d with a certificate for %s at %s: got %v, want %q", id, c.name, c.dialed, err, c.wantedInReason)
				}
			}
		})
	}
}

// admissions are the clients of server b, which has an address for host a, and none for any other host.
var admissions = []struct {
	own, client string // the names in the certificates
	isAccepted  bool
}{
	{ServerName(2), ServerName(7), true},
	{ServerName(2), "a", true},
	{ServerName(2), "laptop", false},
	{"b", ServerName(7), true},
	{"b", "laptop", true},
}

func TestServerWithAnIDCertificateAcceptsOnlyServers(t *testing.T) {
	for _, c := range admissions {
		synctest.Test(t, func(t *testing.T) {
			a, network := must(NewAuthority("test")), simnet.New(func(_, _ string) simnet.Link { return simnet.Link{} })
			start := func(id uint64, name, at string) *Group {
				dir := t.TempDir()
				tcp := must(Listen(Options{ID: id, Host: name, TLSDir: must(dir, a.WriteHost(dir, name)), Listener: must(network.Listen(at))}))
				t.Cleanup(func() { tcp.Close(); time.Sleep(time.Minute) })
				return tcp.Group(1)
			}
			server, client := start(2, c.own, "b:1"), start(1, c.client, "a:1")
			server.Serve(handlerFunc(echo))
			server.SetAddress(1, "a:1")
			client.SetAddress(2, "b:1")
			if err := (<-sendTo2(client, []byte("x"))).err; (err == nil) != c.isAccepted {
				t.Errorf("%+v: got %v", c, err)
			}
		})
	}
}

func TestListenRejectsTheCertificateOfAnotherHost(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "b")
	_, err := Listen(Options{ID: 1, Host: "a", TLSDir: must(dir, must(NewAuthority("test")).WriteHost(dir, "b"))})
	if !errors.Is(err, ErrOptions) || !strings.Contains(err.Error(), "no certificate of a") {
		t.Errorf("got %v", err)
	}
}

// certificateCallbacks are the ways in which a PeerTLS can supply a renewable certificate to clients.
var certificateCallbacks = map[string]func(config *tls.Config, current func() *tls.Certificate){
	"GetCertificate": func(config *tls.Config, current func() *tls.Certificate) {
		config.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return current(), nil }
	},
	"GetConfigForClient": func(config *tls.Config, current func() *tls.Certificate) {
		config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
			return &tls.Config{Certificates: []tls.Certificate{*current()}}, nil
		}
	},
	"both": func(config *tls.Config, current func() *tls.Certificate) {
		get := func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return current(), nil }
		config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
			return &tls.Config{GetCertificate: get}, nil
		}
	},
}

func TestIDCertificateFromACallbackAcceptsOnlyServers(t *testing.T) {
	for callback, install := range certificateCallbacks {
		synctest.Test(t, func(t *testing.T) {
			a, network := must(NewAuthority("test")), simnet.New(func(_, _ string) simnet.Link { return simnet.Link{} })
			issue := func(name string) *tls.Config {
				dir := t.TempDir()
				return must(LoadTLS(must(dir, a.WriteHost(dir, name))))
			}
			var own atomic.Pointer[tls.Certificate]
			config := &tls.Config{RootCAs: issue("b").RootCAs}
			config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own.Load(), nil }
			config.SetSessionTicketKeys([][32]byte{{1}})
			install(config, own.Load)
			server := must(Listen(Options{ID: 2, Host: "b", PeerTLS: config, Listener: must(network.Listen("b:1"))}))
			t.Cleanup(func() { server.Close(); time.Sleep(time.Minute) })
			server.Group(1).Serve(handlerFunc(echo))
			server.Group(1).SetAddress(1, "a:1")
			for _, c := range admissions {
				own.Store(&issue(c.own).Certificates[0])
				config := issue(c.client)
				config.ClientSessionCache = tls.NewLRUClientSessionCache(0)
				for _, session := range []string{"new", "resumed"} {
					client := must(Listen(Options{ID: 1, Host: c.client, PeerTLS: config, Listener: must(network.Listen("c:1"))}))
					group := client.Group(1)
					group.SetAddress(2, "b:1")
					if err := (<-sendTo2(group, []byte("x"))).err; (err == nil) != c.isAccepted {
						t.Errorf("%s, %s session, %+v: got %v", callback, session, c, err)
					}
					client.Close()
				}
			}
		})
	}
}

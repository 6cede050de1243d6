//go:build go1.25

package transport

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/simnet"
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

// Server b has an address for host a, and none for any other host.
func TestServerWithAnIDCertificateAcceptsOnlyServers(t *testing.T) {
	for _, c := range []struct {
		own, client string
		isAccepted  bool
	}{
		{ServerName(2), ServerName(7), true},
		{ServerName(2), "a", true},
		{ServerName(2), "laptop", false},
		{"b", ServerName(7), true},
		{"b", "laptop", true},
	} {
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

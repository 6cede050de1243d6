package transport

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/dialer"
	"pontoon.dev/go-shim/internal/test/simnet"
)

// answer is what DNS says about every name, after a time.
type answer struct {
	ips   string
	err   error
	after time.Duration
}

var (
	dnsIsDown  = answer{err: &net.DNSError{IsTimeout: true}, after: 20 * time.Second}
	dnsFails   = answer{err: &net.DNSError{IsTemporary: true}}
	nameIsGone = answer{err: &net.DNSError{IsNotFound: true}}
)

// resolving has servers with TLS on a simulated network with DNS.
type resolving struct {
	*testing.T
	network   *simnet.Network
	authority *Authority
	dns       atomic.Value // an answer
	dropped   atomic.Value // the IP address to which nothing gets through
	logs      logLines

	dialsSource bool // Options.DialSourceAddress of the servers that start next
}

func withDNS(t *testing.T, test func(r *resolving)) {
	synctest.Test(t, func(t *testing.T) {
		r := &resolving{T: t, authority: must(NewAuthority("test"))}
		r.network = simnet.New(func(_, to string) simnet.Link { return simnet.Link{Down: r.dropped.Load() == to} })
		r.dns.Store(answer{ips: "192.0.2.2"})
		t.Cleanup(func() { r.dropped.Store(""); time.Sleep(time.Minute) })
		test(r)
	})
}

// start starts a server that replies with its IP address.
func (r *resolving) start(id uint64, host, ip string) *TCP {
	listener, dir := must(r.network.Listen(ip+":1")), r.TempDir()
	listener.Lookup = func(context.Context, string) ([]string, error) {
		a := r.dns.Load().(answer)
		time.Sleep(a.after)
		return strings.Fields(a.ips), a.err
	}
	must(dir, r.authority.WriteHost(dir, host))
	tcp := must(Listen(Options{
		ID: id, Host: host, Address: host + ":1", Listener: listener, TLSDir: dir, Logger: r.logs.logger(),
		DialSourceAddress: r.dialsSource,
	}))
	tcp.Group(1).Serve(handlerFunc(func([]byte) ([]byte, error) { return []byte(ip), nil }))
	r.Cleanup(func() { tcp.Close() })
	return tcp
}

// expect sends a request on a new connection. An empty want stands for an error.
func (r *resolving) expect(from *TCP, to place, want string, within time.Duration) {
	r.Helper()
	group, done, began := from.Group(1), make(chan outcome), time.Now()
	group.SetAddress(to.id, to.address)
	defer group.SetAddress(to.id, "")
	group.Send(to.id, []byte("x"), func(reply []byte, err error) { done <- outcome{reply, err} })
	if got := <-done; string(got.reply) != want || time.Since(began).Round(time.Microsecond) > within {
		r.Errorf("DNS %v: got %q, %v after %v, want %q", r.dns.Load(), got.reply, got.err, time.Since(began), want)
	}
}

var serverB = place{2, "b:1"}

func TestLastAddressIsUsedWithTheSameChecksWhileDNSFails(t *testing.T) {
	for _, fault := range []answer{dnsIsDown, dnsFails, nameIsGone, {ips: "192.0.2.2", after: 5 * time.Second}} {
		withDNS(t, func(r *resolving) {
			a, b := r.start(1, "a", "192.0.2.1"), r.start(2, "b", "192.0.2.2")
			r.expect(a, serverB, "192.0.2.2", 0)
			r.dns.Store(fault)
			for range 5 {
				r.expect(a, serverB, "192.0.2.2", 100*time.Millisecond)
				time.Sleep(7 * time.Second)
			}
			for id, host := range map[uint64]string{2: "other", 3: "b"} {
				b.Close()
				b = r.start(id, host, "192.0.2.2")
				r.expect(a, serverB, "", time.Second)
			}
		})
	}
}

func TestFirstLookupMayBeSlow(t *testing.T) {
	withDNS(t, func(r *resolving) {
		r.dns.Store(answer{ips: "192.0.2.2", after: 11 * time.Second})
		r.start(2, "b", "192.0.2.2")
		r.expect(r.start(1, "a", "192.0.2.1"), serverB, "192.0.2.2", 11*time.Second)
	})
}

func TestNewAnswerWins(t *testing.T) {
	withDNS(t, func(r *resolving) {
		a := r.start(1, "a", "192.0.2.1")
		r.start(2, "b", "192.0.2.2")
		r.start(2, "b", "192.0.2.3")
		r.expect(a, serverB, "192.0.2.2", 0)
		r.dns.Store(answer{ips: "192.0.2.3", after: 50 * time.Millisecond})
		r.expect(a, serverB, "192.0.2.3", 50*time.Millisecond)
		r.dropped.Store("192.0.2.3")
		r.dns.Store(answer{ips: "192.0.2.2", after: 3 * time.Second})
		r.expect(a, serverB, "192.0.2.2", 3*time.Second)
		r.dns.Store(answer{ips: "192.0.2.3 192.0.2.9 192.0.2.2"})
		r.expect(a, serverB, "192.0.2.2", 250*time.Millisecond)
	})
}

// Another cluster's server may have taken the IP address, with the same ID and a valid certificate.
func TestConnectionToALastAddressEndsIfDNSLaterExcludesIt(t *testing.T) {
	for _, fault := range []answer{dnsIsDown, nameIsGone} {
		for ips, want := range map[string]string{"192.0.2.3": "192.0.2.3", "192.0.2.3 192.0.2.2": "192.0.2.2"} {
			withDNS(t, func(r *resolving) {
				a := r.start(1, "a", "192.0.2.1")
				r.start(2, "b", "192.0.2.2")
				r.start(2, "b", "192.0.2.3")
				r.expect(a, serverB, "192.0.2.2", 0)
				time.Sleep(time.Minute)
				r.dns.Store(fault)
				group := a.Group(1)
				group.SetAddress(serverB.id, serverB.address)
				time.Sleep(time.Minute)
				r.dns.Store(answer{ips: ips})
				time.Sleep(fault.after + 5*time.Second)
				if got := <-sendTo2(group, []byte("x")); string(got.reply) != want {
					t.Errorf("DNS %v, then %s: got %q, %v", fault, ips, got.reply, got.err)
				}
			})
		}
	}
}

// Package cluster decides by such replies which servers join, and which member a new server replaces.
func TestRequestWithoutAnIDDoesNotFollowAStaleAnswer(t *testing.T) {
	withDNS(t, func(r *resolving) {
		a := r.start(1, "a", "192.0.2.1")
		r.start(2, "b", "192.0.2.2")
		r.expect(a, serverB, "192.0.2.2", 0)
		r.dns.Store(dnsFails)
		r.expect(a, place{anyServer, "b:1"}, "192.0.2.2", 0)
		r.expect(a, place{anyServer, dialer.AnyHost + "b:1"}, "", 0)
		r.dns.Store(nameIsGone)
		r.expect(a, place{anyServer, "b:1"}, "", 0)
		r.dns.Store(answer{ips: "192.0.2.2"})
		r.expect(a, serverB, "192.0.2.2", 0)
		r.start(3, "b", "192.0.2.3")
		r.dns.Store(answer{ips: "192.0.2.3", after: time.Second / 2})
		r.expect(a, place{anyServer, "b:1"}, "192.0.2.3", time.Second/2)
	})
}

func TestOwnNameOnLoopbackIsLoggedIfAPeerIsElsewhere(t *testing.T) {
	for ips, warnings := range map[[2]string]int{
		{"127.0.1.1", "192.0.2.2"}: 1, {"127.0.1.1", "127.0.1.2"}: 0, {"192.0.2.1", "192.0.2.2"}: 0,
	} {
		withDNS(t, func(r *resolving) {
			a := r.start(1, "a", ips[0])
			r.dns.Store(answer{ips: ips[1]})
			r.expect(a, serverB, "", 0)
			r.expect(a, serverB, "", 0)
			if got := r.logs.count("-address"); got != warnings {
				t.Errorf("%v: %d warnings", ips, got)
			}
		})
	}
}

func TestSlowAnswerWinsShortlyAfterAnother(t *testing.T) {
	for _, delay := range []time.Duration{200 * time.Millisecond, 3 * time.Second} {
		withDNS(t, func(r *resolving) {
			a := r.start(1, "a", "192.0.2.1")
			r.start(2, "b", "192.0.2.2")
			r.start(2, "b", "192.0.2.3")
			r.expect(a, serverB, "192.0.2.2", 0)
			for _, ip := range []string{"192.0.2.3", "192.0.2.2", "192.0.2.3"} {
				r.dns.Store(answer{ips: ip, after: delay})
				group := a.Group(2) // not served, so only requests connect
				group.SetAddress(serverB.id, serverB.address)
				<-sendTo2(group, []byte("x"))
				time.Sleep(delay)
				r.expect(a, serverB, ip, 100*time.Millisecond)
				group.SetAddress(serverB.id, "")
				time.Sleep(delay)
			}
		})
	}
}

func TestSlowRotatingAnswersDoNotEndEveryConnection(t *testing.T) {
	withDNS(t, func(r *resolving) {
		a, ips := r.start(1, "a", "192.0.2.1"), []string{"192.0.2.2", "192.0.2.3", "192.0.2.4"}
		for _, ip := range ips {
			r.start(2, "b", ip)
		}
		var lookups, dials atomic.Int64
		a.resolver.Lookup = func(context.Context, string) ([]string, error) {
			time.Sleep(200 * time.Millisecond)
			return []string{ips[lookups.Add(1)%3]}, nil
		}
		a.resolver.Connect = func(ctx context.Context, address string) (net.Conn, error) {
			dials.Add(1)
			return a.connectInTime(ctx, address)
		}
		a.Group(1).SetAddress(serverB.id, serverB.address)
		time.Sleep(time.Minute)
		if dials.Load() < 2 || dials.Load() > 4 {
			r.Errorf("%d connections", dials.Load())
		}
	})
}

//go:build go1.25

package cluster_test

import (
	"fmt"
	"net"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// withAndWithoutTLS runs a test on a cluster of a, b and c. A server starts at the address in spellings, if
// it has one. A certificate names only the host as its server spells it.
func withAndWithoutTLS(t *testing.T, test func(s *site, spellings map[string]string)) {
	for _, hasTLS := range []bool{false, true} {
		t.Run(fmt.Sprint("TLS ", hasTLS), func(t *testing.T) {
			run(t, "abc", func(s *site) {
				authority, err := transport.NewAuthority("test")
				s.must(err)
				spellings := map[string]string{}
				s.edit = func(c *cluster.Config) {
					if other, ok := spellings[c.Address[:1]]; ok {
						c.Address = other
					}
					if host, _, _ := net.SplitHostPort(c.Address); hasTLS {
						c.InsecurePlainText, c.TLSDir = false, s.TempDir()
						s.must(authority.WriteHost(c.TLSDir, host))
					}
				}
				s.create("abc")
				test(s, spellings)
			})
		})
	}
}

func TestDiskReplacedUnderAnotherSpellingReplacesItsMember(t *testing.T) {
	withAndWithoutTLS(t, func(s *site, spellings map[string]string) {
		for _, at := range []string{"c.test:7001", "c:7001", "a.test:7001"} {
			host := at[:1]
			s.crash(host)
			s.wipe(host)
			spellings[host] = at
			s.start(host)
			s.settle("abc")
			s.write(host)
		}
	})
}

func TestRemoveAcceptsAnotherSpelling(t *testing.T) {
	withAndWithoutTLS(t, func(s *site, _ map[string]string) {
		s.must(s.servers["b"].Remove(s.ctx(), "c.test:7001"))
		s.settle("ab")
		s.is(s.servers["b"].Remove(s.ctx(), "c.test:7001"), raft.ErrMembers, "no member has the address")
	})
}

func TestMemberKeepsItsOwnSpelling(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.must(s.servers["a"].AddServer(s.ctx(), raft.Member{ID: s.servers["c"].State().ID, Address: "c.test:7001"}))
		time.Sleep(5 * time.Second)
		s.crash("c")
		s.start("c")
		s.settle("abc")
	})
}

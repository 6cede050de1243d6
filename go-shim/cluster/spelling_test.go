package cluster_test

import (
	"bytes"
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"strings"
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

func TestEmptyServerUnderAnotherSpellingWaitsForTheRemovalOfItsMember(t *testing.T) {
	withAndWithoutTLS(t, func(s *site, spellings map[string]string) {
		for _, at := range []string{"c.test:7001", "c:7001", "a.test:7001"} {
			host := at[:1]
			s.crash(host)
			s.wipe(host)
			stored := cmp.Or(spellings[host], address(host))
			spellings[host] = at
			s.start(host)
			s.expectWaiting(host, stored)
			s.must(s.servers["b"].Remove(s.ctx(), stored))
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

func TestLoopbackAddressNamesNoMemberOfSeveralMachines(t *testing.T) {
	withAndWithoutTLS(t, func(s *site, _ map[string]string) {
		s.is(s.servers["a"].Remove(s.ctx(), "localhost:7001"), raft.ErrMembers, "no member has the address")
		s.settle("abc")
	})
}

func TestOldDiskReturnsAfterAnEmptyStartUnderAnotherSpelling(t *testing.T) {
	withAndWithoutTLS(t, func(s *site, spellings map[string]string) {
		s.crash("c")
		s.copyDir("c", "old")
		s.wipe("c")
		spellings["c"] = "c.test:7001"
		s.start("c")
		s.expectWaiting("c", address("c"))
		s.crash("c")
		s.copyDir("old", "c")
		delete(spellings, "c")
		s.start("c")
		s.settle("abc")
	})
}

// A stored membership can have a second member at the same socket, under another spelling.
func TestLeaderWarnsOfAMemberAtAnotherMembersSocket(t *testing.T) {
	run(t, "abc", func(s *site) {
		var log bytes.Buffer
		logger := slog.New(slog.NewTextHandler(&log, nil))
		s.edit = func(c *cluster.Config) {
			configure := c.Configure
			c.Configure = func(node *raft.Config, options *transport.Options) { configure(node, options); node.Logger = logger }
		}
		s.create("abc")
		s.must(s.servers["a"].AddServer(s.ctx(), raft.Member{ID: 7, Address: "c.test:7001", Learner: true}))
		s.must(s.servers["a"].DemoteServer(s.ctx(), 7))
		time.Sleep(20 * time.Second)
		s.must(s.servers["a"].Remove(s.ctx(), "c.test:7001"))
		s.settle("abc")
		s.crash("abc")
		if want := "the member at c:7001 replies at c.test:7001"; !strings.Contains(log.String(), want) {
			s.Errorf("no warning with %q in %s", want, &log)
		}
	})
}

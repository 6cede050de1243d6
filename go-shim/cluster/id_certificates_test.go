package cluster_test

import (
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// A cluster that comes from chosen IDs has certificates that name IDs, and its authority may serve other programs too.
func TestIDCertificatesKeepOtherHostsOutUntilTheSwitch(t *testing.T) {
	run(t, "abc", func(s *site) {
		authority, err := transport.NewAuthority("shared")
		s.must(err)
		namedIDs := map[string]uint64{"a": 1, "b": 2, "c": 3}
		s.tuneTransport(func(options *transport.Options) {
			options.InsecurePlainText, options.TLSDir = false, s.TempDir()
			if id, ok := namedIDs[options.Host]; ok {
				s.must(authority.WriteServer(options.TLSDir, id))
			} else {
				s.must(authority.WriteHost(options.TLSDir, options.Host))
			}
		})
		s.create("abc")

		s.start("x")
		time.Sleep(30 * time.Second)
		s.is(s.servers["x"].Health(), raft.ErrNotAdmitted, "no cluster was found")
		if members, _ := s.servers["a"].Members(); len(members) != 3 {
			s.Fatalf("a certificate for another host has joined: %v", members)
		}

		s.crash("x")
		for _, host := range hosts("abc") {
			s.must(s.servers[host].Close())
			delete(namedIDs, host)
			s.start(host)
			s.settle("abc")
			s.write(host)
		}
		s.start("x")
		s.settle("abcx")
	})
}

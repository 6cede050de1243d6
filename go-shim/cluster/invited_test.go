package cluster_test

import (
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/test/manual"
)

// removeAndRestartEmpty starts host c with an empty directory and without other peers, after its removal.
func (s *site) removeAndRestartEmpty() {
	s.must(s.servers["a"].Remove(s.ctx(), address("c")))
	s.crash("c")
	s.wipe("c")
	s.peers = "c"
	s.start("c")
}

func TestInitAtARemovedAddressNamesTheClusterThatListsIt(t *testing.T) {
	for _, delay := range []time.Duration{0, 10 * time.Second} {
		run(t, "abc", func(s *site) {
			s.create("abc")
			s.removeAndRestartEmpty()
			time.Sleep(delay)
			s.is(s.servers["c"].Init(s.ctx()), cluster.ErrInitialized, "because that cluster lists c:7001")
			s.settle("abc")

			s.crash("c")
			s.start("c")
			s.settle("abc")
			err := s.servers["c"].Init(s.ctx())
			s.is(err, cluster.ErrInitialized, "which this server's peers do not list")
			manual.Expect(s, err, "every empty server whose address it lists", "without its address in their peers", "remove it", "aside")

			// The steps that the error's section gives.
			s.crash("ab")
			s.peers = "ab"
			s.start("ab")
			s.settle("abc")
			s.removeAndRestartEmpty()
			s.must(s.servers["c"].Init(s.ctx()))
			s.settle("ab")
		})
	}
}

func TestRepeatedInitAmongListedPeersSuggestsNoRemoval(t *testing.T) {
	run(t, "ab", func(s *site) {
		s.create("ab")
		for host, server := range s.servers {
			err := server.Init(s.ctx())
			if err == nil || !strings.HasSuffix(err.Error(), "belongs to a cluster") {
				s.Errorf("%s: %v", host, err)
			}
		}
	})
}

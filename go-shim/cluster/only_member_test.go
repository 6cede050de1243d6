//go:build go1.25

package cluster_test

import (
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

func TestOnlyMemberServesWithoutAnElectionTimeoutUnlessItUsesLeases(t *testing.T) {
	for _, hasLease := range []bool{false, true} {
		run(t, "a", func(s *site) {
			s.edit = func(c *cluster.Config) {
				configure := c.Configure
				c.Configure = func(node *raft.Config, network *transport.Options) {
					configure(node, network)
					node.ReadLease = hasLease
				}
			}
			s.start("a")
			s.must(s.servers["a"].Init(s.ctx()))
			for restart := range 8 { // the later ones have a snapshot
				s.crash("a")
				began := time.Now()
				s.start("a")
				s.write("a")
				if took := time.Since(began); (took > 100*time.Millisecond) != hasLease {
					s.Errorf("lease %v: restart %d took %v", hasLease, restart, took)
				}
			}
			s.settle("a")
		})
	}
}

func TestRestartedLeaderWithOtherMembersWaitsForItsElectionTimeout(t *testing.T) {
	run(t, "ab", func(s *site) {
		s.create("ab")
		s.crash("ab")
		s.start("a")
		time.Sleep(900 * time.Millisecond)
		if role := s.servers["a"].State().Role; role != raft.Follower {
			s.Errorf("the server is a %v", role)
		}
	})
}

func TestOnlyMemberThatListsOtherPeersWaitsForTheirLeader(t *testing.T) {
	run(t, "ab", func(s *site) {
		s.start("a")
		s.must(s.servers["a"].ForceInit(s.ctx()))
		s.crash("a")
		s.start("a")
		time.Sleep(900 * time.Millisecond)
		if role := s.servers["a"].State().Role; role != raft.Follower {
			s.Errorf("the server is a %v", role)
		}
	})
}

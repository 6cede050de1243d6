package cluster_test

import (
	"context"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// awaitWithin polls every millisecond of virtual time until the condition holds.
func (s *site) awaitWithin(limit time.Duration, what string, condition func() bool) {
	s.Helper()
	for start := time.Now(); !condition(); time.Sleep(time.Millisecond) {
		if time.Since(start) > limit {
			s.Fatalf("no %s after %v", what, limit)
		}
	}
}

// successorOfA returns the host other than a that leads, or "".
func (s *site) successorOfA() string {
	for host, server := range s.servers {
		if host != "a" && server.State().Role == raft.Leader {
			return host
		}
	}
	return ""
}

func TestLeaseRespectsShorterTimeoutsOfFollowers(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.edit = func(config *cluster.Config) {
			configure, isSlow := config.Configure, config.Address == address("a")
			config.Configure = func(node *raft.Config, options *transport.Options) {
				configure(node, options)
				node.ReadLease = true
				if isSlow {
					node.ElectionTimeoutMin, node.ElectionTimeoutMax = 10*time.Second, 11*time.Second
				}
			}
		}
		s.create("abc")
		time.Sleep(10 * time.Second) // so that the next read starts a lease
		s.must(s.servers["a"].Read(s.ctx()))
		s.down.Store("a", true)
		s.awaitWithin(time.Minute, "successor", func() bool { return s.successorOfA() != "" })
		s.write(s.successorOfA())
		ctx, cancel := context.WithTimeout(s.Context(), time.Second)
		defer cancel()
		if s.servers["a"].Read(ctx) == nil {
			s.Fatal("the old leader serves a read that misses a write")
		}
	})
}

func TestLastServerRestartsAloneOnceARemovalIsShown(t *testing.T) {
	for removed, survivor := range map[string]string{"a": "b", "b": "a"} {
		run(t, "ab", func(s *site) {
			s.create("ab")
			go s.servers["a"].Remove(s.ctx(), address(removed))
			isShown := func() bool { return s.voters("a") == survivor || s.voters("b") == survivor }
			s.awaitWithin(time.Minute, "removal", isShown)
			s.down.Store(removed, true)
			s.crash(survivor + removed)
			s.start(survivor)
			s.settle(survivor)
		})
	}
}

func TestRemovedLeaderHandsOverToASlowApplier(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.lists["b"].delay.Store(int64(200 * time.Millisecond))
		s.lists["c"].delay.Store(int64(200 * time.Millisecond))
		_, err := s.servers["a"].Propose(s.ctx(), []byte(time.Now().Format(time.RFC3339Nano)))
		s.must(err)
		go s.servers["a"].Remove(s.ctx(), address("a"))
		s.awaitWithin(500*time.Millisecond, "successor", func() bool { return s.successorOfA() != "" })
	})
}

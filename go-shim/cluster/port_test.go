package cluster_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

const anyLocalPort = "127.0.0.1:0"

// onAnyPort has election timeouts of an hour, so a call that waits for one fails its test.
func onAnyPort(t *testing.T, peers ...string) cluster.Config {
	config := cluster.Config{Dir: t.TempDir(), Address: anyLocalPort, Peers: peers, InsecurePlainText: true}
	config.Configure = func(node *raft.Config, _ *transport.Options) {
		node.ElectionTimeoutMin = time.Hour
		node.ElectionTimeoutMax = 2 * time.Hour
		node.Logger = slog.New(slog.DiscardHandler)
	}
	return config
}

// openLocal opens a server on the real network.
func (s *site) openLocal(config cluster.Config, fsm *list) *cluster.Server {
	s.Helper()
	server, err := cluster.Open(config, fsm)
	s.must(err)
	s.Cleanup(func() {
		server.Stop()
		server.Close()
	})
	return server
}

func TestOneServerOnPort0WritesWithoutWaiting(t *testing.T) {
	s, fsm := &site{T: t}, &list{}
	config := onAnyPort(t, anyLocalPort)
	server := s.openLocal(config, fsm)
	s.must(server.Init(s.ctx()))
	_, err := server.Propose(s.ctx(), []byte("x"))
	s.must(err)
	s.must(server.Close())
	if !slices.Equal(fsm.commands, []string{"x"}) || config.Peers[0] != anyLocalPort {
		t.Errorf("the commands are %q, and the caller's peers %q", fsm.commands, config.Peers)
	}
}

func TestServersOnPort0JoinThroughTheFirstAddress(t *testing.T) {
	s := &site{T: t}
	first := s.openLocal(onAnyPort(t), &list{})
	s.must(first.Init(s.ctx()))
	for range 2 {
		config := onAnyPort(t, first.Address())
		config.Configure = nil
		server := s.openLocal(config, &list{})
		isVoter := func(m raft.Member) bool { return m.Address == server.Address() && !m.Learner }
		ctx := s.ctx()
		for event := range server.Subscribe(ctx) {
			if slices.ContainsFunc(event.Members, isVoter) {
				break
			}
		}
		s.must(ctx.Err())
		_, err := server.Propose(ctx, []byte("x"))
		s.must(err)
	}
}

// The simulated listener has port 7001, and no other process can take it between two starts.
func TestDirectoryKeepsItsPort(t *testing.T) {
	run(t, "a", func(s *site) {
		s.edit = func(c *cluster.Config) { c.Address = strings.Replace(c.Address, ":7001", ":0", 1) }
		s.create("ab")
		s.crash("ab")
		s.copyDir("a", "x")
		s.is(s.open("x"), cluster.ErrWrongAddress, "belongs to a:7001")
		s.start("ab")
		s.settle("ab")

		s.crash("a")
		s.must(cluster.Recover(s.dir("a"), "a:7002"))
		s.is(s.open("a"), cluster.ErrWrongAddress, "keeps port 7002")

		// A listener's port may be known to a cluster, so Init waits for its invitation.
		s.wipe("a")
		s.start("a")
		s.is(s.servers["a"].Init(s.ctx()), cluster.ErrInitialized, "belongs to")
	})
}

func TestOpenDoesNotLeaveAStoredPortThatIsTaken(t *testing.T) {
	s := &site{T: t}
	config := onAnyPort(t)
	server := s.openLocal(config, &list{})
	_, port, err := net.SplitHostPort(server.Address())
	s.must(err)
	server.Stop() // the port stays open
	copied := onAnyPort(t)
	s.copyDir(config.Dir, copied.Dir)
	_, err = cluster.Open(copied, &list{})
	s.is(err, syscall.EADDRINUSE, "listening on port "+port)
}

// A cluster may know the other peer, and be about to invite it.
func TestInitOnPort0WaitsIfItListsAnotherPeer(t *testing.T) {
	s := &site{T: t}
	peer := s.openLocal(onAnyPort(t), &list{})
	server := s.openLocal(onAnyPort(t, anyLocalPort, peer.Address()), &list{})
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if err := server.Init(ctx); !errors.Is(err, context.DeadlineExceeded) || server.State().Term != 0 {
		t.Errorf("Init returned %v in term %d", err, server.State().Term)
	}
}

func TestPort0IsOnlyForTheServersOwnAddress(t *testing.T) {
	s := &site{T: t}
	for text, config := range map[string]cluster.Config{
		"has port 0":       {Address: anyLocalPort, Peers: []string{"localhost:0"}},
		"must have port 0": {Address: anyLocalPort, Listen: "127.0.0.1:7001"},
		`connect to ":0"`:  {Address: ":0"},
		"is not HOST:PORT": {Address: "127.0.0.1:00"},
	} {
		config.Dir = t.TempDir()
		_, err := cluster.Open(config, &list{})
		s.is(err, raft.ErrConfig, text)
	}
	s.is(cluster.Recover(t.TempDir(), anyLocalPort), raft.ErrConfig, "has port 0")
}

package model

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	peers "pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// host is a machine, with the command line and the directory of its server.
type host struct {
	number    uint64
	address   string
	id        uint64
	bootstrap []raft.Member // nil for a server that joins
	peers     []*host       // its list, with package cluster
	dir       *directory    // nil if the host is free
	server    *server       // nil unless it runs
	removed   *directory    // the disk that was replaced
	image     *directory    // the copy to roll back to
}

func (h *host) String() string { return fmt.Sprintf("server %d on %s", h.id, h.address) }

// server is one run of a node.
type server struct {
	host    *host
	dir     *directory
	id      uint64
	node    *raft.Node
	fsm     *journal
	storage *rafttest.Storage

	health   func() error
	shutdown func(context.Context) error
	release  func() // frees what the driver has added to the node

	endpoint               // with package raft
	peer     *peers.Server // with package cluster

	diskHangs   bool
	lastHealthy time.Time // when it was last seen serving, or started

	mu       sync.Mutex
	warnings []warning
}

type warning struct {
	at   time.Time
	text string
}

func newServer(h *host, dir *directory) *server {
	s := &server{host: h, dir: dir, fsm: &journal{dir: dir}, storage: &rafttest.Storage{Backend: dir}, lastHealthy: time.Now()}
	s.storage.SetDelay(saveDelay)
	return s
}

// kill stops a server, and returns the error that had stopped it before, if any.
func (s *server) kill() error {
	s.node.Stop()
	s.storage.Crash()
	s.fsm.isCrashed.Store(true)
	s.release()
	return s.node.Close()
}

// crash stops a host's server, if it runs.
func (w *world) crash(h *host) {
	s := h.server
	if s == nil {
		return
	}
	w.identify(s)
	err := s.kill()
	h.server, s.dir.user = nil, 0
	w.checkApplied(s)
	w.driver.checkServer(s)
	if err != nil {
		w.Note("%v has stopped: %v", h, err)
		w.checkExit(s, err)
	}
}

func (s *server) members() []raft.Member {
	members, _ := s.node.Members() // a stopped server has none
	return members
}

func (s *server) writes() []string {
	_, writes := s.fsm.state()
	return writes
}

func (s *server) has(write string) bool { return slices.Contains(s.writes(), write) }

func (s *server) isLeader() bool { return s.node.State().Role == raft.Leader }

func (s *server) propose(ctx context.Context, write string) error {
	result, err := s.node.Propose(ctx, []byte(write))
	if err == nil && result.Value != write {
		s.dir.world.Violate(forwarding, "Propose returns another command's result", "%v for %s", result.Value, write)
	}
	return err
}

func (s *server) noteWarning(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.warnings = append(s.warnings, warning{time.Now(), text})
}

// warningsSince returns what the server has logged at level Warn or above.
func (s *server) warningsSince(since time.Time) (texts []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, warning := range s.warnings {
		if !warning.at.Before(since) {
			texts = append(texts, warning.text)
		}
	}
	return texts
}

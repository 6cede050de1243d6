package operatorsearch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"pontoon.dev/go-shim/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// The timing is five times as fast as the default, so that the library's fixed polling intervals
// cost less. An idle cluster sends few heartbeats.
const (
	electionTimeout = 400 * time.Millisecond // the longest one
	heartbeat       = 60 * time.Millisecond
	linkDelay       = time.Millisecond
	saveDelay       = time.Millisecond
)

// host is a machine, with the command line and the directory of its server.
type host struct {
	number    uint64
	id        uint64
	bootstrap []raft.Member // nil for a server that joins
	dir       *directory    // nil if the host is free
	server    *server       // nil unless it runs
	removed   *directory    // the disk that was replaced
	image     *directory    // the copy to roll back to
}

func (h *host) address() string { return rafttest.Address(h.number) }

func (h *host) String() string { return fmt.Sprintf("server %d on %s", h.id, h.address()) }

// server is one run of a node. It is also the node's transport.
type server struct {
	*rafttest.AddressedEndpoint
	host    *host
	dir     *directory
	id      uint64
	node    *raft.Node
	fsm     *journal
	storage *rafttest.Storage
	events  <-chan raft.Event

	mayName     map[raft.Member]bool // the members in its own Bootstrap, if its storage was empty
	diskHangs   bool
	metForeign  bool      // another cluster's server has run where this one looks for a member
	lastHealthy time.Time // when it was last seen serving, or started

	mu       sync.Mutex
	named    map[raft.Member]use // every address that it gave to its transport or to a client
	joining  *joinCall           // nil unless followJoin runs
	warnings []warning
}

// use is how a server has named an address.
type use int

const (
	adopted  use = iota // as the address of a member, or of a server that may become one
	borrowed            // only as a contact during Join
)

type warning struct {
	at   time.Time
	text string
}

func (w *world) config(id uint64, dir *directory) raft.Config {
	var snapshotBytes uint64
	if w.plan.snapshots == asDurable {
		snapshotBytes = 150 // a few entries
	}
	return raft.Config{
		ForwardProposals: true, AcceptJoins: true, SnapshotBytes: snapshotBytes,
		ID: id, Join: true, Seed: w.random.Uint64() | 1, SnapshotDir: dir.snapshotDir(), Logger: slog.New(slog.DiscardHandler),
		ElectionTimeoutMin: electionTimeout / 2, ElectionTimeoutMax: electionTimeout, HeartbeatInterval: heartbeat,
	}
}

// start starts a host's server as a service does: it calls Bootstrap every time.
func (w *world) start(h *host) {
	if h.server != nil || h.dir == nil {
		return
	}
	dir := h.dir
	w.noteStart(h)
	s := &server{
		AddressedEndpoint: w.network.AddressedEndpoint(h.number), host: h, dir: dir, id: h.id, fsm: &journal{dir: dir},
		storage: &rafttest.Storage{Backend: dir}, named: map[raft.Member]use{}, lastHealthy: time.Now(),
	}
	var loaded raft.Stored
	err := dir.open()
	if err == nil {
		loaded, err = dir.Load()
	}
	if err == nil && h.bootstrap != nil {
		if err = raft.Bootstrap(dir, h.bootstrap...); errors.Is(err, raft.ErrNotEmpty) {
			err = nil
		} else {
			s.mayName = map[raft.Member]bool{}
			for _, m := range h.bootstrap {
				s.mayName[raft.Member{ID: m.ID, Address: m.Address}] = true
			}
		}
	}
	if err == nil {
		w.checkFiles(h, &loaded, false)
		config := w.config(h.id, dir)
		config.Join, config.Logger = h.bootstrap == nil, search.Logger(s.noteWarning)
		s.storage.SetDelay(saveDelay)
		dir.user = h.id
		s.node, err = w.library.start(config, w.machine(s.fsm), s.storage, s)
	}
	if err != nil {
		dir.user = 0
		w.note("%v does not start: %v", h, err)
		w.checkExit(s, err)
		return
	}
	w.checkFiles(h, &loaded, true)
	s.events = s.node.Subscribe(context.Background())
	h.server = s
	w.network.Attach(h.number, s.node)
	w.faults.forgetCalls(h)
}

// crash stops a host's server, if it runs.
func (w *world) crash(h *host) {
	s := h.server
	if s == nil {
		return
	}
	w.identify(s)
	w.network.Attach(h.number, nil)
	s.node.Stop()
	s.storage.Crash()
	s.fsm.isCrashed.Store(true)
	err := s.node.Close()
	h.server, s.dir.user = nil, 0
	w.checkNames(s)
	if err != nil {
		w.note("%v has stopped: %v", h, err)
		w.checkExit(s, err)
	}
}

// SetAddress implements raft.Addresser.
func (s *server) SetAddress(id uint64, address string) {
	if m := (raft.Member{ID: id, Address: address}); !s.borrow(m) {
		s.name(m)
	}
	s.AddressedEndpoint.SetAddress(id, address)
}

func (s *server) name(members ...raft.Member) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range members {
		if m.Address != "" {
			s.named[raft.Member{ID: m.ID, Address: m.Address}] = adopted
		}
	}
}

// names returns every member that the server has named so far.
func (s *server) names() (names []raft.Member) {
	for len(s.events) > 0 {
		s.name((<-s.events).Members...)
	}
	s.name(s.members()...)
	s.mu.Lock()
	defer s.mu.Unlock()
	for m := range s.named {
		names = append(names, m)
	}
	return names
}

// hasNamed reports whether the server has named another one, at the address where that runs now.
func (s *server) hasNamed(other *server) bool {
	return slices.Contains(s.names(), raft.Member{ID: other.id, Address: other.host.address()})
}

func (s *server) members() []raft.Member {
	members, _ := s.node.Members() // a stopped server has none
	return members
}

func (s *server) has(write string) bool {
	_, writes := s.fsm.state()
	return slices.Contains(writes, write)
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

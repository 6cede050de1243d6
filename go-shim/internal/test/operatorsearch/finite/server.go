package finite

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/nodetypes"
	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// host is a machine. Its server has the same number.
type host struct {
	world   *world
	id      uint64
	address string
	disk    *disk                  // nil until it is used
	server  atomic.Pointer[server] // nil unless it runs

	isIsolated  atomic.Bool
	hasFastLink atomic.Bool // what is sent to it has no limit of bandwidth
}

func (h *host) String() string      { return fmt.Sprint("server ", h.id) }
func (h *host) member() raft.Member { return raft.Member{ID: h.id, Address: h.address} }

// server is one run of a node.
type server struct {
	*host
	disk   *disk
	node   *raft.Node
	tcp    *transport.TCP
	fsm    *machine
	ready  chan struct{} // closed when node is set
	killed chan struct{}

	forwardedBytes atomic.Int64
	downloads      atomic.Int32 // that are open
	wanted         atomic.Int32 // the snapshots that the operator has asked for, less those that were begun
}

func (s *server) canServe() bool { return search.CanServe(s.world.library.health(s.node)) }

func (h *host) start() {
	w := h.world
	s := &server{host: h, disk: h.disk, ready: make(chan struct{}), killed: make(chan struct{})}
	listener, err := w.network.Listen(h.address)
	search.Must(err)
	s.tcp, err = transport.Listen(transport.Options{ID: h.id, Listener: listener, InsecurePlainText: true, Logger: slog.New(slog.DiscardHandler)})
	search.Must(err)
	logger := search.Logger(func(text string) {
		w.Note("    %v logs: %.300s", h, text)
		if strings.Contains(text, "cannot serve, and transfers leadership") {
			w.handovers.Add(1)
		}
	})
	config := raft.Config{
		ID: h.id, Join: true, Seed: w.random.Uint64() | 1, ForwardProposals: true, Logger: logger,
		SnapshotDir: s.disk.dir, SnapshotBytes: snapshotBytes, MaxBacklogBytes: backlogBytes, MaxAppendBytes: appendBytes,
		ElectionTimeoutMin: w.timeout / 2, ElectionTimeoutMax: w.timeout, HeartbeatInterval: w.timeout / 8,
	}
	config.VolatileFSM = !w.isDurable && config.Seed&2 != 0
	if w.isOnDisk {
		config.SnapshotBytes, config.LogTailBytes = 0, w.tailBytes // the default is snapshotBytes at this scale
	}
	group, committed := s.tcp.Group(1), w.lastAcknowledged()
	s.disk.FailSync(0) // New would fail
	if err = s.disk.openLog(); err == nil {
		s.node, err = w.library.start(config, s.newFSM(), s.disk, &wire{group, s})
	}
	if err != nil {
		s.disk.closeLog()
		s.tcp.Close()
		w.Violate(progress, "a server does not start", "%v: %v", h, err)
		return
	}
	close(s.ready)
	group.Serve(s.node)
	h.server.Store(s)
	w.watchers.Go(func() { s.watchStart(committed) })
	w.watchers.Go(s.watchFiles)
	w.watchers.Go(s.watchLeadership)
	if log := s.disk.onDisk; log != nil {
		w.watchers.Go(func() { s.watchKeptEntries(log) })
	}
}

// kill stops a server as a signal does: its files stay as they are.
func (h *host) kill() {
	s := h.server.Load()
	if s == nil {
		return
	}
	synctest.Wait()
	thaw := s.disk.freeze()
	s.node.Stop()
	close(s.killed)
	s.close()
	thaw()
	s.disk.transfer.noteKill()
}

// shutDown stops a server gracefully.
func (s *server) shutDown() {
	w := s.world
	w.Note("shut down %v: %v", s, s.node.Shutdown(context.Background()))
	s.close()
}

func (s *server) close() {
	s.server.Store(nil)
	err := s.node.Close()
	s.tcp.Close()
	s.disk.closeLog()
	s.fsm.checkClosed()
	if errors.Is(err, errKilled) || errors.Is(err, syscall.ENOSPC) && s.disk.hasOverflowed.Swap(false) || err != nil && s.disk.hasVanished.Load() {
		s.world.Note("%v has stopped: %v", s, err)
	} else if err != nil {
		s.world.Violate(progress, "a server stops without a cause", "%v: %v", s, err)
	}
}

// submit proposes a command, and returns its index. The calls that services and pontoon-kv use take turns.
func (s *server) submit(ctx context.Context, command []byte, id uint64) (index uint64, err error) {
	switch state := s.node.State(); {
	case id%4 == 1:
		results, errs := s.node.ProposeAll(ctx, [][]byte{command})
		return results[0].Index, errors.Join(errs...)
	case id%4 == 2 && state.Role == raft.Leader:
		_, err := raft.Internals(s.node).ProposeHeaded(ctx, nodetypes.HeadedCommand{
			Term: state.Term, BodyBytes: len(command) - 1,
			Head:       func() ([]byte, error) { return command[:1], nil },
			AppendBody: func(to []byte) []byte { return append(to, command[1:]...) },
		})
		s.world.locked(func() { index = s.world.indexes[id] })
		return index, err
	default:
		result, err := s.node.Propose(ctx, command)
		return result.Index, err
	}
}

// sleep sleeps, and reports whether the server has not been killed.
func (s *server) sleep(d time.Duration) bool {
	if d == 0 {
		return true
	}
	select {
	case <-time.After(d):
		return true
	case <-s.killed:
		return false
	}
}

// poll calls check at intervals, until that returns true or the node stops.
func (s *server) poll(interval time.Duration, check func() bool) {
	for !check() {
		select {
		case <-time.After(interval):
		case <-s.node.Done():
			return
		}
	}
}

// watchStart checks that the server first becomes healthy with what was committed before its start.
func (s *server) watchStart(committed uint64) {
	s.poll(s.world.timeout/10, func() bool {
		if !s.canServe() {
			return false
		}
		s.world.Count("check 3: the first good health")
		if applied := s.fsm.applied(); applied < committed {
			s.world.Violate(readiness, "a server is healthy before it has caught up", "%v has applied index %d of %d", s, applied, committed)
		}
		return true
	})
}

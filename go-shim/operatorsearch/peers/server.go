package peers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/hook"
	"pontoon.dev/go-shim/internal/simnet"
	"pontoon.dev/go-shim/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/transport"
)

// host is a machine.
type host struct {
	number   int
	address  string
	peers    []*host
	dir      *directory // nil until it is used
	replaced *directory // the disk that it had before
	server   *server    // nil unless it runs
}

func (h *host) String() string { return fmt.Sprint("host-", h.number) }
func (h *host) isCopy() bool   { return h.number >= firstCopyHost }

// server is one run of a cluster.Server.
type server struct {
	*cluster.Server
	host    *host // whose address it has
	dir     *directory
	fsm     *journal
	storage *rafttest.Storage

	hasDiskFault bool
	dials        atomic.Int32
	lastHealthy  time.Time
	lastWarning  atomic.Pointer[warning]
}

type warning struct {
	at   time.Time
	text string
}

// opening has the servers that are being opened, by the paths of their directories.
var opening sync.Map

func init() {
	hook.WrapStorage = func(path string, log any) any {
		value, _ := opening.Load(path)
		s := value.(*server)
		s.storage.Backend = watchedLog{log.(raft.Storage), s.dir}
		return s.storage
	}
}

// open opens a directory with the configuration of host h. The server runs on machine, which differs
// from h only for a clone.
func (w *world) open(h, machine *host, dir *directory, network *simnet.Network) (*server, error) {
	s := &server{host: h, dir: dir, fsm: &journal{world: w, dir: dir}, storage: &rafttest.Storage{}, lastHealthy: time.Now()}
	s.storage.SetDelay(saveDelay)
	listener, err := network.Listen(machine.address)
	search.Must(err)
	dial := listener.Dial
	listener.Dial = func(ctx context.Context, protocol, address string) (net.Conn, error) {
		if s.dials.Add(1); w.hostAt(address).isCopy() != h.isCopy() {
			w.Violate(separateCopy, "the copy and the original meet", "%v dials %s", h, address)
		}
		return dial(ctx, protocol, address)
	}
	seed := w.random.Uint64() | 1
	config := cluster.Config{Dir: dir.path, Address: h.address, InsecurePlainText: true, Configure: func(c *raft.Config, o *transport.Options) {
		c.Logger = search.Logger(func(text string) { s.lastWarning.Store(&warning{time.Now(), text}) })
		c.ElectionTimeoutMin, c.ElectionTimeoutMax, c.HeartbeatInterval = time.Second, timeout, heartbeat
		c.Seed, c.SnapshotBytes, o.Listener = seed, 1200, listener
	}}
	if w.hasWildcard || machine != h {
		config.Listen = ":7001"
	}
	for _, peer := range h.peers {
		config.Peers = append(config.Peers, peer.address)
	}
	opening.Store(dir.path, s)
	defer opening.Delete(dir.path)
	if s.Server, err = w.library.open(config, s.fsm); err != nil {
		listener.Close()
	}
	return s, err
}

// start starts a host's server on its own directory.
func (w *world) start(h *host) {
	if err := w.tryStart(h); err != nil {
		w.Violate(noFalseAlarm, "a server does not start", "%v: %v", h, err)
	}
}

func (w *world) tryStart(h *host) error {
	if h.server != nil || h.dir == nil {
		return nil
	}
	s, err := w.open(h, h, h.dir, w.network)
	if err != nil {
		return err
	}
	if id := s.State().ID; h.dir.hasData.Load() && h.dir.id != 0 && h.dir.id != id {
		w.Violate(lastCopy, "a directory with data is taken for an empty one", "%v was server %d, and is %d", h, h.dir.id, id)
	}
	h.server, h.dir.id, h.dir.host, h.dir.hasRun = s, s.State().ID, h, true
	return nil
}

// kill stops a host's server, if it runs.
func (w *world) kill(h *host) {
	s := h.server
	if s == nil {
		return
	}
	w.identify(s)
	err := s.Err()
	s.kill()
	if h.server = nil; err == nil || errors.Is(err, errDiskFull) || errors.Is(err, raft.ErrClosed) {
		return
	}
	w.Note("%v has stopped: %v", h, err)
	w.Count("check 4: an exit")
	w.checkAdvice(s, err.Error())
	if !errors.Is(err, raft.ErrIdentity) || !w.hasRival(h) {
		w.Violate(noFalseAlarm, "a server stops without a cause", "%v: %v", h, err)
	}
}

func (s *server) kill() {
	s.Stop()
	s.storage.Crash()
	s.Close() // it returns the error of Err, or of the interrupted write
}

func (s *server) members() []raft.Member {
	members, _ := s.Members() // a stopped server has none
	return members
}

func (s *server) propose(ctx context.Context, write string) error {
	_, err := s.Propose(ctx, []byte(write))
	return err
}

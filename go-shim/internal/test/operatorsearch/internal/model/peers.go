package model

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	peers "pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/internal/hook"
	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/internal/test/simnet"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// The hosts from firstCopyHost on are for a copy of the cluster, except that the last one is for mistakes.
const firstCopyHost = 6

func (h *host) isCopy() bool { return h.number >= firstCopyHost }

// The shortest election timeout is the default, a second. The checks wait in units of the longest one,
// so a narrow range makes them cheap. A server logs its state at most every 10 s.
var peersTiming = timing{
	timeout: 1200 * time.Millisecond, poll: 150 * time.Millisecond, writeWait: 2400 * time.Millisecond,
	logWait: 12400 * time.Millisecond, longWait: 72 * time.Second, slowSave: 50 * saveDelay,
}

// peersLibrary has the calls that the tests replace to plant a fault.
type peersLibrary struct {
	open       func(peers.Config, raft.Saver) (*peers.Server, error)
	initialize func(*peers.Server, context.Context) error
	remove     func(*peers.Server, context.Context, string) error
	recover    func(dir, address string) error
	health     func(*peers.Server) error
	check      func(dir string) (string, error)
}

var realPeers = peersLibrary{
	peers.Open, (*peers.Server).Init, (*peers.Server).Remove, peers.Recover, (*peers.Server).Health,
	func(dir string) (string, error) { return datadir.Dir(dir).Verify() },
}

// peersWorld is the driver of package cluster.
type peersWorld struct {
	*world
	library       peersLibrary
	network       *simnet.Network
	spare         *host
	hasWildcard   bool // the servers listen on all interfaces
	hasBlankDisks bool // see newDisk
	seed          uint64

	held         map[*cluster]*heldCluster
	mayBeRemoved map[*host]bool // the operator has asked to remove a member there
}

// Peers returns the search of package cluster.
func Peers() search.Mode { return peersMode(realPeers) }

func peersMode(library peersLibrary) search.Mode {
	return search.Mode{
		Dir: "go-shim/internal/test/operatorsearch/peers", Actions: weighted((&peersWorld{}).actions()), StepsMax: 12,
		Setup: [][]string{
			{"3", "2", "3", "1", "3", "2", "4", "5"}, append(slices.Repeat([]string{"init"}, 7), "no-init"), {"bound", "wildcard"},
			append(slices.Repeat([]string{"formatted"}, 127), "blank"), {asFiles, asDurable}, search.Numbers(64),
		},
		// A join takes about 40 ms, a round half a second, and a new cluster waits over two for invitations.
		Hurries: []int{1, 4, 8, 11, 14, 18, 22, 27, 33, 60, 130, 520, 1010, 1060, 1500, 3000},
		Execute: func(t *testing.T, p search.Plan) *search.Outcome {
			return search.Simulate(t, func(o *search.Outcome, root string) {
				w := &peersWorld{library: library, hasWildcard: p.Setup[2] == "wildcard", hasBlankDisks: p.Setup[3] == "blank", seed: uint64(p.Number(5))}
				w.world = &world{Outcome: o, timing: peersTiming, driver: w, size: p.Number(0), storage: onDisk, snapshots: p.Setup[4], root: root, isSettled: true}
				w.logSeed = w.seed
				w.held, w.mayBeRemoved = map[*cluster]*heldCluster{}, map[*host]bool{}
				w.setGuards(p)
				w.roles = rolesOf(p)
				w.startEmpty()
				if p.Setup[1] == "init" {
					p.Steps = append([]step{{Action: "init"}}, p.Steps...)
				}
				w.run(w.actions(), p.Steps, 1)
			})
		},
	}
}

func (w *peersWorld) startEmpty() {
	w.network = simnet.New(func(from, to string) simnet.Link {
		return simnet.Link{Delay: linkDelay, Down: w.faults.link(w.hostAt(from).number, w.hostAt(to).number) == down}
	})
	for i := range uint64(hostCount) {
		w.hosts = append(w.hosts, &host{number: i + 1, address: fmt.Sprintf("host-%d:7001", i+1)})
	}
	for _, h := range w.hosts {
		w.spare, h.peers = h, w.hosts[:w.size]
		if h.isCopy() {
			h.peers = w.hosts[firstCopyHost-1:][:2]
		}
	}
	w.Note("start %d empty servers; snapshots: %s", w.size, w.snapshots)
	for _, h := range w.hosts[:w.size] {
		h.dir = w.newDisk()
		w.start(h)
	}
}

// spell returns one of the two addresses that lead to the host's socket.
func (h *host) spell(spelling int) string {
	return strings.Replace(h.address, "host", []string{"host", "name"}[spelling], 1)
}

func (w *peersWorld) hostAt(address string) *host { return w.hosts[address[len("host-")]-'1'] }

// site returns the hosts of the original, or those of the copy if h is one of them.
func (w *peersWorld) site(h *host) []*host {
	if h.isCopy() {
		return w.hosts[firstCopyHost-1 : hostCount-1]
	}
	return w.hosts[:firstCopyHost-1]
}

func (w *peersWorld) heal() { w.faults.clear() }

// prepare tries a recovery before some steps. One after every change would take too long.
func (w *peersWorld) prepare(s step, _ action) {
	if h := w.pickHost(s.Which); !w.isSettled || s.How%4 == 1 {
		w.tryRecoveryOf(h, h.dir.copy(true))
	}
}

// tryRecoveryOf tries to recover a copy of a host's directory.
func (w *peersWorld) tryRecoveryOf(h *host, dir *directory) {
	if len(dir.applied) == 0 {
		return
	}
	w.tryRecovery(h, dir, func() error { return w.recoverAt(dir, w.spare) }, func() (*server, error) {
		alone := &host{number: w.spare.number, address: w.spare.address} // it has no peers to wait for
		return w.open(alone, alone, dir, simnet.New(func(string, string) simnet.Link { return simnet.Link{Delay: linkDelay} }))
	})
}

// recoverAt checks a directory, as the command check does, and recovers it.
func (w *peersWorld) recoverAt(dir *directory, h *host) error {
	if _, err := w.library.check(dir.path); err != nil {
		w.Violate(notStranded, "check rejects a directory", "%v", err)
	}
	dir.spelling = 0
	return w.library.recover(dir.path, h.address)
}

// opening has the servers that are being opened, by the paths of their directories.
var opening sync.Map

func init() {
	hook.WrapStorage = func(path string, log raft.Storage) raft.Storage {
		value, _ := opening.Load(path)
		s := value.(*server)
		s.dir.attach(log)
		return s.storage
	}
}

// attach makes the directory mirror a log that package cluster has opened, and may have changed.
func (d *directory) attach(log raft.Storage) {
	d.mu.Lock()
	defer d.mu.Unlock()
	stored, _ := log.Load() // the node reports an error
	d.useLog(log, nil)
	d.mirror, d.commitIndex = &storage.Memory{}, stored.CommitIndex
	must(d.mirror.Save(&raft.Change{Term: stored.Term, Snapshot: stored.Snapshot, EntriesFrom: stored.Snapshot.Index + 1, Entries: stored.Entries}))
}

// open opens a directory with the configuration of host h. The server runs on machine, which differs
// from h only for a clone.
func (w *peersWorld) open(h, machine *host, dir *directory, network *simnet.Network) (*server, error) {
	s := newServer(h, dir)
	listener, err := network.Listen(machine.address)
	must(err)
	listener.Lookup = func(_ context.Context, name string) ([]string, error) { return []string{name}, nil }
	dial := listener.Dial
	listener.Dial = func(ctx context.Context, protocol, address string) (net.Conn, error) {
		dir.hasDialed.Store(true)
		if w.hostAt(address).isCopy() != h.isCopy() {
			w.Violate(separateCopy, "the copy and the original meet", "%s dials %s", h.address, address)
		}
		return dial(ctx, protocol, w.hostAt(address).address)
	}
	config := peers.Config{Dir: dir.path, Address: h.spell(dir.spelling), InsecurePlainText: true, Configure: func(c *raft.Config, o *transport.Options) {
		c.ElectionTimeoutMin, c.ElectionTimeoutMax, c.HeartbeatInterval = time.Second, w.timeout, w.timeout/3
		c.Seed = (w.seed<<32 + uint64(time.Now().UnixMilli())) | 1
		c.VolatileFSM = w.snapshots != asDurable && c.Seed&2 != 0
		c.Logger, c.SnapshotBytes, o.Listener = search.Logger(s.noteWarning), 1200, listener
	}}
	config.Learner = w.roles.isReplica(h, dir)
	config.AvoidLeadership = w.roles.avoiders.has(h)
	if w.hasWildcard || (machine != h && isOnlyVoter(dir)) { // the manual forbids an only voter's clone that binds its name
		config.Listen = ":7001"
	}
	for _, peer := range h.peers {
		config.Peers = append(config.Peers, peer.address)
	}
	opening.Store(dir.path, s)
	defer opening.Delete(dir.path)
	if s.peer, err = w.library.open(config, w.machine(s.fsm)); err != nil {
		listener.Close()
		return nil, err
	}
	s.id, s.node, s.shutdown, s.release = s.peer.State().ID, s.peer.Node, s.peer.Shutdown, func() { s.peer.Close() }
	s.health = func() error { return w.library.health(s.peer) }
	return s, nil
}

func isOnlyVoter(dir *directory) bool {
	info, _ := datadir.Dir(dir.path).Inspect() // Open reports an error
	return info.IsOnlyVoter
}

func (w *peersWorld) start(h *host) {
	if err := w.tryStart(h); err != nil {
		w.Violate(noFalseAlarm, "a server does not start", "%v: %v", h, err)
	}
}

func (w *peersWorld) tryStart(h *host) error {
	if h.server != nil || h.dir == nil {
		return nil
	}
	s, err := w.open(h, h, h.dir, w.network)
	if err != nil {
		return err
	}
	if h.dir.hasData.Load() && h.dir.owner != 0 && h.dir.owner != s.id {
		w.Violate(lastCopy, "a directory with data is taken for an empty one", "%v was server %d, and is %d", h, h.dir.owner, s.id)
	}
	h.server, h.id, h.dir.owner, h.dir.host, h.dir.hasRun = s, s.id, s.id, h, true
	return nil
}

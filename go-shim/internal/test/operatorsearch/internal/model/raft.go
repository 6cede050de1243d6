package model

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
)

// The timing is five times as fast as the default, so that the library's fixed polling intervals
// cost less. An idle cluster sends few heartbeats.
const (
	electionTimeout = 400 * time.Millisecond // the longest one
	heartbeat       = 60 * time.Millisecond
)

var raftTiming = timing{
	timeout: electionTimeout, poll: heartbeat, writeWait: 10 * electionTimeout,
	logWait: 5 * electionTimeout, longWait: 150 * electionTimeout, slowSave: 20 * saveDelay,
}

var (
	storages      = []string{onDisk, inMemory, noCommit, onDisk, onDisk, onDisk, withCommit, onDisk}
	snapshotForms = []string{asBytes, asFiles, asDurable}
)

// raftLibrary has the calls that the tests replace to plant a fault.
type raftLibrary struct {
	open      func(path string) (*storage.Disk, error)
	start     func(raft.Config, raft.FSM, raft.Storage, raft.Transport) (*raft.Node, error)
	remove    func(*raft.Node, context.Context, uint64) error
	recoverAt func(raft.Config, raft.Storage, string) error
	health    func(*raft.Node) error
}

var realRaft = raftLibrary{storage.Open, raft.New, (*raft.Node).RemoveServer, raft.RecoverAt, (*raft.Node).Health}

// raftWorld is the driver of package raft.
type raftWorld struct {
	*world
	library    raftLibrary
	random     *rand.Rand
	network    *rafttest.Network
	lastID     uint64
	applicants map[applicant]bool // guarded by mu
}

// Raft returns the search of package raft.
func Raft() search.Mode { return raftMode(realRaft) }

func raftMode(library raftLibrary) search.Mode {
	return search.Mode{
		Dir: "go-shim/internal/test/operatorsearch", Actions: weighted((&raftWorld{}).actions()), StepsMax: 20,
		Setup: [][]string{{"1", "2", "2", "3", "3", "3", "4", "5"}, storages, snapshotForms, search.Numbers(64)},
		// These cover the round trips of a change, which take 3 ms each, and an election.
		Hurries: []int{1, 2, 3, 4, 5, 6, 8, 10, 13, 17, 22, 26, 30, 45, 150, 350},
		Execute: func(t *testing.T, p search.Plan) *search.Outcome {
			return search.Simulate(t, func(o *search.Outcome, root string) {
				seed := uint64(p.Number(3)) // of election timeouts and links
				w := &raftWorld{library: library, random: rand.New(rand.NewPCG(seed, 0)), network: rafttest.NewNetwork(seed), applicants: map[applicant]bool{}}
				w.world = &world{Outcome: o, timing: raftTiming, driver: w, size: p.Number(0), storage: p.Setup[1], snapshots: p.Setup[2], root: root, licenses: math.MaxInt}
				w.logSeed = seed
				w.setGuards(p)
				w.roles = rolesOf(p)
				w.bootstrap()
				w.run(w.actions(), p.Steps, 0)
			})
		},
	}
}

func (w *raftWorld) bootstrap() {
	w.network.Filter(w.faults.allows)
	w.heal()
	for number := range uint64(hostCount) {
		w.hosts = append(w.hosts, &host{number: number + 1, address: rafttest.Address(number + 1)})
	}
	var initial []raft.Member
	for _, h := range w.hosts[:w.size] {
		h.id, h.dir = w.newID(), w.newDirectory()
		initial = append(initial, raft.Member{ID: h.id, Address: h.address})
	}
	w.Note("bootstrap %d servers; storage: %s; snapshots: %s", w.size, w.storage, w.snapshots)
	for _, h := range w.hosts[:w.size] {
		h.bootstrap = initial
		w.start(h)
	}
	w.settle()
	if len(w.clusters) != 1 || !w.clusters[0].isServing {
		w.Violate(procedures, "a new cluster does not serve", "")
	}
}

func (w *raftWorld) prepare(s step, a action) {
	w.tryRecoveries()
	if w.isUnguarded {
		return
	}
	if a.isRequest && s.Which%4 != 3 && w.isSettled && !slices.ContainsFunc(w.clusters, func(c *cluster) bool { return c.isServing }) {
		w.perform(step{}, action{name: "repair", do: w.repair}) // few requests should be wasted on a cluster without a leader
	}
}

// tryRecoveries tries to recover each directory whose members or snapshot have changed.
func (w *raftWorld) tryRecoveries() {
	for _, h := range w.hosts {
		if h.dir == nil || !h.dir.takeTrial() {
			continue
		}
		dir := h.dir.copy(false)
		config, s := w.config(dir.owner, dir), newServer(h, dir)
		w.tryRecovery(h, dir, func() error { return w.library.recoverAt(config, dir, "trial") }, func() (_ *server, err error) {
			s.release = func() {}
			s.node, err = w.library.start(config, w.machine(s.fsm), dir, rafttest.NewNetwork(0).AddressedEndpoint(1))
			return s, err
		})
	}
}

func (d *directory) takeTrial() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	isDue := d.needsTrial && len(d.applied) > 0 && !d.isDamaged
	d.needsTrial = d.needsTrial && !isDue
	return isDue
}

func (w *raftWorld) newID() uint64 {
	w.lastID++
	return w.lastID
}

func (w *raftWorld) config(id uint64, dir *directory) raft.Config {
	var snapshotBytes uint64
	if w.snapshots == asDurable {
		snapshotBytes = 150 // a few entries
	}
	seed := w.random.Uint64() | 1
	return raft.Config{
		ForwardProposals: true, AcceptJoins: true, SnapshotBytes: snapshotBytes, VolatileFSM: w.snapshots != asDurable && seed&2 != 0,
		ID: id, Join: true, Seed: seed, SnapshotDir: dir.snapshotDir(), Logger: slog.New(slog.DiscardHandler),
		ElectionTimeoutMin: electionTimeout / 2, ElectionTimeoutMax: electionTimeout, HeartbeatInterval: heartbeat,
	}
}

// open opens the log on disk, as a new process does.
func (w *raftWorld) open(d *directory) (err error) {
	if w.storage != onDisk {
		return nil
	}
	d.close()
	if d.disk, err = w.library.open(filepath.Join(d.path, "log")); err != nil {
		return err
	}
	return d.shareLog()
}

// start starts a host's server as a service does: it calls Bootstrap every time.
func (w *raftWorld) start(h *host) {
	if h.server != nil || h.dir == nil {
		return
	}
	dir := h.dir
	w.noteStart(h)
	s := newServer(h, dir)
	s.id, s.AddressedEndpoint, s.named = h.id, w.network.AddressedEndpoint(h.number), map[raft.Member]use{}
	var loaded raft.Stored
	err := w.open(dir)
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
		config.AvoidLeadership = w.roles.avoiders.has(h)
		dir.user = h.id
		s.node, err = w.library.start(config, w.machine(s.fsm), s.storage, s)
	}
	if err != nil {
		dir.user = 0
		w.Note("%v does not start: %v", h, err)
		w.checkExit(s, err)
		return
	}
	w.checkFiles(h, &loaded, true)
	s.events = s.node.Subscribe(context.Background())
	s.health = func() error { return w.library.health(s.node) }
	h.server, s.shutdown, s.release = s, s.node.Shutdown, func() { w.network.Attach(h.number, nil) }
	w.network.Attach(h.number, s.node)
}

// checkFiles checks what a directory with deleted files has loaded, before and after its node starts.
func (w *raftWorld) checkFiles(h *host, loaded *raft.Stored, hasStarted bool) {
	if !h.dir.isDamaged {
		return
	}
	want := h.dir.stored()
	_, _, hasSnapshot := h.dir.writes()
	isComplete := loaded.Term == want.Term && loaded.Snapshot.Index == want.Snapshot.Index && len(loaded.Entries) == len(want.Entries)
	switch {
	case isComplete:
		h.dir.isDamaged = !hasSnapshot // otherwise the deleted files were not in use
	case hasStarted:
		w.Violate(lastCopy, "a server starts without some of its files", "%v has loaded %d entries after index %d, and had %d after %d",
			h, len(loaded.Entries), loaded.Snapshot.Index, len(want.Entries), want.Snapshot.Index)
	}
}

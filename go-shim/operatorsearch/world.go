package operatorsearch

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
)

// library has the calls that the tests replace to plant a fault.
type library struct {
	open      func(path string) (*storage.Disk, error)
	start     func(raft.Config, raft.FSM, raft.Storage, raft.Transport) (*raft.Node, error)
	remove    func(*raft.Node, context.Context, uint64) error
	recoverAt func(raft.Config, raft.Storage, string) error
	health    func(*raft.Node) error
}

var pontoon = library{storage.Open, raft.New, (*raft.Node).RemoveServer, raft.RecoverAt, (*raft.Node).Health}

const hostCount = 9

// world is the hosts of one run, and the model of their clusters.
type world struct {
	plan    plan
	library library
	root    string // of the directories
	random  *rand.Rand
	network *rafttest.Network
	outcome *search.Outcome

	hosts       []*host
	initial     []raft.Member
	clusters    []*cluster
	faults      faults
	backup      *backup
	requests    sync.WaitGroup
	trials      sync.WaitGroup
	isSettled   bool // the last step has let the clusters settle
	lastStep    time.Time
	directories int
	opened      []*directory
	lastID      uint64
	lastWrite   int

	mu         sync.Mutex
	forwarded  []forwarded
	applicants map[applicant]bool
}

// violation is a broken property. Its kind has no values, so that it identifies the fault while the
// plan shrinks.
type violation struct {
	property int
	kind     string
}

// execute runs a plan in virtual time.
func execute(t *testing.T, p plan, library library) *search.Outcome {
	return search.Simulate(t, func(outcome *search.Outcome, root string) {
		w := &world{
			plan: p, library: library, root: root, random: rand.New(rand.NewPCG(uint64(p.seed), 0)),
			network: rafttest.NewNetwork(uint64(p.seed)), outcome: outcome, applicants: map[applicant]bool{},
		}
		w.run()
		for _, h := range w.hosts {
			w.crash(h)
		}
		w.requests.Wait()
		w.trials.Wait()
		time.Sleep(time.Minute) // for the messages in flight
		for _, dir := range w.opened {
			dir.close()
		}
	})
}

func (w *world) run() {
	w.network.Filter(w.faults.allows)
	w.heal()
	for number := range uint64(hostCount) {
		w.hosts = append(w.hosts, &host{number: number + 1})
	}
	for _, h := range w.hosts[:w.plan.size] {
		h.id, h.dir = w.newID(), w.newDirectory()
		w.initial = append(w.initial, raft.Member{ID: h.id, Address: h.address()})
	}
	w.note("bootstrap %d servers; storage: %s; snapshots: %s", w.plan.size, w.plan.storage, w.plan.snapshots)
	for _, h := range w.hosts[:w.plan.size] {
		h.bootstrap = w.initial
		w.start(h)
	}
	if w.settle(); len(w.clusters) != 1 || !w.clusters[0].isServing {
		w.violate(procedures, "a new cluster does not serve", "")
	}
	// Damage can stay hidden while a leader lasts, so every plan ends with a repair and a restart.
	for _, s := range append(w.plan.steps[:len(w.plan.steps):len(w.plan.steps)], step{action: "repair"}, step{action: "restart-all"}) {
		w.perform(s)
	}
}

func (w *world) perform(s step) {
	a := actionNamed(s.action)
	if a.isRequest && s.address%4 != 3 && w.isSettled && !slices.ContainsFunc(w.clusters, func(c *cluster) bool { return c.isServing }) {
		w.perform(step{action: "repair"}) // few requests should be wasted on a cluster without a leader
	}
	synctest.Wait()
	w.checkDirectories()
	before := len(w.outcome.Transcript())
	a.do(w, s)
	if len(w.outcome.Transcript()) == before {
		return // the action had nothing to act on
	}
	w.count("action " + s.action)
	w.lastStep = time.Now()
	if !a.isRequest {
		w.disturb()
	}
	if w.isSettled = s.hurry == 0; !w.isSettled {
		time.Sleep(time.Duration(s.hurry) * time.Millisecond)
	} else {
		w.settle()
	}
}

// disturb notes that something other than a request has happened.
func (w *world) disturb() {
	for _, c := range w.clusters {
		c.isUndisturbed = false
	}
}

func (w *world) running() (servers []*server) {
	for _, h := range w.hosts {
		if h.server != nil {
			servers = append(servers, h.server)
		}
	}
	return servers
}

func (w *world) newID() uint64 {
	w.lastID++
	return w.lastID
}

var writePattern = regexp.MustCompile(`<write\d+>`)

func (w *world) newWrite() string {
	w.lastWrite++
	return fmt.Sprintf("<write%d>", w.lastWrite)
}

func (w *world) note(format string, args ...any) { w.outcome.Note(format, args...) }
func (w *world) count(what string)               { w.outcome.Count(what) }

func (w *world) violate(property int, kind, format string, args ...any) {
	w.outcome.Violate(property, kind, format, args...)
}

func (v violation) String() string { return search.Violation(v.property, v.kind) }

var (
	within, must, canServe = search.Within, search.Must, search.CanServe
	missing, common        = search.Missing, search.Common
)

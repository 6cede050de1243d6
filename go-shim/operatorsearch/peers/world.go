package peers

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/internal/simnet"
	"pontoon.dev/go-shim/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

// The hosts are numbered from 1. The last one is for mistakes.
const (
	firstCopyHost = 6
	spareHost     = 9
)

// world is the hosts of one run, and the model of their clusters. Only the goroutine of the plan
// starts and stops servers.
type world struct {
	setup
	*search.Outcome
	library library
	root    string
	random  *rand.Rand
	network *simnet.Network
	hosts   []*host
	isCut   [spareHost + 1][spareHost + 1]atomic.Bool // by the numbers of two hosts

	clusters    []*model
	directories []*directory
	licenses    int // the calls of init that may still create a cluster
	isSettled   bool
	lastWrite   int
	requests    sync.WaitGroup
	trials      sync.WaitGroup

	mu       sync.Mutex // also guards the writes of all directories
	outcomes []func()   // of the requests that have returned; settle applies them to the model
}

func newWorld(s setup, library library, o *search.Outcome, root string) *world {
	w := &world{setup: s, Outcome: o, library: library, root: root, random: rand.New(rand.NewPCG(s.seed, 0))}
	w.network = simnet.New(func(from, to string) simnet.Link {
		return simnet.Link{Delay: linkDelay, Down: w.isCut[w.hostAt(from).number][w.hostAt(to).number].Load()}
	})
	for i := range spareHost {
		w.hosts = append(w.hosts, &host{number: i + 1, address: fmt.Sprintf("host-%d:7001", i+1)})
	}
	for _, h := range w.hosts {
		if h.peers = w.hosts[:s.size]; h.isCopy() {
			h.peers = w.hosts[firstCopyHost-1:][:2]
		}
	}
	return w
}

func (w *world) hostAt(address string) *host { return w.hosts[address[len("host-")]-'1'] }

func (w *world) run(steps []search.Step) {
	w.Note("start %d empty servers", w.size)
	for _, h := range w.hosts[:w.size] {
		h.dir = w.newDirectory()
		w.start(h)
	}
	if w.isSettled = true; w.isInitialized {
		w.perform(search.Step{Action: "init"})
	}
	// A fault can stay hidden while a leader lasts, so every plan ends with a repair and a restart.
	for _, s := range slices.Concat(steps, []search.Step{{Action: "repair", Hurry: 1}, {Action: "restart-all"}}) {
		w.perform(s)
	}
	w.heal()
	for _, h := range w.hosts {
		w.kill(h)
	}
	w.trials.Wait()
	time.Sleep(time.Minute) // for the packets in flight
}

func (w *world) perform(s search.Step) {
	a := actions[slices.IndexFunc(actions, func(a action) bool { return a.name == s.Action })]
	w.identifyAll()
	if h := w.pick(s.Which); h != nil && (!w.isSettled || s.How%4 == 1) {
		w.tryRecovery(h)
	}
	before := len(w.Transcript())
	if a.do(w, s); len(w.Transcript()) == before && s.Action != "restart-all" {
		return // the action had nothing to act on
	}
	w.Count("action " + s.Action)
	if !a.isRequest {
		w.disturb()
	}
	if w.isSettled = s.Hurry == 0; w.isSettled {
		w.settle()
	} else {
		time.Sleep(time.Duration(s.Hurry) * time.Millisecond)
	}
}

// disturb notes that something other than a request has happened.
func (w *world) disturb() {
	for _, c := range w.clusters {
		c.isUndisturbed = false
	}
}

// request makes a call in the background. The function that the call returns runs when the world settles.
func (w *world) request(call func(ctx context.Context) (outcome func())) {
	w.requests.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 6*timeout)
		defer cancel()
		outcome := call(ctx)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.outcomes = append(w.outcomes, outcome)
	})
}

func (w *world) newWrite() string {
	w.lastWrite++
	return fmt.Sprint("write", w.lastWrite)
}

func (w *world) running() (servers []*server) {
	for _, h := range w.hosts {
		if h.server != nil {
			servers = append(servers, h.server)
		}
	}
	return servers
}

// leader returns the leader of the newest cluster that has one, or nil.
func (w *world) leader() (leader *server) {
	var best []int
	for _, s := range w.running() {
		state := s.State()
		if rank := []int{slices.Index(w.clusters, s.dir.cluster), int(state.Term)}; state.Role == raft.Leader && slices.Compare(rank, best) > 0 {
			leader, best = s, rank
		}
	}
	return leader
}

// pick selects a host that has a directory. 0 is the leader's, so that a plan means the same whichever
// server wins an election.
func (w *world) pick(choice int) *host {
	hosts := slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h.dir == nil })
	if leader := w.leader(); leader != nil {
		choice += slices.Index(hosts, leader.host)
	}
	return hosts[choice%len(hosts)]
}

// site returns the hosts of the original, or those of the copy if h is one of them.
func (w *world) site(h *host) []*host {
	if h.isCopy() {
		return w.hosts[firstCopyHost-1 : spareHost-1]
	}
	return w.hosts[:firstCopyHost-1]
}

// connected reports whether all servers can call each other, and their disks work.
func (w *world) connected(servers []*server) bool {
	return !slices.ContainsFunc(servers, func(a *server) bool {
		return a.hasDiskFault || slices.ContainsFunc(servers, func(b *server) bool { return w.isCut[a.host.number][b.host.number].Load() })
	})
}

func (w *world) isCalm() bool { return w.connected(w.running()) }

func (w *world) heal() {
	for a := range w.isCut {
		for b := range w.isCut {
			w.isCut[a][b].Store(false)
		}
	}
}

// except counts the use of an exception. The package documentation lists them all.
func (w *world) except(name string, applies bool) bool {
	if applies {
		w.Count("exception: " + name)
	}
	return applies
}

func (w *world) describeServers() string {
	var lines []string
	for _, s := range w.running() {
		state := s.State()
		lines = append(lines, fmt.Sprintf("[%v: server %d, %v in term %d, committed %d of %d, members %v, health: %v]",
			s.host, state.ID, state.Role, state.Term, state.CommitIndex, state.LastIndex, s.members(), s.Health()))
	}
	return strings.Join(lines, " ")
}

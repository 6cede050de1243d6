package finite

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/internal/test/simnet"
	"pontoon.dev/go-shim/raft"
)

// world is the hosts of one run. Only the goroutine of the plan starts and stops servers.
type world struct {
	setup
	*search.Outcome
	library library
	root    string
	random  *rand.Rand
	network *simnet.Network
	hosts   [hostCount]*host

	members   int  // the first so many hosts are members, or are being added
	isSettled bool // no step has run since the cluster last settled
	ctx       context.Context
	watchers  sync.WaitGroup // they run until ctx ends
	requests  atomic.Int32   // the operator's calls in progress
	lastID    atomic.Uint64  // of a command

	isTransferring atomic.Bool  // the operator has named the next leader
	areDisksSlow   atomic.Bool  // during a burst
	handovers      atomic.Int32 // how often a leader that could not serve has transferred leadership

	mu           sync.Mutex
	acknowledged uint64    // the highest index
	lastWrite    time.Time // when a steady write was last acknowledged
	longestPause time.Duration
	lastFault    time.Time // when the latest fault ended; in the future while one lasts
	owedBytes    int64     // written besides the steady load, since the cluster last settled
	stalls       time.Duration
	states       map[uint64]state  // after the command at each index
	lastApplied  uint64            // the highest of these indexes
	indexes      map[uint64]uint64 // by command ID
	unmounts     []func()          // of every disk so far
}

func newWorld(s setup, library library, o *search.Outcome, root string) *world {
	w := &world{
		setup: s, Outcome: o, library: library, root: root, random: rand.New(rand.NewPCG(s.seed, 0)), members: s.size,
		states: map[uint64]state{0: {}}, indexes: map[uint64]uint64{},
	}
	if s.isUnguarded {
		o.CheckOnly(contract)
	}
	w.network = simnet.New(w.link)
	for i := range w.hosts {
		w.hosts[i] = &host{world: w, id: uint64(i + 1), address: fmt.Sprint("host-", i+1)}
	}
	return w
}

func (w *world) link(from, to string) simnet.Link {
	at := func(address string) *host { return w.hosts[address[len(address)-1]-'1'] }
	link := simnet.Link{Down: at(from).isIsolated.Load() || at(to).isIsolated.Load(), Delay: linkDelay}
	if !at(to).hasFastLink.Load() {
		link.BytesPerSecond = w.bytesPerSecond
	}
	return link
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) run(steps []search.Step) {
	var cancel context.CancelFunc
	w.ctx, cancel = context.WithCancel(context.Background())
	w.Note("bootstrap %d servers; durable FSM: %v; state: %d KiB; links: %d KiB/s; Save: %v; Restore: %v; election timeout: %v",
		w.size, w.isDurable, w.stateBytes>>10, w.bytesPerSecond>>10, w.saveTime, w.restoreTime, w.timeout)
	w.Note("logs: %+v", w.logSetup)
	var initial []raft.Member
	for _, h := range w.hosts[:w.size] {
		initial = append(initial, h.member())
	}
	for _, h := range w.hosts[:w.size] {
		h.replaceDisk()
		search.Must(h.disk.openLog())
		search.Must(raft.Bootstrap(h.disk, initial...))
		h.start()
	}
	w.watchers.Go(w.keepWriting)
	isAlive := w.settle()
	for _, s := range steps {
		if isAlive {
			isAlive = w.perform(s)
		}
	}
	if isAlive && !w.isSettled {
		w.settle()
	}
	cancel()
	for _, h := range w.hosts {
		h.kill()
	}
	w.watchers.Wait()
	for _, unmount := range w.unmounts { // a server that still ran would sync past its simulated disk
		unmount()
	}
}

// perform runs a step, and reports whether the plan can go on.
func (w *world) perform(s search.Step) bool {
	a := actions[slices.IndexFunc(actions, func(a action) bool { return a.name == s.Action })]
	needsCalm := a.traits&calm != 0 && !w.isUnguarded
	if needsCalm && !w.isSettled && !w.settle() {
		return false
	}
	before := len(w.Transcript())
	if a.do(w, s); len(w.Transcript()) == before {
		return true // the action had nothing to act on
	}
	w.Count("action " + s.Action)
	if w.isSettled = false; s.Hurry > 0 || a.traits&lasting != 0 && s.How < 6 {
		time.Sleep(time.Duration(s.Hurry) * time.Millisecond)
		return true
	}
	return w.settle()
}

// pause sleeps, and reports whether the run goes on.
func (w *world) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-w.ctx.Done():
		return false
	}
}

// request makes a call of the operator in the background.
func (w *world) request(call func()) {
	w.requests.Add(1)
	w.watchers.Go(func() {
		defer w.requests.Add(-1)
		call()
	})
}

// disturb runs a fault. A transfer that overlaps it may be interrupted.
func (w *world) disturb(fault func()) {
	w.locked(func() { w.lastFault = time.Now().Add(24 * time.Hour) })
	fault()
	w.locked(func() { w.lastFault = time.Now() })
}

// noteFault notes a fault that takes no time.
func (w *world) noteFault() {
	w.locked(func() {
		if now := time.Now(); w.lastFault.Before(now) {
			w.lastFault = now
		}
	})
}

func (w *world) running() (servers []*server) {
	for _, h := range w.hosts {
		if s := h.server.Load(); s != nil {
			servers = append(servers, s)
		}
	}
	return servers
}

// leader returns the leader of the highest term, or nil.
func (w *world) leader() (leader *server) {
	var term uint64
	for _, s := range w.running() {
		if state := s.node.State(); state.Role == raft.Leader && state.Term > term {
			leader, term = s, state.Term
		}
	}
	return leader
}

// propose writes a new command of this size, at least 8 bytes.
func (w *world) propose(s *server, size int, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(w.ctx, limit)
	defer cancel()
	command := make([]byte, size)
	id := w.lastID.Add(1)
	binary.BigEndian.PutUint64(command, id)
	index, err := s.submit(ctx, command, id)
	if err == nil {
		w.locked(func() { w.acknowledged = max(w.acknowledged, index) })
	}
	return err
}

// keepWriting is the steady load.
func (w *world) keepWriting() {
	interval := w.timeout / 2
	for w.pause(interval) {
		if leader := w.leader(); leader != nil {
			w.watchers.Go(func() {
				if w.propose(leader, int(interval.Seconds()*loadPerSecond), 10*w.timeout) == nil {
					w.locked(func() { w.longestPause, w.lastWrite = max(w.longestPause, time.Since(w.lastWrite)), time.Now() })
				}
			})
		}
	}
}

func (w *world) lastAcknowledged() (index uint64) {
	w.locked(func() { index = w.acknowledged })
	return index
}

// workLimit is the time for what must happen eventually: a few times what the work takes.
func (w *world) workLimit() (limit time.Duration) {
	w.locked(func() {
		transfer := time.Duration(w.stateBytes+w.owedBytes) * time.Second / time.Duration(w.bytesPerSecond)
		limit = 30*w.timeout + w.stalls + 4*(transfer+w.saveTime+w.restoreTime)
	})
	return limit
}

// settle ends the faults, and waits until all requests have ended and every member is healthy and has
// a new write. It reports whether that happened.
func (w *world) settle() bool {
	w.repairDisks()
	began, target := time.Now(), w.lastAcknowledged()+1
	isBehind := func(s *server) bool { return s.fsm.applied() < target || !s.canServe() }
	if !search.Eventually(w.workLimit(), w.timeout/4, func() bool {
		w.restartStopped()
		return w.requests.Load() == 0 && !slices.ContainsFunc(w.running(), isBehind)
	}) {
		w.Violate(progress, "the cluster does not catch up", "after %v, with %d requests in progress: %s", time.Since(began), w.requests.Load(), w.describeServers())
		return false
	}
	w.checkLeftovers()
	w.locked(func() { w.owedBytes, w.stalls = 0, 0 })
	w.isSettled = true
	return true
}

// restartStopped restarts the servers that have exited, as a service manager does.
func (w *world) restartStopped() {
	for _, s := range w.running() {
		if s.node.Err() != nil {
			w.disturb(func() { s.kill(); s.start() })
		}
	}
}

func (w *world) describeServers() string {
	var lines []string
	for _, s := range w.running() {
		state := s.node.State()
		lines = append(lines, fmt.Sprintf("[%v: %v in term %d, snapshot %d, applied %d of %d, files %v, health: %v]",
			s, state.Role, state.Term, state.SnapshotIndex, s.fsm.applied(), state.LastIndex, s.disk.files(), s.node.Health()))
	}
	return strings.Join(lines, " ")
}

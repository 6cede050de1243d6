package rig

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// Cluster holds the servers of one test scenario and their simulated network. At first no server
// runs, and the network drops all messages.
type Cluster struct {
	// Servers lists the cluster's servers in random order, so that Servers[0], for example, does
	// not have the same server ID in every run.
	Servers []*Server
	Lab     Lab
	// Latency is how long a request or a reply takes to cross the network.
	Latency time.Duration

	constructor *constructor
	tracer      Tracer
	journal     func(Record)

	// The Raft's goroutines read these at each save and lock, without the mutex.
	trap  atomic.Pointer[saveTrap]
	pause atomic.Pointer[Pause]

	mu       sync.Mutex
	changed  chan struct{} // wakes the scenario
	begin    time.Time
	phase    Kind // SetUp or Tested
	started  bool // a call of Make has returned
	ended    bool
	awaited  *Facts // the failure that Eventually would report
	unmet    string // why the premise of Assume does not hold
	violated map[*Rule]bool
	leaders  map[int]*Server // by term

	round     int  // as in Record
	restarted bool // as in Record

	network
	history
}

// New returns a cluster of n servers that run the given lab's Raft. The cluster passes a [Record]
// of each step and result to the journal callback, and reports its network activity to the tracer.
// New returns nil if the Raft lacks the interface that the lab requires.
func New(lab Lab, n int, tracer Tracer, journal func(Record)) *Cluster {
	constructor, err := newConstructor(lab)
	if err != nil {
		journal(Record{Kind: Unusable, Text: err.Error()})
		return nil
	}
	c := &Cluster{
		Lab: lab, Latency: time.Millisecond, constructor: constructor, tracer: tracer, journal: journal,
		changed: make(chan struct{}, 1), begin: time.Now(), phase: SetUp,
		violated: map[*Rule]bool{}, leaders: map[int]*Server{}, network: newNetwork(), history: newHistory(),
	}
	for _, id := range rand.Perm(n) {
		c.Servers = append(c.Servers, &Server{ID: id, c: c, persister: constructor.newPersister()})
	}
	return c
}

// stop is the panic that ends a scenario early.
type stop struct{}

// Run runs a scenario on the cluster.
func (c *Cluster) Run(scenario func(*Cluster)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer func() {
		if r := recover(); r != nil && r != (stop{}) {
			c.end(Aborted, fmt.Sprint("the scenario has a bug (the fault is labrun's, not yours): ", r))
		}
	}()
	scenario(c)
	c.conclude(Record{Kind: Passed})
}

func (c *Cluster) record(r Record) {
	if !c.ended {
		r.At = time.Since(c.begin)
		r.Round, r.Restarted = c.round, c.restarted
		c.journal(r)
	}
}

func (c *Cluster) end(kind Kind, text string) { c.finish(Record{Kind: kind, Text: text}) }

// finish writes the last record. The scenario stops at its next wait.
func (c *Cluster) finish(last Record) {
	c.record(last)
	c.ended = true
	c.wake()
}

func (c *Cluster) stopIfEnded() {
	if c.ended {
		panic(stop{})
	}
}

// Step adds a sentence to the run's journal that describes what the scenario does next. The
// arguments are as for fmt.Sprintf.
func (c *Cluster) Step(format string, args ...any) {
	c.step(Record{}, format, args...)
}

// Expose is like [Cluster.Step], for a step that only brings to light what an earlier one did. A finding shows
// the lines of that earlier step.
func (c *Cluster) Expose(format string, args ...any) {
	c.step(Record{Exposes: true}, format, args...)
}

func (c *Cluster) step(r Record, format string, args ...any) {
	c.stopIfEnded()
	c.sinceProgress = 0
	r.Kind, r.Facts = c.phase, Facts{}.with(format, args...)
	r.Text = r.Facts.Brief
	c.record(r)
}

// Test is like [Cluster.Step], but also marks the end of the scenario's set-up and the start of the
// actual test. A violation of an invariant is blamed on the scenario's rule only if it happens
// after this call, so call Test before performing the step that it describes. A scenario that tries
// several positions calls it for each.
func (c *Cluster) Test(format string, args ...any) {
	c.phase = Tested
	c.step(Record{Begins: true}, format, args...)
}

// NextRound begins a round of a sweep, which must bring its own faults to light. A finding in a round leaves
// out the earlier rounds.
func (c *Cluster) NextRound() {
	c.round++
	c.restarted = false
}

// EndRounds begins steps that can bring a fault of any round to light.
func (c *Cluster) EndRounds() { c.round = 0 }

func (c *Cluster) wake() {
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// Within waits until a condition holds, and reports whether it did before the timeout. The
// condition is evaluated after each message, change of state and delivery on applyCh.
func (c *Cluster) Within(timeout time.Duration, condition func() bool) bool {
	// Not a timer's channel: its order among timers that are due together would depend on the
	// other timers of the process, and the run would differ in a series.
	timedOut := make(chan struct{})
	defer time.AfterFunc(timeout, func() { close(timedOut) }).Stop()
	for expired := false; ; {
		c.stopIfEnded()
		if ok := condition(); ok || expired {
			return ok
		}
		c.unlocked(func() {
			select {
			case <-c.changed:
			case <-timedOut:
				expired = true
			}
		})
	}
}

// Sleep lets the servers run for a while.
func (c *Cluster) Sleep(d time.Duration) { c.Within(d, func() bool { return false }) }

// unlocked runs a function that blocks. It does not defer, so that a panic of the Raft ends the process.
func (c *Cluster) unlocked(f func()) {
	c.mu.Unlock()
	f()
	c.mu.Lock()
}

// spawn runs a function in a new goroutine, with the lock.
func (c *Cluster) spawn(f func()) {
	go func() {
		c.mu.Lock()
		f()
		c.wake()
		c.mu.Unlock()
	}()
}

func (c *Cluster) server(id int) *Server {
	for _, s := range c.Servers {
		if s.ID == id {
			return s
		}
	}
	return nil
}

package rig

import (
	"fmt"
	"time"
)

const (
	// callTimeout is how long a call into a Raft may take.
	callTimeout = 5 * time.Second
	// pollInterval is the longest time between two calls of a server's GetState.
	pollInterval = 50 * time.Millisecond
)

// Server is one member of a cluster. The same Server represents the member across crashes and
// restarts.
type Server struct {
	ID int

	// The Term and Leads fields are the server's term and whether it is the leader, from the latest
	// call of its GetState.
	Term  int
	Leads bool
	// Applied is the highest log index that the server's service has applied, as a command or as
	// part of a snapshot.
	Applied int
	// Installed is the last log index of the latest snapshot that the server's service received on
	// applyCh. It is 0 if there has been none since the server started.
	Installed int
	// LastSent is the time at which the server last tried to send a request. It is updated even after
	// a crash, if the crashed Raft's goroutines keep trying to send.
	LastSent time.Time

	// ServiceDelay simulates a slow service: it is how long the server's service sleeps after each
	// message that it receives on applyCh.
	ServiceDelay time.Duration
	// SnapshotEvery, if positive, makes the server's service take a snapshot whenever it applies an
	// index that is a multiple of this number.
	SnapshotEvery int
	// CrashAtReply, if not nil, is called each time the server has handled a request. If it returns
	// true, the server crashes immediately, but its reply is still sent.
	CrashAtReply func(*Request) bool

	c         *Cluster
	persister persister
	current   *incarnation  // nil while the server is down
	resume    chan struct{} // not nil while the service is paused
	resumed   time.Time
	hasRun    bool // with its current persister
}

// incarnation is a server from one call of Make to its crash.
type incarnation struct {
	*Server
	raft     *raft         // nil until Make returns
	made     chan struct{} // closed then
	down     chan struct{} // closed at the crash
	process  *Process      // nil if the lab has Kill
	ends     []any
	applyCh  uintptr // the channel's address
	lastCall string  // the last call into the Raft that returned, apart from GetState
	failing  int     // RPCs that are about to return false

	poll     chan struct{} // asks for a call of GetState
	observed chan struct{} // closed when the next one has returned; nil if no goroutine waits
	known    bool          // one has returned

	jumps     []jump        // one for each snapshot that its service has installed
	compacted int           // the highest index that its service has passed to Snapshot
	busy      chan struct{} // not nil while its service is in a call
}

func (s *Server) String() string { return fmt.Sprint("S", s.ID) }

// Up reports whether the server runs.
func (s *Server) Up() bool { return s.current != nil && s.current.raft != nil }

// SavedState returns the Raft state in the server's persister.
func (s *Server) SavedState() []byte { return s.persister.state() }

func (in *incarnation) crashed() bool { return in.current != in }

// Boot starts the given servers, each from the state in its persister.
func (c *Cluster) Boot(servers ...*Server) {
	for _, s := range servers {
		c.boot(s)
	}
}

func (c *Cluster) boot(s *Server) {
	peers, ends := c.constructor.newEnds(len(c.Servers))
	in := &incarnation{Server: s, made: make(chan struct{}), down: make(chan struct{}), ends: ends, poll: make(chan struct{}, 1)}
	s.current, s.Applied, s.Installed = in, s.SavedSnapshot(), 0
	c.restarted = c.restarted || s.hasRun
	s.hasRun = true
	c.attach(in)
	applyCh, saved := c.constructor.newApplyCh(), s.persister
	in.applyCh = applyCh.Pointer()
	c.spawn(func() { in.serve(applyCh) })
	c.spawn(func() {
		if c.Lab.NewProcess != nil {
			var process Process
			c.unlocked(func() { process = c.Lab.NewProcess() })
			in.process = &process
		}
		var made *raft
		var err error
		in.call("Make", func() { made, err = c.constructor.call(peers, s.ID, saved, applyCh) })
		if err != nil {
			c.end(Unusable, err.Error())
			return
		}
		in.raft = made
		close(in.made)
		if !c.started {
			c.started = true
			c.record(Record{Kind: Started})
		}
		c.crashIfDue(s)
		in.monitor()
	})
	c.await(func() bool { return in.known || in.crashed() })
}

// await waits for calls into a Raft. Their timeout ends the scenario, unless a service is paused.
func (c *Cluster) await(returned func() bool) {
	c.Require(c.Within(3*callTimeout, returned), "a call into Raft waits for the paused service")
}

// Crash stops the given servers. Each keeps the state that it has persisted so far.
func (c *Cluster) Crash(servers ...*Server) {
	for _, s := range servers {
		if !s.Up() {
			continue
		}
		in := s.current
		s.current, s.Leads, s.persister = nil, false, s.persister.copy()
		close(in.down)
		c.tracer.Crashed(s.ID, in.raft.value)
		// A Raft that ignores Kill runs on, but reaches no other server and only a discarded persister.
		if in.process != nil {
			go in.process.Kill()
		}
		_, isLibrary := in.raft.value.(library)
		if in.raft.kill != nil && (in.process == nil || isLibrary) {
			go in.raft.kill()
		}
	}
}

// library is labrun's adapter for a Raft such as Pontoon's. Its goroutines do not stop with a simulated process.
type library interface {
	Step(args []byte, reply *[]byte)
}

// Wipe crashes a server and erases its persisted state. The server forgets its votes, so even a
// correct Raft could then elect two leaders in one term. To avoid reporting that as a violation,
// the cluster discards its record of past leaders.
func (c *Cluster) Wipe(s *Server) {
	c.Crash(s)
	s.persister = c.constructor.newPersister()
	s.hasRun = false
	clear(c.leaders)
}

// Restart crashes servers together, and boots them again.
func (c *Cluster) Restart(servers ...*Server) {
	c.Crash(servers...)
	c.Sleep(time.Millisecond)
	c.Boot(servers...)
}

// run runs code of the Raft on the calling goroutine, which may stop for good if the server crashes.
func (in *incarnation) run(f func()) {
	in.c.unlocked(func() {
		if in.process != nil {
			in.process.Enter()
		}
		f()
	})
}

// call calls a method of the Raft, and reports it if it does not return.
func (in *incarnation) call(method string, f func()) {
	c, returned := in.c, false
	var watchdog *time.Timer
	watchdog = time.AfterFunc(callTimeout, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		switch {
		case returned || in.crashed():
		case in.isPaused() || time.Since(in.resumed) < callTimeout:
			watchdog.Reset(callTimeout) // the labs allow a Raft to wait for its service
		case in.lastCall == "":
			c.violate(CallsReturn, Facts{Blocked: method}, "%s on %v did not return within %v.", method, in, callTimeout)
		default:
			c.violate(CallsReturn, Facts{Blocked: method},
				"%s on %v did not return within %v. The last other call that returned on %[2]v was %[4]s.",
				method, in, callTimeout, in.lastCall)
		}
	})
	in.run(f)
	returned = true
	watchdog.Stop()
	if method != "GetState" {
		in.lastCall = method
	}
}

// monitor is the only caller of GetState, so its results are in order.
func (in *incarnation) monitor() {
	in.c.spawn(func() { // not a ticker, for the reason in Within
		for !in.crashed() && !in.c.ended {
			in.c.unlocked(func() { time.Sleep(pollInterval) })
			in.observe()
		}
	})
	for !in.crashed() && !in.c.ended {
		var term int
		var leads bool
		waiting := in.observed
		in.observed = nil
		in.call("GetState", func() { term, leads = in.raft.getState() })
		if !in.crashed() {
			in.setState(term, leads)
		}
		if waiting != nil {
			close(waiting)
		}
		in.c.unlocked(func() { <-in.poll })
	}
}

func (in *incarnation) setState(term int, leads bool) {
	c := in.c
	if in.known && term == in.Term && leads == in.Leads {
		return
	}
	if in.known && term < in.Term {
		c.violate(termIncreases, Facts{}, "GetState on %v returned term %d, and later term %d.", in, in.Term, term)
	}
	if other := c.leaders[term]; leads && other != nil && other != in.Server {
		c.violate(electionSafety, Facts{}, "Term %[3]d had two leaders: GetState returned true on both %[1]v and %[2]v.", other, in, term)
	} else if leads {
		c.leaders[term] = in.Server
	}
	in.Term, in.Leads, in.known = term, leads, true
	c.wake()
}

// observe asks for a new call of GetState. The channel is closed when that has returned.
func (in *incarnation) observe() <-chan struct{} {
	if in.observed == nil {
		in.observed = make(chan struct{})
	}
	select {
	case in.poll <- struct{}{}:
	default:
	}
	return in.observed
}

// Refresh calls GetState on each of the given servers, which must be running, and updates their
// Term and Leads fields.
func (c *Cluster) Refresh(servers ...*Server) {
	for _, s := range servers {
		observed, done := s.current.observe(), false
		c.spawn(func() {
			c.unlocked(func() { <-observed })
			done = true
		})
		c.await(func() bool { return done })
	}
}

package raft

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/observer"
	"pontoon.dev/go-shim/internal/pending"
)

// machine is a Raft core. Callers hold the node's lock.
type machine interface {
	Start(nowMS uint64, command []byte) (core.Started, core.Step, error)
	StartAll(nowMS uint64, commands []byte, ends []uint, next int) (first core.Started, after int, step core.Step, err error)
	State() (core.State, error)
	Snapshot(nowMS, index uint64, data []byte) (core.Step, error)
	Tick(nowMS uint64) (core.Step, error)
	Receive(nowMS, ticket uint64, message []byte) (core.Step, error)
	Undelivered(nowMS, to, ticket uint64) (core.Step, error)
	Work(nowMS uint64) (*core.Work, error)
	WorkDone(nowMS, sequence uint64) (core.Step, error)
	Apply(maxBytes int) (*core.Apply, error)
	ApplyDone()
	ApplyChange(nowMS uint64, accepted bool) (core.Step, error)
	StartChange(nowMS uint64, change *core.Change, onlyCaughtUp bool) (core.Started, core.Step, error)
	Members() (core.Membership, error)
	Peers() ([]core.Peer, error)
	Transfer(nowMS, to uint64) (core.Step, error)
	Read(nowMS, read uint64) (core.Step, error)
	Reads() ([]core.Read, error)
	ReceiveSnapshot(nowMS, ticket uint64, message []byte, snapshot *core.Snapshot) (core.Step, error)
	Identity() (core.Identity, error)
	Free()
}

// Node is one server of a cluster. Its methods may be called from any
// goroutine.
type Node struct {
	fsm       FSM
	storage   Storage
	transport Transport
	logger    *slog.Logger
	observer  *observer.Node
	started   time.Time
	done      chan struct{} // closed when the node has ended
	gone      chan struct{} // closed when nothing of the node runs any more

	// mu guards the core and the fields below. It is never held while anything
	// waits: not during Save, Send, or a call of the FSM.
	mu       sync.Mutex
	core     machine
	err      error         // why the node ended; nil while it runs
	last     core.State    // as of the latest look
	users    int           // who still needs the core; the last one frees it
	ready    bool          // the core has work
	flushing bool          // some goroutine does the core's work
	clock    time.Duration // at the latest input, since started
	deadline uint64        // when the core wants a tick
	armed    uint64        // when the timer fires
	timer    *time.Timer
	several  bool               // the FSM was last given more than one command at once
	tickets  uint64             // numbers incoming requests
	waiting  map[uint64]*answer // their Handle calls, by ticket
	stats    Counters

	applied   uint64 // the FSM has applied the log up to here
	addresses book   // of the members
	proposed  map[uint64]proposal
	reads     reads
	identity  core.Identity // as of the latest change

	// Of the present or the latest Save: when it began, since started.
	saving   time.Duration
	isSaving bool

	// As configured.
	isFixed       bool          // the members never change
	wraps         bool          // a snapshot's data has the addresses before it
	probes        bool          // an idle leader makes sure that storage still writes
	files         *files        // nil: snapshots are bytes in the log's storage
	snapshotBytes uint64        // of log that are worth a snapshot
	patience      time.Duration // an election timeout
	beat          time.Duration // the heartbeat interval; 0 in the lab profile

	// Of the batch that is being done, by who does it.
	change  Change
	replies []reply
	address string // this server's

	// wake has room for one token, sent when the applier is idle.
	wake chan struct{}
	idle bool

	// sending is held while the transport is called, so that Stop can wait for
	// the end of that. mu is not locked while it is held.
	sending sync.Mutex

	proposals proposals     // that are not in the log yet
	starting  proposals     // that are being put into the log; guarded by mu
	bringing  sync.Once     // the goroutine that does it
	come      chan struct{} // wakes it; has room for one token
	calls     pending.Calls // of Propose
	callsTerm uint64        // the latest term that failEarlierTerms saw; guarded by mu
}

// New starts a server: a new one if storage is empty, else the one that it
// kept. Validate explains errors of the configuration. A storage that another
// server has used is an ErrIdentity. Nothing of the node runs if there is an error.
func New(config Config, fsm FSM, storage Storage, transport Transport) (*Node, error) {
	if fsm == nil || storage == nil || transport == nil {
		return nil, fmt.Errorf("%w: FSM, Storage or Transport is nil", ErrConfig)
	}
	c, err := config.core()
	if err != nil {
		return nil, err
	}
	stored, err := storage.Load()
	if err != nil {
		return nil, fmt.Errorf("raft: loading from storage: %w", err)
	}
	if err := errors.Join(config.checkMembers(&stored), config.checkForm(&stored.Snapshot)); err != nil {
		return nil, err
	}
	files, err := config.files(fsm, transport)
	if err != nil {
		return nil, err
	}
	machine, err := core.Make(c, stored.core(), 0)
	if err != nil {
		files.close()
		return nil, makeError(err)
	}
	n := newNode(fsm, storage, transport, machine)
	n.files = files
	n.configure(&config)
	n.change = Change{Term: stored.Term, HasVote: stored.HasVote, VotedFor: stored.VotedFor, CommitIndex: stored.CommitIndex}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.look()
	n.observer = newObserver(&config)
	n.observer.Made(&n.last)
	restore := &core.Snapshot{Index: n.last.SnapshotIndex, Term: n.last.SnapshotTerm, Data: stored.Snapshot.Data}
	if len(stored.WholeState) > 0 {
		restore.Data = stored.WholeSnapshot
	}
	if restore.Index == 0 || config.NoSnapshotRestoreOnStart {
		if err := n.adopt(restore); err != nil {
			n.core.Free()
			n.files.close()
			return nil, err
		}
		restore = nil
	}
	n.proposeAddresses(1, stored.Entries)
	n.updateIdentity()
	n.advance(machine.Tick(n.now()))
	go n.apply(restore)
	return n, nil
}

// newNode wires a node up; the users are the node itself and its applier.
func newNode(fsm FSM, storage Storage, transport Transport, machine machine) *Node {
	return &Node{
		fsm:       fsm,
		storage:   storage,
		transport: transport,
		logger:    slog.Default(),
		started:   time.Now(),
		done:      make(chan struct{}),
		gone:      make(chan struct{}),
		core:      machine,
		users:     2,
		armed:     core.NoDeadline,
		waiting:   map[uint64]*answer{},
		wake:      make(chan struct{}, 1),
		come:      make(chan struct{}, 1),
		addresses: book{},
		proposed:  map[uint64]proposal{},
		// Numbers of before a restart do not come again.
		reads:    reads{number: uint64(time.Now().UnixNano())},
		patience: defaultPatience,
	}
}

// configure takes over what the node itself needs of the configuration.
func (n *Node) configure(config *Config) {
	if config.Logger != nil {
		n.logger = config.Logger
	}
	if config.ElectionTimeoutMax > 0 {
		n.patience = config.ElectionTimeoutMax
	}
	n.isFixed = len(config.Voters) > 0
	n.wraps = config.Profile == ProfileService
	if n.wraps {
		n.beat = cmp.Or(config.HeartbeatInterval, defaultBeat)
	}
	n.probes = n.wraps && !config.WholeState
	n.snapshotBytes = cmp.Or(config.SnapshotBytes, defaultSnapshotBytes)
}

// Stop ends the node without waiting for what is under way in storage and the
// FSM. When it returns no Send is running or will be made, every call that
// waited returns ErrClosed, and so does every later one. It may be called
// again, and by the FSM.
func (n *Node) Stop() {
	n.mu.Lock()
	n.end(ErrClosed)
	n.mu.Unlock()
	// Who sends from now on sees that the node has ended.
	n.sending.Lock()
	defer n.sending.Unlock()
}

// Close ends the node and waits for its goroutines, so also for a Save and a
// call of the FSM under way. It returns why the node had died, if it had. It
// may be called again, but not by the FSM.
func (n *Node) Close() error {
	n.Stop()
	<-n.gone
	return n.Err()
}

// Done is closed when the node has ended, by Stop, Close or an error.
func (n *Node) Done() <-chan struct{} { return n.done }

// Err tells why the node died: nil while it runs, and after Stop and Close.
func (n *Node) Err() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.err == ErrClosed {
		return nil
	}
	return n.err
}

// end ends the node, once. mu is held.
func (n *Node) end(err error) {
	if n.err != nil {
		return
	}
	n.look()
	n.tellRest()
	n.err = err
	close(n.done) // first: whoever is told the error below finds it closed
	if err != ErrClosed {
		n.observer.Died(err)
	}
	if n.timer != nil {
		n.timer.Stop()
	}
	if n.reads.overdue != nil {
		n.reads.overdue.Stop()
	}
	for ticket := range n.waiting {
		n.answer(ticket, nil, err)
	}
	n.wakeApplier()
	n.wakeBringer()
	var late proposals
	n.proposals.take(&late)
	late.refuse(n)
	n.calls.Fail(err, func(*pending.Call) bool { return true })
	n.leave()
}

// leave tells that one user of the core is done with it. mu is held.
func (n *Node) leave() {
	n.users--
	if n.users == 0 {
		n.core.Free()
		n.files.close()
		close(n.gone)
	}
}

// look refreshes last. mu is held and the node has not ended.
func (n *Node) look() {
	if state, err := n.core.State(); err == nil {
		n.last = state
	}
}

// now is the core's clock, in milliseconds. mu is held.
func (n *Node) now() uint64 {
	n.clock = time.Since(n.started)
	return n.latest()
}

// latest is now as of the latest input. mu is held.
func (n *Node) latest() uint64 { return uint64(n.clock / time.Millisecond) }

package rafttest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

// Spec tells Check how to create and test a state machine of type F. The Command field is required,
// and so is exactly one of the New and Open fields.
type Spec[F raft.FSM] struct {
	// New is the function that creates an empty FSM. Check calls it each time a server starts, and
	// passes that server's node. If the FSM is a raft.Saver, Check gives the nodes a SnapshotDir.
	// To find that out, it calls the function one extra time at the beginning, with a node that
	// stays idle.
	New func(node *raft.Node) F
	// Open is the function that opens a raft.DurableFSM whose files are in the given directory. To
	// test a DurableFSM, set Spec.Open and Spec.State, and leave Spec.New nil. The directory is
	// empty at first, and is kept when the server crashes. If the FSM is an io.Closer, Check closes
	// it before reopening it.
	//
	// Check's crashes are only simulated, so it can miss two kinds of bugs. To find them, use a
	// test that kills a process or a machine:
	//
	//   - The FSM stores an entry's effect and its index in separate transactions. A simulated
	//     crash never interrupts a call, so it cannot fall between the two.
	//   - The FSM's Sync does not make all writes durable. A simulated crash loses no file
	//     contents, so Check notices this only if the FSM's Close discards the unsynced writes.
	Open func(dir string) (F, error)
	// Command returns a random command. Use few distinct keys, so that commands affect each other.
	Command func(random *rand.Rand) []byte

	// State returns the part of an FSM that must be equal on all replicas. If it is nil, Check
	// compares the whole FSM. Set it if the FSM has fields that may differ between correct
	// replicas, such as a cache. Check never calls it while a method of the FSM is running.
	//
	// States and the results of Apply are compared by content, unexported fields included. The order
	// of a map or sync.Map does not matter, a nil map or slice equals an empty one, times are
	// compared as instants and errors by their text. Functions, channels, locks, loggers and nodes
	// are ignored.
	State func(fsm F) any
	// Snapshot serializes the state of an FSM. If it is set, Check takes snapshots by calling it
	// between two calls of Apply and passing the result to Node.Snapshot. Leave it nil for a
	// raft.Saver, and for an FSM that calls Node.Snapshot itself.
	Snapshot func(fsm F) []byte
	// NoSnapshots declares that the FSM does not support snapshots. If it is false, Check fails a run
	// in which no snapshot was tested.
	NoSnapshots bool
	// Submit, if set, is how Check submits a command, instead of calling Node.Propose. It gets the
	// leader's FSM. Use it for a service that wraps commands before it proposes them, as package rsm
	// does. It must return when ctx is done.
	Submit func(ctx context.Context, fsm F, command []byte) error

	// Servers is the size of the cluster. The default is 3.
	Servers int
	// Duration is how long Check submits commands and injects faults, in virtual time. The default
	// is an hour, which is about 8,000 commands.
	Duration time.Duration
	// Config is the configuration of every node. Check overwrites the fields ID, Voters, Seed,
	// Logger and SnapshotDir. If SnapshotBytes is 0, Check uses a few KiB, so that snapshots are
	// frequent.
	Config raft.Config
}

// Check tests a state machine by running random commands on a simulated cluster with faults. It
// crashes and partitions servers, makes their storage slow or failing, and loses, duplicates and
// delays messages. At the end it restarts all servers. The test fails if:
//
//   - two replicas return different results, or have different states, after the same command
//   - a snapshot cannot be saved or restored, or restoring it yields a different state
//   - a reopened DurableFSM has lost synced entries, or its state does not match its DurableIndex
//   - a node stops although its storage did not fail
//   - the cluster does not commit commands after the faults have ended
//
// The failure message names the log index and the command at which the problem first appeared.
// Check only compares replicas: it does not know the correct result of a command. It makes no
// membership changes.
//
// A raft.BatchFSM gets batches of random size, which differ between the replicas. The function that
// a raft.Saver's Save returns is delayed by up to a minute while the FSM applies more commands, and
// one more call of the FSM runs during its first write. Its writes fail if the node needs to restore
// a snapshot or to stop meanwhile.
//
// After the faults, Check makes followers restore snapshots over an older state, so that even a
// short run can expose a Restore that merges. That takes about 200 more commands and needs at least
// three servers. If the FSM calls Node.Snapshot itself, Check submits up to 2,000 commands for it.
//
// States that are below 2 KiB when printed as text are compared after every command or batch. Larger
// states are compared only at snapshots and at intervals. If they differ, Check repeats the run with
// batches of one command, to find the first command that caused the difference.
func Check[F raft.FSM](t *testing.T, spec Spec[F]) {
	t.Helper()
	seed := drawSeed(t)
	t.Log(replayHint(t, seed))
	if err := check(t, spec, seed); err != nil {
		t.Fatal("rafttest:", err)
	}
}

func check[F raft.FSM](t *testing.T, spec Spec[F], seed uint64) error {
	t.Helper()
	spec.Servers, spec.Duration = cmp.Or(spec.Servers, 3), cmp.Or(spec.Duration, time.Hour)
	switch {
	case (spec.New == nil) == (spec.Open == nil) || spec.Command == nil:
		return errors.New("set Spec.New or else Spec.Open, and Spec.Command")
	case spec.Open != nil && (spec.State == nil || spec.Snapshot != nil):
		return errors.New("with Spec.Open, set Spec.State and leave Spec.Snapshot nil")
	case spec.Servers < 0 || spec.Duration < 0:
		return fmt.Errorf("Spec.Servers (%d) and Spec.Duration (%v) must not be negative", spec.Servers, spec.Duration)
	case spec.Config.WholeState || spec.Config.NoSnapshotRestoreOnStart:
		return errors.New("Check provides the storage and restores its snapshots: leave Config.WholeState and Config.NoSnapshotRestoreOnStart false")
	}
	first := newHistory(0)
	summary := runOnce(t, spec, seed, first)
	if first.failure() == nil {
		t.Log("rafttest:", summary)
	} else if first.vagueUntil > 0 {
		second := newHistory(first.vagueUntil)
		if runOnce(t, spec, seed, second); second.failure() != nil && second.vagueUntil == 0 {
			return second.failure()
		}
	}
	return first.failure()
}

// trial is one run of Check.
type trial[F raft.FSM] struct {
	*Cluster
	spec      Spec[F]
	history   *history
	isBatch   bool          // Spec.New returns a BatchFSM
	calm      chan struct{} // closed when the faults have ended
	dir       string        // of the snapshot files; empty unless the FSM is a Saver
	replicas  map[uint64]*replica[F]
	stateDirs map[uint64]*stateDir
	faults    *rand.Rand
	commands  *rand.Rand
}

func runOnce[F raft.FSM](t *testing.T, spec Spec[F], seed uint64, h *history) (summary string) {
	run(t, spec.Servers, seed, func(c *Cluster) {
		tr := &trial[F]{
			Cluster: c, spec: spec, history: h, replicas: map[uint64]*replica[F]{}, stateDirs: map[uint64]*stateDir{},
			faults: rand.New(rand.NewPCG(seed, 1)), commands: rand.New(rand.NewPCG(seed, 2)), calm: make(chan struct{}),
		}
		c.New = tr.newNode
		defer tr.closeAll()
		sample := tr.sample()
		_, isSaver := sample.(raft.Saver)
		_, tr.isBatch = sample.(raft.BatchFSM)
		if spec.Open != nil || isSaver && spec.Snapshot == nil && spec.Config.Profile == raft.ProfileService {
			tr.dir = c.TempDir()
		}
		c.StartAll()
		faults := tr.disturb()
		tr.finish()
		if tr.dir == "" && spec.Snapshot == nil && !spec.NoSnapshots && h.restores.Load() == 0 && h.failure() == nil {
			h.fail(errors.New("no snapshot was restored, so snapshots are untested: set Spec.Snapshot, implement raft.Saver, " +
				"or let the FSM call Node.Snapshot more often; if it takes no snapshots, set Spec.NoSnapshots"))
		}
		summary = fmt.Sprintf("%d commands, %d faults and %d restored snapshots (%d over an older state) in %v",
			h.commandCount(), faults, h.restores.Load(), h.overwrites.Load(), spec.Duration)
	})
	return summary
}

// sample returns an FSM of Spec.New, or nil. F may be an interface, so only a value shows its methods.
func (tr *trial[F]) sample() raft.FSM {
	if tr.spec.New == nil {
		return nil
	}
	r := &replica[F]{spec: &tr.spec, ready: make(chan struct{})}
	node := tr.idleNode(r)
	defer node.Close()
	r.attach(node)
	return r.fsm
}

// idleNode returns a node that belongs to no cluster, and so applies nothing.
func (tr *trial[F]) idleNode(fsm raft.FSM) *raft.Node {
	node, err := raft.New(raft.Config{Join: true}, fsm, &Storage{}, NewNetwork(0).Endpoint(0))
	if err != nil {
		tr.Fatal("rafttest:", err)
	}
	return node
}

func (tr *trial[F]) newNode(given raft.Config) (*raft.Node, error) {
	config := tr.spec.Config
	config.ID, config.Voters, config.Seed, config.Logger, config.SnapshotDir = given.ID, given.Voters, given.Seed, given.Logger, ""
	if tr.dir != "" {
		config.SnapshotDir = filepath.Join(tr.dir, fmt.Sprint(config.ID))
		config.SnapshotBytes = cmp.Or(config.SnapshotBytes, 2048+config.Seed%8192)
	}
	r := &replica[F]{
		spec: &tr.spec, history: tr.history, id: config.ID, ready: make(chan struct{}), calls: calls{began: make(chan struct{}, 1)}, calm: tr.calm,
		snapshotInterval: 30 + int(config.Seed%100), random: rand.New(rand.NewPCG(config.Seed, 3)),
	}
	r.origin.server, tr.replicas[config.ID] = config.ID, r
	if tr.spec.Open != nil {
		r.attach(tr.openNode(config, r))
		return r.node, nil
	}
	var fsm raft.FSM = r
	if tr.isBatch {
		fsm = batchReplica[F]{r}
	}
	node, err := raft.New(config, fsm, tr.Stores[config.ID], tr.Network.Endpoint(config.ID))
	if err == nil {
		r.attach(node)
	}
	return node, err
}

// submit sends a command to the leader, if there is one, and does not wait.
func (tr *trial[F]) submit(command []byte) {
	leader := tr.leader()
	if leader == nil {
		return
	}
	fsm := tr.replicas[leader.State().ID].fsm
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		var err error
		if tr.spec.Submit != nil {
			err = tr.spec.Submit(ctx, fsm, command)
		} else {
			_, err = leader.Propose(ctx, command)
		}
		if err != nil {
			tr.history.lastRejection.Store(&err) // expected during faults
		}
	}()
}

// finish ends the faults, and lets every server apply the whole log, restart and apply it again.
func (tr *trial[F]) finish() {
	close(tr.calm)
	tr.heal()
	tr.settle()
	if tr.overwriteStates(); tr.history.failure() == nil {
		tr.snapshotOne()
		tr.StartAll()
		tr.settle()
	}
}

// settle waits until every server has applied a new command.
func (tr *trial[F]) settle() {
	before := tr.history.commandCount()
	isDone := func() bool {
		if tr.history.commandCount() == before {
			return false
		}
		for _, r := range tr.replicas {
			if r.applied.Load() < tr.history.lastIndex() {
				return false
			}
		}
		return true
	}
	for attempt := 0; tr.history.failure() == nil && !await(time.Second, isDone); attempt++ {
		if tr.checkNodes(); attempt == 300 {
			tr.history.fail(fmt.Errorf("five minutes after the last fault, not every server has applied a new command%s", tr.describeNodes()))
		}
		if tr.history.commandCount() == before {
			tr.submit(tr.spec.Command(tr.commands))
		}
	}
}

// snapshotOne makes sure that even a short run restores a snapshot file.
func (tr *trial[F]) snapshotOne() {
	if tr.dir != "" {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if index, err := tr.Nodes[1].TakeSnapshot(ctx); err == nil && tr.spec.Open != nil { // the replica reports a failure
			tr.dropState(1, index)
		}
	}
}

// checkNodes restarts the nodes that a storage fault has stopped. No other node may stop.
func (tr *trial[F]) checkNodes() {
	for id, node := range tr.Nodes {
		if err := node.Err(); errors.Is(err, errInjected) {
			tr.Start(id)
		} else if err != nil {
			tr.history.fail(fmt.Errorf("server %d has stopped: %w", id, err))
		}
	}
}

func (tr *trial[F]) describeNodes() (text string) {
	for _, id := range tr.Voters {
		text += fmt.Sprintf("\n\tserver %d: applied index %d, health: %v", id, tr.replicas[id].applied.Load(), tr.Nodes[id].Health())
	}
	if err := tr.history.lastRejection.Load(); err != nil {
		text += fmt.Sprint("\n\tthe last command that failed: ", *err)
	}
	return text
}

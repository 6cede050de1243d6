package lab

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"unsafe"

	"pontoon.dev/go-shim/internal/hook"
	"pontoon.dev/go-shim/internal/stack"
	"pontoon.dev/go-shim/raft"
)

// host gives a raft.Node what it needs of the lab: its transport, its storage
// and its state machine.
type host struct {
	// The labs copy a server's persister before they kill it. A leader that sent entries before it
	// saved them could commit one by counting a save that the copy lacks.
	hook.SaveFirst

	call      func(server int, method string, args []byte, reply *[]byte) bool
	deliver   func(m ApplyMsg, done <-chan struct{}) bool
	closed    func()
	persister Persister
	save      saveFunc
	codec     codec
	ours      *ours
	ignores   string // Options.IgnoresSnapshots

	// offered is the index of the latest message for applyCh. It is set before the delivery, because
	// the service may call Snapshot before Options.Deliver returns.
	offered atomic.Int64

	once    sync.Once
	done    chan struct{} // closed when killed
	stopped chan struct{} // closed when nothing is or will be delivered
}

func newHost(o Options) (*host, error) {
	switch {
	case o.Persister == nil:
		return nil, errors.New("Options.Persister is nil")
	case o.Call == nil || o.Deliver == nil:
		return nil, errors.New("Options.Call or Options.Deliver is nil")
	case o.Me < 0 || o.Me >= o.Servers:
		return nil, fmt.Errorf("Options.Me is %d, it must be from 0 to Servers-1 (%d)", o.Me, o.Servers-1)
	}
	save, err := saveWith(o.Persister, o.PersisterCopies)
	if err != nil {
		return nil, err
	}
	if o.KeepSnapshot {
		save = keepSnapshot(save)
	}
	h := &host{
		call:      o.Call,
		deliver:   o.Deliver,
		closed:    o.Closed,
		persister: o.Persister,
		save:      save,
		codec:     newCodec(o),
		ours:      newOurs(o.OneProcess),
		ignores:   o.IgnoresSnapshots,
		done:      make(chan struct{}),
		stopped:   make(chan struct{}),
	}
	return h, nil
}

func (h *host) kill() { h.once.Do(func() { close(h.done) }) }

func (h *host) killed() bool {
	select {
	case <-h.done:
		return true
	default:
		return false
	}
}

var errNoReply = errors.New("no reply")

// Send implements raft.Transport.
func (h *host) Send(to uint64, request []byte, done func([]byte, error)) {
	go h.rpc(int(to), request, done)
}

// rpc is the goroutine of one request: a Call can take seconds.
func (h *host) rpc(to int, request []byte, done func([]byte, error)) {
	stack.Grow()
	if h.killed() {
		return
	}
	var reply []byte
	if !h.call(to, step, request, &reply) || len(reply) == 0 {
		done(nil, errNoReply)
		return
	}
	done(reply, nil)
}

// Load implements raft.Storage.
func (h *host) Load() (raft.Stored, error) {
	state, snapshot := load(h.persister)
	return raft.Stored{WholeState: state, WholeSnapshot: snapshot}, nil
}

// Save implements raft.Storage.
func (h *host) Save(change *raft.Change) error {
	h.save(change.WholeState, change.WholeSnapshot, change.Snapshot.Index > 0)
	return nil
}

// decode returns the command of an entry. The bytes are the host's own, so a string keeps them.
func (h *host) decode(encoded []byte) (interface{}, error) {
	if len(encoded) > 1 && encoded[0] == asString {
		return unsafe.String(&encoded[1], len(encoded)-1), nil
	}
	command, encoded := h.ours.take(encoded)
	if command != nil {
		return command, nil
	}
	return h.codec.decode(encoded)
}

// Apply implements raft.FSM.
func (h *host) Apply(entry raft.Entry) any {
	command, err := h.decode(entry.Command)
	if err != nil {
		panic(fmt.Sprintf("pontoon: the command at index %d cannot be decoded: %v: register the types of all commands, with labgob.Register or gob.Register, before the servers start", entry.Index, err))
	}
	h.hand(ApplyMsg{CommandValid: true, Command: command, CommandIndex: int(entry.Index), CommandTerm: int(entry.Term)})
	return nil
}

// Restore implements raft.FSM.
func (h *host) Restore(snapshot raft.Snapshot) error {
	h.hand(ApplyMsg{
		SnapshotValid: true,
		Snapshot:      snapshot.Data,
		SnapshotTerm:  int(snapshot.Term),
		SnapshotIndex: int(snapshot.Index),
	})
	if h.ignores != "" && !h.killed() {
		ignored.Do(func() {
			fmt.Fprintf(os.Stderr, "    %s: the service ignored a snapshot, so its state lacks what the snapshot holds\n", h.ignores)
		})
	}
	return nil
}

// ignored is for saying once a process that a service ignores snapshots.
var ignored sync.Once

// hand delivers unless the server was killed: a select with done and a
// waiting receiver both ready could take either.
func (h *host) hand(m ApplyMsg) {
	if !h.killed() {
		h.offered.Store(int64(max(m.CommandIndex, m.SnapshotIndex)))
		h.deliver(m, h.done)
	}
}

// Stopped implements raft.Stopper.
func (h *host) Stopped() {
	defer close(h.stopped)
	if h.closed != nil {
		h.closed()
	}
}

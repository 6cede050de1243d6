package service

import (
	"context"
	"errors"
	"fmt"
	"io"

	"pontoon.dev/go-shim/lab"
	"pontoon.dev/go-shim/raft"
)

// Machine is the state machine that an [RSM] replicates. It corresponds to the lab's StateMachine
// interface. Its methods are called from one goroutine.
type Machine interface {
	// DoOp executes a committed request and returns its result. On the server where the request was
	// submitted, [RSM.Submit] returns that result. The other servers discard it.
	DoOp(request any) (answer any)
	// Snapshot returns the machine's state, encoded as bytes.
	Snapshot() []byte
	// Restore replaces the machine's state with one that the Snapshot method returned.
	Restore(snapshot []byte)
}

// RSM is one server's replica of a Machine. It does not detect duplicates: a request that is
// committed twice is executed twice. The lab's clients expect this.
type RSM struct {
	*Log
	machine  Machine
	requests lab.Commands
	snapshot int // the index of the last one
}

// NewRSM creates a replica. It panics if the snapshot in o was not written by this package.
func NewRSM(o Options, machine Machine) *RSM {
	r := &RSM{Log: NewLog(o), machine: machine, requests: lab.NewCommands(lab.Options{})}
	r.Begin(r)
	return r
}

// Submit replicates a request, waits until this server has executed it, and returns the result of
// [Machine.DoOp] and true. There is no timeout, so Submit blocks while this server is a leader that
// cannot reach a majority.
//
// The second result is false if this server is not the leader, loses leadership or is stopped. The
// request may be executed later even then.
//
// Submit panics if the request's type is not registered with labgob.
func (r *RSM) Submit(request any) (answer any, ok bool) {
	encoded, err := r.requests.Encode(request)
	if err != nil {
		panic(fmt.Sprintf("pontoon: Submit: %v: types of requests have to be registered with labgob.Register", err))
	}
	result, err := r.Propose(context.Background(), encoded)
	return result.Value, err == nil
}

// minEntries is how many entries a snapshot must at least replace: the size of
// the state can lag behind the last snapshot.
const minEntries = 3

// Apply executes the request in a committed entry on the Machine, and returns the result. It
// implements raft.FSM. It panics if the request's type is not registered with labgob on this
// server, because skipping the request would make the replicas diverge.
func (r *RSM) Apply(entry raft.Entry) any {
	request, err := r.requests.Decode(entry.Command)
	if err != nil {
		panic(fmt.Sprintf("pontoon: a request cannot be executed: %v: types of requests have to be registered with labgob.Register before the servers start", err))
	}
	answer := r.machine.DoOp(request)
	index, limit := int(entry.Index), r.options.MaxRaftState
	if limit > 0 && index >= r.snapshot+minEntries && r.options.StateBytes() >= limit/2 {
		r.snapshot = index
		_ = r.Snapshot(entry.Index, r.machine.Snapshot())
	}
	return answer
}

// Restore replaces the Machine's state with a snapshot. It implements raft.FSM.
func (r *RSM) Restore(snapshot raft.Snapshot) error {
	if snapshot.Index == 0 {
		return errors.New("its index is 0")
	}
	data, err := io.ReadAll(snapshot.State)
	if err != nil {
		return err
	}
	r.snapshot = int(snapshot.Index)
	if len(data) == 0 {
		data = nil // a lab's service may test for nil
	}
	r.machine.Restore(data)
	return nil
}

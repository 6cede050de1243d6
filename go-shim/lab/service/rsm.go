package service

import (
	"context"
	"errors"
	"fmt"

	"pontoon.dev/go-shim/lab"
	"pontoon.dev/go-shim/raft"
)

// Machine is the lab's StateMachine. It is called from one goroutine.
type Machine interface {
	// DoOp executes a committed request. On the server where it was submitted
	// the answer goes to the submitter as it is; elsewhere it is dropped.
	DoOp(request any) (answer any)
	// Snapshot returns the whole state, Restore replaces it by such a one.
	Snapshot() []byte
	Restore(snapshot []byte)
}

// RSM is a server's replica of a Machine. It executes a request each time that
// the request is committed: the lab's clients know how to repeat.
type RSM struct {
	*Log
	machine  Machine
	requests lab.Commands
	snapshot int // the index of the last one
}

// NewRSM makes a replica. It panics if the snapshot is not one of this package's.
func NewRSM(o Options, machine Machine) *RSM {
	r := &RSM{Log: NewLog(o), machine: machine, requests: lab.NewCommands(lab.Options{})}
	r.Begin(r)
	return r
}

// Submit replicates a request, waits until it was executed here, and returns
// DoOp's answer. Otherwise ok is false: this server does not lead, or no longer,
// or is shut down, and whether the request will be executed is not known. While
// the server is the leader of a minority, Submit waits. It panics if the type of
// the request was not registered, as the labs' Raft would.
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

// Apply implements raft.FSM. It panics if this server does not know the type of
// a request that others may know: to go on would be to diverge.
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

// Restore implements raft.FSM.
func (r *RSM) Restore(snapshot raft.Snapshot) error {
	if snapshot.Index == 0 {
		return errors.New("its index is 0")
	}
	r.snapshot = int(snapshot.Index)
	r.machine.Restore(append([]byte(nil), snapshot.Data...))
	return nil
}

package rig

import "time"

// Kind is the kind of a [Record].
type Kind string

// The kinds of records. A run that ends its process has none of the last four.
const (
	Unusable  Kind = "unusable"  // the Raft does not have the lab's interface
	Started   Kind = "started"   // the first call of Make has returned
	SetUp     Kind = "set-up"    // a step of the set-up
	Tested    Kind = "tested"    // a step of the experiment
	Violated  Kind = "violated"  // an invariant does not hold
	Failed    Kind = "failed"    // the scenario's expectation does not hold
	Unreached Kind = "unreached" // the set-up was not reached
	Aborted   Kind = "aborted"   // the scenario itself panicked
	Passed    Kind = "passed"
)

// Record is one entry in the journal of a run.
type Record struct {
	Scenario  string
	Kind      Kind
	At        time.Duration // since the start of the scenario
	Text      string
	Invariant string // the ID of the violated invariant
}

const (
	// ScenariosEnv lists the scenarios that a process runs, separated by spaces.
	ScenariosEnv = "PONTOON_SCENARIOS"
	// JournalFile is the file in its working directory that has their records, as JSON.
	JournalFile = "labrun-journal"
)

// Tracer follows what the network and the services do, which the Raft's own hooks cannot see.
type Tracer interface {
	// Booting is called before Make. ends are the server's peers.
	Booting(server int, ends []any)
	Crashed(server int, raft any)
	Link(end any, open bool)
	// Handle is called before an RPC handler, and the returned function after it.
	Handle(method string) (replied func(reply any))
	// Repeat records that a copy of a request is sent. The copy must use the returned method name.
	// Call lost when the copy's reply is dropped.
	Repeat(end any, method string, args any) (name string, lost func())
	Receive(applyCh, message any)
}

package rig

import "time"

// Kind is the kind of a [Record].
type Kind string

// The kinds of records in the journal of a scenario's run. Failed, Unreached, Aborted or Passed is
// the last record, unless the process crashes first.
const (
	Unusable  Kind = "unusable"  // the Raft cannot be tested, because it lacks the lab's interface
	Started   Kind = "started"   // the Raft's constructor, Make, has returned for the first time
	SetUp     Kind = "set-up"    // describes a step that prepares the situation to be tested
	Tested    Kind = "tested"    // describes a step of the actual test, after the set-up
	Violated  Kind = "violated"  // the Raft has violated one of the [Invariants]
	Failed    Kind = "failed"    // the Raft did not do what the scenario expects
	Unreached Kind = "unreached" // the scenario could not create the situation that it tests
	Aborted   Kind = "aborted"   // the scenario's own code panicked, which is not the Raft's fault
	Passed    Kind = "passed"
)

// Record is one entry in the journal of a scenario's run: a step, a violated invariant, or the
// final result.
type Record struct {
	Scenario  string
	Kind      Kind
	At        time.Duration // the time since the start of the scenario
	Text      string
	Invariant string // if Kind is Violated, the ID of the violated [Rule]
	Begins    bool   // the step begins the test, or the next position of a sweep
	Exposes   bool   // the step only brings to light what an earlier step did
	Round     int    // the round of a sweep, counting from 1; 0 outside the rounds
	Restarted bool   // a server has restarted with its persister, in this round if there is one
	Exempt    bool   // the scenario does not apply to this Raft, which has not met its premise
	Offender  Call   // if Kind is Failed, the request that the Raft must not have sent, if any
	Facts     *Facts // of a step or an observation
}

// Call identifies the first request with a method and a term from one server to another.
type Call struct {
	From, To, Term int
	Method         string
}

const (
	// ScenariosEnv names the environment variable that lists the scenarios for a test process to
	// run, separated by spaces.
	ScenariosEnv = "PONTOON_SCENARIOS"
	// JournalFile is the name of the file to which a test process writes each [Record] as a line of
	// JSON. The file is in the process's working directory.
	JournalFile = "labrun-journal"
)

// Tracer is notified of what a [Cluster] does to its servers and their messages, so that it can
// record a trace. These events cannot be observed from inside the Raft.
type Tracer interface {
	// Booting is called just before a server is started with Make. ends are the RPC endpoints
	// (labrpc.ClientEnd) that Make gets as its peers argument.
	Booting(server int, ends []any)
	Crashed(server int, raft any)
	Link(end any, open bool)
	// Handle is called just before the handler of an RPC runs. The function that it returns is
	// called with the reply when the handler has returned.
	Handle(method string) (replied func(reply any))
	// Repeat is called when the network duplicates a request. The first result is the method name to
	// deliver the duplicate under, which identifies it in the trace. The second is a function that
	// the cluster calls when it drops the reply to the duplicate.
	Repeat(end any, method string, args any) (name string, lost func())
	Receive(applyCh, message any)
}

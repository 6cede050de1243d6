// Package service checks the key/value services on top of Raft from the history of their clerks, the
// calls that had not returned, and the state of their replicas.
package service

import (
	"fmt"
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/phrase"
)

func rule(id, title, says string) finding.Rule {
	return finding.Rule{ID: id, Title: title, Says: says, Section: "§8", Read: finding.PageServices}
}

var (
	notLinearizable = rule("not-linearizable", "The clerks' operations cannot be linearized",
		"Each operation takes effect at one moment between its call and its return.")
	appliedTwice = rule("applied-twice", "One write appears twice in a result",
		"A service executes each request once, even if it is in the log several times.")
	writeLost = rule("write-lost", "An acknowledged write is missing from a later result",
		"A write that was acknowledged is visible to every later Get.")
	putNotReplacing = rule("put-not-replacing", "A result has other text before the value of a Put",
		"A Put replaces the value of its key. Only an Append adds to it.")
	staleRead = rule("stale-read", "A Get returned a stale value",
		"A Get sees every write that was acknowledged before it began.")
	getAbandoned = rule("get-abandoned", "A Get returned without a successful reply",
		"A clerk retries a request until a server replies with success.")
	handlerStuck = rule("handler-stuck", "An RPC handler never replied",
		"A handler replies when the index that Start returned is applied, whatever command is there.")
	callPending = rule("call-pending", "A call into the service never returned",
		"A call that waits for a log entry also returns if the server loses its leadership or is killed.")
	applierStuck = rule("applier-stuck", "The service stopped receiving from applyCh",
		"The goroutine that applies entries never waits for a handler, because that may have given up.")
	replicasDiffer = rule("replicas-differ", "The replicas of the service have different states",
		"The state of a service depends only on the commands that it has applied.")
	valueChanged = rule("value-changed", "A value of an operation changed between two steps",
		"An operation's arguments reach the log unchanged, and its result reaches the caller unchanged.")
	configWrong = rule("config-wrong", "The shard controller returned a wrong configuration",
		"Query returns the requested configuration, or the latest one, and a configuration never changes.")
	requestRepeated = rule("request-repeated", "The same request was retried until the test ended",
		"A request to a connected majority succeeds after a few retries.")
	serviceFault = rule("service-fault", "The trace shows a wrong result, and no fault of Raft that explains it",
		"If Raft delivers the same commands in the same order to every server, "+
			"a wrong result comes from the service or its clerk.")
)

// Violations are proven by the clerks' history. Observations are not violations.
var (
	Violations   = []finding.Rule{notLinearizable, appliedTwice, writeLost, putNotReplacing, staleRead, getAbandoned, valueChanged, replicasDiffer}
	Observations = []finding.Rule{handlerStuck, callPending, applierStuck, configWrong, requestRepeated, serviceFault}
)

// finish puts the events of f in order.
func finish(f finding.Finding) finding.Finding {
	f.Context = slices.DeleteFunc(append(f.Context, f.At), func(at int) bool { return at <= 0 })
	slices.Sort(f.Context)
	f.Context, f.Servers = slices.Compact(f.Context), slices.DeleteFunc(f.Servers, func(id int) bool { return id < 0 })
	if f.Evidence == nil {
		f.Evidence = f.Context
	}
	return f
}

// unexplained states what is known about a wrong result if the history shows no contradiction.
func (t *test) unexplained(gaveUp bool) *finding.Finding {
	f := &finding.Finding{Rule: serviceFault, At: t.FailedAt, Suspicion: true}
	odd := slices.IndexFunc(t.operations, func(op trace.Operation) bool { return op.Returned >= 0 && !hasResult(&op) })
	switch {
	case odd >= 0:
		op := &t.operations[odd]
		f.At, f.Because = op.Returned, fmt.Sprintf(
			"%s returned the error %q. A clerk returns only OK, ErrNoKey, ErrVersion or ErrMaybe.",
			phrase.Operation(op), op.Err)
	case len(t.operations) == 0:
		f.Because = "The trace has no operations of a clerk, so their results were not checked."
	case gaveUp:
		f.Because = "Some of the clerks' operations were too long or too concurrent to be checked. No contradiction was found among the others."
	default:
		f.Because = fmt.Sprintf("No contradiction was found among the %d operations of the clerks.", len(t.operations))
	}
	return f
}

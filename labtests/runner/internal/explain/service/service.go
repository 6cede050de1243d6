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

func rule(id, title, says, check string) finding.Rule {
	return finding.Rule{ID: id, Title: title, Says: says, Check: check, Section: "§8", Read: finding.PageServices}
}

var (
	notLinearizable = rule("not-linearizable", "The clerks' operations cannot be linearized",
		"Each operation takes effect at one moment between its call and its return.",
		"Does the handler reply with the result of its own entry? Does the applier execute the operation as the lab defines it?")
	appliedTwice = rule("applied-twice", "A request was executed twice",
		"A service executes each request once, even if it is in the log several times.",
		"Does the service check for duplicates when it executes a request, and not only when it arrives? Is every executed request entered in the duplicate table?")
	writeLost = rule("write-lost", "An acknowledged write was lost",
		"A write that was acknowledged is visible to every later Get.",
		"Can the service skip this command and still reply OK, for example as a false duplicate? Can a later command overwrite newer data?")
	putNotReplacing = rule("put-not-replacing", "A Put did not replace the old value",
		"A Put replaces the value of its key. Only an Append adds to it.",
		"Does the applier treat Put and Append differently? Does the operation's type reach the log?")
	staleRead = rule("stale-read", "A Get returned a stale value",
		"A Get sees every write that was acknowledged before it began.",
		"Does Get go through the log? Does the service read the value when it applies that entry, and not before?")
	getAbandoned = rule("get-abandoned", "The clerk gave up on a Get",
		"A clerk retries a request until a server replies with success.",
		"Does Get keep trying all servers in a loop? A lost reply or ErrWrongLeader does not mean that the key is missing.")
	handlerStuck = rule("handler-stuck", "An RPC handler never replied",
		"A handler replies when the index that Start returned is applied, whatever command is there.",
		"Can the entry be applied before the handler starts to wait for it? Does every path of the applier wake the handler, also for a duplicate or another command?")
	callPending = rule("call-pending", "A call into the service never returned",
		"A call that waits for a log entry also returns if the server loses its leadership or is killed.",
		"What wakes this call if its entry is applied before it waits, if another command takes the index, if the term changes, or if applyCh is closed?")
	applierStuck = rule("applier-stuck", "The service stopped receiving from applyCh",
		"The goroutine that applies entries never waits for a handler, because that may have given up.",
		"What ends this wait? Does that depend on a later entry?")
	replicasDiffer = rule("replicas-differ", "The replicas of the service have different states",
		"The state of a service depends only on the commands that it has applied.",
		"Does this entry use the order of a map, the time, a random number, or the server's role? Does it change a map or slice that the log or an earlier configuration shares?")
	valueChanged = rule("value-changed", "A value of an operation changed between two steps",
		"An operation's arguments reach the log unchanged, and its result reaches the caller unchanged.",
		"Is every field copied at this step? Is each reply decoded into a new struct?")
	configWrong = rule("config-wrong", "The shard controller returned a wrong configuration",
		"Query returns the requested configuration, or the latest one, and a configuration never changes.",
		"Is the configuration looked up by the requested number, also for a duplicate? Does Query go through the log? Does a new configuration copy the maps of the old one?")
	requestRepeated = rule("request-repeated", "The same request was retried until the test ended",
		"A request to a connected majority succeeds after a few retries.",
		"Which condition produces this reply? What should make the request succeed? Does every group reach the latest configuration, and accept a transfer that it has already completed?")
	serviceFault = rule("service-fault", "The trace shows a wrong result, and no fault of Raft that explains it",
		"If Raft delivers the same commands in the same order to every server, a wrong result comes from the service or its clerk.",
		"Check duplicate detection, the contents of snapshots, and how a reply is matched to its request.")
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
		f.At, f.Because = op.Returned, fmt.Sprintf("%s returned the error %q. A clerk returns only OK, ErrNoKey, ErrVersion or ErrMaybe.", phrase.Operation(op), op.Err)
		f.Rule.Check = "Does the handler set Err on every path? Does the clerk retry after every other error?"
	case len(t.operations) == 0:
		f.Because = "The trace has no operations of a clerk, so their results were not checked."
	case gaveUp:
		f.Because = "Some of the clerks' operations were too long or too concurrent to be checked. No contradiction was found among the others."
	default:
		f.Because = fmt.Sprintf("No contradiction was found among the %d operations of the clerks.", len(t.operations))
	}
	return f
}

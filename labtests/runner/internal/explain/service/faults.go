package service

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var (
	snapshotUnwanted = finding.Rule{
		ID: "snapshot-unwanted", Title: "The service took a snapshot although maxraftstate is -1", Section: "§7 (and the labs' interface)", Read: finding.PageServices,
		Says:  "If maxraftstate is -1, the service takes no snapshots.",
		Check: "Is every call of Snapshot guarded by maxraftstate != -1?",
	}
	serviceIndex = finding.Rule{
		ID: "service-index", Title: "The service or its clerk used an index that is out of range", Section: "§8", Read: finding.PageServices,
		Says:  "The highest valid index of a slice is its length minus 1.",
		Check: "Where does the index on that line come from, and is it compared with the length?",
	}
	getAbandoned = finding.Rule{
		ID: "get-abandoned", Title: "The clerk gave up on a Get", Section: "§8", Read: finding.PageServices,
		Says:  "A clerk retries a request until a server replies with success.",
		Check: "Does Get keep trying all servers in a loop? A lost reply or ErrWrongLeader does not mean that the key is missing.",
	}
	decodeFailed = finding.Rule{
		ID: "decode-failed", Title: "The service could not decode a command", Section: "§8", Read: finding.PageServices,
		Says:  "A command is decoded with the same types, in the same order, as it was encoded.",
		Check: "Does every Decode get a pointer, in the order of the Encode calls? Check the errors of Encode: channels and unregistered interface values cannot be encoded.",
	}
)

var (
	unwantedText = regexp.MustCompile(`maxraftstate is -1, but snapshot|should not be used when maxraftstate`)
	timeoutText  = regexp.MustCompile(`not end|took longer than|test timed out`)
	decodeText   = regexp.MustCompile(`(?i)decod|gob: `)
)

// ExplainFault puts a fault of the service before the findings about Raft, for failures
// other than a wrong value. A violation in Raft or a call into Raft that hangs stays first.
func ExplainFault(r *model.Run, found []finding.Finding) []finding.Finding {
	if s := model.SymptomOf(r.Failure()); !r.Failed() || !r.Clients || s != model.OtherSymptom && s != model.WallTimeout {
		return found
	}
	if f, is := findUnwantedSnapshot(r); is {
		return headline(f, found)
	}
	if len(found) > 0 && (!found[0].Harmless && !found[0].Suspicion || found[0].Rule.ID == "call-stuck") {
		return found
	}
	calls := serviceCalls(r)
	f, is := findWrongOperation(r, calls)
	if !is {
		f, is = findServiceIndex(r)
	}
	if !is {
		f, is = findDecodeError(r)
	}
	if hung := timeoutText.MatchString(r.Failure()); hung && !is {
		if f, is = findStuckHandler(r, calls); !is {
			f, is = findRejectedTransfer(r, calls)
		}
		if !is {
			f, is = findUnservedShard(r, calls)
		}
	}
	if !is {
		return found
	}
	return headline(f, slices.DeleteFunc(found, func(f finding.Finding) bool { return f.Rule.ID == "process-ends" }))
}

// headline puts f first. It explains the failure, so the violations among the others do not.
func headline(f finding.Finding, others []finding.Finding) []finding.Finding {
	f.Suspicion, f.Context = true, append(f.Context, f.At)
	slices.Sort(f.Context)
	f.Context = slices.Compact(f.Context)
	for i := range others {
		others[i].Harmless = !others[i].Suspicion
	}
	return append([]finding.Finding{f}, others...)
}

func findUnwantedSnapshot(r *model.Run) (finding.Finding, bool) {
	at := slices.IndexFunc(r.Trace.Events[r.Begin:r.FailedAt], func(e trace.Event) bool { return e.Kind == trace.Enter && e.Text == "Snapshot" })
	if at < 0 || !unwantedText.MatchString(r.Failure()) {
		return finding.Finding{}, false
	}
	e := &r.Trace.Events[r.Begin+at]
	return finding.Finding{
		Rule: snapshotUnwanted, At: r.Begin + at, Servers: []int{e.Server}, Group: e.Group,
		Because: fmt.Sprintf("The service on server %d called Snapshot(%d). This test does not allow snapshots.", e.Server, e.Index),
	}, true
}

func findServiceIndex(r *model.Run) (finding.Finding, bool) {
	g, printed := r.Output.Panicking()
	index, length, found := r.Output.IndexPastEnd()
	if !printed || !found || !g.Frames[0].OfService() {
		return finding.Finding{}, false
	}
	f := finding.Finding{Rule: serviceIndex, At: r.FailedAt}
	f.Because = fmt.Sprintf("%s used index %d with length %d, at %s.", g.Frames[0].Function, index, length, g.Frames[0].Place)
	if index == length && length > 0 {
		f.Because += " That is one past the last element."
		f.Rule.Check = "Is the index on that line limited to the length minus 1, or taken modulo the length?"
	}
	return f, true
}

// findDecodeError finds a process that ends with a decoding error as soon as it gets a command in binary form.
func findDecodeError(r *model.Run) (finding.Finding, bool) {
	at := r.FailedAt - 1
	for at >= r.Begin && r.Trace.Events[at].Kind != trace.Receive && r.Trace.Events[at].Kind != trace.Make {
		at--
	}
	if at < r.Begin || !decodeText.MatchString(r.Failure()) {
		return finding.Finding{}, false
	}
	e := &r.Trace.Events[at]
	if e.Kind != trace.Receive || e.Flag || !binaryCommand.MatchString(e.Text) || r.Trace.Events[r.FailedAt].At-e.At > model.Instant {
		return finding.Finding{}, false
	}
	return finding.Finding{
		Rule: decodeFailed, At: at, Servers: []int{e.Server}, Group: e.Group,
		Because: fmt.Sprintf("Server %d received index %d on applyCh, a command that the service had encoded itself. The process then ended with %q.", e.Server, e.Index, r.Failure()),
	}, true
}

var binaryCommand = regexp.MustCompile(`\(\d+ bytes\)`)

// emptyResult matches the failure of a test whose Get returned nothing.
var emptyResult = regexp.MustCompile(`(in Append result|received:|, got)\s*$`)

// abandonedRead finds a Get that returns the empty string to the test although no server replied with success.
func (h *history) abandonedRead() (finding.Finding, bool) {
	var last *clientCall
	tries, succeeded := 0, false
	for _, k := range h.clientCalls() {
		ok := h.success[k.status] || strings.Contains(k.status, "NoKey")
		succeeded = succeeded || ok
		switch {
		case !k.read:
		case ok && k.returned >= 0:
			last, tries = nil, 0
		case last == nil || last.key != k.key:
			last, tries = k, 1
		default:
			last, tries = k, tries+1
		}
	}
	if last == nil || !succeeded || last.returned < 0 || last.status == "" || !emptyResult.MatchString(h.Failure()) || h.Trace.Events[h.FailedAt].At != h.Trace.Events[last.returned].At {
		return finding.Finding{}, false
	}
	// Another clerk's Get may have produced the failure at the same moment.
	if slices.ContainsFunc(h.reads, func(k *clientCall) bool { return h.Trace.Events[k.returned].At == h.Trace.Events[h.FailedAt].At }) {
		return finding.Finding{}, false
	}
	return finding.Finding{
		Rule: getAbandoned, At: last.replied, Servers: []int{last.Server}, Group: last.Group, Context: []int{last.sent},
		Because: fmt.Sprintf("The clerk sent Get(%q) %s and got no successful reply. The last reply was %s. The test then received an empty value.", last.key, phrase.Times(tries), last.status),
	}, true
}

// earlyHandover explains a write that is lost because a shard went from one group to the next
// before it had arrived in the first. It needs commands with a shard and a configuration number.
func (h *history) earlyHandover(f *finding.Finding, a anomaly) (string, bool) {
	type install struct {
		model.Step
		shard, config int
		kind          string
	}
	var carrier install // the entry of the latest configuration whose shard data has the write
	var own []install   // the reading group's entries without it
	for at := a.write.acked.replied; at < a.read.replied; at++ {
		e := &h.Trace.Events[at]
		if e.Kind != trace.Receive || e.Flag || hasWrite(e.Text, a.write) {
			continue
		}
		fields := fieldsOf(e.Text)
		one := install{model.Step{Pos: at, Event: e}, numberIn(fields, shardName), numberIn(fields, configName), selected(fields, kindName)}
		switch {
		case one.shard < 0 || one.config < 0:
		case containsValue(e.Text, a.write):
			if carrier.Event == nil || one.config > carrier.config {
				carrier = one
			}
		case e.Group == a.read.Group && !strings.Contains(e.Text, "…"):
			own = append(own, one)
		}
	}
	for _, one := range own {
		if carrier.Event != nil && carrier.Group != one.Group && one.shard == carrier.shard && one.kind == carrier.kind && one.config > carrier.config && one.Pos < carrier.Pos {
			f.Context = append(f.Context, one.Pos, carrier.Pos)
			f.Rule.Title = "A shard moved on before its previous owner had received it"
			f.Rule.Check = "Does a group refuse to hand over a shard until it has installed that shard itself? Does it process configurations one at a time?"
			return fmt.Sprintf(" Group %s installed shard %d for configuration %d without the write (%s). Group %s installed it for configuration %d, with the write, only later (%s).",
				h.names[one.Group], one.shard, one.config, h.When(one.Pos), h.names[carrier.Group], carrier.config, h.When(carrier.Pos)), true
		}
	}
	return "", false
}

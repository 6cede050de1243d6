package explain

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
)

var (
	snapshotUnwanted = Rule{
		ID: "snapshot-unwanted", Title: "The service took a snapshot although maxraftstate is -1", Section: "§7 (and the labs' interface)", Read: pageServices,
		Says:  "If maxraftstate is -1, the service takes no snapshots.",
		Check: "Is every call of Snapshot guarded by maxraftstate != -1?",
	}
	serviceIndex = Rule{
		ID: "service-index", Title: "The service or its clerk used an index that is out of range", Section: "§8", Read: pageServices,
		Says:  "The highest valid index of a slice is its length minus 1.",
		Check: "Where does the index on that line come from, and is it compared with the length?",
	}
	getAbandoned = Rule{
		ID: "get-abandoned", Title: "The clerk gave up on a Get", Section: "§8", Read: pageServices,
		Says:  "A clerk retries a request until a server replies with success.",
		Check: "Does Get keep trying all servers in a loop? A lost reply or ErrWrongLeader does not mean that the key is missing.",
	}
	decodeFailed = Rule{
		ID: "decode-failed", Title: "The service could not decode a command", Section: "§8", Read: pageServices,
		Says:  "A command is decoded with the same types, in the same order, as it was encoded.",
		Check: "Does every Decode get a pointer, in the order of the Encode calls? Check the errors of Encode: channels and unregistered interface values cannot be encoded.",
	}
)

var (
	unwantedText = regexp.MustCompile(`maxraftstate is -1, but snapshot|should not be used when maxraftstate`)
	timeoutText  = regexp.MustCompile(`not end|took longer than|test timed out`)
	decodeText   = regexp.MustCompile(`(?i)decod|gob: `)
)

// withServiceFault puts a fault of the service before the findings about Raft, for failures
// other than a wrong value. A violation in Raft or a call into Raft that hangs stays first.
func (r *run) withServiceFault(found []Finding) []Finding {
	if s := symptomOf(r.failure()); !r.failed() || !r.clients || s != otherSymptom && s != wallTimeout {
		return found
	}
	if f, is := r.findUnwantedSnapshot(); is {
		return headline(f, found)
	}
	if len(found) > 0 && (!found[0].Harmless && !found[0].Suspicion || found[0].Rule.ID == callStuck.rule.ID) {
		return found
	}
	calls := r.serviceCalls()
	f, is := r.findWrongOperation(calls)
	if !is {
		f, is = r.findServiceIndex()
	}
	if !is {
		f, is = r.findDecodeError()
	}
	if hung := timeoutText.MatchString(r.failure()); hung && !is {
		if f, is = r.findStuckHandler(calls); !is {
			f, is = r.findRejectedTransfer(calls)
		}
		if !is {
			f, is = r.findUnservedShard(calls)
		}
	}
	if !is {
		return found
	}
	return headline(f, slices.DeleteFunc(found, func(f Finding) bool { return f.Rule.ID == processEnds.rule.ID }))
}

// headline puts f first. It explains the failure, so the violations among the others do not.
func headline(f Finding, others []Finding) []Finding {
	f.Suspicion, f.Context = true, append(f.Context, f.At)
	slices.Sort(f.Context)
	f.Context = slices.Compact(f.Context)
	for i := range others {
		others[i].Harmless = !others[i].Suspicion
	}
	return append([]Finding{f}, others...)
}

func (r *run) findUnwantedSnapshot() (Finding, bool) {
	at := slices.IndexFunc(r.t.Events[r.begin:r.bad], func(e trace.Event) bool { return e.Kind == trace.Enter && e.Text == "Snapshot" })
	if at < 0 || !unwantedText.MatchString(r.failure()) {
		return Finding{}, false
	}
	e := &r.t.Events[r.begin+at]
	return Finding{
		Rule: snapshotUnwanted, At: r.begin + at, Servers: []int{e.Server}, group: e.Group,
		Because: fmt.Sprintf("The service on server %d called Snapshot(%d). This test does not allow snapshots.", e.Server, e.Index),
	}, true
}

func (r *run) findServiceIndex() (Finding, bool) {
	g, printed := r.output.panicking()
	index, length, found := r.output.indexPastEnd()
	if !printed || !found || !g.frames[0].ofService() {
		return Finding{}, false
	}
	f := Finding{Rule: serviceIndex, At: r.bad}
	f.Because = fmt.Sprintf("%s used index %d with length %d, at %s.", g.frames[0].function, index, length, g.frames[0].place)
	if index == length && length > 0 {
		f.Because += " That is one past the last element."
		f.Rule.Check = "Is the index on that line limited to the length minus 1, or taken modulo the length?"
	}
	return f, true
}

// findDecodeError finds a process that ends with a decoding error as soon as it gets a command in binary form.
func (r *run) findDecodeError() (Finding, bool) {
	at := r.bad - 1
	for at >= r.begin && r.t.Events[at].Kind != trace.Receive && r.t.Events[at].Kind != trace.Make {
		at--
	}
	if at < r.begin || !decodeText.MatchString(r.failure()) {
		return Finding{}, false
	}
	e := &r.t.Events[at]
	if e.Kind != trace.Receive || e.Flag || !binaryCommand.MatchString(e.Text) || r.t.Events[r.bad].At-e.At > atOnce {
		return Finding{}, false
	}
	return Finding{
		Rule: decodeFailed, At: at, Servers: []int{e.Server}, group: e.Group,
		Because: fmt.Sprintf("Server %d received index %d on applyCh, a command that the service had encoded itself. The process then ended with %q.", e.Server, e.Index, r.failure()),
	}, true
}

var binaryCommand = regexp.MustCompile(`\(\d+ bytes\)`)

// emptyResult matches the failure of a test whose Get returned nothing.
var emptyResult = regexp.MustCompile(`(in Append result|received:|, got)\s*$`)

// abandonedRead finds a Get that returns the empty string to the test although no server replied with success.
func (h *history) abandonedRead() (Finding, bool) {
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
	if last == nil || !succeeded || last.returned < 0 || last.status == "" || !emptyResult.MatchString(h.failure()) || h.t.Events[h.bad].At != h.t.Events[last.returned].At {
		return Finding{}, false
	}
	// Another clerk's Get may have produced the failure at the same moment.
	if slices.ContainsFunc(h.reads, func(k *clientCall) bool { return h.t.Events[k.returned].At == h.t.Events[h.bad].At }) {
		return Finding{}, false
	}
	return Finding{
		Rule: getAbandoned, At: last.replied, Servers: []int{last.server}, group: last.group, Context: []int{last.sent},
		Because: fmt.Sprintf("The clerk sent Get(%q) %s and got no successful reply. The last reply was %s. The test then received an empty value.", last.key, times(tries), last.status),
	}, true
}

// earlyHandover explains a write that is lost because a shard went from one group to the next
// before it had arrived in the first. It needs commands with a shard and a configuration number.
func (h *history) earlyHandover(f *Finding, a anomaly) (string, bool) {
	type install struct {
		step
		shard, config int
		kind          string
	}
	var carrier install // the entry of the latest configuration whose shard data has the write
	var own []install   // the reading group's entries without it
	for at := a.write.acked.replied; at < a.read.replied; at++ {
		e := &h.t.Events[at]
		if e.Kind != trace.Receive || e.Flag || hasWrite(e.Text, a.write) {
			continue
		}
		fields := fieldsOf(e.Text)
		one := install{step{at, e}, numberIn(fields, shardName), numberIn(fields, configName), selected(fields, kindName)}
		switch {
		case one.shard < 0 || one.config < 0:
		case containsValue(e.Text, a.write):
			if carrier.Event == nil || one.config > carrier.config {
				carrier = one
			}
		case e.Group == a.read.group && !strings.Contains(e.Text, "…"):
			own = append(own, one)
		}
	}
	for _, one := range own {
		if carrier.Event != nil && carrier.Group != one.Group && one.shard == carrier.shard && one.kind == carrier.kind && one.config > carrier.config && one.at < carrier.at {
			f.Context = append(f.Context, one.at, carrier.at)
			f.Rule.Title = "A shard moved on before its previous owner had received it"
			f.Rule.Check = "Does a group refuse to hand over a shard until it has installed that shard itself? Does it process configurations one at a time?"
			return fmt.Sprintf(" Group %s installed shard %d for configuration %d without the write (%s). Group %s installed it for configuration %d, with the write, only later (%s).",
				h.names[one.Group], one.shard, one.config, h.when(one.at), h.names[carrier.Group], carrier.config, h.when(carrier.at)), true
		}
	}
	return "", false
}

package service

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var (
	wrongOperation = finding.Rule{
		ID: "wrong-operation", Title: "A handler put the wrong operation into the log", Section: "§8", Read: finding.PageServices,
		Says:  "The command that a handler passes to Start has the operation of its request.",
		Check: "Which operation type does this handler set? Look for code that was copied from another handler.",
	}
	handlerStuck = finding.Rule{
		ID: "handler-stuck", Title: "An RPC handler never replied", Section: "§8", Read: finding.PageServices,
		Says:  "A handler replies when the index that Start returned is applied, whatever command is there.",
		Check: "Can the entry be applied before the handler starts to wait for it? Does every path of the applier wake the handler?",
	}
	requestRejected = finding.Rule{
		ID: "request-rejected", Title: "A request between groups was rejected until the test ended", Section: "§8", Read: finding.PageServices,
		Says:  "A group that repeats a shard transfer must be able to finish, even if the receiver has moved on.",
		Check: "Should this request be sent at all? Does the receiver reply OK for a configuration that it has already completed? Can two groups wait for each other?",
	}
)

// serviceCall is an RPC to a service. Positions are 0 for events that did not happen.
type serviceCall struct {
	Member
	method, text      string
	fields            []field
	sent              int
	replied, returned int
	reply, status     string     // the reply's text, and its status fields
	start             model.Step // the accepted Start of its handler
}

// searchedCalls bounds how many of a server's running handlers are compared with a command.
const searchedCalls = 16

// serviceCalls returns the RPCs to services before the failure, in the order in which they were sent.
func serviceCalls(r *model.Run) []*serviceCall {
	var all []*serviceCall
	byID, running := map[uint64]*serviceCall{}, map[Member][]*serviceCall{}
	for at := r.Begin; at < r.FailedAt; at++ {
		switch e := &r.Trace.Events[at]; {
		case e.Kind == trace.Propose && e.Flag:
			if k := callerOf(e, running[Member{e.Group, e.Server}]); k != nil {
				k.start = model.Step{Pos: at, Event: e}
			}
		case e.Message == nil:
		case e.Kind == trace.Send && !decode.IsRaft(e.Message) && e.Peer >= 0:
			m := e.Message
			byID[m.ID] = &serviceCall{Member: Member{e.Group, e.Peer}, method: m.Method, text: m.Text, fields: fieldsOf(m.Text), sent: at}
			all = append(all, byID[m.ID])
		case byID[e.Message.ID] == nil:
		case e.Kind == trace.Handle:
			k := byID[e.Message.ID]
			running[k.Member] = append(running[k.Member], k)
		case e.Kind == trace.Reply:
			k := byID[e.Message.ID]
			k.replied, k.reply, k.status = at, e.Message.Text, selected(fieldsOf(e.Message.Text), errName)
			running[k.Member] = slices.DeleteFunc(running[k.Member], func(other *serviceCall) bool { return other == k })
		case e.Kind == trace.Return:
			byID[e.Message.ID].returned = at
		}
	}
	return all
}

// callerOf returns the running handler that called Start, or nil if its request is not certain.
func callerOf(start *trace.Event, running []*serviceCall) *serviceCall {
	var caller *serviceCall
	command := fieldsOf(start.Text)
	for _, k := range running[max(0, len(running)-searchedCalls):] {
		if k.start.Event != nil || !sameIDs(k.fields, command) {
			continue
		}
		if caller != nil && (caller.method != k.method || caller.text != k.text) {
			return nil
		}
		caller = k
	}
	return caller
}

// sameIDs reports whether a command has the IDs of a request: those that both have are
// equal, and one of them is a positive number.
func sameIDs(request, command []field) bool {
	identified := false
	for _, f := range request {
		at := slices.IndexFunc(command, func(g field) bool { return strings.EqualFold(f.name, g.name) })
		if at < 0 || !idName.MatchString(f.name) {
			continue
		}
		if command[at].value != f.value {
			return false
		}
		identified = identified || f.value != "" && f.value != "0" && f.value[0] != '-'
	}
	return identified
}

// operationName matches an operation of the controller or of the key/value service, such as Join or OpType_JOIN.
var operationName = regexp.MustCompile(`(?i)^(?:op)?_?(?:type)?_?(?:(join|leave|move|query)|(get|put|append))_?(?:op|type)?$`)

// otherOperation reports whether two names are different operations of the same service.
func otherOperation(a, b string) bool {
	x, y := operationName.FindStringSubmatch(a), operationName.FindStringSubmatch(b)
	return x != nil && y != nil && (x[1] == "") == (y[1] == "") && !strings.EqualFold(x[1]+x[2], y[1]+y[2])
}

func findWrongOperation(r *model.Run, calls []*serviceCall) (finding.Finding, bool) {
	for _, k := range calls {
		if k.start.Event == nil {
			continue
		}
		requested, named := lookup(k.fields, kindName)
		if !named {
			requested = k.method[strings.LastIndexByte(k.method, '.')+1:]
		}
		logged, _ := lookup(fieldsOf(k.start.Text), kindName)
		if otherOperation(requested, logged) {
			return k.finding(wrongOperation, k.start.Pos, "Server %d handled a %s request (%s), and called Start with the operation %s: %s.",
				k.Server, requested, k.method, logged, k.start.Text), true
		}
	}
	return finding.Finding{}, false
}

func (k *serviceCall) finding(rule finding.Rule, at int, because string, args ...any) finding.Finding {
	return finding.Finding{Rule: rule, At: at, Servers: []int{k.Server}, Group: k.Group, Context: []int{k.sent}, Because: fmt.Sprintf(because, args...)}
}

// findStuckHandler finds a clerk that waits for a handler although the handler's index was applied long ago.
func findStuckHandler(r *model.Run, calls []*serviceCall) (finding.Finding, bool) {
	last := map[string]*serviceCall{} // a clerk that has sent its request again is not waiting for this handler
	for _, k := range calls {
		last[k.text] = k
	}
	for _, k := range calls {
		if k.start.Event == nil || k.replied > 0 || k.returned > 0 || last[k.text] != k {
			continue
		}
		applied, earlier := deliveriesOf(r, k)
		if applied.Event == nil || r.Trace.Events[r.FailedAt].At-applied.At < model.TestWait {
			continue
		}
		f := k.finding(handlerStuck, applied.Pos, "Server %d handled %s, and Start returned index %d. The server applied that index at %s, but had not replied %v later.",
			k.Server, k.method, k.start.Index, r.When(applied.Pos), (r.Trace.Events[r.FailedAt].At - applied.At).Round(time.Second))
		f.Context = append(f.Context, k.start.Pos)
		switch {
		case !sameIDs(k.fields, fieldsOf(applied.Text)):
			f.Because += " Another command took that index."
			f.Rule.Check = "Does the handler reply with an error when another command is applied at its index, or when the term changes?"
		case earlier.Event != nil:
			f.Because += fmt.Sprintf(" The request is a retry: it was already applied at index %d.", earlier.Index)
			f.Rule.Title, f.Context = "The handler of a duplicate request never replied", append(f.Context, earlier.Pos)
			f.Rule.Check = "When the applier skips a duplicate, does it still wake the handler?"
		}
		if at, state, found := r.Output.BlockedHandler(k.method); found {
			f.Because += fmt.Sprintf(" The handler waits at %s (%s).", at.Place, state)
		}
		return f, true
	}
	return finding.Finding{}, false
}

// deliveriesOf returns the delivery of the index that a call's Start returned, and an earlier
// delivery of the same request. The first is missing if the server was killed after the call.
func deliveriesOf(r *model.Run, k *serviceCall) (applied, earlier model.Step) {
	for at := r.Begin; at < r.FailedAt; at++ {
		switch e := &r.Trace.Events[at]; {
		case e.Group != k.Group || e.Server != k.Server:
		case e.Kind == trace.Kill && at > k.sent && r.Trace.Events[r.FailedAt].At > e.At:
			return model.Step{}, model.Step{}
		case e.Kind != trace.Receive || e.Flag:
		case e.Index == k.start.Index && at > k.start.Pos:
			applied = model.Step{Pos: at, Event: e}
		case e.Index < k.start.Index && earlier.Event == nil && sameRequestAs(k.fields, fieldsOf(e.Text)):
			earlier = model.Step{Pos: at, Event: e}
		}
	}
	return applied, earlier
}

// sameRequestAs reports whether a command has the IDs, the key and the value of a request.
// A single ID may be the client's, which does not distinguish two Gets.
func sameRequestAs(request, command []field) bool {
	value, _ := lookup(request, valueName)
	if !sameIDs(request, command) || value == "" && !strings.Contains(selected(request, idName), " ") {
		return false
	}
	return !slices.ContainsFunc([]*regexp.Regexp{keyName, valueName}, func(name *regexp.Regexp) bool {
		want, _ := lookup(request, name)
		got, _ := lookup(command, name)
		return want != got
	})
}

var (
	shardName  = regexp.MustCompile(`(?i)^shard_?(id|num|no|idx|index)?$`)
	configName = regexp.MustCompile(`(?i)^((config|conf|cfg)_?(num|id|no)|\w*version|num)$`)
	// noVerdict matches the status of a server that did not look at a request.
	noVerdict = regexp.MustCompile(`(?i)WrongLeader($| |:true)|NotLeader|TimeOut`)
)

// findRejectedTransfer finds a request about a shard that its receiver rejects for a long time,
// until the failure. Groups wait for each other, so the request with the oldest configuration is the cause.
func findRejectedTransfer(r *model.Run, calls []*serviceCall) (finding.Finding, bool) {
	type transfer struct {
		group uint16
		text  string
	}
	rows := map[transfer][]*serviceCall{}
	for _, k := range calls {
		_, keyed := lookup(k.fields, keyName)
		if keyed && succeeds(k.status) && r.Trace.Events[r.FailedAt].At-r.Trace.Events[k.sent].At < model.TestWait/2 {
			return finding.Finding{}, false // the clerks still make progress
		}
		if _, sharded := lookup(k.fields, shardName); keyed || !sharded || k.status == "" || noVerdict.MatchString(k.status) {
			continue
		}
		key := transfer{k.Group, k.method + k.text}
		if row := rows[key]; len(row) > 0 && row[0].status != k.status {
			rows[key] = nil
		}
		if !succeeds(k.status) && strings.Contains(k.status, ":Err") {
			rows[key] = append(rows[key], k)
		}
	}
	var oldest []*serviceCall
	order := func(row []*serviceCall) []int { return []int{numberIn(row[0].fields, configName), row[0].sent} }
	for _, row := range rows {
		if len(row) < model.MaxRejections {
			continue
		}
		first, last := r.Trace.Events[row[0].sent].At, r.Trace.Events[row[len(row)-1].sent].At
		if last-first >= model.TestWait/2 && r.Trace.Events[r.FailedAt].At-last <= model.MaxElectionTime && (oldest == nil || slices.Compare(order(row), order(oldest)) < 0) {
			oldest = row
		}
	}
	if oldest == nil {
		return finding.Finding{}, false
	}
	k := oldest[0]
	return k.finding(requestRejected, k.replied, "%s with %s was rejected %d times, from %s until the test ended. The reply was always %s.",
		k.method, k.text, len(oldest), r.When(k.replied), k.status), true
}

func succeeds(status string) bool { return strings.Contains(strings.ToLower(status), ":ok") }

// numberIn returns the number in the first field with a matching name, or -1.
func numberIn(all []field, name *regexp.Regexp) int {
	value, _ := lookup(all, name)
	if n, err := strconv.Atoi(value); err == nil {
		return n
	}
	return -1
}

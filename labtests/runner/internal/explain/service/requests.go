package service

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// test is a failed test of a service. Positions are those of the whole trace.
type test struct {
	*model.Run
	operations []trace.Operation
	requests   []*request // in the order in which they were sent
	byID       map[uint64]*request
	groups     map[uint16]string               // names; empty if there is only one group
	lines      map[trace.LineKind][]trace.Line // the results of linesOf
}

// member is a server of a group.
type member struct {
	group  uint16
	server int
}

// request is an RPC to a service. A position is 0 if its event did not happen.
type request struct {
	member
	method, text, reply              string
	sent, handled, replied, returned int
	arrived                          bool // the reply reached the caller
	count                            int  // 1, plus the identical retries before it that were only counted
}

func newTest(r *model.Run) *test {
	t := &test{Run: r, operations: trace.Operations(r.Trace.Events[r.Begin:r.FailedAt]), groups: map[uint16]string{}}
	t.lines = map[trace.LineKind][]trace.Line{}
	for i := range t.operations {
		op := &t.operations[i]
		if op.Invoked += r.Begin; op.Returned >= 0 {
			op.Returned += r.Begin
		}
	}
	byID := map[uint64]*request{}
	t.byID = byID
	for e := range t.Between(r.Begin, r.FailedAt) {
		switch m, k := e.Message, byID[model.MessageID(e)]; {
		case e.Kind == trace.Group:
			t.groups[e.Group] = e.Text
		case m != nil && e.Kind == trace.Send && !decode.IsRaft(m):
			byID[m.ID] = &request{member: member{e.Group, e.Peer}, method: m.Method, text: m.Text, sent: e.Pos, count: 1 + int(e.Index)}
			t.requests = append(t.requests, byID[m.ID])
		case m == nil || k == nil:
		case e.Kind == trace.Handle:
			k.handled = e.Pos
		case e.Kind == trace.Reply:
			k.replied, k.reply = e.Pos, m.Text
		case e.Kind == trace.Return:
			k.returned, k.arrived = e.Pos, e.Flag && k.replied > 0
		}
	}
	return t
}

var (
	// fieldStart matches the name of a field. The group is the last part of a nested name.
	fieldStart = regexp.MustCompile(`(?:^|[ {])(?:\w+\.)*([A-Z]\w*):`)
	keyField   = regexp.MustCompile(`(?i)(?:^|[ {.])(?:k|\w*key):`)
	valueField = regexp.MustCompile(`(?i)(?:^|[ {.])(?:v|\w*val(?:ue)?):[^"]`)
	// notExecuted matches the reply of a server that did not execute a request.
	notExecuted = regexp.MustCompile(`(?i)(WrongLeader|Not_?Leader|Time_?Out|WrongGroup)\w*($|[ }]|:true)`)
)

// fields returns the fields in the text of a request or a command, by lower-case name.
func fields(text string) map[string]string {
	all, end := map[string]string{}, len(text)
	for _, at := range slices.Backward(fieldStart.FindAllStringSubmatchIndex(text, -1)) {
		if value := strings.TrimRight(text[at[1]:max(at[1], end)], "}"); value != "" && value != `""` && !strings.HasSuffix(value, "…") {
			all[strings.ToLower(text[at[2]:at[3]])] = value
		}
		end = at[0]
	}
	return all
}

// carries reports whether a command agrees with a request in all fields that both have. A constant
// may be recorded as a number in one and by its name in the other.
func carries(command, request string) bool {
	numeric := func(value string) bool { return strings.Trim(value, "-0123456789") == "" }
	shared, commanded := false, fields(command)
	for name, value := range fields(request) {
		other, has := commanded[name]
		if has && other != value && numeric(other) == numeric(value) {
			return false
		}
		shared = shared || other == value
	}
	return shared
}

// hasArguments reports whether the text of a request or a command has the key and the value of op.
func hasArguments(text string, op *trace.Operation) bool {
	if !hasKey(text, op) {
		return false
	}
	if op.Value == "" {
		return !valueField.MatchString(text)
	}
	_, rest, found := strings.Cut(text, ":"+op.Value)
	return found && startsWith(rest, "")
}

// hasKey reports whether the text of a request or a command has an operation's key.
func hasKey(text string, op *trace.Operation) bool {
	key := keyField.FindStringIndex(text)
	return key != nil && startsWith(text[key[1]:], op.Key)
}

func startsWith(rest, value string) bool {
	return strings.HasPrefix(rest, value+" ") || strings.HasPrefix(rest, value+"}") || rest == value
}

// execution is what became of an operation: the requests and the log entries with its arguments.
type execution struct {
	*trace.Operation
	requests []*request
	last     *request     // the one that returned last; nil if there are none
	entries  []model.Step // the first delivery of each entry
	shared   bool         // a concurrent operation sent identical requests, so entries is empty
	answered bool         // one of its requests, of any method, may have succeeded in time
}

// execution follows op up to a position.
func (t *test) execution(op *trace.Operation, until int) execution {
	x, end := execution{Operation: op}, until
	if op.Returned >= 0 {
		end = op.Returned
	}
	for _, k := range t.requests {
		if k.sent > op.Invoked && k.sent < end && hasArguments(k.text, op) {
			x.addRequest(k, end)
		}
	}
	x.answered = slices.ContainsFunc(x.requests,
		func(k *request) bool { return k.mayHaveSucceeded(end) && x.mayOwn(k) })
	if op.Value == "" && x.last != nil { // only the IDs distinguish it from the operations of other clerks
		until = end
		x.requests = slices.DeleteFunc(x.requests, func(k *request) bool { return k.text != x.last.text })
		x.shared = len(fields(x.last.text)) < 2 && t.hasConcurrentRead(op, end)
	}
	for e := range t.Between(op.Invoked, until) {
		if e.Kind == trace.Receive && x.isItsCommand(e.Text) && !x.hasEntry(e) {
			x.entries = append(x.entries, e)
		}
	}
	return x
}

func (x *execution) addRequest(k *request, end int) {
	x.requests = append(x.requests, k)
	x.last = cmp.Or(x.last, k)
	if k.returned < end && (k.returned > x.last.returned || x.last.returned > end) {
		x.last = k
	}
}

func (k *request) mayHaveSucceeded(by int) bool {
	return k.arrived && k.returned < by && !notExecuted.MatchString(k.reply)
}

// mayOwn is false for another clerk's read of the same key.
func (x execution) mayOwn(k *request) bool {
	return x.Value != "" || k.text == x.last.text || k.method != x.last.method
}

func (t *test) hasConcurrentRead(op *trace.Operation, end int) bool {
	return slices.ContainsFunc(t.operations, func(other trace.Operation) bool {
		overlaps := other.Invoked < end && (other.Returned < 0 || other.Returned > op.Invoked)
		return overlaps && other.Invoked != op.Invoked && other.Key == op.Key && other.Value == ""
	})
}

func (x execution) isItsCommand(text string) bool {
	if x.shared || !hasArguments(text, x.Operation) {
		return false
	}
	return x.Value != "" || (x.last != nil && carries(text, x.last.text))
}

func (x execution) hasEntry(e model.Step) bool {
	return slices.ContainsFunc(x.entries, func(o model.Step) bool { return o.Group == e.Group && o.Index == e.Index })
}

// abandoned reports whether the clerk returned although each of its requests was not executed or got no reply.
func (x execution) abandoned() bool {
	return x.Returned >= 0 && x.last != nil && !x.shared && !x.answered
}

// describe returns the lines about one operation.
func (t *test) describe(x execution) []string {
	lines := []string{fmt.Sprintf("%s, called at %s, had not returned.",
		phrase.Operation(x.Operation), t.When(x.Invoked))}
	if x.Returned >= 0 {
		lines[0] = fmt.Sprintf("%s, from %s to %s, returned%s.",
			phrase.Operation(x.Operation), t.When(x.Invoked), t.When(x.Returned), phrase.Result(x.Operation))
	}
	if sent := 0; x.last != nil {
		for _, k := range x.requests {
			sent += k.count
		}
		lines = append(lines, fmt.Sprintf("  A request with these arguments was sent %s. The last one, to %s, got %s.",
			phrase.Times(sent), t.name(x.last.member), x.last.outcome()))
	}
	for _, e := range x.entries[:min(len(x.entries), maxShown)] {
		lines = append(lines, fmt.Sprintf("  Log index %d%s, applied at %s: %s",
			e.Index, t.ofGroup(e.Group), t.When(e.Pos), e.Text))
	}
	if x.shared {
		lines = append(lines, "  Other clerks sent the same request at that time, so its own requests and entries are not known.")
	} else if len(x.entries) == 0 && t.Size > 0 {
		lines = append(lines, "  labrun found no applied entry with these arguments.")
	}
	return lines
}

// maxShown bounds the lists in a finding.
const maxShown = 6

func (k *request) outcome() string {
	if !k.arrived {
		return "no reply"
	}
	return "the reply {" + phrase.Shorten(k.reply) + "}"
}

func (t *test) name(m member) string {
	if m.server < 0 {
		return "the server"
	}
	return fmt.Sprintf("server %d%s", m.server, t.ofGroup(m.group))
}

func (t *test) ofGroup(group uint16) string {
	if name := t.groups[group]; name != "" {
		return " of group " + name
	}
	return ""
}

package service

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var (
	anyValueField = regexp.MustCompile(`(?i)(?:^|[ {.])(?:v|\w*val(?:ue)?):`)
	versionField  = regexp.MustCompile(`(?i)(?:^|[ {.])\w*ver(?:sion)?:(\d+)`)
	serverField   = regexp.MustCompile(`(?i)server:`)
)

// version returns the version in the text of a message or a command.
func version(text string) (n uint64, has bool) {
	all := versionField.FindAllStringSubmatch(serverField.ReplaceAllString(text, ":"), -1)
	if len(all) != 1 || strings.HasSuffix(text, all[0][1]+"…") {
		return 0, false
	}
	n, err := strconv.ParseUint(all[0][1], 10, 64)
	return n, err == nil
}

// lacks names an argument of op that a request or a command with its key does not have, or returns "".
func lacks(text string, op *trace.Operation) string {
	if n, has := version(text); has && op.Versioned && op.Method == "Put" && n != op.Version {
		return fmt.Sprintf("version %d", n)
	}
	if op.Value != "" && !strings.Contains(text, op.Value) && !strings.ContainsAny(text, "…(") {
		return "no such value"
	}
	return ""
}

// valueChanged follows each operation from its call through its request, log entry and reply to its
// result, and reports the first step at which a value is not the same. It needs lines, which link them.
func (t *test) valueChanged() (*finding.Finding, *trace.Operation) {
	requests, starts, entered := map[uint64][]*request{}, map[*request]int{}, map[[3]uint64]*request{}
	for _, l := range t.Trace.Lines {
		k := t.byID[l.Call]
		if l.Kind != trace.LineCall || k == nil || l.Before >= t.FailedAt {
			continue
		}
		if e := &t.Trace.Events[l.Before]; l.Before == k.sent && l.Value > 0 {
			requests[uint64(l.Value)] = append(requests[uint64(l.Value)], k)
		} else if e.Kind == trace.Enter && e.Text == "Start" {
			entered[[3]uint64{uint64(e.Group), uint64(e.Server), uint64(l.Before)}] = k
		}
	}
	open := map[[3]uint64]*request{}
	for e := range t.Between(t.Begin, t.FailedAt) {
		call := [3]uint64{uint64(e.Group), uint64(e.Server), e.Last}
		if e.Kind == trace.Enter {
			open[call] = entered[[3]uint64{call[0], call[1], uint64(e.Pos)}]
		} else if k := open[call]; e.Kind == trace.Propose && e.Flag && k != nil {
			starts[k] = e.Pos
		}
	}
	for i := range t.operations {
		op := &t.operations[i]
		own := slices.DeleteFunc(requests[t.Trace.Events[op.Invoked].Last], func(k *request) bool { return !hasKey(k.text, op) })
		if op.Truncated || len(own) == 0 {
			continue
		}
		if f := t.follow(op, own, starts); f != nil {
			f.Rule, f.Context = valueChanged, append(f.Context, op.Invoked)
			return f, op
		}
	}
	return nil, nil
}

// follow checks one operation. Starts has the position of the result of Start for each request's command.
func (t *test) follow(op *trace.Operation, requests []*request, starts map[*request]int) *finding.Finding {
	found := func(k *request, at int, format string, args ...any) *finding.Finding {
		return &finding.Finding{At: at, Servers: []int{k.server}, Group: k.group, Context: []int{k.sent}, Because: phrase.Operation(op) + " " + fmt.Sprintf(format, args...)}
	}
	if k := requests[0]; lacks(k.text, op) != "" && !slices.ContainsFunc(requests, func(k *request) bool { return lacks(k.text, op) == "" && k.method == requests[0].method }) &&
		strings.Contains(strings.ToLower(k.text+k.method), "val") {
		return found(k, k.sent, "was called, but its request has %s: %s {%s}.", lacks(k.text, op), k.method, k.text)
	}
	var last *request
	for _, k := range requests {
		if k.arrived && (op.Method != "Get" || anyValueField.MatchString(k.reply)) {
			last = k
		}
		if starts[k] == 0 {
			continue
		}
		command := t.Trace.Events[starts[k]].Text
		if what, guess := changedInEntry(command, k.text, op); what != "" {
			f := found(k, starts[k], "was sent as {%s}, but the command that its handler passed to Start has %s: %s.", k.text, what, command)
			f.Suspicion = guess
			return f
		}
	}
	if last == nil || op.Returned < 0 || !changedInResult(last.reply, op) {
		return nil
	}
	return found(last, last.replied, "got the reply {%s}, but the clerk returned%s.", last.reply, phrase.Result(op))
}

// changedInEntry names a value of a request that its command lacks, or returns "". Guess is true if the value
// is not an argument of the operation, so that the command may not need it.
func changedInEntry(command, request string, op *trace.Operation) (what string, guess bool) {
	// A Get can be repeated without harm, so its command needs no client ID, and not even the key.
	if op.Method == "Get" || strings.ContainsAny(command, "…(") || !strings.HasPrefix(command, "{") {
		return "", false
	}
	if op.Key != "" && !strings.Contains(command, op.Key) {
		return "no such key in an exported field", false
	}
	if what := lacks(command, op); what != "" && hasKey(command, op) && lacks(request, op) == "" {
		return what, false
	}
	commanded, requested := fields(command), fields(request)
	for _, name := range slices.Sorted(maps.Keys(requested)) {
		if n, err := strconv.ParseInt(requested[name], 10, 64); err == nil && n > 1 && commanded[name] == "0" && !strings.Contains(command, ":"+requested[name]) {
			return "0 in " + name, true
		}
	}
	return "", false
}

// changedInResult reports whether the result of an operation is not what its last reply said.
func changedInResult(reply string, op *trace.Operation) bool {
	if notExecuted.MatchString(reply) && op.Output == "" {
		return false
	}
	if err := fields(reply)["err"]; op.Versioned && op.Err == errOK && (err == errVersion || err == "ErrNoKey") {
		return true
	}
	if op.Method != "Get" {
		return false
	}
	if n, has := version(reply); has && op.Versioned && n != op.OutputVersion {
		return true
	}
	value := reply[anyValueField.FindStringIndex(reply)[1]:]
	if start, cut := strings.CutSuffix(value, "…"); cut {
		return !strings.HasPrefix(op.Output, start) && !strings.HasPrefix(start, op.Output+" ") && !strings.HasPrefix(start, `""`)
	}
	if op.Output == "" {
		return !strings.HasPrefix(value, `""`) && !strings.ContainsAny(value[:min(1, len(value))], "({[<&") && !rejection.MatchString(reply)
	}
	return !strings.Contains(reply, op.Output) && !strings.Contains(value, "(")
}

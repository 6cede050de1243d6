package explain

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/service"
)

// kvRun builds the trace of a key/value test. Its operations all use the key k.
type kvRun struct {
	events  []trace.Event
	encoder trace.OperationEncoder
	calls   uint64
	step    time.Duration // between events
}

type member struct {
	group  uint16
	server int
}

var a0, a1, b0 = member{0, 0}, member{0, 1}, member{1, 0}

func newKVRun(groups ...string) *kvRun {
	r := &kvRun{step: time.Millisecond}
	r.then(member{0, trace.None}, trace.Event{Kind: trace.Run, Index: 3})
	for group := range uint16(max(len(groups), 1)) {
		if len(groups) > 0 {
			r.then(member{group, trace.None}, trace.Event{Kind: trace.Group, Text: groups[group], Index: 3})
		}
		for server := range 3 {
			r.then(member{group, server}, trace.Event{Kind: trace.Make})
		}
	}
	return r
}

func (r *kvRun) add(e trace.Event) *kvRun {
	if len(r.events) > 0 {
		e.At = r.events[len(r.events)-1].At + r.step
	}
	r.events = append(r.events, e)
	return r
}

func (r *kvRun) then(m member, e trace.Event) *kvRun {
	e.Group, e.Server, e.Peer = m.group, m.server, trace.None
	return r.add(e)
}

func (r *kvRun) restart(m member) *kvRun {
	return r.then(m, trace.Event{Kind: trace.Kill}).then(m, trace.Event{Kind: trace.Make})
}

func (r *kvRun) apply(m member, index uint64, command string) *kvRun {
	return r.then(m, trace.Event{Kind: trace.Receive, Index: index, Text: "{" + command + "}"})
}

// attempt is one RPC of an operation. The server applies it at index, unless that is 0. An empty reply is never sent.
type attempt struct {
	member
	index uint64
	seq   int
	reply string
}

func ok(m member, index uint64) attempt { return attempt{m, index, 0, "Err:OK"} }

func (r *kvRun) rpc(a attempt, method, args string) *kvRun {
	r.calls++
	event := func(kind trace.Kind, text string) {
		r.add(trace.Event{Kind: kind, Server: trace.None, Peer: a.server, Group: a.group, Flag: kind == trace.Return, Message: &trace.Message{ID: r.calls, Method: method, Text: text}})
	}
	event(trace.Send, args)
	if event(trace.Handle, ""); a.index > 0 {
		r.then(a.member, trace.Event{Kind: trace.Propose, Flag: true, Term: 1, Index: a.index, Text: "{" + args + "}"}).apply(a.member, a.index, args)
	}
	if a.reply != "" {
		event(trace.Reply, a.reply)
		event(trace.Return, "")
	}
	return r
}

func (r *kvRun) do(op trace.Operation, attempts ...attempt) *kvRun {
	op.Key = "k"
	invoke := r.encoder.Invoke(&op)
	r.add(invoke)
	for _, a := range attempts {
		args := fmt.Sprintf("Key:k Seq:%d", int(invoke.Last)*10+a.seq)
		if op.Value != "" {
			args += " Value:" + op.Value
		}
		r.rpc(a, "KVServer."+op.Method, args)
	}
	if op.Returned < 0 {
		return r
	}
	return r.add(r.encoder.Result(invoke.Last, &op))
}

func (r *kvRun) write(method, value string, attempts ...attempt) *kvRun {
	return r.do(trace.Operation{Method: method, Value: value}, attempts...)
}

func (r *kvRun) get(result string, attempts ...attempt) *kvRun {
	return r.do(trace.Operation{Method: "Get", HasOutput: true, Output: result}, attempts...)
}

func (r *kvRun) putVersion(value string, version uint64, err string, attempts ...attempt) *kvRun {
	return r.do(trace.Operation{Method: "Put", Value: value, Versioned: true, Version: version, Err: err}, attempts...)
}

func (r *kvRun) getVersion(value string, version uint64, attempts ...attempt) *kvRun {
	return r.do(trace.Operation{Method: "Get", Versioned: true, HasOutput: true, Output: value, OutputVersion: version, Err: "OK"}, attempts...)
}

func (r *kvRun) wait(d time.Duration) *kvRun {
	r.step = d
	return r
}

func (r *kvRun) retries(n int, m member, args, reply string) *kvRun {
	for range n {
		r.rpc(attempt{member: m, reply: reply}, "KV.Pull", args)
	}
	return r
}

// heartbeats shows after one more step that each group's Raft is working.
func (r *kvRun) heartbeats() {
	for _, start := range slices.Clone(r.events) {
		if start.Kind != trace.Make || start.Server != 1 {
			continue
		}
		r.calls++
		for _, kind := range []trace.Kind{trace.Send, trace.Handle, trace.Reply} {
			r.add(trace.Event{Kind: kind, Server: 0, Peer: 1, Group: start.Group, Message: &trace.Message{ID: r.calls, Method: "Raft.Step"}}).wait(0)
		}
	}
}

// explain ends the test, and returns the report on one line.
func (r *kvRun) explain(failure string) string {
	none := member{0, trace.None}
	if strings.Contains(failure, "not ended") {
		r.heartbeats()
	}
	r.then(none, trace.Event{Kind: trace.Failure, Text: failure})
	if !strings.HasPrefix(failure, "panic") {
		r.then(none, trace.Event{Kind: trace.TestEnd})
	}
	var text strings.Builder
	recorded := &trace.Trace{Events: r.events}
	Write(&text, recorded, Of(recorded))
	return strings.Join(strings.Fields(text.String()), " ")
}

func TestServiceFailuresAreExplained(t *testing.T) {
	const x, y, wrong, hangs = "x 0 0 y", "x 0 1 y", "history is not linearizable", "the test has not ended after 2m"
	one := func() *kvRun { return newKVRun() }
	two := func() *kvRun { return newKVRun("100", "101") }
	written := func(r *kvRun) *kvRun { return r.write("Append", x, ok(a0, 1)) }
	timeout := func(index uint64) attempt { return attempt{a0, index, 0, "Err:ErrTimeout"} }
	pending := trace.Operation{Method: "Append", Value: x, Returned: -1}
	// These need recorded lines, so TestServiceBugsAreNamed of the main package plants them in real code.
	reported := map[string]bool{"value-changed": true, "replicas-differ": true, "call-pending": true, "applier-stuck": true, "config-wrong": true}
	for name, test := range map[string]struct {
		run           *kvRun
		failure, rule string
		want          []string // an entry that starts with ! must be absent
	}{
		"no duplicate detection": {one().write("Append", x, timeout(1), ok(a0, 2)).get(x+x, ok(a0, 3)), wrong, "applied-twice",
			[]string{"Cause: ", `Append("k", "x 0 0 y") 2 times`, "Log index 1,", "Log index 2,", "no violation of Raft's rules"}},
		"an innocent write follows the duplicate": {one().write("Append", x, timeout(1), ok(a0, 2)).write("Append", y, ok(a0, 3)).get(x+x+y, ok(a0, 4)), wrong, "applied-twice",
			[]string{"the 2 operations below", `"x 0 0 y"), from`, `!"x 0 1 y"), from`, "!in question"}},
		"a retry gets a new sequence number": {one().write("Append", x, timeout(1), attempt{a0, 2, 1, "Err:OK"}).get(x+x, ok(a0, 3)), wrong, "applied-twice",
			[]string{"Seq:10 Value:x 0 0 y}, and later as {Key:k Seq:11"}},
		"the duplicate table does not move": {two().write("Append", x, timeout(1), ok(b0, 1)).get(x+x, ok(b0, 2)), wrong, "applied-twice",
			[]string{"index 1 of group 100", "index 1 of group 101", "Two groups applied"}},
		"an Append returns its own value": {one().do(trace.Operation{Method: "Append", Value: x, HasOutput: true, Output: x}, timeout(0), ok(a0, 0)), wrong, "not-linearizable",
			[]string{"contains the value that it appends", "!executed twice"}},
		"a successful reply has false flags": {written(one()).get("", attempt{a1, 0, 0, "Err:OK NotLeader:false Timeout:false WrongGroup:false"}), wrong, "stale-read", nil},
		"a clerk asks all servers":           {written(one()).get("", ok(a1, 0), attempt{a0, 0, 0, "Err:ErrWrongLeader"}), wrong, "stale-read", nil},
		"a write succeeds at one of the servers": {one().write("Append", x, ok(a0, 0), attempt{a1, 0, 0, "Err:ErrWrongLeader"}).get("", ok(a0, 1)), wrong, "write-lost",
			[]string{"!without a successful reply"}},
		"a write in progress is seen only once": {one().do(pending, attempt{a0, 1, 0, ""}).get(x).get(""), wrong, "not-linearizable", []string{"!acknowledged"}},
		"a Put with ErrMaybe is missing": {one().putVersion(x, 0, "OK", ok(a0, 1)).putVersion(y, 1, "ErrMaybe", timeout(0)).getVersion(x, 1, ok(a0, 2)), wrong, "not-linearizable",
			[]string{"!acknowledged"}},
		"a Put with ErrNoKey is seen only once": {one().putVersion(x, 0, "ErrNoKey", ok(a0, 1)).getVersion(x, 1).getVersion("", 0), wrong, "not-linearizable", []string{"!acknowledged"}},
		"a replaced write is not lost": {one().putVersion(x, 0, "OK", ok(a0, 1)).putVersion(y, 1, "ErrMaybe", timeout(2)).getVersion(y, 1, ok(a0, 3)), wrong, "not-linearizable",
			[]string{"!acknowledged"}},
		"a timeout is taken for success": {written(one()).write("Append", y, timeout(0)).get(x, ok(a0, 2)), wrong, "write-lost",
			[]string{"without a successful reply", "the 2 operations below", `!Append("k", "x 0 0 y"), from`}},
		"a false duplicate":               {written(one()).write("Append", y, ok(a0, 0)).get(x, ok(a0, 2)), wrong, "write-lost", []string{"found no applied entry"}},
		"a shard moves without the write": {written(two()).get("", ok(b0, 1)), wrong, "write-lost", []string{"another replied", "server 0 of group 101"}},
		"a snapshot lacks the write":      {written(one()).restart(a0).get("", ok(a0, 2)), wrong, "write-lost", nil},
		"a Get skips the log":             {written(one()).get("", ok(a1, 0)), wrong, "stale-read", []string{"applied only up to index 0"}},
		"a repeated Get has no value and its reply no status": {written(one()).get("", timeout(2), attempt{a0, 3, 0, `Value:""`}), wrong, "stale-read",
			[]string{"is in the log 2 times", "Log index 3,"}},
		"the clerk gives up":                 {written(one()).get("", timeout(0)), wrong, "get-abandoned", []string{"got the reply {Err:ErrTimeout}"}},
		"a Put appends":                      {written(one()).write("Put", y, ok(a0, 2)).get(x+y, ok(a0, 3)), wrong, "put-not-replacing", nil},
		"a value of another key":             {written(one()).get("other", ok(a0, 2)), wrong, "not-linearizable", []string{"does not start with any value"}},
		"ErrVersion after a retry":           {one().putVersion(x, 0, "OK", ok(a0, 1)).putVersion(y, 1, "ErrVersion", timeout(2), ok(a0, 3)), wrong, "not-linearizable", []string{"sent more than once"}},
		"ErrMaybe after a retry":             {one().putVersion(x, 0, "OK", ok(a0, 1)).putVersion(y, 1, "ErrMaybe", timeout(2), ok(a0, 3)).getVersion(y, 2), wrong, "service-fault", []string{"Observation: ", "among the 3 operations"}},
		"a version is not increased":         {one().putVersion(x, 0, "OK", ok(a0, 1)).getVersion(x, 0, ok(a0, 2)), "Wrong version 0 expect 1", "not-linearizable", []string{"version 0, OK"}},
		"the clerk returns any error":        {one().putVersion(x, 0, "ErrWrongLeader", ok(a0, 0)), wrong, "service-fault", []string{`the error "ErrWrongLeader"`}},
		"a write in progress may be visible": {one().do(pending, attempt{a0, 1, 0, ""}).get(x).get(x), wrong, "service-fault", nil},
		"Raft skips an entry":                {written(one()).write("Append", y, ok(a0, 2)).apply(a1, 1, "").get(x, ok(a1, 3)), wrong, "apply-order", []string{"Cause: Entries", "(stale-read)"}},
		"the test fails for another reason":  {written(one()).get("", ok(a1, 0)).wait(time.Second), "wanted 2 groups", "stale-read", []string{"not tied to this failure", "!Cause"}},
		"a handler is not woken":             {one().do(pending, attempt{a0, 1, 0, ""}).wait(time.Minute), hangs, "handler-stuck", []string{"Observation: ", "Start returned index 1"}},
		"a killed handler is not stuck":      {one().do(pending, attempt{a0, 1, 0, ""}).restart(a0).wait(time.Minute), hangs, "", []string{"No explanation found"}},
		"a transfer is rejected for ever":    {two().wait(time.Second/4).retries(7, b0, "Shard:4", "Err:ErrNotReady"), hangs, "request-repeated", []string{"{Shard:4}, sent 7 times", "of group 101"}},
		"a final error ends the retries": {one().wait(time.Second/4).putVersion(x, 3, "ErrMaybe", attempt{a0, 0, 0, "Err:ErrWrongLeader"}, attempt{a0, 0, 0, "Err:ErrWrongLeader"},
			attempt{a0, 0, 0, "Err:ErrWrongLeader"}, attempt{a1, 0, 0, "Err:ErrVersion"}).wait(6 * time.Second), hangs, "", []string{"!retried"}},
		"a transfer succeeds in the end": {two().wait(time.Second/4).retries(7, b0, "Shard:4", "Err:ErrNotReady").retries(1, b0, "Shard:4", "Err:OK"), hangs, "", nil},
		"a panic after a snapshot": {two().then(b0, trace.Event{Kind: trace.Enter, Text: "Start"}).then(a1, trace.Event{Kind: trace.Receive, Flag: true, Index: 4}).apply(a1, 5, "Key:k").wait(0),
			"panic: assignment to entry in nil map at shardkv/server.go:9", "process-ends", []string{"Cause: ", "In group 100", "server 1 delivered", "snapshot up to index 4", "!101"}},
		"the service takes no snapshots": {written(one()), "logs were not trimmed (9000 > 8*1000)", "log-not-compacted", []string{"no call of Snapshot"}},
	} {
		text := test.run.explain(test.failure)
		if first := regexp.MustCompile(`\(([a-z]+-[a-z-]+)\)[,:]|$`).FindStringSubmatch(text)[1]; first != test.rule {
			t.Errorf("%s: got %q, want %q: %s", name, first, test.rule, text)
		}
		for _, want := range test.want {
			if passage, absent := strings.CutPrefix(want, "!"); strings.Contains(text, passage) == absent {
				t.Errorf("%s: want %q in: %s", name, want, text)
			}
		}
		reported[test.rule] = true
	}
	for _, rule := range slices.Concat(service.Violations, service.Observations) {
		if !reported[rule.ID] {
			t.Errorf("there is no example of %s", rule.ID)
		}
	}
}

func TestRetriesAreReportedWithTheirReplies(t *testing.T) {
	rejected, unanswered := attempt{a1, 0, 0, "Err:ErrWrongLeader"}, attempt{a0, 0, 0, ""}
	for name, test := range map[string]struct {
		attempts     []attempt
		want, absent string
	}{
		"only the last is pending": {append(slices.Repeat([]attempt{rejected}, 7), unanswered),
			`retried for \d+s\. At \S+ s, it got the reply \{Err:ErrWrongLeader\}\..* sent 8 times .* server 1 sent the reply \{Err:ErrWrongLeader\}\. The last attempt, to server 0 at \S+ s, had no reply`,
			"got no reply"},
		"all are rejected": {slices.Repeat([]attempt{rejected}, 8), `it got the reply \{Err:ErrWrongLeader\}`, "no reply"},
		"none has a reply": {slices.Repeat([]attempt{unanswered}, 16), `retried for \d+s, and got no reply\.`, "the reply {"},
	} {
		run := newKVRun().wait(time.Second/4).do(trace.Operation{Method: "Put", Value: "x", Returned: -1}, test.attempts...)
		if text := run.explain("the test has not ended after 2m"); !regexp.MustCompile(test.want).MatchString(text) || strings.Contains(text, test.absent) {
			t.Errorf("%s: want %q without %q in: %s", name, test.want, test.absent, text)
		}
	}
}

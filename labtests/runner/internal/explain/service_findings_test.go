package explain

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/service"
)

// kvRun builds the trace of a key/value test. Its commands and RPCs all use the key k.
type kvRun struct {
	events []trace.Event
	calls  uint64
}

var (
	a0, a1 = service.Member{Group: 0, Server: 0}, service.Member{Group: 0, Server: 1}
	b0     = service.Member{Group: 1, Server: 0}
)

func newKVRun(groups ...string) *kvRun {
	r := &kvRun{}
	r.add(trace.Event{Kind: trace.Run, Index: 3, Server: trace.None})
	for group := range max(len(groups), 1) {
		if len(groups) > 0 {
			r.add(trace.Event{Kind: trace.Group, Group: uint16(group), Text: groups[group], Index: 3, Server: trace.None})
		}
		for server := range 3 {
			r.add(trace.Event{Kind: trace.Make, Group: uint16(group), Server: server})
		}
	}
	return r
}

func (r *kvRun) add(e trace.Event) {
	if e.At = time.Duration(len(r.events)) * time.Millisecond; e.Message == nil {
		e.Peer = trace.None
	}
	r.events = append(r.events, e)
}

// rpc records a clerk's call. The server runs during before it replies.
func (r *kvRun) rpc(m service.Member, method, args, reply string, during func()) {
	r.calls++
	event := func(kind trace.Kind, message trace.Message) {
		message.ID = r.calls
		r.add(trace.Event{Kind: kind, Server: trace.None, Peer: m.Server, Group: m.Group, Flag: kind == trace.Return, Message: &message})
	}
	event(trace.Send, trace.Message{Method: "KVServer." + method, Text: args})
	during()
	event(trace.Reply, trace.Message{Text: reply})
	event(trace.Return, trace.Message{})
}

func (r *kvRun) apply(m service.Member, index uint64, command string) *kvRun {
	r.add(trace.Event{Kind: trace.Receive, Group: m.Group, Server: m.Server, Index: index, Text: "{" + command + "}"})
	return r
}

// append applies the write at index, unless that is 0.
func (r *kvRun) append(m service.Member, index uint64, value string, seq int, status string) *kvRun {
	args := fmt.Sprintf("Key:k Value:%s Op:Append ClientId:7 Seq:%d", value, seq)
	r.rpc(m, "PutAppend", args, "Err:"+status, func() {
		if index > 0 {
			r.apply(m, index, args)
		}
	})
	return r
}

func (r *kvRun) put(m service.Member, index uint64, value string, seq int) *kvRun {
	args := fmt.Sprintf("Key:k Value:%s Op:Put ClientId:7 Seq:%d", cmp.Or(value, `""`), seq)
	r.rpc(m, "PutAppend", args, "Err:OK", func() { r.apply(m, index, args) })
	return r
}

func (r *kvRun) get(m service.Member, index uint64, result string) *kvRun {
	r.rpc(m, "Get", "Key:k", "Err:OK Value:"+cmp.Or(result, `""`), func() {
		if index > 0 {
			r.apply(m, index, "Key:k Op:Get")
		}
	})
	return r
}

// catchUp is a Get that returns nothing, although the server applies the log up to index before it replies.
func (r *kvRun) catchUp(m service.Member, index uint64) *kvRun {
	r.rpc(m, "Get", "Key:k", `Err:OK Value:""`, func() {
		for i := range index {
			r.apply(m, i+1, "")
		}
	})
	return r
}

func (r *kvRun) then(m service.Member, e trace.Event) *kvRun {
	e.Group, e.Server = m.Group, m.Server
	r.add(e)
	return r
}

func (r *kvRun) restart(m service.Member) *kvRun {
	return r.then(m, trace.Event{Kind: trace.Kill}).then(m, trace.Event{Kind: trace.Make})
}

func (r *kvRun) explain(failure string) (Finding, string) {
	r.add(trace.Event{Kind: trace.Failure, Server: trace.None, Text: failure})
	r.add(trace.Event{Kind: trace.TestEnd, Server: trace.None})
	recorded := &trace.Trace{Events: r.events}
	found := append(Of(recorded), Finding{})
	var text strings.Builder
	Write(&text, recorded, found[:len(found)-1])
	return found[0], strings.Join(strings.Fields(text.String()), " ")
}

func wrongValue(want, got string) string { return "Get(k): expected:\n" + want + "\nreceived:\n" + got }

const notLinearizable = "history is not linearizable"

func TestServiceFailuresAreExplained(t *testing.T) {
	const x, y = "x 0 0 y", "x 0 1 y"
	one := func() *kvRun { return newKVRun() }
	two := func() *kvRun { return newKVRun("100", "101") }
	for name, test := range map[string]struct {
		run           *kvRun
		failure, rule string
		want          []string
	}{
		"no duplicate detection": {one().append(a0, 1, x, 1, "ErrTimeout").append(a0, 2, x, 1, "OK").get(a0, 3, x+x),
			wrongValue(x, x+x), "applied-twice", []string{"7 extra characters", `"x 0 0 y" is twice`, "at index 1 and at index 2", "probably in the service"}},
		"a retry gets a new sequence number": {one().append(a0, 1, x, 1, "ErrTimeout").append(a0, 2, x, 2, "OK").get(a0, 3, x+x),
			notLinearizable, "applied-twice", []string{"ClientId:7 Seq:1, then ClientId:7 Seq:2"}},
		"the duplicate table does not move": {two().append(a0, 1, x, 1, "ErrTimeout").append(b0, 1, x, 1, "OK").get(b0, 2, x+x),
			wrongValue(x, x+x), "applied-twice", []string{"index 1 of group 100 and at index 1 of group 101", "move with the shard"}},
		"the duplicate table is not in the snapshot": {one().append(a0, 1, x, 1, "ErrTimeout").restart(a0).append(a0, 2, x, 1, "OK").get(a0, 3, x+x),
			wrongValue(x, x+x), "applied-twice", []string{"restarted from a snapshot up to index 1"}},
		"a timeout is taken for success": {one().append(a0, 1, x, 1, "OK").append(a0, 0, y, 2, "ErrTimeout").get(a0, 2, x),
			wrongValue(x+y, x), "write-lost", []string{"7 characters are missing after position 7", "The clerk gave up"}},
		"a timeout is taken for success, with concurrent clerks": {one().append(a0, 1, x, 1, "OK").append(a0, 0, y, 2, "ErrTimeout").get(a0, 2, x),
			"0 missing element " + y + " in Append result " + x, "write-lost", []string{"The clerk gave up"}},
		"a false duplicate": {one().append(a0, 1, x, 1, "OK").append(a0, 0, y, 1, "OK").get(a0, 2, x),
			wrongValue(x+y, x), "write-lost", []string{"never reached the log"}},
		"a shard moves without the write": {two().append(a0, 1, x, 1, "OK").append(a0, 2, y, 2, "OK").get(b0, 1, x),
			wrongValue(x+y, x), "write-lost", []string{"when its shard moved", "index 2 of group 100", "server 0 of group 101"}},
		"a shard arrives again": {two().append(b0, 1, x, 1, "OK").get(b0, 2, x).apply(b0, 3, "Shard:4").get(b0, 4, ""),
			wrongValue(x, ""), "write-lost", []string{"still returned it", "arrives a second time"}},
		"the configuration is not in the snapshot": {two().apply(b0, 1, "Num:1").append(b0, 2, x, 1, "OK").restart(b0).apply(b0, 2, "Key:k Value:"+x).get(b0, 3, ""),
			wrongValue(x, ""), "write-lost", []string{"after a snapshot was restored", "such as the configuration"}},
		"a Get skips the log": {one().append(a0, 1, x, 1, "OK").get(a1, 0, ""),
			notLinearizable, "stale-read", []string{"applied only up to index 0"}},
		"a Get reads before its entry is applied": {one().append(a0, 1, x, 1, "OK").catchUp(a1, 2),
			notLinearizable, "stale-read", []string{"read the value too early"}},
		"one replica skips a write": {one().append(a0, 1, x, 1, "OK").get(a0, 2, x).apply(a1, 1, "").apply(a1, 2, "").get(a1, 3, ""),
			notLinearizable, "replicas-diverge", []string{"server 0 returned the write"}},
		"a value written twice on purpose": {one().append(a0, 1, x, 1, "OK").append(a0, 2, x, 2, "OK").get(a0, 3, x+x),
			notLinearizable, "service-fault", []string{"Raft looks correct"}},
		"a write that was not acknowledged may be missing": {one().append(a0, 1, x, 1, "OK").append(a0, 0, y, 2, "ErrTimeout").get(a0, 2, x),
			notLinearizable, "service-fault", nil},
		"Raft skips an entry": {one().append(a0, 1, x, 1, "OK").append(a0, 2, y, 2, "OK").apply(a1, 1, "").get(a1, 3, x),
			wrongValue(x+y, x), "apply-order", []string{"Cause: Entries were applied out of order"}},
		"a panic in the clerk":           {one().append(a0, 1, x, 1, "OK"), "panic: runtime error: index out of range [3] with length 3", "process-ends", nil},
		"the service takes no snapshots": {one().append(a0, 1, x, 1, "OK"), "logs were not trimmed (9000 > 8*1000)", "log-not-compacted", []string{"no call of Snapshot"}},
	} {
		first, text := test.run.explain(test.failure)
		if first.Rule.ID != test.rule {
			t.Errorf("%s: got %q, want %s: %s", name, first.Rule.ID, test.rule, text)
		}
		for _, want := range test.want {
			if !strings.Contains(text, want) {
				t.Errorf("%s: no %q in: %s", name, want, text)
			}
		}
	}
}

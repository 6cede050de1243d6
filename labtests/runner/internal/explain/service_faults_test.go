package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/service"
)

// handle records a request whose handler calls Start with a command, and does not reply.
func (r *kvRun) handle(m service.Member, method, args string, index uint64, command string) *kvRun {
	r.calls++
	for _, kind := range []trace.Kind{trace.Send, trace.Handle} {
		r.add(trace.Event{Kind: kind, Server: trace.None, Peer: m.Server, Group: m.Group, Message: &trace.Message{ID: r.calls, Method: method, Text: args}})
	}
	return r.then(m, trace.Event{Kind: trace.Propose, Flag: true, Term: 1, Index: index, Text: "{" + command + "}"})
}

// call records an RPC that gets a reply, n times.
func (r *kvRun) call(m service.Member, n int, method, args, reply string) *kvRun {
	for range n {
		r.rpc(m, method, args, reply, func() {})
	}
	return r
}

// kvEnding is how a run fails. Its events are step apart, and the failure follows the last one by after.
type kvEnding struct {
	failure, output string
	step, after     time.Duration
}

func (r *kvRun) findings(end kvEnding) []Finding {
	events := slices.Clone(r.events)
	for i := range events {
		events[i].At = time.Duration(i) * max(end.step, time.Millisecond)
	}
	at := events[len(events)-1].At + end.after
	events = append(events, trace.Event{At: at, Kind: trace.Failure, Server: trace.None, Peer: trace.None, Text: end.failure})
	return WithOutput(&trace.Trace{Events: events}, end.output)
}

func TestServiceFaultsAreNamed(t *testing.T) {
	const (
		x        = "x 0 0 y"
		write    = "Key:k Value:" + x + " Op:Append ClientId:7 Seq:1"
		transfer = "Shard:4 ConfigNum:%d"
		dump     = "goroutine 9 [chan receive (durable), synctest bubble 1]:\nruntime.gopark(0x1)\n\t/go/src/runtime/proc.go:4 +0x1\n" +
			"6.5840/kvraft.(*KVServer).PutAppend(0x1)\n\t/lab/src/kvraft/server.go:63 +0x1\n6.5840/labrpc.(*Service).dispatch(0x1)\n\t/lab/src/labrpc/labrpc.go:4 +0x1\n"
	)
	one := func() *kvRun { return newKVRun() }
	started := func() *kvRun { return one().then(a0, trace.Event{Kind: trace.Propose, Flag: true, Term: 1, Index: 1}) }
	written := func() *kvRun { return started().append(a0, 1, x, 1, "OK") }
	waits := func(r *kvRun, index uint64) *kvRun { return r.handle(a0, "KVServer.PutAppend", write, index, write) }
	query := func(command string) *kvRun {
		return one().handle(a0, "ShardCtrler.Query", "Num:-1 ClientId:7 Seq:1", 1, command)
	}
	// Group 100 is asked for a shard. A second transfer is rejected too, because it waits for the first.
	rejects := func(status string) *kvRun {
		r := newKVRun("100", "101")
		for range 7 {
			r.call(b0, 1, "Pull", fmt.Sprintf(transfer, 3), "Err:"+status).call(a0, 1, "Pull", fmt.Sprintf(transfer, 2), "Err:"+status)
		}
		return r
	}
	// The shard goes from group 100 to 101 and on to 102.
	c0 := service.Member{Group: 2, Server: 0}
	moves := func(first service.Member, early string, second service.Member, late string) *kvRun {
		return newKVRun("100", "101", "102").append(a0, 1, x, 1, "OK").apply(first, 1, early).apply(second, 1, late).get(c0, 2, "")
	}
	const y = "x 0 1 y"
	retried := func(r *kvRun, index uint64, value string) *kvRun {
		return r.append(a0, index, value, int(index), "ErrTimeout").append(a0, index+1, value, int(index), "OK")
	}
	// The key k is in shard 7.
	assigned := func(r *kvRun, owner string) *kvRun {
		return r.call(a0, 1, "Query", "Num:-1", "Err:OK Config.Num:2 Config.Shards:["+strings.Repeat(owner+" ", 9)+owner+"]")
	}
	shards := func() *kvRun { return newKVRun("ctrler", "100", "101") }
	refuses := func(r *kvRun) *kvRun { return r.call(b0, 12, "Get", "Key:k", "Err:ErrWrongGroup") }
	down := func(r *kvRun) *kvRun {
		for id := range 3 {
			r.then(service.Member{Group: 2, Server: id}, trace.Event{Kind: trace.Kill})
		}
		return r
	}
	writes := func(owner string) *kvRun { return assigned(shards(), owner).append(b0, 1, x, 1, "OK") }
	configured := func() *kvRun { return assigned(shards(), "100").apply(b0, 1, "Config:{Num:1}") }
	const arrived = "Op:Install Shard:7 ConfigNum:2 Data:map[j:a]"
	installs := func(first, second string) *kvRun {
		return newKVRun("100", "101").apply(b0, 1, first).append(b0, 2, x, 1, "OK").apply(b0, 3, second).get(b0, 4, "")
	}
	const full, empty = "Op:Install Shard:4 ConfigNum:2 Data:map[k:" + x + "]", "Op:Install Shard:4 ConfigNum:3"
	var (
		hangs     = kvEnding{failure: "the test has not ended after 2m", output: dump, after: time.Minute}
		stalls    = kvEnding{failure: hangs.failure, step: 200 * time.Millisecond}
		other     = kvEnding{failure: "wanted 1 groups, got 0"}
		unwanted  = kvEnding{failure: "maxraftstate is -1, but snapshot is non-empty!"}
		undecoded = kvEnding{failure: "decode error"}
		nothing   = kvEnding{failure: wrongValue(x, "")}
		pastEnd   = func(place string) kvEnding {
			const text = "runtime error: index out of range [3] with length 3"
			return kvEnding{failure: "panic: " + text, output: stack(text, "kvraft.(*Clerk).Get", place)}
		}
		snapshot = trace.Event{Kind: trace.Enter, Text: "Snapshot", Index: 1}
	)
	type run struct {
		*kvRun
		end kvEnding
	}
	for _, test := range []struct {
		rule, want string
		breaks     run
		near       []run
	}{
		{"wrong-operation", "called Start with the operation", run{query("Type:OpJoin ClientId:7 Seq:1"), other}, []run{
			{query("Type:OpQuery ClientId:7 Seq:1"), other},
			{query("Type:Get ClientId:7 Seq:1"), other},
			{query("Type:OpJoin ClientId:8 Seq:1"), other},
		}},
		{"handler-stuck", "The handler waits at kvraft/server.go:63 (chan receive)", run{waits(one(), 1).apply(a0, 1, write), hangs}, []run{
			{waits(one(), 1), hangs},
			{waits(one(), 1).apply(a0, 1, write), kvEnding{failure: hangs.failure, output: dump, after: time.Second}},
			{waits(one(), 1).apply(a0, 1, write).restart(a0), hangs},
			{waits(one(), 1).apply(a0, 1, write).append(a1, 0, x, 1, "OK"), hangs}, // the clerk tried another server
		}},
		{"handler-stuck", "already applied at index 1", run{waits(written(), 2).apply(a0, 2, write), hangs}, []run{
			{waits(started().append(a0, 1, x, 0, "OK"), 2).apply(a0, 2, write), hangs},
		}},
		{"handler-stuck", "Another command took that index", run{waits(one(), 1).apply(a0, 1, "ClientId:8 Seq:1"), hangs}, []run{
			{waits(one(), 1).apply(a0, 1, write), hangs},
		}},
		{"request-rejected", "ConfigNum:2 was rejected 7 times", run{rejects("ErrWrongConfig"), stalls}, []run{
			{rejects("ErrWrongLeader"), stalls},
			{rejects("ErrWrongConfig"), kvEnding{failure: hangs.failure}}, // only briefly
			{rejects("ErrWrongConfig").call(a0, 1, "Pull", fmt.Sprintf(transfer, 2), "Err:OK"), stalls},
			{rejects("ErrWrongConfig").append(a0, 1, x, 1, "OK"), stalls},
		}},
		{"put-not-replacing", "still starts with", run{written().put(a0, 2, y, 2).get(a0, 3, x+y), kvEnding{failure: wrongValue(y, x+y)}}, []run{
			{written().put(a0, 2, y, 2).get(a0, 3, x), kvEnding{failure: wrongValue(y, x)}},
			{written().put(a0, 2, y, 2).get(a0, 3, y), kvEnding{failure: notLinearizable}},
		}},
		{"put-not-replacing", "still starts with", run{written().put(a0, 2, "", 2).get(a0, 3, x), kvEnding{failure: wrongValue("", x)}}, []run{
			{written().put(a0, 2, "", 2).get(a1, 0, x), kvEnding{failure: wrongValue("", x)}}, // a stale read
			{written().put(a0, 2, "", 2).append(a0, 3, x, 3, "OK").get(a0, 4, x), kvEnding{failure: notLinearizable}},
		}},
		{"applied-twice", "first write to its key", run{retried(retried(one(), 1, x), 3, y).get(a0, 5, x+x+y), kvEnding{failure: notLinearizable}}, []run{
			{retried(retried(one(), 1, x), 3, y).get(a0, 5, x+x+y+y), kvEnding{failure: notLinearizable}},
			{retried(retried(one(), 1, x), 3, y).get(a0, 5, x+y+y), kvEnding{failure: notLinearizable}},
		}},
		{"shard-unserved", "no entry with a configuration", run{refuses(writes("100")), stalls}, []run{
			{refuses(writes("101")), stalls},
			{refuses(assigned(shards(), "100")), stalls}, // its applyCh may not be recorded
			{refuses(configured()), stalls},
			{refuses(writes("100")).get(b0, 1, ""), stalls},
			{refuses(writes("100")), kvEnding{failure: hangs.failure}}, // only briefly
		}},
		{"shard-unserved", "servers of group 101 were down", run{refuses(down(configured().append(b0, 2, x, 1, "OK"))), stalls}, []run{
			{refuses(configured().append(b0, 2, x, 1, "OK")), stalls},
			{refuses(down(configured().append(c0, 1, x, 1, "OK"))), stalls}, // the shard has to come from there
		}},
		{"snapshot-unwanted", "called Snapshot(1)", run{written().then(a0, snapshot), unwanted}, []run{
			{written(), unwanted}, {written().then(a0, snapshot), other},
		}},
		{"service-index", "(*Clerk).Get used index 3 with length 3, at kvraft/client.go:9. That is one past", run{written(), pastEnd("kvraft/client.go:9")}, []run{
			{written(), pastEnd("raft/raft.go:9")}, {written(), pastEnd("kvraft/config.go:9")},
		}},
		{"decode-failed", "had encoded itself", run{written().apply(a0, 2, "(77 bytes)"), undecoded}, []run{
			{written(), undecoded},
			{written().apply(a0, 2, "(77 bytes)").restart(a0), undecoded},
			{written().apply(a0, 2, "(77 bytes)"), other},
		}},
		{"get-abandoned", "and got no successful reply. The last reply was", run{written().call(a1, 3, "Get", "Key:k", "Err:ErrWrongLeader"), nothing}, []run{
			{written().call(a1, 3, "Get", "Key:k", "Err:ErrWrongLeader").get(a0, 2, ""), nothing},
			{written().call(a1, 3, "Get", "Key:k", "Err:ErrNoKey"), nothing},
			{written().call(a1, 3, "Get", "Key:k", "Err:ErrWrongLeader"), kvEnding{failure: wrongValue(x, x+x)}},
		}},
		{"write-lost", "a second time, without the write", run{installs(arrived, arrived), nothing}, []run{
			{installs(arrived, replace(arrived, "Num:2", "Num:3")), nothing},
			{installs(arrived, replace(arrived, "j:a", "k:"+x)), nothing},
			{installs(replace(arrived, "Shard:7", "Shard:4"), replace(arrived, "Shard:7", "Shard:4")), nothing},
			{installs("Op:Pull Shard:7 ConfigNum:2", "Op:Pull Shard:7 ConfigNum:2"), nothing},
		}},
		{"write-lost", "for configuration 2, with the write, only later", run{moves(c0, empty, b0, full), nothing}, []run{
			{moves(b0, full, c0, empty), nothing},
			{moves(c0, replace(empty, "Shard:4", "Shard:5"), b0, full), nothing},
		}},
	} {
		t.Run(test.rule+"/"+test.want, func(t *testing.T) {
			found := test.breaks.findings(test.breaks.end)
			if len(found) == 0 || found[0].Rule.ID != test.rule || !strings.Contains(found[0].Because, test.want) {
				t.Errorf("got %+v", found)
			}
			for i, near := range test.near {
				for _, f := range near.findings(near.end) {
					if strings.Contains(f.Because, test.want) {
						t.Errorf("near miss %d: %s: %s", i, f.Rule.ID, f.Because)
					}
				}
			}
		})
	}
}

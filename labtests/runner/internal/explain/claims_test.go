package explain

import (
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/trace"
)

// wantPassages checks passages of a report. One that starts with "!" must be absent.
func wantPassages(t *testing.T, name, text string, passages ...string) {
	t.Helper()
	text = strings.Join(strings.Fields(text), " ")
	for _, want := range passages {
		if passage, absent := strings.CutPrefix(want, "!"); strings.Contains(text, passage) == absent {
			t.Errorf("%s: want %q in: %s", name, want, text)
		}
	}
}

func short(recorded *trace.Trace, room int) string {
	return strings.Join(Brief(recorded, Of(recorded), View{}, room), "\n")
}

func TestClaimsStayWithinTheRecord(t *testing.T) {
	const (
		idle     = "\n2000 0>1 append t1 i1/1 c1 : yes t1" + failed
		panics   = "\n- failure panic: runtime error: index out of range [-1] at raft/raft.go:64"
		restarts = seen + "20 0>1 append t1 e5/1 : yes t1\n21 0>1 append t1 i5/1 e1/1 : yes t1\n22 1 kill\n23 1 make\n23 1 set log 2\n"
		outvoted = "\n400 2>1 ask t2 i2/1 : yes t2"
	)
	compacted := replace(restarts, "21 0>1", "20 1 enter Snapshot i4 l1\n20 1 set base 4\n20 1 set log 2\n20 1 leave Snapshot l1\n21 0>1")
	for name, test := range map[string][]string{
		"commitIndex starts at 1":             {replace(exclusive, "10 0>1", "0 0 set commit 1\n10 0>1") + idle, "(commit-stalled)", "!did not tell"},
		"commitIndex starts at 1, and moves":  {exclusive + "22 0 set commit 2" + idle, "(commit-unannounced)"},
		"lastApplied starts at 1":             {exclusive + "22 1 set commit 2\n22 1 set applied 1\n22 0 receive i1\n22 0>1 append t1 i1/1 c2 : yes t1\n1400 1 state t1" + failed, "(apply-stalled)", "!moved without a delivery"},
		"a restart loses the snapshot":        {compacted + "23 1 set base 0" + outvoted, "had acknowledged index 6", "only base = 0", "!voter's log"},
		"the snapshot is not recorded":        {replace(compacted, "20 1 set base 4\n", "") + outvoted, "had restarted at 0.0230 s", "!lost", "!voter's log"},
		"a restart keeps the snapshot":        {compacted + "23 1 set base 4" + outvoted, "had acknowledged index 6", "!had only"},
		"a variable falls before a panic":     {seen + "20 1 set applied 9\n29 1 enter Snapshot i8 l1\n29 1 set applied 8\n29 1 leave Snapshot l1\n30 0>1 #9 append t1 i2/1\n30 0>1 #9 handle" + panics, "applied fell", "prevLogIndex 2 is below the snapshot's index 8"},
		"nextIndex falls before a panic":      {seen + "15 0 set next 1 p1\n20 0>1 append t1 : no t1\n21 0 set next 0 p1" + panics, "sets next[1] from 1 to 0, at raft.go:21"},
		"a panic long after the last action":  {seen + "20 0>1 append t1 : no t1\n900 2 state t1" + panics, "(panic), at 0.9000 s", "Before the end, at 0.0200 s"},
		"a panic long after the first start":  {"servers 3\n900 2 state t0\n- failure panic: no luck", "(process-ends), at 0.9000 s", "!was started"},
		"each server is a candidate one time": {"servers 3\n10 0>1 ask t1 : no t1\n10 1>2 ask t1 : no t1\n10 2>0 ask t1 : no t1\n5000 0 state t1" + failsWith("expected one leader, got none"), "server 2 asked for votes once"},
		"a higher term is ignored":            {seen + "1500 1>2 ask t5 : no t1\n1700 2>1 ask t2 : no t5" + failed, "It then asked for votes in term 2."},
	} {
		wantPassages(t, name, short(parse(t, test[0]), 30), test[1:]...)
	}
}

func TestPanicHasTheTimeOfItsLine(t *testing.T) {
	recorded := parse(t, seen+"20 0>1 append t1 : no t1\n- failure panic: no luck")
	recorded.Lines = []trace.Line{{At: 700 * time.Millisecond, Before: len(recorded.Events) - 1, Kind: trace.LineEnd, Peer: trace.None, Stack: "raft.go:7 step"}}
	wantPassages(t, "headline", short(recorded, 30), "(process-ends), at 0.7000 s")
	wantPassages(t, "failure", Failure(recorded), "failed at 0.7000 s")
}

func TestReadBeforeTheReplayIsStale(t *testing.T) {
	const wrong = "history is not linearizable"
	written := func() *kvRun { return newKVRun().write("Append", "x 0 0 y", ok(a0, 1)) }
	wantPassages(t, "no snapshot", written().restart(a0).get("", ok(a0, 0)).explain(wrong), "(stale-read)", "applied only up to index 0")
	compacted := written().then(a0, trace.Event{Kind: trace.Enter, Text: "Snapshot", Index: 1}).then(a0, trace.Event{Kind: trace.Leave, Text: "Snapshot"})
	wantPassages(t, "snapshot", compacted.restart(a0).get("", ok(a0, 0)).explain(wrong), "!applied only")
}

func TestShortReportListsTheOperationsThatItAnnounces(t *testing.T) {
	run := newKVRun().write("Append", "x 0 0 y", ok(a0, 1)).get("", ok(a1, 0))
	run.explain("history is not linearizable")
	recorded := &trace.Trace{Events: run.events}
	found := Of(recorded)
	found[0].Brief = []string{"a line", "another line finds `x`", "a third line"}
	wantPassages(t, "little room", strings.Join(Brief(recorded, found, View{}, 9), "\n"), "operations below", `Append("k", "x 0 0 y"), from`, `Get("k"), from`, "a third line", "!another line")
}

package explain

import (
	"math"
	"testing"

	"pontoon.dev/go-shim/trace"
)

func TestMessagesAreReportedAsMessages(t *testing.T) {
	const (
		acked     = seen + "20 0>1 append t1 e5/1 : yes t1\n"
		restarted = "30 1 kill\n31 1 make\n"
		asksShort = "400 1>2 ask t2 i2/1 L2 : no t2"
	)
	for name, test := range map[string][]string{
		"a candidate grants a vote": {"servers 3\n10 1>2 ask t1\n11 0>1 ask t1 : yes t1",
			"Server 1 asked for votes in term 1", "granted server 0 its vote", "!voted ", "Rule (§5.2): ", "labrun guide votes"},
		"a request names a shorter log": {acked + restarted + asksShort, "(durable-log)", "lastLogIndex 2", "!lost"},
		"the shorter log was recorded": {acked + "20 1 set log 6\n" + restarted + "31 1 set log 3\n" + asksShort,
			"entries were lost in a restart", "log = 3 instead of 6"},
		"a reply has a lower term": {seen + "100 1>2 ask t5\n200 0>1 append t1 : no t3",
			"sent a RequestVote with term 5", "later replied with term 3", "!was in term", "!went down"},
		"the entry comes from another server's snapshot": {
			acked + "21 0 enter Snapshot i2 l1\n22 0>1 install t1 i2/1 : yes t1\n" + restarted + asksShort,
			"in server 0's InstallSnapshot (0.0220 s). Snapshot(2) had been called on server 0"},
		"rejections use up the wall-clock timeout": {
			newLeader + repeated(7, "T 1>0 append t2 i1/2 : no t2") + failsWith("it did not end within 15s of wall time"),
			"(refused-again)"},
		"an observation breaks no rule": {needsAll + failed, "Observation:", "!Rule", "labrun guide other-findings"},
	} {
		wantPassages(t, name, short(parse(t, test[0]), 13), append(test[1:], "!?")...)
	}
}

func TestNegativeFieldIsQuotedWithItsSnapshot(t *testing.T) {
	recorded := parse(t, seen+`
		20 0>1 append t1 e5/1 : yes t1
		20 1 set log 6
		25 1 enter Snapshot i5 l1
		25 1 set base 5 Snapshot
		25 1 set log 1 Snapshot
		25 1 leave Snapshot l1
		30 1 kill
		31 1 make
		31 1 set base 5
		400 1>2 ask t2 i5/1 L2`)
	recorded.Events[len(recorded.Events)-1].Message.LogTerm = math.MaxUint64
	wantPassages(t, "with lines", short(recorded, 13), "lastLogTerm -1", "had set base = 5 at raft.go:25", "!lost")
	recorded.Lines = nil
	wantPassages(t, "without lines", short(recorded, 13), "lastLogTerm -1", "Snapshot(5) had been called", "!lost")
}

func TestPanicLeadsWithItsOperands(t *testing.T) {
	recorded := parse(t, seen+`
		20 2>1 append t2 : yes t2
		21 2 set log 4
		22 2 set commit 1
		23 2 set next 9 p1
		- failure panic: runtime error: index out of range [8] with length 4`)
	for _, room := range []int{9, 13} {
		wantPassages(t, "panic", short(recorded, room), "Cause: An index was out of range",
			"next[1] = 9 (set at raft.go:23 step), log = 4", "!commit =", "Also found, at 0.0200 s: ", "(vote-majority)")
	}
}

func TestDelayIsStatedWithoutItsLine(t *testing.T) {
	recorded := parse(t, silentLeader+"368 1>2 ask t2 : yes t2"+failed)
	recorded.Prints = []trace.Print{{Text: "labrun delays a goroutine for up to 400ms at raft.go:77\n"}}
	wantPassages(t, "delay", short(recorded, 9), "(no-heartbeats)", "labrun delayed a goroutine", "!raft.go:77")
}

func TestReplicasDoNotDifferBeforeTheirRestart(t *testing.T) {
	recorded := parse(t, seen+`
		20 0 propose ok t1 i1 ={Key:k}
		21 0>1 append t1 e1/1 : yes t1
		400 0 receive i1
		480 1 receive i1
		1400 1 kill
		1490 1 make`+failsWith("wrong state"))
	recorded.Lines = []trace.Line{{Kind: trace.LineDiffer, Server: 1, Value: 1, Name: "data", Text: "nothing\nx"}}
	wantPassages(t, "time", short(recorded, 13), "(replicas-differ), at 1.4900 s")
}

package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/explain/decode"
)

// printedRun is a script and the output of its test.
type printedRun struct{ script, output string }

// stack is the output of a panic. Frames alternate between a function and its place.
func stack(panicText string, frames ...string) string {
	text := "panic: " + panicText + "\n\ngoroutine 7 [running, synctest bubble 1]:\npanic({0x1, 0x2})\n\t/go/src/runtime/panic.go:860 +0x13a\n"
	for pair := range slices.Chunk(frames, 2) {
		text += fmt.Sprintf("6.5840/%s(0xc000)\n\t/lab/src/%s +0x26\n", pair[0], pair[1])
	}
	return text
}

// repeated repeats lines n times, with T replaced by a time.
func repeated(n int, lines string) string {
	var b strings.Builder
	for i := range n {
		b.WriteString("\n" + strings.ReplaceAll(lines, "T", fmt.Sprint(1000+100*i)))
	}
	return b.String()
}

const (
	outOfRangeFailure = "\n- failure panic: runtime error: index out of range at raft/raft.go:64"

	oneApplied = seen + `
		20 0 propose ok t1 i1
		21 0>1 append t1 e1/1 : yes t1
		22 0>1 append t1 i1/1 c1 : yes t1
		22 1 receive i1
		30 0 kill
	`
	// Server 1 has index 5, and the leader compacts up to index 9.
	behindSnapshot = seen + `
		20 0>1 append t1 e5/1 : yes t1
		20 0>2 append t1 e9/1 : yes t1
		21 0 enter Snapshot i9 l1
		21 0 leave Snapshot l1
	`
	// Index 1 is committed, and the leader has one more entry.
	compacted = seen + `
		20 0 propose ok t1 i1
		20 0>2 append t1 e1/1 : yes t1
		21 0 receive i1 d1
		21 0 enter Snapshot i1 l1
		21 0 leave Snapshot l1
		22 0 propose ok t1 i2
	`
	ownSnapshot = "23 0>1 append t1 e1/1 c1 : yes t1\n23 1 receive i1\n23 1 enter Snapshot i1 l1\n23 1 leave Snapshot l1\n"
	restarts    = "24 1 kill\n25 1 make\n"
	rejectsEnd  = "T 0>1 append t1 i1/1 e1/1 : no t1"
	resends     = "T 0>1 install t1 i1/1 : yes t1"
)

var (
	inSender  = stack("runtime error: index out of range [-4]", "raft.(*Raft).replicate", "raft/raft.go:64")
	inApplier = stack("runtime error: index out of range [3] with length 3", "raft.(*Raft).applier", "raft/raft.go:64")
)

// raftCause has a run whose headline is the rule, with a passage of its text, and similar runs without that passage.
type raftCause struct {
	rule, want string
	breaks     printedRun
	near       []printedRun
}

var raftCauses = []raftCause{
	{"last-log-wrong", "asked for votes with lastLogIndex 1 and lastLogTerm 0", printedRun{script: oneApplied + "400 1>2 ask t2 i1/0 : no t2" + failed}, []printedRun{
		{script: oneApplied + "400 1>2 ask t2 i1/1 : no t2" + failed},
		{script: oneApplied + "400 1>2 ask t2 i1/0 : no t3" + failed},                            // rejected for its term
		{script: oneApplied + "400 1>2 ask t1 i0/0 : no t1" + failed},                            // built before the entry arrived
		{script: oneApplied + "31 0>1 append t1 : yes t1\n400 1>2 ask t2 i0/0 : no t2" + failed}, // the log may be truncated
	}},
	{"panic", "acknowledgement from server 1 was for index 5", printedRun{behindSnapshot + outOfRangeFailure, inSender}, []printedRun{
		{behindSnapshot + outOfRangeFailure, inApplier},
		{behindSnapshot + outOfRangeFailure, inSender + "6.5840/labrpc.(*Service).dispatch(0x1)\n\t/lab/src/labrpc/labrpc.go:496 +0x1\n"},
	}},
	{"panic", "Snapshot(1) had been called on it at 0.0230 s", printedRun{compacted + ownSnapshot + restarts + outOfRangeFailure, inSender}, []printedRun{
		{compacted + restarts + outOfRangeFailure, inSender},
	}},
	{"left-behind", "7 sent the snapshot up to index 1", printedRun{script: compacted + "23 0>2 append t1 i1/1 c1 : yes t1" + repeated(7, resends) + "\n2000 0 state t1" + failed}, scripts(
		replace(compacted, "22 0 propose ok t1 i2", "")+repeated(7, resends)+"\n2000 0 state t1"+failed, // as a heartbeat
		compacted+repeated(7, resends)+"\n2000 0>1 append t1 i1/1 e1/1 : yes t1"+failed,
	)},
	{"refused-again", "took or was sent a snapshot up to index 1", printedRun{script: compacted + repeated(7, resends+"\n"+rejectsEnd) + failed}, scripts(
		compacted+ownSnapshot+repeated(7, rejectsEnd)+"\n2000 0>1 append t1 i1/1 e1/1 : yes t1"+failed, compacted+repeated(7, rejectsEnd)+failed,
	)},
	{"refused-again", "Snapshot(1) had been called on server 0", printedRun{script: compacted + ownSnapshot + restarts + repeated(7, rejectsEnd) + failed}, scripts(
		replace(compacted, "Snapshot i1", "Snapshot i2") + repeated(7, rejectsEnd) + failed,
	)},
	{"refused-again", "prevLogIndex 0 and prevLogTerm 0", printedRun{script: newLeader + repeated(7, "T 1>0 append t2 e1/2 : no t2") + failed}, scripts(
		newLeader + repeated(7, "T 1>0 append t2 i1/2 : no t2") + failed,
	)},
	{"apply-stalled", "accepted a request with leaderCommit 2",
		printedRun{script: compacted + ownSnapshot + restarts + "30 0>1 append t1 i1/1 e1/1 : yes t1\n31 0 receive i2\n31 0>1 append t1 i2/1 c2 : yes t1\n1400 1 state t1" + failed},
		[]printedRun{{script: compacted + ownSnapshot + restarts + "30 0>1 append t1 i1/1 c1 : yes t1\n1400 1 state t1" + failed}}},
}

func TestRaftCausesAreNamed(t *testing.T) {
	for _, ex := range slices.Concat(raftCauses, refinedCauses) {
		t.Run(ex.rule+"/"+ex.want, func(t *testing.T) {
			found := WithOutput(parse(t, ex.breaks.script), ex.breaks.output)
			if len(found) == 0 || found[0].Rule.ID != ex.rule || !strings.Contains(found[0].Rule.Title+found[0].Because, ex.want) {
				t.Errorf("got %q", Brief(parse(t, ex.breaks.script), found, View{}, 13))
			}
			for i, near := range ex.near {
				for _, f := range WithOutput(parse(t, near.script), near.output) {
					if strings.Contains(f.Rule.Title+f.Because, ex.want) || f.Rule.ID == ex.rule && slices.Contains(decisive, ex.rule) {
						t.Errorf("near miss %d: %s: %s", i, f.Rule.ID, f.Because)
					}
				}
			}
		})
	}
}

// decisive are the rules that their near misses must not produce in any wording.
var decisive = []string{"command-changed", "last-log-wrong", "apply-stalled"}

func TestOutputIsParsed(t *testing.T) {
	printed := "my log mentions panic: no\n" + stack("boom [recovered]", "kvraft.(*Clerk).Get", "kvraft/client.go:9", "kvraft.TestBasic.func1", "kvraft/test_test.go:5") +
		"created by 6.5840/kvraft.spawn in goroutine 1\n\t/lab/src/kvraft/test_test.go:3 +0x1\n"
	seeded := "  0.420000 " + strings.ReplaceAll(printed, "\n", "\n  0.420000 ")
	want := []decode.Frame{{Function: "(*Clerk).Get", Place: "kvraft/client.go:9"}, {Function: "TestBasic.func1", Place: "kvraft/test_test.go:5"}}
	logged := strings.Replace(printed, "6.5840/", "log.Panicf({0x1, 0x2})\n\t/go/src/log/log.go:460 +0x65\n6.5840/", 1)
	for _, text := range []string{printed, seeded, logged} {
		o := decode.ParseOutput(text)
		if g, found := o.Panicking(); !found || o.PanicText != "panic: boom [recovered]" || g.State != "running" || !slices.Equal(g.Frames, want) {
			t.Errorf("got %+v from\n%s", o, text)
		}
	}
}

package explain

import (
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/source"
)

func TestCountingFromZeroIsStatedOnlyIfShown(t *testing.T) {
	const twoEntries = `servers 3
		10 0>1 ask t1 i-1/-1 : yes t1
		20 0 propose ok t1 i1
		20 0 propose ok t1 i2
		21 0>1 append t1 e2/1 : yes t1
		30 2>1 ask t2 LAST : yes t2
		40 0>1 ask t2 LAST : yes t2`
	for last, want := range map[string][]string{
		"i-1/-1": {"!from 0"},
		"i1/1":   {"!This Raft counts", "labrun assumes"},
		"i0/1":   {"This Raft counts lastLogIndex from 0", "!assumes"},
	} {
		wantPassages(t, last, written(t, strings.ReplaceAll(twoEntries, "LAST", last)), want...)
	}
}

func TestNoticeDoesNotDenyFieldsThatWereRead(t *testing.T) {
	recorded := parse(t, "servers 3\n10 0>1 #1 ask t1\n10 0>1 #1 handle\n10 0>1 #1 no t4294967297")
	recorded.Events[len(recorded.Events)-1].Message.SetMissing([]trace.Field{trace.FieldVoteGranted})
	wantPassages(t, "packed", Unread(recorded)["The reply to Raft.ask"], "field for VoteGranted", "!no other fields")
}

const lostVoteOfTerm1 = `servers 3
	1 0 set term 1
	1 0 set vote 0
	2 0 kill
	3 0 make
	3 0 set term 1
	3 0 set vote -1
	4 0 state t1
	5 0 set term 2
	5 0 set vote 1
	6 1>0 ask t2 : yes t2
	`

func TestSecondVoteHasItsOverwriteAndNoEarlierRestart(t *testing.T) {
	text := written(t, lostVoteOfTerm1+`
		10 0 set term 3
		11 1>0 ask t3 : yes t3
		12 0 set vote 0
		12 0>1 ask t3 L2 : no t3`)
	wantPassages(t, "one-vote", text, "vote changed from 1 to 0 at raft.go:12", "!its restart", "!had restarted")
}

func TestLostVoteOfAnEarlierTermIsLeftOut(t *testing.T) {
	text := written(t, lostVoteOfTerm1+"20 1 receive i1 d1 =x\n40 0 receive i1 d2 =y")
	wantPassages(t, "divergence", text, "(state-machine-safety)", "!instead of 0")
}

func TestTruncationIsTheCauseOnlyAtTheIndexThatDiffers(t *testing.T) {
	const script = threeEntries + `
		21 0>1 #1 append t1 e2/1
		21 0>1 #1 handle
		21 1 set log 3 #1
		21 0>1 #1 yes t1
		22 0>1 #2 append t1 e1/1
		22 0>1 #2 handle
		22 1 set log 2 #2
		22 0>1 #2 yes t1
		30 0>1 append t1 i1/1 e2/1 : yes t1
		40 0 receive i1 d1
		40 0 receive i2 d2
		40 0 receive i3 d3
		41 1 receive i1 d1
		41 1 receive i2 d2
		41 1 receive i3 d3`
	const cause = "Cause: A stale AppendEntries"
	for index, want := range map[string]string{"1": "!" + cause, "2": cause, "3": "!" + cause} {
		delivery := "1 receive i" + index + " d"
		text := written(t, replace(script, delivery, delivery+"9")+failsWith("apply error: commit index="+index))
		wantPassages(t, "index "+index, text, want, "(keep-matching)")
	}
}

// stepRows returns the lines of a step from 20 to 30 ms.
func stepRows(recorded *trace.Trace) string {
	step := source.Step{From: 20 * time.Millisecond, To: 30 * time.Millisecond, Waited: true}
	section, _ := source.OfStep(recorded, len(recorded.Events), step)
	return strings.Join(section.Lines, "\n")
}

func TestStepHasItsDeepestTruncationAndItsOwnConditions(t *testing.T) {
	recorded := parse(t, "servers 3\n10 1 set log 5\n20 1 set log 3 #1\n20 1 set log 2 #2")
	guard := trace.Line{Kind: trace.LineGuard, Before: len(recorded.Events), Server: 1, Peer: trace.None, Text: "true"}
	ofReply, atFailure := guard, guard
	ofReply.At, ofReply.Call, ofReply.Name, ofReply.Stack = 20*time.Millisecond, 2, "matches", "raft.go:7 step"
	atFailure.At, atFailure.Name, atFailure.Stack = time.Second, "ok", "raft.go:90 send"
	recorded.Lines = append(recorded.Lines, ofReply, atFailure)
	wantPassages(t, "step", stepRows(recorded), "from 5 to 3", "!`ok`",
		"`matches` true, at raft.go:7 step 0.0200 s: server 1 sets log from 3 to 2")
}

func TestNestedVoteHasNoOldValue(t *testing.T) {
	recorded := parse(t, replace(votesTwice, "STATE", "10 2 set term 1\n10 2 set vote 0\n20 2 set vote 1"))
	recorded.Lines[1].Name, recorded.Lines[2].Name = "vote.For", "vote.For"
	wantPassages(t, "step", stepRows(recorded), "sets vote.For = 1")
	wantPassages(t, "finding", short(recorded, 30), "vote.For = 1", "!from 0")
}

func TestRequestsAreCountedByTheirReplies(t *testing.T) {
	text := written(t, seen+`
		20 0>1 append t1 e1/1 : yes t1
		22 0>1 append t1 i1/1 c1 : yes t1
		600 0>2 append t1 i1/1 : no t1
		900 0>2 #1 append t1 i1/1
		1900 0>2 append t1 c1 : yes t1`+failed)
	wantPassages(t, "left-behind", text, "1 were rejected", "1 got no reply", "1 were accepted without entries")
}

func TestStalledApplyAfterARestartSaysNothingAboutEarlierDeliveries(t *testing.T) {
	text := written(t, seen+`
		20 0>1 append t1 e1/1 : yes t1
		21 0 receive i1
		22 0>1 append t1 i1/1 c1 : yes t1
		23 1 receive i1
		30 1 kill
		31 1 make
		40 0>1 append t1 i1/1 c1 : yes t1
		1900 1 state t1`+failed)
	wantPassages(t, "apply-stalled", text, "but has applied nothing since its restart", "!beyond index")
}

func TestOneServerThatDisagreesWithItselfIsNotTwo(t *testing.T) {
	text := written(t, "servers 3\n20 1 receive i1 d1 =x\n30 1 kill\n31 1 make\n40 1 receive i1 d2 =y")
	wantPassages(t, "divergence", text, "A server applied different commands", "!Two servers applied")
}

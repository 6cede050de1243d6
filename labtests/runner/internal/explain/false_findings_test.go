package explain

import (
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/explain/phrase"
)

func written(t *testing.T, script string) string {
	t.Helper()
	var text strings.Builder
	recorded := parse(t, script)
	Write(&text, recorded, Of(recorded))
	return strings.Join(strings.Fields(text.String()), " ")
}

func TestVoteForTheKnownLeaderIsHarmless(t *testing.T) {
	const rivals = `
		servers 3
		10 2>1 ask t1
		10 0>2 #1 ask t1
		11 0>1 ask t1 : yes t1
		12 0 propose ok t1 i1
		13 0>1 append t1 e1/1 : yes t1
	`
	const follows = "14 0>2 append t1 e1/1 : yes t1\n"
	const votes = "15 0>2 #1 handle\n15 0>2 #1 yes t1\n"
	expect(t, parse(t, rivals+follows+votes), "")
	// Without the AppendEntries, the voter cannot know that the election is over.
	expect(t, parse(t, rivals+votes), "one-vote")
	// Only the leader may get the second vote.
	expect(t, parse(t, rivals+follows+"15 1>2 ask t1 i1/1 : yes t1"), "one-vote")
}

func TestTermsThatCountFromZero(t *testing.T) {
	const indexesFrom0 = `
		servers 3
		10 0>1 ask t0 i-1/-1 : yes t0
		12 0>1 append t0 i-1/-1 c-1 : yes t0
		20 0 propose ok t0 i1
		21 0>1 append t0 i-1/-1 e1/0 c-1 : yes t0
		22 0>2 append t0 i0/0 c0 : no t0
		23 0>1 append t0 i0/0 c0 : yes t0
		24 1 receive i1
		30 1>2 ask t1 i0/0 : yes t1
		31 1 propose ok t1 i2
	`
	const indexesFrom1 = `
		servers 3
		10 0>1 ask t0 : yes t0
		20 0 propose ok t0 i1
		21 0>1 append t0 e1/0 : yes t0
		23 0>1 append t0 i1/0 c1 : yes t0
		24 1 receive i1
		30 1>2 ask t1 i1/0 : yes t1
		31 1 propose ok t1 i2
	`
	expect(t, parse(t, indexesFrom0+"32 1>0 append t1 i0/0 e1/1 c0 : yes t1\n33 1>0 append t1 i1/1 c1 : yes t1"), "")
	expect(t, parse(t, indexesFrom1+"32 1>0 append t1 i1/0 e1/1 c1 : yes t1\n33 1>0 append t1 i2/1 c2 : yes t1"), "")
	expect(t, parse(t, indexesFrom0+"32 1>0 append t1 i0/0 e1/1 c0\n33 1>0 append t1 i0/0 e1/1 c1"), "commit-majority")
	if text := written(t, indexesFrom1+"32 2>1 ask t2 : yes t2"); !strings.Contains(text, "(up-to-date-log)") || !strings.Contains(text, "counts terms from 0") {
		t.Error(text)
	}
}

func TestWallClockTimeoutGetsNoCause(t *testing.T) {
	const noLeader = "servers 3\n1 0 link p1 ok\n1 1 link p0 ok\n10 0>1 ask t1 : no t1\n9000 0 state t1\n"
	const twoLeaders = "servers 3\n10 0 state t1 leader\n11 1 state t1 leader\n"
	for _, script := range []string{noLeader, twoLeaders} {
		if text := written(t, script+"- failure expected one leader, got none\n- end fail"); !strings.Contains(text, "What happened: ") {
			t.Errorf("a test's own failure gets no cause: %s", text)
		}
		text := written(t, script+"- failure it did not end within 3m0s of wall time, and reached 9s of virtual time")
		if strings.Contains(text, "What happened: ") || strings.Contains(text, "No explanation") || !strings.Contains(text, "wall-clock timeout") {
			t.Errorf("a timeout gets a cause: %s", text)
		}
		if strings.Contains(text, "election-safety") != (script == twoLeaders) {
			t.Errorf("violations must still be listed: %s", text)
		}
	}
}

func TestDeadlockIsObservedAtAWallClockTimeout(t *testing.T) {
	text := written(t, "servers 3\n20 0 enter Start l7\n9000 1 state t2\n- failure it did not end within 3m0s of wall time")
	if !strings.Contains(text, "Observation: A call into Raft never returned") {
		t.Error(text)
	}
}

func TestFailureWithoutRaftMentionsNoRule(t *testing.T) {
	for _, script := range []string{
		"- start TestA\n- failure panic: open log/raft.log: no such file or directory at raft/util.go:12",
		"servers 3\n- failure panic: open log/raft.log: no such file or directory at raft/util.go:12",
	} {
		if text := written(t, script); strings.Contains(text, "No explanation") || strings.Contains(strings.ToLower(text), "rule") || strings.Contains(text, "Figure") {
			t.Error(text)
		}
	}
}

func TestRaftWithoutElectionsIsExplained(t *testing.T) {
	const silent = "servers 3\n1 0 link p1 ok\n1 1 link p0 ok\n5000 0 state t0\n- failure expected one leader, got none\n- end fail"
	if text := written(t, silent); !strings.Contains(text, "No server ever sent a RequestVote") {
		t.Error(text)
	}
}

func TestPanicOfAServerProcessIsTheCause(t *testing.T) {
	const panicked = "panic: runtime error: index out of range [3] with length 3\n\ngoroutine 9 [running]:\n6.5840/raft1.(*Raft).applier(0x1)\n\t/src/raft1/raft.go:353 +0x1\n"
	const failed = "Fatal: one(7) failed to reach agreement\n\t/src/raft1/raft_test.go:963\n"
	recorded := parse(t, "servers 3\n1 0 link p1 ok\n1 1 link p0 ok\n10 0>1 ask t1 : no t1\n9000 0 state t1\n- failure one(7) failed to reach agreement\n- end fail")
	if found := WithOutput(recorded, panicked+failed); len(found) != 1 || !strings.Contains(found[0].Because, "in (*Raft).applier (raft1/raft.go:353)") {
		t.Errorf("a panic before the failure: %v", found)
	}
	recorded.Events = append(recorded.Events, parse(t, "9500 0>1 ask t2").Events...)
	if found := WithOutput(recorded, panicked+failed); len(found) != 1 || found[0].Rule.ID != "process-ends" {
		t.Errorf("servers that outlive the test: %v", found)
	}
	if found := WithOutput(recorded, failed+panicked); len(found) == 0 || found[0].Rule.ID != "no-leader" {
		t.Errorf("a panic after the failure: %v", found)
	}
}

func TestClientIsNotCalledAServer(t *testing.T) {
	for _, e := range parse(t, "10 -1>0 get : yes").Events {
		if words := phrase.Event(&e, nil); strings.Contains(words, "-1") {
			t.Error(words)
		}
	}
}

package explain

import (
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/hints"
	"pontoon.dev/labrun/internal/explain/model"
)

const (
	// Server 1 has acknowledged index 1, and leaderCommit stays at 0.
	unannounced = seen + "20 0 propose ok t1 i1\n21 0>1 append t1 e1/1 : yes t1\nSTATE\n2000 0>1 append t1 i1/1 : yes t1" + failed
	// Server 1 has applied index 1, and is told that index 2 is committed.
	unapplied = seen + `
		20 0 propose ok t1 i1
		20 0 propose ok t1 i2
		21 0>1 append t1 e2/1 : yes t1
		22 0 receive i1
		22 0 receive i2
		22 0>1 append t1 i2/1 c1 : yes t1
		22 1 set commit 1
		22 1 set applied 1
		22 1 receive i1
		30 0>1 append t1 i2/1 c2 : yes t1
		STATE
		1400 1 state t1` + failed
	// Server 1 accepts two entries, and then an older request with one.
	overtakenRequest = threeEntries + `
		21 0>1 #1 append t1 e1/1
		21 0>1 #2 append t1 e2/1
		21 0>1 #2 handle
		21 1 set log 3 #2
		21 0>1 #2 yes t1
		21 0>1 #2 return
		22 0>1 #1 handle
		STATE
		22 0>1 #1 yes t1
		22 0>1 #1 return
		30 0>1 append t1 i2/1 : no t1` + failed
	votesTwice = "servers 3\n10 0>2 ask t1 : yes t1\nSTATE\n30 1>2 ask t1 : yes t1"
)

var (
	rejectedOften = newLeader + "402 1 set next 2 p0\n402 0 set log 4" + repeated(3, "T 1>0 append t2 i1/2 : no t2") + "\nSTATE" +
		strings.ReplaceAll(repeated(4, "T 1>0 append t2 i1/2 : no t2"), "\n1", "\n2") + failed
	deniedVotes = "servers 3\n10 0>1 ask t1 : yes t1\nSTATE\n2000 2>1 ask t3 : no t3\n2400 2>1 ask t4 : no t4\n2800 2>1 ask t5 : no t5" + failed
	healthy     = seen + "STATE\n40 0>1 append t1 : yes t1" + failsWith("wrong state")
	wonInVain   = "servers 3\n0 0 set term 1\n0 0 set role 1\n10 0>1 ask t1 : yes t1\nSTATE\n900 1 state t1" + failed
)

// stateCases are runs whose messages are the same, and whose recorded state decides the headline or its facts.
var stateCases = []struct{ script, state, rule, want, absent string }{
	{unannounced, "21 0 set commit 1", "commit-unannounced", "commit = 1 (set at raft.go:21 step)", "did not commit"},
	{unannounced, "21 0 receive i1", "commit-unannounced", "Its last one had leaderCommit 0", "did not commit"},
	{unannounced, "0 0 set commit 0\n21 0 set match 0 p1", "commit-stalled", "match[1] = 0 (set at raft.go:21", "fell"},
	{unannounced, "0 0 set commit 0\n21 0 set match 1 p1", "commit-stalled", "match[1] = 1 (set at raft.go:21", "fell"},
	{unannounced, "0 0 set commit 0\n21 0 set match 1 p1\n25 0 set match 0 p1", "commit-stalled", "match[1] fell from 1 to 0 at raft.go:25", ""},
	{unapplied, "", "apply-stalled", "commitIndex did not follow leaderCommit", "without a delivery"},
	{unapplied, "30 1 set commit 0", "apply-stalled", "commit fell from 1 to 0 at raft.go:30 step (0.0300 s), without a restart", "without a delivery"},
	{unapplied, "25 1 set base 1\n30 1 set commit 0", "apply-stalled", "That is below base = 1", "without a delivery"},
	{unapplied, "30 1 set commit 2", "apply-stalled", "commit = 2 (set at raft.go:30 step), applied = 1", "did not follow"},
	{unapplied, "30 1 set commit 2\n30 1 set applied 2", "apply-stalled", "lastApplied moved without a delivery", "did not follow"},
	{unapplied, "30 1 set commit 2\n30 1 blocked chan send (nil chan)", "apply-stalled", "(chan send (nil chan))", "did not follow"},
	{unapplied, "30 1 set commit 2\n30 1 set applied 0\n31 1 receive i1", "apply-order", "applied fell from 1 to 0 at raft.go:30", "goroutine"},
	{unapplied, "30 1 set log 1", "apply-stalled", "log ended before the entries", "heartbeat"},
	{seen + "20 0>1 append t1 e3/1 : yes t1\n21 0 receive i1\nSTATE\n31 0 receive i3", "21 0 set applied 1\n30 0 set applied 3", "apply-order", "applied moved from 1 to 3 at raft.go:30 step.", ""},
	{overtakenRequest, "22 1 set log 2 #1", "keep-matching", "log fell from 3 to 2 at raft.go:22", "so the entry was gone"},
	{overtakenRequest, "", "ack-kept", "It had log = 3", "truncated"},
	{rejectedOften, "", "refused-again", "It did not change in that time", "in between"},
	{rejectedOften, "1300 1 set next 1 p0\n1400 1 set next 2 p0", "refused-again", "It changed in between", "did not change"},
	{deniedVotes, "10 1 set vote 0", "vote-refused", "vote had not changed since 0.0100 s", ""},
	{deniedVotes, "10 1 set vote 0\n11 1 set vote -1", "vote-refused", "vote = -1", "not changed"},
	{wonInVain, "10 0 set role 2", "votes-unused", "A new leader sent no heartbeats", "did not act as leader"},
	{wonInVain, "", "votes-unused", "did not act as leader", "heartbeats"},
	{votesTwice, "10 2 set term 1\n10 2 set vote 0\n20 2 set vote -1", "one-vote", "vote changed from 0 to -1 at raft.go:20", "persisted before"},
	{votesTwice, "10 2 set vote 0\n20 2 kill\n21 2 make\n21 2 set vote -1\n22 2 set vote 0", "one-vote", "It restarted in between", "instead of"},
	{votesTwice, "10 2 set vote 0\n20 2 kill\n21 2 make\n21 2 set vote -1", "one-vote", "server 2 had vote = -1 instead of 0", "cleared only"},
	{seen + "STATE\n100 1>2 ask t5\n200 0>1 append t1 : no t3", "100 1 set term 5", "term-falls", "reported a term below its currentTerm", "went down"},
	{seen + "20 0 propose ok t1 i1\nSTATE\n21 0>1 append t1 e1/1 c1" + failed, "0 0 set commit 0", "commit-majority", "above its commitIndex", "leader committed"},
	{seen + "20 0 propose ok t1 i1\nSTATE\n21 0>1 append t1 e1/1 c1" + failed, "20 0 set match 1 p2\n20 0 set commit 1", "commit-majority", "match[2] = 1 (set at raft.go:20 step), but server 2", ""},
	// Many correct Rafts leave the senders of late votes blocked.
	{unapplied, "30 1 set commit 2\n30 1 blocked chan send askForVote", "apply-stalled", "commit = 2 (set at raft.go:30 step), applied = 1", "was waiting"},
	{unapplied, "30 1 set commit 2\n30 1 blocked chan send askForVote\n31 1 blocked chan send", "apply-stalled", "waiting at raft.go:31", "did not follow"},
	// A request that arrives at the instant of a restart clears the vote.
	{"servers 3\n10 0>2 ask t1 : yes t1\nSTATE\n30 1>2 ask t2 : yes t2\n40 0>2 ask t2 : yes t2", "10 2 set vote 0\n20 2 kill\n21 2 make\n21 2 set vote 0\n21 0>2 #9 ask t2\n21 0>2 #9 handle\n21 2 set vote -1\n21 0>2 #9 no t2", "one-vote", "", "instead of"},
}

func TestRecordedStateOutranksMessages(t *testing.T) {
	for _, c := range stateCases {
		found, first := Of(parse(t, replace(c.script, "STATE", c.state))), Finding{}
		if len(found) > 0 {
			first = found[0]
		}
		text := first.Rule.Title + ". " + first.Because
		if first.Rule.ID != c.rule || !strings.Contains(text, c.want) || c.absent != "" && strings.Contains(text, c.absent) {
			t.Errorf("with %q: want %s with %q and without %q, got %s: %s", c.state, c.rule, c.want, c.absent, first.Rule.ID, text)
		}
	}
}

func TestOnlyRealFallsAreDescribed(t *testing.T) {
	const counted = "10 1 set base 0\n20 1 set commit 25\n"
	for state, want := range map[string]string{
		"20 1 set commit 3\n30 1 set commit 2":                       "fell from 3 to 2",
		"20 1 set commit 3\n25 1 kill\n30 1 make\n30 1 set commit 0": "!fell",
		// A value that one critical section sets and replaces was never the server's state.
		"10 1 set commit 1\n30 1 set commit 9\n30 1 set commit 2": "!fell",
		"10 1 set commit 3\n40 1 set commit 0\n40 1 set commit 3": "!fell",
		"10 1 set commit 3\n30 1 set commit 9\n30 1 set commit 2": "fell from 3 to 2",
		// This Raft counts from the end of its snapshot.
		counted + "30 1 set commit 15 Snapshot\n30 1 set base 10":        "!fell",
		"20 1 set commit 25\n30 1 set commit 15 Snapshot":                "!fell",
		counted + "30 1 set commit 10 InstallSnapshot\n30 1 set base 10": "fell from 25 to 10",
	} {
		r := model.Runs(parse(t, replace(healthy, "STATE", state)))[0]
		wantPassages(t, state, hints.Fall(&r, r.Value(1, trace.StateCommit, r.FailedAt), r.FailedAt), want)
	}
}

func TestRestartIsMentionedOnlyIfItHappened(t *testing.T) {
	const differ = seen + "20 0 receive i1 d1 =x\nRESTART\n40 1 receive i1 d2 =y"
	for restart, want := range map[string]string{"": "!restart", "21 1 kill\n22 1 make": "had restarted at 0.0220 s"} {
		found := Of(parse(t, replace(differ, "RESTART", restart)))
		wantPassages(t, restart, found[len(found)-1].Because, want)
	}
}

func TestNoticesComeBeforeTheVerdict(t *testing.T) {
	text := written(t, "servers 3\n10 0>1 append? t1 : yes t1"+failed)
	if notice, verdict := strings.Index(text, "were not checked"), strings.Index(text, "no violation of the rules that were checked"); notice < 0 || verdict < notice {
		t.Error(text)
	}
}

func TestUnreadableRPCSwitchesOffOnlyItsRules(t *testing.T) {
	const commitsAlone = "servers 3\n10 0>1 ask t1 : yes t1\nRPC\n20 0 propose ok t1 i1\n21 0>1 append t1 e1/1\n22 0>1 append t1 e1/1 c1"
	for rpc, checked := range map[string]bool{"11 0>2 ask? t1 : yes t1": true, "11 0>2 install? t1 : yes t1": true, "11 0>2 append? t1 : yes t1": false} {
		if text := written(t, replace(commitsAlone, "RPC", rpc)); strings.Contains(text, "(commit-majority)") != checked {
			t.Errorf("%s: %s", rpc, text)
		}
	}
	// Elections need only the terms of AppendEntries.
	if text := written(t, "servers 3\n10 0>1 ask t1 : yes t1\n12 0>1 append? t1 : yes t1\n400 1>2 ask t2 : yes t2"+failed); !strings.Contains(text, "(no-heartbeats)") {
		t.Error(text)
	}
}

func TestNoticeDoesNotMissAFieldThatItLists(t *testing.T) {
	for field, text := range map[trace.Field]string{trace.FieldEntries: "Entries:[1 2]", trace.FieldLeaderCommit: "LeaderCommit:none"} {
		recorded := parse(t, "servers 3\n10 0>1 append t1")
		m := recorded.Events[len(recorded.Events)-1].Message
		m.Text = text
		m.SetMissing([]trace.Field{field})
		if notice := Unread(recorded)["Raft.append"]; !strings.Contains(notice, "were not checked") || strings.Contains(notice, "did not find") {
			t.Error(notice)
		}
	}
}

func TestExitIsTheCauseWhateverItsMessage(t *testing.T) {
	for _, script := range []string{seen + "- failure apply out of order", "- start TestA\n- failure no such file"} {
		if text := written(t, script); !strings.Contains(text, "Cause: The code panicked or exited") {
			t.Error(text)
		}
	}
}

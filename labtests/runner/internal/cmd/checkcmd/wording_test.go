package checkcmd

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pontoon.dev/inject/conformance/rig"

	"pontoon.dev/labrun/internal/explain/phrase"
)

func reportOf(t *testing.T, bug, scenario string) *Report {
	t.Helper()
	report, err := buggyRaft(t).check(t, "BUG="+bug, "-run", scenario, "-count", "3")
	if err != nil {
		t.Fatal(err)
	}
	t.Log(printed(report))
	return report
}

// firstRow returns the position and the time in seconds of the first matching line of a report's first finding.
func firstRow(t *testing.T, report *Report, pattern string) (int, float64) {
	t.Helper()
	if len(report.Findings) == 0 {
		t.Fatal("no finding")
	}
	rows := report.Findings[0].Lines
	i := slices.IndexFunc(rows, regexp.MustCompile(pattern).MatchString)
	if i < 0 {
		t.Fatalf("no line matches %s", pattern)
	}
	seconds, err := strconv.ParseFloat(strings.Fields(rows[i])[0], 64)
	if err != nil {
		t.Fatal(err)
	}
	return i, seconds
}

func TestLinesShowAConditionBeforeItsHandlerBlocked(t *testing.T) {
	report := reportOf(t, "sends-snapshot-in-handler", "install-behind-commands")
	condition, evaluated := firstRow(t, report, `finds .* InstallSnapshot`)
	send, received := firstRow(t, report, `sends a snapshot`)
	if condition > send || received-evaluated < 1 {
		t.Errorf("the condition is at %v s, and the send that waited for the service at %v s", evaluated, received)
	}
}

func TestLinesShowTheLastHeartbeat(t *testing.T) {
	report := reportOf(t, "timer-resets-end", "idle-leader")
	_, heartbeat := firstRow(t, report, `calls Raft.AppendEntries`)
	_, election := firstRow(t, report, `currentTerm from`)
	if gap := election - heartbeat; gap < 0 || gap > 0.15 {
		t.Errorf("the heartbeat is at %v s, and the election at %v s", heartbeat, election)
	}
}

func TestReportWording(t *testing.T) {
	for _, c := range []struct{ name, bug, scenario, want string }{
		{"third server", "voter-keeps-timer", "candidate-meets-leader", `the third server started an election: .* 0 findings`},
		{"no bare duration", "timer-resets-end", "idle-leader", `saw: S\d had left term`},
		{"heartbeat interval", "timer-resets-end", "idle-leader", `Summary.* heartbeats were up to 1\d\dms apart`},
		{"overtaken command", "snapshot-overtakes", "behind-commands", `after the snapshot up to index 8\. where: .* violates: apply-in-order`},
		{"snapshot's line", "snapshot-overtakes", "behind-commands",
			`Summary.* on applyCh, after bugs.go:\d+ deliver < go at snapshot.go:\d+ sent the snapshot`},
		{"delays", "start-index-after-unlock", "concurrent-starts", `A correct Raft tolerates`},
		{"guide to terms", "candidate-stays", "candidate-meets-leader", `read: labrun guide isolated-server`},
		{"guide to snapshots", "install-keeps-conflicting", "after-conflicting", `read: labrun guide snapshot-meets-append`},
		{"failed scenarios", "start-returns-id", "start-on-leader|first-election", `1 of 2 scenarios passed, 1 failed, 0 not reached`},
		{"one snapshot step", "prev-within-snapshot", "append-within-snapshot", `still lost\. \S+ Snapshot\(\d\) is called`},
		{"stuck server", "ignores-installs", "install-prefix", `Summary.* S\d is behind, at index \d+ of`},
	} {
		t.Run(c.name, func(t *testing.T) {
			if !regexp.MustCompile(c.want).MatchString(printed(reportOf(t, c.bug, c.scenario))) {
				t.Errorf("want %s", c.want)
			}
		})
	}
}

func TestSummaryNamesTheServersThatAreBehind(t *testing.T) {
	states := []rig.State{{ID: 0, Applied: 11, Leads: true}, {ID: 1, Applied: 11}, {ID: 2, Applied: 5}}
	for want, servers := range map[string][]int{
		"S2 is behind, at index 5 of 11.":  {0, 1, 2},
		"Each has applied up to index 11.": {0, 1},
		"None of them leads.":              {1, 2},
	} {
		stall := &Finding{facts: rig.Facts{Brief: "Any wording.", Waited: true, Servers: servers, States: states}}
		if got := stall.sentence(); got != "Any wording. "+want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAdviceIsTheWholeObservation(t *testing.T) {
	for bug, scenario := range map[string]string{
		"ignores-kill": "killed-server", "entries-alias-log": "deposed-before-encoding", "step-down-clears-vote": "vote-after-stepping-down",
	} {
		report := reportOf(t, bug, scenario)
		_, summary, _ := strings.Cut(printed(report), "Summary.")
		if f := report.Advice[0]; !strings.Contains(summary, "Advice: "+phrase.Lines(f.place.Stack)+": "+f.Seen) || f.Line == "" {
			t.Errorf("%s: %s", bug, summary)
		}
	}
}

func TestScenarioWithoutItsPremiseDoesNotBlameItsRule(t *testing.T) {
	for _, c := range []struct{ bug, scenario string }{
		{"sends-after-stepping-down", "deposed-before-encoding"},
		{"snapshot-sent-once", "higher-term-snapshot-reply"},
	} {
		if report := reportOf(t, c.bug, c.scenario); len(report.Advice) > 0 || strings.Contains(printed(report), "tests:") {
			t.Errorf("%s blames %s", c.scenario, c.bug)
		}
	}
	// This leader never sends its snapshot. That is still a stall.
	report := reportOf(t, "snapshot-after-rejection+never-backs-up", "conflicting-installs")
	if len(report.Findings) != 1 || report.Findings[0].ID != rig.Progress.ID || report.Findings[0].Tested != nil {
		t.Error("want only a violation of progress")
	}
}

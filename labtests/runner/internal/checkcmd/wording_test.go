package checkcmd

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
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
		{"overtaken command", "snapshot-overtakes", "behind-commands", `after the snapshot up to index 8\. violates: apply-in-order`},
		{"snapshot's line", "snapshot-overtakes", "behind-commands", `Summary.* on applyCh, after bugs.go:\d+ deliver sent the snapshot`},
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
	const states = " did not all apply a new command within 30s. S0 leads term 1 and has applied up to index 11; " +
		"S1 is in term 1 and has applied up to index 11; S2 is in term 1 and has applied up to index 5."
	for servers, want := range map[string]string{
		"S0, S1 and S2": "30s. S2 is behind, at index 5 of 11. For",
		"S0 and S1":     "30s. Each has applied up to index 11. For",
	} {
		if text := printed(&Report{Findings: []*Finding{{Seen: servers + states}}}); !strings.Contains(text, want) {
			t.Errorf("want %q: %s", want, text)
		}
	}
}

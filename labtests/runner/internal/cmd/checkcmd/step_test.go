package checkcmd

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
)

func TestLinesShowTheStepUnderTest(t *testing.T) {
	raft := buggyRaft(t)
	for _, c := range []struct{ bug, scenario, want string }{
		{"overwrites-in-place", "^entries-after-conflict$", `server ACCUSED assigns to rf.log.* merge`},
		{"always-truncates", "^outdated-append$", `sets len\(log\) from 5 to \d .* AppendEntries`},
		{"install-keeps-conflicting", "after-conflicting", `server ACCUSED sets .*len\(log\).* InstallSnapshot`},
		{"term-or-index-lower", "candidate-newer-log", `finds .* RequestVote`},
		{"term-not-saved", "term-from-heartbeat", `server ACCUSED starts with currentTerm = 0`},
		{"keeps-match", "^ack-of-earlier-term", `server ACCUSED sets .*commitIndex`},
		{"candidate-forgets-base", "election-after-snapshot", `sets .*len\(log\).* Snapshot`},
	} {
		report, err := raft.check(t, "BUG="+c.bug, "-run", c.scenario, "-count", "2")
		if err != nil || len(report.Findings) == 0 {
			t.Fatalf("%s: no finding: %v", c.bug, err)
		}
		f := report.Findings[0]
		want := strings.Replace(c.want, "ACCUSED", strconv.Itoa(f.Servers[0]), 1)
		if lines := strings.Join(f.Lines, "\n"); !regexp.MustCompile(`(?m)^\d\.\d+ s: .*` + want).MatchString(lines) {
			t.Errorf("%s: want %s within the first ten seconds:\n%s", c.bug, want, lines)
		}
	}
}

func TestScenariosOwnLatencyCausesNoFinding(t *testing.T) {
	report, err := buggyRaft(t).check(t, "BUG=asks-under-lock+ignores-slow-replies")
	if err != nil {
		t.Fatal(err)
	}
	if !report.Passed {
		t.Error(printed(report))
	}
}

func TestFindingSaysThatItNeededDelays(t *testing.T) {
	for bug, want := range map[string]bool{"start-index-after-unlock": true, "start-returns-id": false} {
		report, err := buggyRaft(t).check(t, "BUG="+bug, "-run", "concurrent-starts|start-on-leader", "-count", "3")
		if err != nil {
			t.Fatal(err)
		}
		if report.Passed || strings.Contains(printed(report), "labrun delayed goroutines") != want {
			t.Errorf("%s: %s", bug, printed(report))
		}
	}
}

func TestLinesShowTheWriteOfALateReply(t *testing.T) {
	report, err := buggyRaft(t).check(t, "BUG=counts-late-acks", "-run", "late-ack-of-earlier-term")
	if err != nil {
		t.Fatal(err)
	}
	text := printed(report)
	late := regexp.MustCompile(`delayed replies of S(\d) arrive`).FindStringSubmatch(text)
	if late == nil || !strings.Contains(text, "matchIndex["+late[1]+"] from") {
		t.Error(text)
	}
}

func TestDetailsLeaveOutHarmlessRoundsAndMake(t *testing.T) {
	report, err := buggyRaft(t).check(t, "BUG=votes-in-old-term", "-run", "vote-request-terms$")
	if err != nil {
		t.Fatal(err)
	}
	text := printed(report)
	if strings.Count(text, "starts empty") != 1 || !strings.Contains(text, "Earlier rounds") {
		t.Errorf("want only the last round: %s", text)
	}
	if regexp.MustCompile(`starts with|makeRaft`).MatchString(text) {
		t.Errorf("want no line of Make: %s", text)
	}
}

func TestDetailsShowARequestThatNoHeldGoroutineSent(t *testing.T) {
	report, err := buggyRaft(t).check(t, "BUG=sends-after-stepping-down", "-run", "deposed-before-lock")
	if err != nil {
		t.Fatal(err)
	}
	want := regexp.MustCompile(`Before any held goroutine continues.* saw: S(\d) called .* server (\d) calls Raft.AppendEntries`)
	if m := want.FindStringSubmatch(printed(report)); m == nil || m[1] != m[2] {
		t.Error(printed(report))
	}
}

package checkcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/inject/conformance"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/labtree"
)

func TestFaultInASetUpFailsItsScenario(t *testing.T) {
	s := named("late-rejections")[0]
	faulty := &result{scenario: s, observations: []observation{{inSetUp: true, invariant: invariant("start-results")}}}
	if record := summarize([]*result{{scenario: s, passed: true}, faulty}); record.Result != failed || record.Passed != 1 {
		t.Errorf("got %+v", record)
	}
}

func TestFailedCheckDoesNotSayThatEveryScenarioPassed(t *testing.T) {
	s := conformance.Scenarios[0]
	for want, change := range map[string]func(*Report){
		"FAIL 2A: 1 finding, 0 advice; only the random schedules failed (": func(r *Report) {
			r.addFinding(violation("schedule-01", "apply-once", "raft.go:1"))
		},
		"FAIL 2A: 0 findings, 0 advice, 1 run unfinished (": func(r *Report) { r.Unfinished = []UnfinishedRun{{Scenario: s.Name}} },
		"FAIL 2A: 0 findings, 0 advice; another part could not be checked (": func(r *Report) {
			r.Parts = append(r.Parts, PartRecord{Part: "2B", Status: unwritten})
		},
		"ok 2A: 0 findings, 0 advice; 1 of 1 scenario passed, 0 not reached (": func(*Report) {},
	} {
		report := &Report{Seeds: 1, Parts: []PartRecord{{Part: "2A", Status: checked}}}
		report.add(&labtree.Tree{}, conformance.Scenarios[:1], []*result{{scenario: s, passed: true}})
		change(report)
		if report.finish(true); !strings.Contains(printed(report), want) {
			t.Errorf("got %q, want %q", printed(report), want)
		}
	}
}

func TestReportNamesTheCommandThatFindsDataRaces(t *testing.T) {
	o, err := parseOptions(strings.Fields("2A -lab labs -timeout 1s -impl my-raft -count 9"))
	if err != nil {
		t.Fatal(err)
	}
	text := printed(&Report{Parts: []PartRecord{{Part: "2A", Status: checked}}, raceNotice: o.raceNotice(false)})
	if strings.Count(text, "does not find data races") != 1 || !strings.Contains(text, " test raft -race -impl my-raft -lab labs FAIL") {
		t.Error(text)
	}
	if notice := o.raceNotice(true); strings.Contains(notice, "-race") {
		t.Errorf("for a shared library: %s", notice)
	}
}

func TestStartResultsPointsToAPageAboutIt(t *testing.T) {
	root, err := checkout.Find("")
	if err != nil {
		t.Fatal(err)
	}
	page := invariant("start-results").Guide
	if text, err := os.ReadFile(filepath.Join(root, "docs", "guide", page+".md")); !strings.Contains(string(text), "`start-results`") {
		t.Errorf("the page %s does not mention it (%v)", page, err)
	}
}

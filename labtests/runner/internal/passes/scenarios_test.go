package passes

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"pontoon.dev/labrun/internal/virtual"
)

// longResult fills whatever room it gets.
type longResult struct{}

func (longResult) Brief(room int) []string { return slices.Repeat([]string{"a finding"}, room) }
func (longResult) Full() []string          { return []string{"a finding"} }

func TestScenariosRunOnceAfterAllTests(t *testing.T) {
	for name, c := range map[string]struct {
		tests         string
		count, checks int
		suggested     bool
	}{
		"one test fails":       {"Fail", 1, 1, false},
		"the first test fails": {"Fail Pass", 1, 1, false},
		"many runs fail":       {"Fail Fail2", manyPasses, 1, false},
		"a data race":          {"Race", 1, 0, false},
		"one pass":             {"Pass", 1, 0, false},
		"many passes":          {"Pass", manyPasses, 0, true},
	} {
		var out strings.Builder
		var runs atomic.Int32
		job := &Job{
			Tests: strings.Fields(c.tests), Count: c.count, Jobs: 1,
			Keeper: &Keeper{Dir: t.TempDir()}, Out: &out, Err: io.Discard,
		}
		job.Once = func(_ context.Context, test string, _ ...string) virtual.Outcome {
			runs.Add(1)
			o := virtual.Outcome{Test: test, Verdict: virtual.Fail, Ended: true}
			switch test {
			case "Pass":
				o.Verdict = virtual.Pass
			case "Race":
				const rule = "==================\n"
				o.Output = []byte(rule + "WARNING: DATA RACE\nRead at 0x1 by goroutine 7:\n" + rule)
			default:
				o.Output = []byte("    config.go:1: no leader\n")
			}
			return o
		}
		job.Examine = func(run *Run, _ func()) {
			run.Explained = slices.Repeat([]string{"a fact"}, 13)
			run.Condensed = run.Explained[:9]
			run.Page, run.Repeat = "page", "command"
		}
		checks := 0
		job.Checker = &Checker{Command: "labrun check", Run: func([]*Run) Checked {
			checks++
			if int(runs.Load()) != job.total() {
				t.Errorf("%s: the scenarios began after %d runs", name, runs.Load())
			}
			return longResult{}
		}}
		Do(t.Context(), job)
		shown, suggested := strings.Contains(out.String(), "a finding"), strings.Contains(out.String(), "labrun check")
		if checks != c.checks || shown != (checks > 0) || suggested != c.suggested {
			t.Errorf("%s: the scenarios ran %d times\n%s", name, checks, &out)
		}
		if lines := strings.Count(out.String(), "\n"); job.total() == 1 && lines > 24 {
			t.Errorf("%s: %d lines\n%s", name, lines, &out)
		}
	}
}

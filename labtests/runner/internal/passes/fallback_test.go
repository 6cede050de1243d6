package passes

import (
	"context"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/virtual"
)

const spinning = "goroutine 9 [runnable, synctest bubble 1]:\n6.5840/raft.(*Raft).ticker(0x1)\n\t/home/me/src/raft/raft.go:98 +0x2\n\n"

// fallbackScript has a test that stops the virtual clock, one that fails and one that passes.
// In real time every test has the given outcome. The slice lists the runs in real time.
func fallbackScript(t *testing.T, inRealTime virtual.Outcome) (*script, *[]string) {
	s := newScript(t, func(_ context.Context, test string, _ int) virtual.Outcome {
		switch test {
		case "TestStalls":
			return virtual.Outcome{
				Verdict: virtual.Fail, Obstacle: "it computes", Reason: "use -real",
				Output: []byte("panic: the test has not ended after 10s " + virtual.Spins + "\n\n" + spinning),
			}
		case "TestFails":
			return failed("    config.go:1: no leader\n")
		}
		o := passed("")
		o.Notes = []string{"a loop is busy"}
		return o
	}, "TestStalls", "TestFails", "TestPasses")
	var repeated []string
	s.Fallback = func(_ context.Context, test string, _ ...string) virtual.Outcome {
		repeated = append(repeated, test)
		inRealTime.Test = test
		return inRealTime
	}
	return s, &repeated
}

func TestOnlyTheTestWithAnObstacleFallsBack(t *testing.T) {
	s, repeated := fallbackScript(t, passed(""))
	s.Count = 3
	report := Do(t.Context(), s.Job)
	if !slices.Equal(*repeated, slices.Repeat([]string{"TestStalls"}, 3)) || s.runs["TestStalls"] != 1 || report.Failed() != 3 || len(report.Runs) != 9 {
		t.Errorf("in real time %v, in virtual time %v, %d failed", *repeated, s.runs, report.Failed())
	}
	const reason = "it computes, at raft/raft.go:98"
	if want := "labrun: TestStalls runs in real time: " + reason + "\nlabrun: a loop is busy\n"; s.err.String() != want {
		t.Errorf("got %q, want %q", &s.err, want)
	}
	for _, run := range report.Document(Document{}).Runs {
		if (run.Fallback == reason) != (run.Test == "TestStalls") || (len(run.Notes) == 1) != (run.Test == "TestPasses") {
			t.Errorf("got %+v", run)
		}
	}
}

func TestFailureInRealTimeIsTheVerdict(t *testing.T) {
	s, _ := fallbackScript(t, failed("    config.go:2: no agreement\n"))
	Do(t.Context(), s.Job)
	s.want(t, s.out.String(), `--- FAIL: TestStalls \(0.02s wall\)\n    config.go:2: no agreement\n`)
}

func TestObstacleWithoutFallbackFailsOneTest(t *testing.T) {
	s, _ := fallbackScript(t, passed(""))
	s.Fallback = nil
	report := Do(t.Context(), s.Job)
	s.want(t, s.out.String(), `the loop is at raft/raft.go:98`, `labrun: TestStalls: use -real`)
	if report.Failed() != 2 || report.Abandoned != 0 {
		t.Errorf("%d failed, %d abandoned", report.Failed(), report.Abandoned)
	}
}

// firstAttemptTracer finds a rule violation in the first recording only.
type firstAttemptTracer struct{ begun, ended int }

func (f *firstAttemptTracer) Begin(string, int) []string { f.begun++; return nil }

func (f *firstAttemptTracer) End(run *Run) {
	if f.ended++; f.ended == 1 {
		run.Finding, run.Trace = "two leaders", "first.trace"
	}
}

func TestFallbackKeepsTheFirstAttemptsFinding(t *testing.T) {
	s, _ := fallbackScript(t, passed(""))
	tracer := &firstAttemptTracer{}
	s.Tests, s.Tracer = s.Tests[:1], tracer
	Do(t.Context(), s.Job)
	if tracer.begun != 2 || tracer.ended != 2 || !strings.Contains(s.out.String(), "two leaders") {
		t.Errorf("%+v\n%s", tracer, &s.out)
	}
}

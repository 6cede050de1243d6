package diagnose

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/virtual"
)

// newTestTracer keeps traces in a directory of the test's.
func newTestTracer(t *testing.T, most int) *Tracer {
	return &Tracer{ctx: context.Background(), recording: t.TempDir(), keeper: &passes.Keeper{Dir: t.TempDir()}, title: "X", most: most}
}

// finish tells it of a run that has recorded events.
func (tr *Tracer) finish(t *testing.T, pass int, verdict string, events []trace.Event) *passes.Run {
	t.Helper()
	run := &passes.Run{Test: "TestTwoLeaders2A", Verdict: verdict, Pass: pass}
	if run.Failed() {
		run.Failure.Text, run.Blame = "two leaders", "the machine"
	}
	tr.Begin(run.Test, pass)
	fixture.Record(t, filepath.Join(tr.recording, run.Base(), "1.trace"), 0, events)
	tr.End(run)
	return run
}

// ended has a tracer that looks at so many events make what it makes of a run
// that failed and recorded TwoLeaders but for its last two events.
func ended(t *testing.T, most int) *passes.Run {
	t.Helper()
	tr := newTestTracer(t, most)
	keep := tr.keeper.Dir
	run := tr.finish(t, 1, virtual.Fail, fixture.TwoLeaders[:6])
	if run.Trace == "" || filepath.Dir(run.Trace) != keep {
		t.Fatalf("the trace is %q", run.Trace)
	}
	return run
}

// Of a long trace the end is explained, and Raft's rules are checked at the beginning.
func TestLongTraces(t *testing.T) {
	for most, want := range map[int][]string{
		5: {"Cause: The code panicked or exited", "Raft's rules were checked only up to 0.0000 s", "labrun explain ", "TestTwoLeaders2A-001.trace"},
		6: {"Cause: The code panicked or exited", "Also found at the beginning: Two servers were leader in the same term"},
		7: {"Cause: Two servers were leader in the same term"},
	} {
		run := ended(t, most)
		said := strings.Join(strings.Fields(strings.Join(run.Explained, " ")), " ")
		for _, want := range want {
			if !strings.Contains(said, want) {
				t.Errorf("%d events: no %q in\n%s", most, want, said)
			}
		}
		// Load breaks no rule.
		if (run.Blame == "") != (run.Finding != "") {
			t.Errorf("%d events: finding %q, and to blame is %q", most, run.Finding, run.Blame)
		}
		if whole := most == 7; strings.Contains(said, "is long") == whole || run.Finding == "" {
			t.Errorf("%d events: finding %q, and\n%s", most, run.Finding, said)
		}
		page, err := os.ReadFile(run.Page)
		if err != nil || strings.Contains(string(page), "X, the end") != (most < 7) {
			t.Errorf("%d events: the page's title is wrong (%v)", most, err)
		}
		// What labrun explain reads later is all of it.
		if all, err := trace.Read(run.Trace); err != nil || len(all.Events) != 7 || all.Events[6].Text != "two leaders" {
			t.Errorf("%d events: the trace has %+v, %v", most, all, err)
		}
	}
}

// A test may pass although a rule was broken in it: that is found, and the first
// trace of each rule is kept.
func TestPassedTestsAreLookedInto(t *testing.T) {
	tr := newTestTracer(t, 100)
	if run := tr.finish(t, 1, virtual.Pass, fixture.TwoLeaders[:6]); run.Finding != "" || run.Trace != "" {
		t.Errorf("of Pontoon: %+v", run)
	}
	tr.passed = 100
	if run := tr.finish(t, 2, virtual.Pass, fixture.TwoLeaders[:4]); run.Finding != "" || run.Trace != "" {
		t.Errorf("with nothing wrong: %+v", run)
	}
	if run := tr.finish(t, 3, virtual.Pass, fixture.TwoLeaders[:6]); !strings.HasPrefix(run.Finding, "Two servers were leader in the same term") || run.Trace == "" {
		t.Errorf("the first time: %+v", run)
	}
	if run := tr.finish(t, 4, virtual.Pass, fixture.TwoLeaders[:6]); run.Finding == "" || run.Trace != "" {
		t.Errorf("the second time: %+v", run)
	}
}

// The engine passes the finding and the trace of an abandoned attempt on to the next one.
func TestFindingOfAnAbandonedAttemptIsKept(t *testing.T) {
	for _, verdict := range []string{virtual.Pass, virtual.Fail} {
		tr := newTestTracer(t, 100)
		tr.passed, tr.all = 100, true
		run := tr.finish(t, 1, virtual.Skip, fixture.TwoLeaders[:6])
		run.Verdict = verdict
		tr.Begin(run.Test, run.Pass)
		fixture.Record(t, filepath.Join(tr.recording, run.Base(), "1.trace"), 0, fixture.TwoLeaders[:4])
		tr.End(run)

		finding, path := run.Finding, run.Trace
		if run.Failed() {
			finding, path, _ = strings.Cut(strings.Join(run.Explained, "\n"), "for more: labrun explain ")
		}
		recorded, err := trace.Read(path)
		if err != nil || len(recorded.Events) != 6 || !strings.Contains(finding, "Two servers were leader in the same term") {
			t.Errorf("%s: the violation is lost (%v): %+v", verdict, err, run)
		}
	}
}

// The run keeps its verdict and is explained, and the report does not suggest a command that would reject the trace.
func TestTraceBeyondTheLimitIsExplainedInParts(t *testing.T) {
	tr := newTestTracer(t, 100)
	run := &passes.Run{Test: "TestTwoLeaders2A", Verdict: virtual.Fail, Pass: 1}
	run.Failure.Text = "two leaders"
	tr.Begin(run.Test, run.Pass)
	r, err := trace.Create(filepath.Join(tr.recording, run.Base(), "1.trace"), 0)
	if err != nil {
		t.Fatal(err)
	}
	r.RecordAll(fixture.TwoLeaders[:6])
	batch := slices.Repeat([]trace.Event{{Kind: trace.Leave, Peer: trace.None}}, 1<<10)
	for range 1 << 14 {
		r.RecordAll(batch)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	tr.End(run)
	if err := trace.CheckLength(run.Trace); !errors.Is(err, trace.ErrTooLong) {
		t.Fatalf("the trace is within the limit: %v", err)
	}
	said := strings.Join(strings.Fields(strings.Join(run.Report, " ")), " ")
	if !run.Failed() || !strings.Contains(said, "Two servers were leader in the same term") || strings.Contains(said, "To check all of it") {
		t.Errorf("the verdict is %s, with the report:\n%s", run.Verdict, said)
	}
}

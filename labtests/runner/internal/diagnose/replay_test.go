package diagnose

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/virtual"
)

func TestReplayIsKeptOnlyIfItHasTheSameEvents(t *testing.T) {
	const fixture = "../../../../go-shim/trace/testdata/v4-lines.trace"
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	withLinesData, err := os.ReadFile(fixture)
	must(err)
	recorded, err := trace.Read(fixture)
	must(err)
	for _, c := range []struct {
		what, verdict string
		events        []trace.Event // of the first run
		runs, lines   int
	}{
		{"the same", virtual.Fail, recorded.Events, 2, len(recorded.Lines)},
		{"different", virtual.Fail, recorded.Events[:1], 2, 0},
		{"passed", virtual.Pass, recorded.Events, 1, 0},
	} {
		tracer, err := NewTracer(context.Background(), Options{Parent: t.TempDir(), Keeper: &passes.Keeper{Dir: t.TempDir()}, All: true, Lines: InReplay})
		must(err)
		runs := 0
		once := tracer.Replaying(func(_ context.Context, test string, settings ...string) virtual.Outcome {
			runs++
			path := ""
			for _, setting := range settings {
				if dir, found := strings.CutPrefix(setting, trace.DirEnv+"="); found {
					path = filepath.Join(dir, "1.trace")
				}
			}
			if slices.Contains(settings, withLines) {
				must(os.WriteFile(path, withLinesData, 0o666))
			} else {
				r, err := trace.Create(path, 1<<20)
				must(err)
				now := time.Now()
				for i, e := range c.events {
					r.RecordAt(now.Add(e.At), c.events[i:i+1])
				}
				must(r.Close())
			}
			return virtual.Outcome{Test: test, Verdict: c.verdict}
		})
		run := &passes.Run{Outcome: once(context.Background(), "TestX", tracer.Begin("TestX", 1)...), Pass: 1, Seed: 7}
		tracer.End(run)
		kept, err := trace.Read(run.Trace)
		must(err)
		if runs != c.runs || len(kept.Lines) != c.lines {
			t.Errorf("%s: %d runs, and %d lines are kept", c.what, runs, len(kept.Lines))
		}
	}
}

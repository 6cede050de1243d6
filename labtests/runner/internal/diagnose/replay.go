package diagnose

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/dirs"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/seeds"
	"pontoon.dev/labrun/internal/tracefile"
	"pontoon.dev/labrun/internal/virtual"
)

// withLines is the setting that makes a seeded run record lines.
const withLines = trace.LinesEnv + "=1"

// maxReplayCPU limits how long the user waits for a replay. The command that repeats a run records its lines too.
const maxReplayCPU = 20 * time.Second

// Replaying returns a function that runs tests like once, and lets the tracer repeat a run that failed
// or broke a rule, to record its lines. The other runs then pay nothing for them.
func (t *Tracer) Replaying(once seeds.Once) seeds.Once {
	return func(ctx context.Context, test string, settings ...string) virtual.Outcome {
		outcome := once(ctx, test, settings...)
		at := slices.IndexFunc(settings, func(s string) bool { return strings.HasPrefix(s, trace.DirEnv+"=") })
		if at >= 0 && !outcome.Late && outcome.CPU <= maxReplayCPU && t.lines == InReplay {
			settings := slices.Clone(settings)
			t.replays.Store(strings.TrimPrefix(settings[at], trace.DirEnv+"="), func(dir string) {
				once(ctx, test, append(settings, trace.DirEnv+"="+dir, withLines)...)
			})
		}
		return outcome
	}
}

// replay repeats a run with lines. If that records the same events, its trace replaces the
// kept one and is returned. Otherwise the result is the first trace.
func (t *Tracer) replay(run *passes.Run, first *trace.Trace) *trace.Trace {
	repeat, found := t.replays.Load(filepath.Join(t.recording, run.Base()))
	if !found || run.Seed == 0 {
		return first
	}
	dir, err := os.MkdirTemp(t.recording, "replay-")
	if err != nil {
		return first
	}
	defer os.RemoveAll(dir)
	repeat.(func(string))(dir)
	files := dirs.Matching(dir, "*"+trace.Extension)
	if len(files) != 1 || trace.Trim(files[0]) != nil {
		return first
	}
	if run.Failed() && trace.AddFailure(files[0], run.Failure.Text, t.end(run)) != nil {
		return first
	}
	second, _, err := tracefile.ReadFirst(files[0], t.most)
	if err != nil || seeds.Difference(first, second) != "" || os.Rename(files[0], run.Trace) != nil {
		return first
	}
	return second
}

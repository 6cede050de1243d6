package passes

import (
	"context"
	"time"

	"pontoon.dev/labrun/internal/virtual"
)

// fallback is a test that virtual time cannot run.
type fallback struct{ test, reason string }

// execute runs a test, and repeats it in real time if virtual time could not run it. A run
// that failed, hung or timed out has no obstacle, so it is never repeated.
func (e *engine) execute(ctx context.Context, run *Run, settings []string) {
	if run.Fallback != "" {
		run.Outcome = e.Fallback(ctx, run.Test, settings...)
		return
	}
	run.Outcome = e.Once(ctx, run.Test, append(settings, e.Seeds.seed(run)...)...)
	if run.Obstacle == "" || e.Fallback == nil {
		return
	}
	first := *run
	run.Fallback, run.Seed, run.Repeat = run.Obstacle, 0, ""
	if place := fold(&run.Outcome, e.GoRoot).Loop; place != "" {
		run.Fallback += ", at " + place
	}
	select {
	case e.fallbacks <- fallback{run.Test, run.Fallback}:
	case <-ctx.Done():
		run.Verdict = virtual.Stopped
		return
	}
	if e.Tracer != nil {
		// Check the first attempt for rule violations, like a run that passed.
		first.Verdict = virtual.Skip
		e.Tracer.End(&first)
		run.Finding, run.Trace = first.Finding, first.Trace
	}
	run.restarted = time.Now()
	run.Outcome = e.Fallback(ctx, run.Test, e.traceSettings(run)...)
	run.Notes = first.Notes
}

// noteFallback makes the later passes of a test start in real time, and reports it once.
func (e *engine) noteFallback(f fallback) {
	if e.realTime[f.test] == "" {
		e.realTime[f.test] = f.reason
		e.view.warn(f.test + " runs in real time: " + f.reason)
	}
}

// traceSettings returns the environment that records a run.
func (e *engine) traceSettings(run *Run) []string {
	if e.Tracer == nil {
		return nil
	}
	return e.Tracer.Begin(run.Test, run.Pass)
}

package checkcmd

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/inject/conformance"
	"pontoon.dev/inject/conformance/rig"

	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/passes/failure"
	"pontoon.dev/labrun/internal/virtual"
)

// longestSeries limits the memory of a process, which keeps the goroutines of all its scenarios.
const longestSeries = 50

// runInSeries runs many scenarios in each process, and returns the runs that passed.
func (r *runner) runInSeries(ctx context.Context, scenarios []*conformance.Scenario, first uint64, count int) []*result {
	var passed []*result
	var running sync.WaitGroup
	slots := make(chan struct{}, r.jobs)
	length := min(len(scenarios)*count/r.jobs+1, longestSeries)
	for i := range uint64(count) {
		for series := range slices.Chunk(scenarios, length) {
			slots <- struct{}{}
			running.Go(func() {
				defer func() { <-slots }()
				results, notes := r.series(ctx, series, first+i)
				results = slices.DeleteFunc(results, func(r *result) bool { return !r.clean() })
				r.mu.Lock()
				defer r.mu.Unlock()
				passed = append(passed, results...)
				r.progress(len(results), notes)
			})
		}
	}
	running.Wait()
	return passed
}

// series runs scenarios in one process. If one of them ends the process, the rest have no result.
// Random schedules are not repeated alone, so their series is traced, and its end is their result.
func (r *runner) series(
	ctx context.Context, scenarios []*conformance.Scenario, seed uint64, settings ...string,
) (results []*result, notes []string) {
	dir, err := os.MkdirTemp(r.binary.Work, "series-")
	if err != nil {
		return nil, nil // each run reports that it cannot start
	}
	defer os.RemoveAll(dir)
	var names []string
	for _, s := range scenarios {
		names = append(names, s.Name)
	}
	random, traces := slices.ContainsFunc(scenarios, isRandom), ""
	if random {
		traces = dir
	}
	if r.binary.Seeded {
		settings = slices.Concat(settings, virtual.Seed(seed))
	}
	outcome := r.start(ctx, dir, strings.Join(names, " "), append(settings, trace.DirEnv+"="+traces, trace.LinesEnv+"=")...)
	run := &passes.Run{Seed: seed}
	if random && outcome.Verdict == virtual.Fail {
		run.Outcome, run.Failure = outcome, failure.Fold(&outcome, r.binary.GoRoot)
	}
	journals := map[string][]rig.Record{}
	for _, record := range readJournal(dir) {
		journals[record.Scenario] = append(journals[record.Scenario], record)
	}
	for _, s := range scenarios {
		if journal := journals[s.Name]; journal != nil {
			results = append(results, newResult(s, run, journal))
		}
	}
	run.Output, run.Timed = nil, nil // of hundreds of runs it would not fit
	if random {
		applyTraceRules(dir, results)
	}
	return results, outcome.Notes
}

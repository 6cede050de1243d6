package checkcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"pontoon.dev/go-shim/lab/conformance"
	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/testcmd"
	"pontoon.dev/labrun/internal/virtual"
)

// runner runs scenarios of one binary.
type runner struct {
	binary      *testcmd.Binary
	jobs, count int
	seed        uint64
	screen      *passes.Screen
	warned      []string
}

// run runs each scenario with each seed. The results are in the order of scenarios, then of seeds.
func (r *runner) run(ctx context.Context, scenarios []*conformance.Scenario) []*result {
	b := &batch{runner: r, scenarios: scenarios, total: len(scenarios) * r.count}
	return b.do(ctx, r.count, &passes.Seeds{First: r.seed})
}

// batch is one call of passes.Do. As its Tracer it gives each run a working directory, so that
// a Raft which writes files does not write to the checkout, and reads the journal from there.
type batch struct {
	*runner
	scenarios []*conformance.Scenario
	total     int
	keeper    *passes.Keeper // for logs and traces; nil if the runs are not recorded

	mu      sync.Mutex
	results []*result
}

func (b *batch) do(ctx context.Context, count int, seeds *passes.Seeds) []*result {
	if len(b.scenarios) == 0 {
		return nil
	}
	job := &passes.Job{
		Count: count, Jobs: b.jobs, GoRoot: b.binary.GoRoot, Once: b.once, Tracer: b, Out: io.Discard, Err: io.Discard,
		Keeper: cmp.Or(b.keeper, &passes.Keeper{Dir: filepath.Join(b.binary.Work, "logs"), Warn: func(string) {}}),
	}
	for _, s := range b.scenarios {
		job.Tests = append(job.Tests, s.Name)
	}
	if b.binary.Seeded {
		job.Seeds, seeds.Command = seeds, func(string, uint64) string { return "" }
	}
	passes.Do(ctx, job)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.screen.Erase()
	slices.SortFunc(b.results, func(x, y *result) int {
		return cmp.Or(slices.Index(b.scenarios, x.scenario)-slices.Index(b.scenarios, y.scenario), x.run.Pass-y.run.Pass)
	})
	return slices.Clone(b.results)
}

const dirSetting = "PWD="

func (b *batch) dir(test string, pass int) string {
	return filepath.Join(b.binary.Work, "runs", passes.Base(test, pass))
}

// Begin implements passes.Tracer.
func (b *batch) Begin(test string, pass int) []string {
	dir, traces := b.dir(test, pass), ""
	_ = os.MkdirAll(dir, 0o777) // if it fails, the run reports that it cannot start
	if b.keeper != nil {
		traces = dir
	}
	return []string{dirSetting + dir, trace.DirEnv + "=" + traces}
}

func (b *batch) once(ctx context.Context, test string, settings ...string) virtual.Outcome {
	program := *b.binary.Program
	program.Dir = strings.TrimPrefix(settings[0], dirSetting)
	return program.Once(ctx, test, settings...)
}

// End implements passes.Tracer.
func (b *batch) End(run *passes.Run) {
	dir := b.dir(run.Test, run.Pass)
	defer os.RemoveAll(dir)
	scenario := b.scenarios[slices.IndexFunc(b.scenarios, func(s *conformance.Scenario) bool { return s.Name == run.Test })]
	r := newResult(scenario, run, readJournal(dir))
	if b.keeper != nil {
		run.Trace = keepTrace(dir, b.keeper, run)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.results = append(b.results, r)
	for _, note := range run.Notes {
		if !slices.Contains(b.warned, note) {
			b.warned = append(b.warned, note)
			b.screen.Erase()
			fmt.Fprintln(os.Stderr, "labrun:", note)
		}
	}
	b.screen.Draw(fmt.Sprintf("%d of %d runs done", len(b.results), b.total))
}

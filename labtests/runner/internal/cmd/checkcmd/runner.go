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
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/inject/clock/protocol"
	"pontoon.dev/inject/conformance"
	"pontoon.dev/inject/conformance/rig"

	"pontoon.dev/labrun/internal/cmd/testcmd"
	"pontoon.dev/labrun/internal/mirror"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/virtual"
)

// runner runs scenarios of one binary.
type runner struct {
	binary      *testcmd.Binary
	jobs, count int
	seed        uint64
	steps       string        // the value of -steps
	cpu         time.Duration // limit of each run; 0 is none
	screen      *passes.Screen
	failFast    bool    // no run starts after an unfinished one
	budget      *budget // of all runs; nil is none
	quiet       bool    // it prints no progress and writes no pages

	readOnce sync.Once
	workdir  *mirror.Workdir

	mu          sync.Mutex // guards the rest, and the results of a batch or a series
	warned      []string
	done, total int
	unit        string    // what they count
	shown       time.Time // when the progress was last printed without a screen
	costly      []string  // the scenarios that exceeded the limit of CPU time; they do not run again
	exceeded    bool      // some run has, including the probes
	lost        bool      // some run is unfinished
}

const (
	// maxCostly is how many scenarios may exceed the limit of CPU time before no further run starts.
	maxCostly = 4
	// progressEvery is the period of progress lines if the output is not a terminal.
	progressEvery = 10 * time.Second
)

// givenUp reports whether another run of a scenario would probably exceed the limit of CPU time too.
func (r *runner) givenUp(scenario string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.budget.spent() || (r.failFast && r.lost) {
		return true
	}
	return len(r.costly) >= maxCostly || slices.Contains(r.costly, scenario)
}

// run runs each scenario with each seed. The results are in the order of scenarios, then of seeds.
func (r *runner) run(ctx context.Context, scenarios []*conformance.Scenario) []*result {
	return r.runSeeds(ctx, scenarios, r.seed, r.count)
}

// runSeeds first tries the runs in series, which is several times cheaper. Every run that does
// not pass there is repeated in its own process, and only that result counts.
func (r *runner) runSeeds(ctx context.Context, scenarios []*conformance.Scenario, first uint64, count int) []*result {
	r.done, r.total, r.unit = 0, len(scenarios)*count, "runs"
	// The first seed is finished first, so that an interrupted check has its findings.
	passing, results := r.runRange(ctx, scenarios, scenarios, first, 1)
	_, more := r.runRange(ctx, scenarios, passing, first+1, count-1) // the others would probably run twice with each seed
	results = append(results, more...)
	sortResults(results, scenarios)
	return results
}

// sortResults puts results in the order of scenarios, then of seeds.
func sortResults(results []*result, scenarios []*conformance.Scenario) {
	slices.SortStableFunc(results, func(x, y *result) int {
		return cmp.Or(slices.Index(scenarios, x.scenario)-slices.Index(scenarios, y.scenario), cmp.Compare(x.seed, y.seed))
	})
}

// runRange runs scenarios with consecutive seeds, and those of inSeries first in series. It also returns
// the scenario of each run that passed there.
func (r *runner) runRange(ctx context.Context, scenarios, inSeries []*conformance.Scenario, first uint64, count int) (passing []*conformance.Scenario, results []*result) {
	if r.binary.Seeded && !r.givenUp("") {
		results = r.runInSeries(ctx, inSeries, first, count)
	}
	rest := map[string][]uint64{}
	for _, s := range scenarios {
		for i := range uint64(count) {
			rest[s.Name] = append(rest[s.Name], first+i)
		}
	}
	for _, passed := range results {
		name := passed.scenario.Name
		rest[name] = slices.DeleteFunc(rest[name], func(seed uint64) bool { return seed == passed.seed })
		passing = append(passing, passed.scenario)
	}
	return passing, append(results, (&batch{runner: r, scenarios: scenarios}).do(ctx, rest)...)
}

// start runs scenarios in one process. Its working directory is below dir, and its journal ends up in dir.
func (r *runner) start(ctx context.Context, dir, scenarios string, settings ...string) virtual.Outcome {
	program := *r.binary.Program
	if r.budget.spent() {
		return virtual.Outcome{Verdict: virtual.Stopped}
	}
	r.readOnce.Do(func() { r.workdir = mirror.ReadWorkdir(r.binary.Src, r.binary.Dir) })
	var err error
	if program.Dir, err = r.workdir.CopyTo(filepath.Join(dir, "checkout")); err != nil {
		return virtual.Outcome{Verdict: virtual.Fail, Reason: "labrun cannot create a working directory: " + err.Error()}
	}
	defer os.Rename(filepath.Join(program.Dir, rig.JournalFile), filepath.Join(dir, rig.JournalFile))
	settings = append(slices.Clip(settings), dirSetting+program.Dir)
	if r.budget != nil {
		program.Wall = r.budget.left()
		program.Still = 2 * r.cpu // the limit of each run applies only while its clock advances
	}
	// The test's name is a part of the seed, so it must not depend on the series.
	return program.Once(ctx, "check", append(settings, rig.ScenariosEnv+"="+scenarios, protocol.CPUEnv+"="+r.cpu.String())...)
}

// progress shows finished runs, and each of their warnings once. The caller holds r.mu.
func (r *runner) progress(runs int, notes []string) {
	if r.quiet {
		return
	}
	for _, note := range notes {
		if !slices.Contains(r.warned, note) {
			r.warned = append(r.warned, note)
			r.screen.Erase()
			fmt.Fprintln(os.Stderr, "labrun:", note)
		}
	}
	r.done += runs
	r.show(fmt.Sprintf("%d of %d %s done", r.done, r.total, r.unit))
}

// show replaces the line of progress, or prints one from time to time if the output is not a terminal.
func (r *runner) show(text string) {
	if r.screen.Draw(text); r.screen == nil && time.Since(r.shown) >= progressEvery {
		r.shown = time.Now()
		fmt.Fprintln(os.Stderr, "labrun:", text)
	}
}

// batch runs each scenario in its own process. As the Tracer of passes.Do it gives each run a
// working directory, so that a Raft does not write to the checkout, and reads the journal from there.
type batch struct {
	*runner
	scenarios []*conformance.Scenario
	keeper    *passes.Keeper // for logs and traces; nil if the runs are not recorded
	kept      string         // the steps of a random schedule, as in -steps
	results   []*result
}

// do runs each scenario with the seeds that are listed under its name.
func (b *batch) do(ctx context.Context, seeds map[string][]uint64) []*result {
	job := &passes.Job{
		Jobs: b.jobs, GoRoot: b.binary.GoRoot, Once: b.once, Tracer: b, Out: io.Discard, Err: io.Discard,
		Keeper: cmp.Or(b.keeper, &passes.Keeper{Dir: filepath.Join(b.binary.Work, "logs"), Warn: func(string) {}}),
	}
	for _, s := range b.scenarios {
		if n := len(seeds[s.Name]); n > 0 {
			job.Tests, job.Count = append(job.Tests, s.Name), max(job.Count, n)
		}
	}
	if b.binary.Seeded {
		job.Seeds = &passes.Seeds{Listed: seeds, Command: func(string, uint64) string { return "" }}
	}
	if job.Count > 0 {
		passes.Do(ctx, job)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.screen.Erase()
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
	return []string{dirSetting + dir, trace.DirEnv + "=" + traces, trace.LinesEnv + "=" + traces, conformance.StepsEnv + "=" + b.kept}
}

func (b *batch) once(ctx context.Context, test string, settings ...string) virtual.Outcome {
	if b.keeper == nil && b.givenUp(test) {
		return virtual.Outcome{Test: test, Verdict: virtual.Stopped}
	}
	outcome := b.start(ctx, strings.TrimPrefix(settings[0], dirSetting), test, settings...)
	outcome.Test = test
	return outcome
}

// End implements passes.Tracer.
func (b *batch) End(run *passes.Run) {
	dir := b.dir(run.Test, run.Pass)
	defer os.RemoveAll(dir)
	scenario := b.scenarios[slices.IndexFunc(b.scenarios, func(s *conformance.Scenario) bool { return s.Name == run.Test })]
	r := newResult(scenario, run, readJournal(dir))
	if isRandom(scenario) {
		applyTraceRules(dir, []*result{r})
	}
	if b.keeper != nil && (run.Failed() || len(r.observations) > 0) {
		run.Trace = keepTrace(dir, b.keeper, run)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.results = append(b.results, r)
	if strings.Contains(r.unfinished, protocol.Costly) && !slices.Contains(b.costly, run.Test) {
		b.costly, b.exceeded = append(b.costly, run.Test), true
	}
	b.lost = b.lost || r.unfinished != ""
	b.progress(1, run.Notes)
}

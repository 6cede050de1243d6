package passes

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"time"

	"pontoon.dev/labrun/internal/passes/failure"
	"pontoon.dev/labrun/internal/virtual"
)

// refresh is how often a terminal's progress is drawn anew.
const refresh = 250 * time.Millisecond

// patience is how long those who have interrupted a job wait for what runs to end.
const patience = 1500 * time.Millisecond

// engine is owned by one goroutine, that of Do.
type engine struct {
	*Job
	view    *view
	probe   *lateness
	queue   []string // what is left of the present pass
	pass    int
	running map[*Run]string // the test; the rest of a Run is its goroutine's until it has ended
	ended   chan *Run
	seen    map[string]*durations
	report  *Report

	realTime  map[string]string // tests that fell back to real time, and why
	fallbacks chan fallback
	unpaced   map[string]bool // tests that were repeated without labrun's delays
}

// durations of a test's runs so far, in wall time.
type durations struct {
	sum time.Duration
	n   int
}

func (d *durations) mean() time.Duration { return d.sum / time.Duration(d.n) }

// Do runs a job to its end. Once ctx ends no more runs are begun, and those that
// run are stopped.
func Do(ctx context.Context, job *Job) *Report {
	e := &engine{
		Job: job, running: map[*Run]string{}, ended: make(chan *Run, job.Jobs), seen: map[string]*durations{},
		probe: watch(), report: &Report{Job: job, CPUs: runtime.NumCPU()},
		realTime: map[string]string{}, fallbacks: make(chan fallback), unpaced: map[string]bool{},
	}
	defer e.probe.stop()
	e.view = newView(job)
	begin := time.Now()
	tick := time.NewTicker(refresh)
	defer tick.Stop()
	interrupt := ctx
	ctx, failFast := context.WithCancel(ctx)
	defer failFast()
	stopped, late := interrupt.Done(), (<-chan time.Time)(nil)
	for {
		for ctx.Err() == nil && len(e.running) < e.Jobs && e.begin(ctx) {
		}
		if len(e.running) == 0 {
			break
		}
		select {
		case run := <-e.ended:
			if e.FailFast && (run.Failed() || e.Strict && run.Finding != "") {
				failFast()
			}
			e.end(run)
		case f := <-e.fallbacks:
			e.noteFallback(f)
		case <-tick.C:
		case <-stopped:
			stopped, late = nil, time.After(patience)
		case <-late: // such as a run whose long trace is being explained
			clear(e.running)
		}
		e.view.progress(e.state(time.Since(begin)))
	}
	e.report.Wall = time.Since(begin)
	e.report.Abandoned = e.total() - len(e.report.Runs)
	if interrupt.Err() == nil && ctx.Err() != nil {
		e.report.Skipped, e.report.Abandoned = e.report.Abandoned, 0
	}
	e.report.Machine = e.probe.between(begin, time.Now())
	e.view.close(e.report)
	return e.report
}

// begin starts the next run, if there is one.
func (e *engine) begin(ctx context.Context) bool {
	if len(e.queue) == 0 {
		if e.pass == e.Count {
			return false
		}
		e.pass++
		e.queue = e.order()
	}
	run := &Run{Test: e.queue[0], Pass: e.pass, Begin: time.Now()}
	e.queue = e.queue[1:]
	e.running[run] = run.Test
	run.Fallback = e.realTime[run.Test]
	settings := e.traceSettings(run)
	go func() {
		e.execute(ctx, run, settings)
		if run.Verdict != virtual.Stopped {
			e.complete(run)
		}
		e.ended <- run
	}()
	return true
}

// order is that of the tests in a pass: the tree's, until it is known how long
// they take. From then on long ones come first, so that none is left alone at
// the end.
func (e *engine) order() []string {
	tests := slices.DeleteFunc(slices.Clone(e.Tests), func(test string) bool { return e.passesOf(test) < e.pass })
	if e.InOrder {
		return tests
	}
	slices.SortStableFunc(tests, func(a, b string) int { return cmp.Compare(e.mean(b), e.mean(a)) })
	return tests
}

// mean is 0 for a test that has not ended yet.
func (e *engine) mean(test string) time.Duration {
	if d := e.seen[test]; d != nil {
		return d.mean()
	}
	return 0
}

// complete finds out all there is to say of a run. It takes nothing that another
// goroutine changes.
func (e *engine) complete(run *Run) {
	run.how = run.How()
	run.Figures = ParseFigures(run.Output)
	run.isSilent = !hasLabLine(run.Output)
	run.CheckTimedOut = run.Verdict == virtual.Pass && checkTimeout.Match(run.Output)
	run.Load = Load{
		Real: e.Real || run.Fallback != "", Apart: e.Apart || run.Fallback != "", Late: run.Late, Wall: run.Wall, CPU: run.CPU, CPUs: e.report.CPUs, Jobs: e.Jobs,
		Runner: e.probe.between(run.Started(), run.Started().Add(run.Wall)), Test: run.Probe,
	}
	if run.Failed() {
		run.Failure = failure.Fold(&run.Outcome, e.GoRoot)
		run.Blame = e.blame(run)
	}
	if e.Tracer != nil {
		e.Tracer.End(run) // it may know better who is to blame
	}
	if run.Failed() {
		run.Log = e.Keeper.log(run)
	}
}

func (e *engine) end(run *Run) {
	delete(e.running, run)
	if run.Verdict == virtual.Stopped {
		return // it has nothing to say about the Raft
	}
	d := e.seen[run.Test]
	if d == nil {
		d = &durations{}
		e.seen[run.Test] = d
	}
	d.sum += run.Wall
	d.n++
	e.report.Runs = append(e.report.Runs, run)
	e.noteUnpaced(run)
	e.view.add(run)
	run.Output, run.Timed = nil, nil // of thousands of runs it would not fit
}

// state is what progress shows.
func (e *engine) state(elapsed time.Duration) state {
	s := state{
		done: len(e.report.Runs), total: e.total(), pass: e.pass, passes: e.Count,
		elapsed: elapsed, left: e.left(),
	}
	now := time.Now()
	for run, test := range e.running {
		s.running = append(s.running, running{test, now.Sub(run.Begin)})
	}
	slices.SortFunc(s.running, func(a, b running) int { return cmp.Compare(b.age, a.age) })
	return s
}

// left estimates how long the rest takes, from how long each test has taken so
// far; -1 if none has ended. A test that has not ended yet counts as the mean of
// the others, or as long as it has been running.
func (e *engine) left() time.Duration {
	var all durations
	for _, d := range e.seen {
		all.sum += d.mean()
		all.n++
	}
	if all.n == 0 {
		return -1
	}
	ages := map[string]time.Duration{}
	for run, test := range e.running {
		ages[test] = max(ages[test], time.Since(run.Begin))
	}
	expect := func(test string) time.Duration {
		if mean := e.mean(test); mean > 0 {
			return mean
		}
		return max(all.mean(), ages[test])
	}
	var work, longest time.Duration
	add := func(d time.Duration) {
		work += d
		longest = max(longest, d)
	}
	for run, test := range e.running {
		add(max(0, expect(test)-time.Since(run.Begin)))
	}
	for _, test := range e.queue {
		add(expect(test))
	}
	for _, test := range e.Tests {
		if rest := e.passesOf(test) - e.pass; rest > 0 {
			d := expect(test)
			work += d * time.Duration(rest)
			longest = max(longest, d)
		}
	}
	return max(work/time.Duration(e.Jobs), longest)
}

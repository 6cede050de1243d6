// Package passes runs a lab's tests many times, several side by side, and tells
// what came of it: while they run, at the end, and in a document for programs.
package passes

import (
	"cmp"
	"context"
	"io"
	"runtime"
	"strings"
	"time"

	"pontoon.dev/labrun/internal/passes/failure"
	"pontoon.dev/labrun/internal/virtual"
)

// Job is what to run, and where to say what comes of it.
type Job struct {
	Tests   []string
	Count   int  // passes
	Jobs    int  // runs side by side
	Real    bool // in real time
	Apart   bool // servers are processes that virtual time cannot run
	InOrder bool // every pass has the tests' order
	Verbose bool // whole logs, and a line for each run
	Strict  bool // a rule that was broken in a run that passed fails the job
	// FailFast stops the job after the first failure.
	FailFast bool
	Library  bool // the Raft is a shared library, in Rust or C

	Pkg    string // the package's import path, for the last line
	GoRoot string // frames below it are not worth showing

	// Once runs a test once.
	Once func(ctx context.Context, test string, settings ...string) virtual.Outcome
	// Fallback runs a test in real time if virtual time cannot run it. If it is nil, such a
	// test fails.
	Fallback func(ctx context.Context, test string, settings ...string) virtual.Outcome
	// Seeds is nil if the runs have none.
	Seeds *Seeds
	// Verify is true if Once runs every seed twice.
	Verify bool
	// Keeper keeps what there is of failed runs.
	Keeper *Keeper
	// Tracer records runs; nil if they are not recorded.
	Tracer Tracer
	// Examine may add to the explanation of a failed run before it is shown. It calls announce before
	// each experiment. It may be nil.
	Examine func(run *Run, announce func())
	// Checker is nil if the scenarios of labrun check do not apply.
	Checker *Checker
	// GoTest decides what the last line says if nothing fails.
	GoTest GoTest

	Out    io.Writer // for results
	Err    io.Writer // for progress
	Screen *Screen   // what Err is, if that is a terminal; else nil
}

// Tracer records runs. It is used by several goroutines.
type Tracer interface {
	// Begin returns settings for a run's environment.
	Begin(test string, pass int) []string
	// End is told what came of it, and completes the Run.
	End(run *Run)
}

// Run is one run of one test.
type Run struct {
	virtual.Outcome
	Pass     int    // from 1
	how      string // Outcome.How, which needs its output
	Seed     uint64 // 0 if it had none
	Repeat   string // the command that repeats it, if it had a seed
	Begin    time.Time
	Figures  *Figures // nil if the test printed none
	isSilent bool     // it printed none of the lab's lines
	Load     Load
	Blame    string // who else than the Raft may be at fault, if it failed
	// Fallback is why the run was in real time although the job is in virtual time.
	Fallback  string
	restarted time.Time  // when the second attempt started, if there was one
	discarded *Discarded // the first attempt, if the test was repeated without labrun's delays

	// CheckTimedOut is true if the run passed only because its linearizability check timed out.
	CheckTimedOut bool

	Failure failure.Summary // if it failed
	Log     string          // path of the whole output, if it failed
	Trace   string          // path of its trace, if kept
	Page    string          // path of the page of its trace
	Finding string          // what the trace shows, in one sentence
	// FindingLines are the lines of the code behind the Finding of a run that passed.
	FindingLines []string
	// Cause is the headline of Explained.
	Cause string
	// Explained is the short explanation for the screen, and Report the full one for -v and the log.
	Explained, Report []string
	// Condensed replaces Explained if the scenarios of labrun check need room on the screen.
	Condensed []string
	// Rules are the IDs of the findings in its trace.
	Rules []string
	// Places are the source lines behind the first of them, such as "raft.go:80".
	Places  []string
	checked Checked // nil unless the scenarios are shown with this run
	// Experiments are the facts that further runs of the test have shown.
	Experiments []string
	// Reached is the time of the last event in its trace; 0 if that is not known.
	Reached time.Duration
	// Unread is a sentence for each kind of Raft's messages that the trace does not
	// understand, by the kind.
	Unread map[string]string
}

// Started returns when the process that produced the outcome started.
func (r *Run) Started() time.Time {
	if r.restarted.IsZero() {
		return r.Begin
	}
	return r.restarted
}

// Explain adds lines to the explanation on the screen.
func (r *Run) Explain(lines ...string) {
	r.Explained = append(r.Explained, lines...)
	r.Condensed = append(r.Condensed, lines...)
}

// Failed tells whether the test did.
func (r *Run) Failed() bool { return r.Verdict == virtual.Fail }

// Hung reports whether the test was stopped because it did not end.
func (r *Run) Hung() bool { return strings.Contains(r.Failure.Text, "the test has not ended after") }

// FailedAfter returns how far a failed run got, on the clock in use if that is known.
func (r *Run) FailedAfter() time.Duration {
	if r.Ended {
		return r.Clock
	}
	return cmp.Or(r.Reached, r.Wall)
}

// Report is what came of a job.
type Report struct {
	Job       *Job
	Runs      []*Run // that ended, in the order in which they did
	Skipped   int    // runs that were left out because of FailFast
	Abandoned int    // runs that were not begun, or not ended
	Wall      time.Duration
	Machine   Lateness // over the whole of it
	CPUs      int
}

// NotStarted returns the report of a job that was interrupted before its first run.
func NotStarted(job *Job) *Report {
	return &Report{Job: job, Abandoned: job.total(), CPUs: runtime.NumCPU()}
}

// Failed tells how many runs failed.
func (r *Report) Failed() int {
	n := 0
	for _, run := range r.Runs {
		if run.Failed() {
			n++
		}
	}
	return n
}

// Violations returns the number of runs that passed although they broke a rule of Raft.
func (r *Report) Violations() int {
	n := 0
	for _, run := range r.Runs {
		if !run.Failed() && run.Finding != "" {
			n++
		}
	}
	return n
}

// Unsuccessful reports whether labrun must exit with 1.
func (r *Report) Unsuccessful() bool {
	return r.Failed() > 0 || len(r.Diverged()) > 0 || r.Job.Strict && r.Violations() > 0
}

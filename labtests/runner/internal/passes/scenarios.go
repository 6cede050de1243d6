package passes

import (
	"fmt"
	"slices"
	"strings"
)

// Checker runs the scenarios of labrun check on the Raft of a job.
type Checker struct {
	// Run runs the scenarios for the failed runs, and orders the findings by their relation to the first run.
	// It returns nil if it was interrupted.
	Run func(failed []*Run) Checked
	// Command is the command line with which the user can run them.
	Command string
}

// Checked is the result of the scenarios.
type Checked interface {
	// Brief returns at most so many lines for the screen.
	Brief(room int) []string
	// Full returns the lines for the log and for -v.
	Full() []string
}

const (
	// maxCheckLines is the most room that the scenarios get on the screen.
	maxCheckLines = 11
	// fairCheckLines is the room for which the explanation of the failure is condensed.
	fairCheckLines = 6
	// minCheckLines names one finding. The scenarios get it in any case.
	minCheckLines = 3
	// manyPasses is the number of passes from which the user is taken to be searching for a rare failure.
	manyPasses = 10
)

// needsCheck reports whether the scenarios could say something about a run. They do not look for data races.
func (r *Run) needsCheck() bool {
	isRace := func(line string) bool { return strings.HasPrefix(line, "data race") }
	return r.Failed() && !slices.ContainsFunc(r.Failure.Lines, isRace)
}

// planCheck is called when no test runs any more. Only then can the scenarios measure their own CPU time.
func (v *view) planCheck(r *Report) {
	if v.job.Checker == nil || r.Abandoned > 0 {
		return
	}
	for _, g := range r.groups() {
		if run := g.soonest(); run.needsCheck() {
			v.unchecked = append(v.unchecked, run)
		}
	}
}

// check runs the scenarios for a failed run, unless they have run before or must wait for other tests.
func (v *view) check(run *Run, announce func()) {
	if v.unchecked == nil || !run.needsCheck() {
		return
	}
	announce()
	run.checked = v.job.Checker.Run(append([]*Run{run}, v.unchecked...))
	v.unchecked = nil
}

// tellCheck runs the scenarios and prints their result, if all failures were printed while tests were still running.
func (v *view) tellCheck() {
	if v.unchecked == nil {
		return
	}
	run := v.unchecked[0]
	v.check(run, func() { v.status("running the scenarios of labrun check") })
	if run.checked == nil {
		return
	}
	v.job.Keeper.addReport(run)
	lines := run.checked.Brief(maxCheckLines)
	if v.job.Verbose {
		lines = run.checked.Full()
	}
	v.write("after the failure of %s:\n    %s\n", run.Test, strings.Join(lines, "\n    "))
}

// briefReport divides the room on the screen between the explanation of a failed run and the scenarios.
func (r *Run) briefReport(room int) []string {
	if r.checked == nil {
		return r.Explained
	}
	explained, fair := r.Explained, r.checked.Brief(fairCheckLines)
	if explained == nil {
		return fair // without a trace, the test's output needs the rest
	}
	if len(explained)+len(fair) > room && r.Condensed != nil {
		explained = r.Condensed
	}
	left := min(max(room-len(explained), minCheckLines), maxCheckLines)
	return slices.Concat(explained, r.checked.Brief(left))
}

// fullReport returns the full explanation of a failed run, followed by the scenarios.
func (r *Run) fullReport() []string {
	if r.checked == nil {
		return r.Report
	}
	return slices.Concat(r.Report, []string{""}, r.checked.Full())
}

// suggestCheck points to labrun check after a long search that found no failure.
func (r *Report) suggestCheck(text *strings.Builder) {
	searched := r.Job.Count >= manyPasses && len(r.Runs) == r.Job.total()
	if r.Job.Checker != nil && searched && r.Failed() == 0 {
		fmt.Fprintln(text, "no run failed; to look for bugs that these tests rarely show, run:", r.Job.Checker.Command)
	}
}

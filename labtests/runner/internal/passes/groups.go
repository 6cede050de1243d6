package passes

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/layout"
)

// group is runs of one test that failed alike.
type group struct {
	test string
	runs []*Run
}

// Kind is the same for failures of one test that differ only in numbers.
func (r *Run) Kind() string { return r.Test + "\n" + general(r.Failure.Text) }

// soonest returns the run that failed after the shortest time, which is the easiest to debug.
func (g *group) soonest() *Run { return slices.MinFunc(g.runs, sooner) }

func sooner(a, b *Run) int { return cmp.Compare(a.FailedAfter(), b.FailedAfter()) }

// text is what the failures say; where they differ there is an ellipsis.
func (g *group) text() string {
	text := g.runs[0].Failure.Text
	for _, run := range g.runs {
		if run.Failure.Text != text {
			return general(text)
		}
	}
	return text
}

// groups sorts the failed runs by test, in the job's order, and by what they
// failed of.
func (r *Report) groups() []*group {
	byKey := map[string]*group{}
	var all []*group
	for _, run := range r.Runs {
		if !run.Failed() {
			continue
		}
		key := run.Kind()
		if byKey[key] == nil {
			byKey[key] = &group{test: run.Test}
			all = append(all, byKey[key])
		}
		byKey[key].runs = append(byKey[key].runs, run)
	}
	slices.SortStableFunc(all, func(a, b *group) int {
		return slices.Index(r.Job.Tests, a.test) - slices.Index(r.Job.Tests, b.test)
	})
	return all
}

// failures lists what failed, and where its logs are. The causes in explained are only named.
func (r *Report) failures(text *strings.Builder, explained *explanations) {
	groups := r.groups()
	if len(groups) == 0 {
		return
	}
	where := ""
	if r.Job.Keeper.Made() {
		where = ", logs in " + r.Job.Keeper.Dir
	}
	fmt.Fprintf(text, "failures%s:\n", where)
	for _, g := range groups {
		fmt.Fprintf(text, "  %s: %s: %q", g.test, layout.Count(len(g.runs), "time"), g.text())
		var logs []string
		for _, run := range g.runs {
			if run.Log != "" {
				logs = append(logs, filepath.Base(run.Log))
			}
		}
		if len(logs) > mostLogs {
			logs = append(logs[:mostLogs], fmt.Sprintf("and %d more", len(logs)-mostLogs))
		}
		if len(logs) > 0 {
			fmt.Fprintf(text, ": %s", strings.Join(logs, " "))
		}
		text.WriteByte('\n')
		r.blames(text, g)
		g.findings(text, explained)
		g.soonest().repeat(text)
	}
}

// repeat prints the command that repeats the run, if it had a seed.
func (r *Run) repeat(text *strings.Builder) {
	if r.Repeat != "" {
		fmt.Fprintf(text, "    repeat it with: %s\n", r.Repeat)
	}
}

// mostLogs is how many logs of alike failures are named.
const mostLogs = 8

// findings tells what the traces of alike failures show, and how often.
func (g *group) findings(text *strings.Builder, explained *explanations) {
	times := map[string]int{}
	var distinct []*Run
	for _, run := range slices.SortedStableFunc(slices.Values(g.runs), sooner) {
		if run.Cause == "" {
			continue
		}
		if times[run.Cause]++; times[run.Cause] == 1 {
			distinct = append(distinct, run)
		}
	}
	for _, run := range first(distinct, mostFindings) {
		finding := run.Cause
		if explained.testFor(run) == "" {
			explained.add(run)
			finding = fmt.Sprintf("%s\n      for more: %s", run.Finding, ExplainCommand(run.Trace))
		}
		fmt.Fprintf(text, "    in %s: %s\n", layout.Count(times[run.Cause], "trace"), finding)
	}
}

// mostFindings is how many are told of alike failures.
const mostFindings = 3

// blames tells how many of alike failures may not be the Raft's.
func (r *Report) blames(text *strings.Builder, g *group) {
	n := 0
	var one string
	for _, run := range g.runs {
		if run.Blame != "" {
			n++
			one = run.Blame
		}
	}
	switch {
	case n > 0 && len(g.runs) == 1:
		fmt.Fprintf(text, "    %s\n", one)
	case n > 0:
		fmt.Fprintf(text, "    in %d of them, such as: %s\n", n, one)
	}
}

// unnoticed tells of the rules that broke in tests which passed: of each once.
func (r *Report) unnoticed(text *strings.Builder) {
	var shown []*Run
	for _, run := range r.Runs {
		if run.Failed() || run.Finding == "" {
			continue
		}
		if run.Trace != "" && !slices.ContainsFunc(shown, func(other *Run) bool { return general(other.Finding) == general(run.Finding) }) {
			shown = append(shown, run)
		}
	}
	n := r.Violations()
	if n == 0 {
		return
	}
	fmt.Fprintf(text, "a rule of Raft was broken in %s that passed; the same bug can fail a test in another run:\n", layout.Count(n, "run"))
	for _, run := range first(shown, mostUnnoticed) {
		fmt.Fprintf(text, "  %s, pass %d: %s\n", run.Test, run.Pass, run.Finding)
		for _, line := range run.FindingLines {
			fmt.Fprintf(text, "      %s\n", line)
		}
		fmt.Fprintf(text, "    for more: %s\n", ExplainCommand(run.Trace))
		run.repeat(text)
	}
}

// mostUnnoticed is how many of them are told.
const mostUnnoticed = 5

// unread prints the notices about rules that were not checked in some runs, each only once.
func (v *view) unread(text *strings.Builder, indent string, runs ...*Run) {
	for _, run := range runs {
		for _, kind := range slices.Sorted(maps.Keys(run.Unread)) {
			if !v.noticed[kind] {
				v.noticed[kind] = true
				fmt.Fprintln(text, indent+run.Unread[kind])
			}
		}
	}
}

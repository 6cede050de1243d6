package bench

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"pontoon.dev/labrun/benchreport"
)

// turn is one run that is to be made.
type turn struct {
	section                *section
	row                    row
	implementation, repeat int
}

// turns lists all runs. Those that a row compares follow each other, and each implementation is the
// first of them in its turn.
func turns(impls []*implementation, sections []section, repeats int) []turn {
	var all []turn
	for repeat := range repeats {
		for i := range sections {
			for _, r := range sections[i].rows {
				for n := range impls {
					n = (n + repeat) % len(impls)
					if impls[n].can(r) {
						all = append(all, turn{&sections[i], r, n, repeat})
					}
				}
			}
		}
	}
	return all
}

// can reports whether a row is for the implementation.
func (impl *implementation) can(r row) bool {
	switch {
	case impl.programs[r.program()] == "":
		return false
	case r.mode == "test":
		return impl.tests[r.test] != ""
	case r.snapshot > 0 && impl.tree.Year < snapshotYear:
		return false
	}
	return r.mode != "traced" || impl.raft == pontoon
}

// warmUpFailure matches the probe's messages about a Raft that does not work even without load.
var warmUpFailure = regexp.MustCompile(`no leader within \d+ s|the servers did not apply the first [^;]*`)

// results are the runs so far.
type results struct {
	byRow      map[string][]benchreport.Run
	started    map[int]bool   // by implementation: it has had a run
	unfinished map[int]string // by implementation: how its first run failed to warm up
	repeats    int            // the most runs that an implementation has had in a row
}

func newResults() *results {
	return &results{byRow: map[string][]benchreport.Run{}, started: map[int]bool{}, unfinished: map[int]string{}}
}

func (r *results) add(t turn, run benchreport.Run) {
	run.Implementation, run.Repeat = t.implementation, t.repeat
	r.byRow[t.row.name()] = append(r.byRow[t.row.name()], run)
	if !r.started[t.implementation] {
		r.unfinished[t.implementation] = warmUpFailure.FindString(run.Failure)
	}
	r.started[t.implementation] = true
	r.repeats = max(r.repeats, t.repeat+1)
}

// isPointless reports whether a run would only wait for its time limit again.
func (r *results) isPointless(t turn) bool {
	if r.unfinished[t.implementation] != "" {
		return t.row.mode != "test" || t.repeat > 0 // one run of each lab test shows how far it is
	}
	return slices.ContainsFunc(r.byRow[t.row.name()], func(run benchreport.Run) bool {
		return run.Implementation == t.implementation && run.TimedOut
	})
}

// report puts the results into the document.
func (r *results) report(impls []*implementation, sections []section, d *benchreport.Document) {
	d.Repeats = r.repeats
	for i, impl := range impls {
		if why := r.unfinished[i]; why != "" {
			d.Notes = append(d.Notes, fmt.Sprintf("%s looks unfinished: %s, on a reliable network.", impl.Name, why))
		}
	}
	for _, s := range sections {
		var rows [][]benchreport.Run
		for _, row := range s.rows {
			reduced := benchreport.NewRow(row.name(), len(impls), r.byRow[row.name()])
			reduced.Title = row.title()
			s.Rows = append(s.Rows, reduced)
			rows = append(rows, r.byRow[row.name()])
		}
		if s.ID == "tests" && len(rows) > 1 {
			sum := benchreport.NewRow("sum of the tests that passed on all", len(impls), benchreport.Sum(rows))
			s.Rows = append(s.Rows, sum)
		}
		d.Sections = append(d.Sections, s.Section)
	}
}

// measure runs every row for every implementation that can, and puts the results into the document.
// After an interrupt that is what was measured so far.
func (b *builder) measure(
	ctx context.Context, impls []*implementation, sections []section, o *options, d *benchreport.Document,
) error {
	done := newResults()
	defer done.report(impls, sections, d)
	all := turns(impls, sections, o.repeats)
	for n, t := range all {
		impl := impls[t.implementation]
		if !impl.can(t.row) || (o.short && done.isPointless(t)) {
			continue
		}
		run := b.process(ctx, impl, t.row, o.limit)
		cannotStart := !done.started[t.implementation] && run.Values == nil
		if cannotStart && ctx.Err() == nil && b.canMove(impl) {
			o.hasFirstFailed = o.hasFirstFailed || t.implementation == 0
			if err := b.rebuildInBundledLab(ctx, impl, sections, failedInCheckout+run.Failure); err != nil {
				return err
			}
			if impl.can(t.row) {
				run = b.process(ctx, impl, t.row, o.limit)
			}
		}
		if ctx.Err() != nil {
			break
		}
		done.add(t, run)
		d.Others = max(d.Others, run.Values["others"])
		fmt.Fprintln(b.log, o.progress(fmt.Sprintf("[%d/%d] %s %s", n+1, len(all), t.row.name(), impl.Name), t, run))
	}
	return context.Cause(ctx)
}

// progress returns the line that reports a run as soon as it has ended.
func (o *options) progress(title string, t turn, run benchreport.Run) string {
	if o.wide {
		return title + ": " + run.Brief(t.section.Figures)
	}
	line := title + ": " + run.Brief(t.section.Figures[:1])
	if run.TimedOut {
		line += " (timed out)"
	}
	return fmt.Sprintf("%.100s", line)
}

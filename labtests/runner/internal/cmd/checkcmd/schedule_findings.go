package checkcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/passes"
)

// maxExamined is how many runs with one kind of fault are recorded to see whether they show different bugs.
const maxExamined = 3

// firstFault returns the first observation that is not advice, or nil. The later ones may follow from it.
func (r *result) firstFault() *observation {
	for i, o := range r.observations {
		if !isAdvice(r, o) {
			return &r.observations[i]
		}
	}
	return nil
}

// reported returns what a random schedule has to report: its first fault, or else its advice. The rules that
// were broken before a fault become its details, because one may be the cause.
func (r *result) reported() []observation {
	first := r.firstFault()
	if first == nil {
		return r.observations
	}
	fault := *first
	for _, o := range r.observations {
		if o.traced && o.invariant.Advice && o.At <= fault.At {
			fault.details = append(slices.Clip(fault.details), o.asDetailOf(fault))
		}
	}
	return []observation{fault}
}

// asDetailOf describes an observation that is not later than a fault. Those of one instant have no known order.
func (o observation) asDetailOf(fault observation) string {
	if o.At < fault.At {
		return "Before that: " + o.Facts.Brief
	}
	return "At the same time: " + o.Facts.Brief
}

// candidates groups what the schedules have to report by kind. The groups with the worst faults come first, and
// in each the runs with the fewest steps.
func (c *checker) candidates(results []*result) (groups [][]*Finding) {
	for _, r := range results {
		for _, o := range r.reported() {
			f := newFinding(c.subject.Tree, r, o, cmp.Or(o.invariant, r.scenario.Rule))
			i := slices.IndexFunc(groups, func(g []*Finding) bool { return g[0].fault.isLike(o) })
			if i < 0 {
				i, groups = len(groups), append(groups, nil)
			}
			groups[i] = append(groups[i], f)
		}
	}
	for _, g := range groups {
		slices.SortStableFunc(g, func(a, b *Finding) int { return len(a.Steps) - len(b.Steps) })
	}
	slices.SortStableFunc(groups, func(a, b []*Finding) int { return cmp.Compare(a[0].precedence(), b[0].precedence()) })
	return groups
}

// precedence orders faults so that a cause comes before the outcomes that it can explain.
func (f *Finding) precedence() severity {
	switch {
	case f.advice:
		return noProgress + 1
	case f.isOutcome():
		return wrongAction
	}
	return f.severity()
}

// addSchedules adds the findings of the random schedules that repeat no earlier one, each with its shortest schedule.
func (c *checker) addSchedules(ctx context.Context, report *Report, results []*result) {
	report.countSchedules(results)
	isNew := func(f *Finding) bool {
		known := slices.Concat(report.Findings, report.Advice)
		i := slices.IndexFunc(known, f.repeats)
		if i >= 0 && known[i].Scenario != f.Scenario && !slices.Contains(known[i].Also, f.Scenario) {
			known[i].Also = append(known[i].Also, f.Scenario)
		}
		return i < 0
	}
	for _, group := range c.candidates(results) {
		for i, f := range group[:min(len(group), maxExamined)] {
			if i > 0 && c.share.isUsed(shrinkShare) {
				break
			}
			// Its line can reveal a duplicate, but finding that takes another run.
			if !isNew(f) || !c.examine(ctx, f) || !isNew(f) {
				continue
			}
			if shorter := c.shrink(ctx, f); shorter != nil && c.examine(ctx, shorter) {
				f = shorter
			}
			if isNew(f) { // without its other steps, it may be plainly a known bug
				c.keepFiles(f)
				report.addFinding(f)
			}
		}
	}
}

// examine records a finding in the temporary directory, and reports whether it counts. It does not if its fault shows
// only in a series, where the Raft's package-level variables carry over from other schedules.
func (c *checker) examine(ctx context.Context, f *Finding) bool {
	if c.binary.Seeded {
		f.Replay = c.options.replayCommand(f.shown)
	}
	c.examined++
	dir := filepath.Join(c.binary.Work, "examined", strconv.Itoa(c.examined))
	c.replay(ctx, []*Finding{f}, &passes.Keeper{Dir: dir, Warn: c.keeper.Warn})
	if f.Trace != "" {
		_, _, _ = f.readLines(mostEvents) // the finding stands without them
	}
	return f.isRepeatable || !c.binary.Seeded || ctx.Err() != nil
}

// keepFiles copies the files of an examined finding to where the user finds them, and writes its page.
func (c *checker) keepFiles(f *Finding) {
	for _, file := range []*string{&f.Log, &f.Trace} {
		data, err := os.ReadFile(*file)
		if err != nil {
			*file = "" // a run that passes has no log
			continue
		}
		*file = c.keeper.Path(fmt.Sprintf("%s-seed-%d-%s%s", f.Scenario, f.Seed, f.ID, filepath.Ext(*file)))
		if err := os.WriteFile(*file, data, 0o666); *file != "" && err != nil {
			c.keeper.Warn(fmt.Sprintf("a file of %s was not kept: %v", f.Scenario, err))
			*file = ""
		}
	}
	if f.Trace != "" {
		c.addPage(f, strings.TrimSuffix(f.Trace, trace.Extension))
	}
}

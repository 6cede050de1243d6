package checkcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/gotool"
)

const (
	// maxShown is how many findings labrun test shows on the screen.
	maxShown = 2
	// maxFieldLines is the most room for one field of such a finding.
	maxFieldLines = 2
)

// summary says in one line what ran and what came of it.
func (e *experiment) summary() string {
	const prefix = "Experiment: labrun check "
	if e.err != nil {
		return "The scenarios of labrun check did not run: " + gotool.FirstError(e.err.Error())
	}
	faults := len(slices.DeleteFunc(slices.Clone(e.findings), func(f *Finding) bool { return f.advice }))
	missing := slices.IndexFunc(e.parts, func(p PartRecord) bool { return p.Status == unwritten })
	extent := fmt.Sprintf("%d of %s", e.tested, plural(e.planned, "scenario"))
	switch {
	case missing >= 0:
		return fmt.Sprintf(prefix+"left out %s, because %s.", e.parts[missing].Part, e.parts[missing].Reason)
	case faults > 0:
		return prefix + "has " + plural(faults, "finding") + ", which need not be the cause. The full report has the steps."
	case e.cutShort && e.tested == 0:
		return prefix + "reached its time limit here before any scenario had a result."
	case e.cutShort:
		return prefix + "reached its time limit here, with no finding in " + extent + "."
	case e.tested < e.planned:
		return prefix + "has no finding in " + extent + ". The others did not reach their set-up."
	}
	return prefix + "has no finding in " + plural(e.planned, "scenario") + "."
}

// shown returns the findings for the screen. Unrelated advice is shown only if there is nothing else.
func (e *experiment) shown() (shown []*Finding) {
	for _, f := range e.findings[:min(len(e.findings), maxShown)] {
		if e.failure.relation(f) != unrelatedAdvice || e.failure.relation(e.findings[0]) == unrelatedAdvice {
			shown = append(shown, f)
		}
	}
	return shown
}

// Brief implements passes.Checked. The first finding gets room for its rule and its observation, then the second.
// Their other fields get what is left.
func (e *experiment) Brief(room int) []string {
	const essential = 2 // fields
	shown := e.shown()
	chosen := make([][]string, len(shown))
	room-- // for the summary
	add := func(i int, lines []string) {
		if len(lines) <= room {
			chosen[i] = append(chosen[i], lines...)
			room -= len(lines)
		}
	}
	for i, f := range shown {
		fields := f.briefFields()
		if room > 0 {
			add(i, shorten(fields[0], room))
		}
		if room > 0 {
			add(i, shorten(fields[1], room))
		}
	}
	for i, f := range shown {
		for _, field := range f.briefFields()[essential:] {
			add(i, shorten(field, maxFieldLines))
		}
	}
	return append([]string{e.summary()}, slices.Concat(chosen...)...)
}

// briefFields returns the wrapped fields of a finding: its rule, its observation, and then optional ones.
func (f *Finding) briefFields() [][]string {
	rule := cmp.Or(f.Tested, f.Violated, ruleRecord(f.shown.scenario.Rule))
	heading := f.Scenario + " tests"
	if f.Tested == nil && f.Violated != nil {
		heading = "the set-up of " + f.Scenario + " violates"
	}
	if f.advice {
		heading = "advice: " + heading
	}
	seen := f.Seen
	if gaveUp.MatchString(seen) {
		seen = strings.SplitAfter(seen, ". ")[0] // the state of every server follows
	}
	if f.needsDelay {
		heading = "with labrun's delays, " + heading
	}
	fields := [][]string{wrapped("  - ", heading+": "+rule.Text), wrapped("    saw: ", seen)}
	if f.keyLine != "" && !f.crashed() { // the observation has the line of a crash
		fields = append(fields, wrapped("    ran: ", f.keyLine))
	}
	return fields
}

func wrapped(prefix, text string) []string {
	var out strings.Builder
	wrap(&out, prefix, text)
	return splitLines(out.String())
}

func splitLines(text string) []string { return strings.Split(strings.TrimRight(text, "\n"), "\n") }

// shorten keeps the first lines of a field, and marks an omission.
func shorten(lines []string, room int) []string {
	room = min(room, maxFieldLines)
	if len(lines) <= room {
		return lines
	}
	return append(slices.Clone(lines[:room-1]), lines[room-1]+" …")
}

// Full implements passes.Checked.
func (e *experiment) Full() []string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s\n\n", e.summary())
	for _, f := range e.findings {
		heading := "Finding"
		if f.advice {
			heading = "Advice"
		}
		f.print(&text, heading)
	}
	return splitLines(text.String())
}

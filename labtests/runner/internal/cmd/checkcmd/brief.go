package checkcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/explain/phrase"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/layout"
)

const (
	// maxShown is how many findings labrun test shows on the screen.
	maxShown = 2
	// Such a finding has up to maxFields fields, of up to maxFieldLines lines each.
	maxFields     = 3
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
	unchecked := slices.IndexFunc(e.parts, func(p PartRecord) bool { return p.Status == unsupported })
	if missing < 0 && faults == 0 {
		missing = unchecked
	}
	extent := fmt.Sprintf("%d of %s", e.tested, layout.Count(e.planned, "scenario"))
	switch {
	case missing >= 0:
		return fmt.Sprintf(prefix+"left out %s, because %s.", e.parts[missing].Part, e.parts[missing].Reason)
	case faults > 0:
		return prefix + "has " + layout.Count(faults, "finding") +
			", which need not be the cause. The full report has the steps."
	case e.cutShort && e.tested == 0:
		return prefix + "reached its time limit here before any scenario had a result."
	case e.cutShort:
		return prefix + "reached its time limit here, with no finding in " + extent + "."
	case e.tested < e.planned:
		return prefix + "has no finding in " + extent + ". The others did not reach their set-up."
	}
	return prefix + "has no finding in " + layout.Count(e.planned, "scenario") + "."
}

// shown returns the findings for the screen.
func (e *experiment) shown() (shown []*Finding) {
	for _, f := range e.findings {
		switch {
		case len(shown) == 0:
		case len(shown) == maxShown:
			return shown
		case f.isSameBug(shown[0]), f.crashed() && shown[0].crashed() && f.Line == shown[0].Line:
			continue // it would read the same
		case e.failure.relation(f) == unrelatedAdvice && !shown[0].advice:
			continue
		}
		shown = append(shown, f)
	}
	return shown
}

// Brief implements passes.Checked. Each finding gets room for its first field before any gets it for the next.
func (e *experiment) Brief(room int) []string {
	shown := e.shown()
	chosen := make([][]string, len(shown))
	room-- // for the summary
	for field := range maxFields {
		for i, f := range shown {
			if fields := f.briefFields(); room > 0 && field < len(fields) {
				lines := shorten(fields[field], min(room, maxFieldLines))
				chosen[i] = append(chosen[i], lines...)
				room -= len(lines)
			}
		}
	}
	return append([]string{e.summary()}, slices.Concat(chosen...)...)
}

// briefFields returns the wrapped fields of a finding: its rule, its observation, and perhaps a line.
func (f *Finding) briefFields() [][]string {
	rule := cmp.Or(f.Tested, f.Violated, ruleRecord(f.shown.scenario.Rule))
	fields := [][]string{wrapped("  - ", f.briefHeading()+". Rule: "+rule.Text), wrapped("    saw: ", f.facts.Brief)}
	if f.crashed() && f.Line != "" {
		fields[1] = wrapped("    saw: ", f.Seen+" at "+phrase.Lines(f.place.Stack))
	} else if f.keyLine != "" {
		fields = append(fields, wrapped("    ran: ", f.keyLine))
	}
	return fields
}

func (f *Finding) briefHeading() string {
	heading := f.Scenario + " failed"
	if f.Tested == nil {
		heading += " in its set-up"
	}
	if f.needsDelay {
		heading += " with labrun's delays"
	}
	if f.advice {
		heading += " (only advice)"
	}
	return heading
}

func wrapped(prefix, text string) []string {
	return layout.Wrap(text, prefix, strings.Repeat(" ", len(prefix)), width)
}

func splitLines(text string) []string { return strings.Split(strings.TrimRight(text, "\n"), "\n") }

// shorten keeps the first lines of a field, and marks an omission.
func shorten(lines []string, room int) []string {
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

package report

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/hints"
	"pontoon.dev/labrun/internal/explain/source"
)

// part is a piece of a short report.
type part struct {
	lines    []string
	priority int // parts with a lower one get their room first
	most     int // lines
}

// summary collects the parts of a short report.
type summary struct {
	t     *trace.Trace
	view  View
	parts []part
}

// The priorities of the parts. The student's further lines come after these.
const (
	forHeadline = iota
	forFacts
	forNames // of the unchecked rules, the other findings and the page of the guide
	forCondition
	forBestLine
	forRule
	forLines
	forSections
)

// Brief returns a report of at most so many lines: the headline, the student's lines that matter most, the
// broken rule, the results of experiments, and the names of the other findings.
func Brief(t *trace.Trace, found []finding.Finding, v View, room int) []string {
	s := &summary{t: t, view: v}
	s.add(forNames, 3, func(w *writer) { w.unchecked(v) })
	if len(found) == 0 || found[0].Harmless {
		s.addNothing(found)
	} else {
		s.addHeadline(found[0])
		found = s.addBeforePanic(found[0], found[1:])
	}
	if rows := source.Misuses(t).Lines; len(rows) > 0 {
		s.addText(forCondition, 2, "", "labgob or gob complained at "+rows[0])
	}
	for _, fact := range v.Facts {
		s.addText(forFacts, 3, "", fact)
	}
	s.addNames(found)
	return fit(s.parts, room)
}

func (s *summary) add(priority, most int, write func(w *writer)) {
	var text strings.Builder
	w := newWriter(&text, s.t, s.view)
	write(w)
	_ = w.Flush() // a builder does not fail
	if text.Len() > 0 {
		s.parts = append(s.parts, part{strings.Split(strings.TrimRight(text.String(), "\n"), "\n"), priority, most})
	}
}

func (s *summary) addText(priority, most int, indent, text string) {
	s.add(priority, most, func(w *writer) { w.wrap(indent, text) })
}

func (s *summary) addRows(priority, most int, rows ...string) {
	s.add(priority, most, func(w *writer) { w.rows("    ", rows) })
}

func (s *summary) addNothing(untied []finding.Finding) {
	s.add(forHeadline, 4, func(w *writer) { w.nothing(len(untied) > 0, s.view) })
	if i := slices.IndexFunc(untied, func(f finding.Finding) bool { return f.Suspicion && len(f.Brief) > 0 }); i >= 0 {
		s.add(forBestLine, 5, func(w *writer) {
			w.wrap("  ", untied[i].Lines.Title)
			w.rows("    ", untied[i].Brief)
		})
	}
}

// mainSection matches the first of a rule's references to the paper.
var mainSection = regexp.MustCompile(`§[\d.]+|Figure \d+`)

func (s *summary) addHeadline(f finding.Finding) {
	s.addText(forHeadline, 2, "", fmt.Sprintf("%s, at %s.", Headline(s.t, f), when(s.t, f)))
	s.addText(forFacts, 7, "  ", f.Because)
	if delay := source.Delay(s.t, f.At); delay != "" && isAboutTiming(f) {
		s.addText(forFacts, 1, "  ", delay)
	}
	if strings.Contains(f.Because, "operation below") || strings.Contains(f.Because, "operations below") {
		s.addOperations(f)
	} else {
		s.addLines(f)
	}
	if !f.Suspicion {
		s.addText(forRule, 2, "  ", fmt.Sprintf("Rule (%s): %s", mainSection.FindString(f.Rule.Section), f.Rule.Says))
	}
	s.addText(forNames, 1, "  ", "Usual causes: "+f.Rule.Guide())
}

// addBeforePanic states the finding that would be the headline without the panic, and returns the rest.
func (s *summary) addBeforePanic(headline finding.Finding, others []finding.Finding) []finding.Finding {
	if !headline.Fatal || len(others) == 0 || !mayCausePanic(others[0]) {
		return others
	}
	f := others[0]
	s.addText(forFacts, 2, "", fmt.Sprintf("Also found, at %s: %s (%s).", when(s.t, f), f.Rule.Title, f.Rule.ID))
	s.addText(forCondition, 3, "  ", f.Because)
	return others[1:]
}

func mayCausePanic(f finding.Finding) bool { return !f.Harmless && (!f.Suspicion || hints.IsFatal(f)) }

// isAboutTiming reports whether one of labrun's own delays can produce a finding in correct code.
func isAboutTiming(f finding.Finding) bool {
	return f.Suspicion && strings.HasSuffix(f.Rule.Read, finding.PageTimers)
}

// addOperations lists the operations that a finding announces. The last has the wrong result, so its lines come first.
func (s *summary) addOperations(f finding.Finding) {
	s.addRows(forFacts, 4, outline(f)...)
	for i, row := range f.Brief {
		s.addRows(forBestLine+2*(len(f.Brief)-1-i), 3, row)
	}
}

func (s *summary) addLines(f finding.Finding) {
	if rows := outline(f); len(rows) > 0 && sectionAddsToLines(f) {
		s.addRows(forSections, 3, rows[max(0, len(rows)-3):]...)
	}
	lastWrite := -1
	for i, row := range f.Brief {
		if strings.Contains(row, " sets ") {
			lastWrite = i
		}
	}
	for i, row := range f.Brief {
		priority := forLines + 2*(i/3)
		if strings.Contains(row, " finds `") { // a condition with its operands
			priority = forCondition
		} else if i == lastWrite {
			priority = forBestLine
		}
		s.addRows(priority, 3, row)
	}
}

// sectionAddsToLines is false if the finding has chosen its own lines from its first section.
func sectionAddsToLines(f finding.Finding) bool {
	chosen := f.Brief != nil && f.Lines.Title != "" && !strings.HasPrefix(f.Lines.Title, "Your lines behind")
	return !chosen || f.Sections[0].Title == ""
}

// outline returns the unindented rows of a finding's first section that are not among its lines.
func outline(f finding.Finding) []string {
	if len(f.Sections) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(f.Sections[0].Lines), func(row string) bool {
		return strings.HasPrefix(row, " ") || slices.Contains(f.Brief, row)
	})
}

func (s *summary) addNames(found []finding.Finding) {
	var names []string
	for _, f := range found {
		names = append(names, f.Rule.ID)
	}
	if names != nil {
		s.addText(forNames, 1, "", "Also found: "+strings.Join(names, ", ")+".")
	}
}

// fit joins as many parts as there is room for. It truncates a part only to that part's own limit.
func fit(parts []part, room int) (lines []string) {
	chosen := make([][]string, len(parts))
	for priority := 0; slices.ContainsFunc(parts, func(p part) bool { return p.priority >= priority }); priority++ {
		for i, p := range parts {
			if n := min(len(p.lines), p.most); p.priority == priority && n <= room {
				if chosen[i], room = p.lines[:n], room-n; n < len(p.lines) {
					chosen[i][n-1] += " …"
				}
			}
		}
	}
	return slices.Concat(chosen...)
}

package report

import (
	"fmt"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/source"
)

// part is a piece of a short report.
type part struct {
	lines    []string
	priority int // parts with a lower one get their room first
	most     int // lines
}

// Brief returns a report of at most so many lines: the headline, the student's lines that matter most, the
// results of experiments, and the names of the other findings.
func Brief(t *trace.Trace, found []finding.Finding, v View, room int) []string {
	var parts []part
	add := func(priority, most int, write func(w *writer)) {
		var text strings.Builder
		w := newWriter(&text, t, v)
		write(w)
		if _ = w.Flush(); text.Len() > 0 { // a builder does not fail
			parts = append(parts, part{strings.Split(strings.TrimRight(text.String(), "\n"), "\n"), priority, most})
		}
	}
	add(2, 3, func(w *writer) { w.unchecked(v) })
	if len(found) == 0 || found[0].Harmless {
		add(0, 4, func(w *writer) { w.nothing(len(found) > 0, v.RaftCleared) })
		if i := slices.IndexFunc(found, func(f finding.Finding) bool { return f.Suspicion && len(f.Brief) > 0 }); i >= 0 {
			add(3, 5, func(w *writer) { w.wrap("  ", found[i].Lines.Title); w.rows("    ", found[i].Brief) })
		}
	} else {
		f, listed := found[0], strings.Contains(found[0].Because, "operation below") || strings.Contains(found[0].Because, "operations below")
		found = found[1:]
		add(0, 2, func(w *writer) { w.wrap("", fmt.Sprintf("%s, at %s.", Headline(t, f), when(t, f))) })
		add(1, 7, func(w *writer) { w.wrap("  ", f.Because) })
		for _, section := range f.Sections[:min(len(f.Sections), 1)] {
			rows := slices.DeleteFunc(slices.Clone(section.Lines), func(row string) bool { return strings.HasPrefix(row, " ") || slices.Contains(f.Brief, row) })
			if listed {
				add(1, 4, func(w *writer) { w.rows("    ", rows) })
			} else if f.Brief == nil || section.Title == "" || f.Lines.Title == "" || strings.HasPrefix(f.Lines.Title, "Your lines behind") {
				add(5, 3, func(w *writer) { w.rows("    ", rows[max(0, len(rows)-3):]) })
			}
		}
		for i, row := range f.Brief {
			rejects := !listed && strings.Contains(row, " finds `")
			if listed { // the last operation has the wrong result, so its lines come first
				i = 3 * (len(f.Brief) - 1 - i)
			}
			add(3+source.Rank(!rejects)*(1+3*(i/3)), 3, func(w *writer) { w.rows("    ", []string{row}) })
		}
		add(2, 2, func(w *writer) { w.wrap("  ", "What to check: "+f.Rule.Check) })
	}
	if rows := source.Misuses(t).Lines; len(rows) > 0 {
		add(4, 2, func(w *writer) { w.wrap("", "labgob or gob complained at "+rows[0]) })
	}
	for _, fact := range v.Facts {
		add(2, 3, func(w *writer) { w.wrap("", fact) })
	}
	var names []string
	for _, f := range found {
		names = append(names, f.Rule.ID)
	}
	if names != nil {
		add(2, 1, func(w *writer) { w.wrap("", "Also found: "+strings.Join(names, ", ")+".") })
	}
	return fit(parts, room)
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

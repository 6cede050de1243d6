package benchreport

import (
	"cmp"
	"fmt"
	"io"
	"iter"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/layout"
)

const (
	summaryWidth  = 100
	summaryHeight = 40
	nameWidth     = 24 // of an implementation's name in a table

	// busyShare is the share of the CPUs from which other processes distort a measurement.
	busyShare = 0.25
)

// YourName is what a summary calls the user's Raft, if there is only one.
const YourName = "yours"

const timeoutNote = "TO: timed out, which is not a failed test. The Rafts are then compared on their first commands."

// A summary is a document from the view of one implementation, its subject: the user's Raft, or else the first.
type summary struct {
	*Document // on equal work, so that each ratio follows from the values beside it
	wholeRuns *Document
	subject   int
}

func (d *Document) summary() summary {
	s := summary{Document: d.onEqualWork(), wholeRuns: d}
	if len(d.Yours) > 0 {
		s.subject = d.Yours[0]
	}
	return s
}

// Summary writes a report for one screen of 100 columns and 40 lines: the answer, a table for each
// workload, and remarks. Its last line names the files with the details, and counts the remarks that did
// not fit. Only more tables or implementations than labrun compare has by default make it longer.
func (d *Document) Summary(w io.Writer, details Files) {
	s := d.summary()
	blocks := slices.DeleteFunc(append([][]string{s.answerLines()}, s.tables()...), func(block []string) bool { return block == nil })

	const leastRemarkLines = 4
	used := len(slices.Concat(blocks...)) + 1 // with the last line
	remarks, omitted := fit(s.remarks(), max(summaryHeight-used, leastRemarkLines))
	hasRoomForGaps := used+len(remarks)+len(blocks) <= summaryHeight
	for _, block := range blocks {
		fmt.Fprintln(w, strings.Join(block, "\n"))
		if hasRoomForGaps {
			fmt.Fprintln(w)
		}
	}
	for _, line := range append(remarks, lastLine(details, omitted)) {
		fmt.Fprintln(w, line)
	}
}

// fit returns the lines of the paragraphs for which there is room, and the number of the others.
func fit(paragraphs []string, room int) (lines []string, omitted int) {
	for _, paragraph := range paragraphs {
		if wrapped := wrap(paragraph); len(lines)+len(wrapped) <= room {
			lines = append(lines, wrapped...)
		} else {
			omitted++
		}
	}
	return lines, omitted
}

func lastLine(details Files, omitted int) string {
	label := "Details"
	if omitted > 0 {
		label += ", and " + layout.Count(omitted, "more note")
	}
	paths := slices.DeleteFunc([]string{details.HTML, details.JSON}, func(path string) bool { return path == "" })
	return label + ": " + cmp.Or(strings.Join(paths, " and "), "add -wide or -html FILE")
}

// name returns what the summary calls an implementation. Of a long name it keeps the end, where paths differ.
func (s summary) name(implementation int) string {
	if slices.Equal(s.Yours, []int{implementation}) {
		return YourName
	}
	letters := []rune(s.Implementations[implementation].Name)
	if len(letters) <= nameWidth {
		return string(letters)
	}
	return "…" + string(letters[len(letters)-nameWidth+1:])
}

// workloads yields the rows that ran and are not lab tests, each with the metrics that it has values for.
func (s summary) workloads() iter.Seq2[Row, []Figure] {
	return func(yield func(Row, []Figure) bool) {
		for _, section := range s.Sections {
			for _, r := range section.Rows {
				figures := slices.DeleteFunc(slices.Clone(section.Figures), func(f Figure) bool { return !r.has(f) })
				if len(figures) == 0 {
					figures = section.Figures[:min(1, len(section.Figures))] // for the word "failed"
				}
				if r.hasRun() && !r.isTest() && !yield(r, figures) {
					return
				}
			}
		}
	}
}

// remarks returns the paragraphs below the tables, the most important first.
func (s summary) remarks() []string {
	all := []string{fmt.Sprintf("%s marks a value that beats %s, and %s a tie. On %s: %s.",
		betterSign, s.name(s.subject), tieSign, layout.Count(s.CPUs, "CPU"), s.runCount())}
	if s.hasTimeout() {
		all = append(all, timeoutNote)
	}
	if s.HasSeveralNetworks() {
		all = append(all, otherNetworkSign+": "+otherNetwork+", in another lab. A delay in one lab's labrpc or Persister distorts the ratio.")
	}
	all = append(all, s.failures()...)
	if s.Others >= busyShare {
		all = append(all, fmt.Sprintf("Other processes used up to %.0f %% of the CPUs, so repeat this on an idle machine.", 100*s.Others))
	}
	for _, note := range s.Notes {
		all = append(all, s.renamed(note))
	}
	return all
}

// renamed replaces the name of the user's Raft at the beginning of a note.
func (s summary) renamed(note string) string {
	if rest, ok := strings.CutPrefix(note, s.Implementations[s.subject].Name+" "); ok {
		return s.name(s.subject) + " " + rest
	}
	return note
}

// failures returns the first failure of each implementation, beginning with the subject's. The tables show the others.
func (s summary) failures() (all []string) {
	const mostLetters = 3 * summaryWidth / 2
	for _, i := range s.order() {
		failures := slices.DeleteFunc(s.Failures(), func(f Failure) bool { return f.Implementation != s.Implementations[i].Name })
		if len(failures) == 0 {
			continue
		}
		text := fmt.Sprintf("FAILED: %s, %s: %s", s.name(i), failures[0].What, failures[0].Why)
		if letters := []rune(text); len(letters) > mostLetters {
			text = string(letters[:mostLetters]) + "…"
		}
		all = append(all, text)
	}
	return all
}

// order returns the implementations, with the subject first.
func (s summary) order() []int {
	all := []int{s.subject}
	for i := range s.Implementations {
		if i != s.subject {
			all = append(all, i)
		}
	}
	return all
}

func (d *Document) hasTimeout() bool {
	return slices.ContainsFunc(d.Sections, func(s Section) bool {
		return slices.ContainsFunc(s.Rows, func(r Row) bool { return slices.ContainsFunc(r.Cells, Cell.partial) })
	})
}

// fullLine matches as much of a word as fits an indented line.
var fullLine = regexp.MustCompile(fmt.Sprintf(`\S{%d}`, summaryWidth-2))

// wrap returns the lines of a paragraph, or nil if it is empty. The lines after the first are indented.
func wrap(text string) []string {
	if strings.TrimSpace(text) == "" {
		return nil
	}
	return layout.Wrap(fullLine.ReplaceAllString(text, "$0 "), "", "  ", summaryWidth)
}

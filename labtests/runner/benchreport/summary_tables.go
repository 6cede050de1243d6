package benchreport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"pontoon.dev/labrun/internal/layout"
)

// The marks of a value that is better than the subject's, or a tie with it.
const (
	betterSign = "*"
	tieSign    = "="
)

// noValue fills a cell that has no value.
const noValue = "–"

// headings are short column headings, by the key of a metric.
var headings = map[string]string{
	Throughput.Key: "ops/s", MedianLatency.Key: "p50 ms", TailLatency.Key: "p99 ms",
	CPU.Key: "CPU µs", RPCs.Key: "RPCs", PeakMemory.Key: "MB",
}

// tables returns the lines of a table for each workload, and of one for the lab's tests.
func (s summary) tables() (all [][]string) {
	for r, figures := range s.workloads() {
		if len(figures) > 0 {
			all = append(all, s.workloadTable(r, figures))
		}
	}
	return append(all, s.testTable())
}

// workloadTable has a line for each implementation that ran.
func (s summary) workloadTable(r Row, figures []Figure) []string {
	const titleWidth = 18 // aligns the usual tables
	head := []string{fmt.Sprintf("%-*s", titleWidth, r.title()), r.withExtent("against " + s.name(s.subject))}
	for _, f := range figures {
		head = append(head, cmp.Or(headings[f.Key], f.label())+" ")
	}
	rows := [][]string{head}
	for _, i := range s.order() {
		if r.Cells[i].Runs == 0 {
			continue
		}
		row := []string{"  " + s.name(i), s.comparison(r, i, figures[0])}
		for n, f := range figures {
			text := r.Cells[i].markdown(f)
			if n > 0 {
				text = strings.TrimPrefix(r.Cells[i].text(f), "TO ")
			}
			row = append(row, text+s.mark(r, i, f))
		}
		rows = append(rows, row)
	}
	return narrowTable(withoutEmptyColumns(rows, 2))
}

// comparison says what another implementation is in comparison with the subject, or why there is no ratio.
func (s summary) comparison(r Row, other int, f Figure) string {
	if other == s.subject || r.Cells[s.subject].Runs == 0 {
		return ""
	}
	d, whyNot := s.duel(r, other, f)
	if whyNot != "" {
		return "(" + whyNot + ")"
	}
	opposite := map[verdict]verdict{won: lost, lost: won}
	text := rounded(d.times()) + "× " + comparative(opposite[d.verdict], f)
	if d.verdict == tied {
		text = "tied"
	}
	return s.marked(text, r, s.subject, other)
}

// mark returns the sign after an implementation's value, or a space.
func (s summary) mark(r Row, other int, f Figure) string {
	q, ok := r.quotient(s.subject, other, f.Key)
	if !ok || !s.isSameWork(r, s.subject, other) {
		return " "
	}
	return cmp.Or(map[verdict]string{lost: betterSign, tied: tieSign}[q.verdict(f)], " ")
}

// testTable has a column for each implementation, and lines for the RPCs and bytes of each test. The tests
// mostly wait, so their time is not a speed.
func (s summary) testTable() []string {
	ran := slices.DeleteFunc(s.order(), func(i int) bool { return !s.HasRun(i) })
	var rows [][]string
	for _, section := range s.Sections {
		for _, r := range section.Rows {
			if strings.HasPrefix(r.Name, testPrefix) && r.hasRun() {
				rows = append(rows, s.testLines(r, ran)...)
			}
		}
	}
	if rows == nil {
		return nil
	}
	head := []string{"The lab's tests"}
	for _, i := range ran {
		head = append(head, s.name(i)+" ")
	}
	return narrowTable(withoutEmptyColumns(append([][]string{head}, rows...), 1))
}

func (s summary) testLines(r Row, implementations []int) (rows [][]string) {
	for n, f := range []Figure{TestRPCs, TestBytes} {
		if n > 0 && !s.withSameWork(r, s.subject).has(f) {
			continue
		}
		row := []string{"  " + strings.TrimPrefix(r.Name, testPrefix) + ", " + f.Name}
		for _, i := range implementations {
			row = append(row, s.testCell(r, i, f)+s.mark(r, i, f))
		}
		rows = append(rows, row)
	}
	return rows
}

func (s summary) testCell(r Row, i int, f Figure) string {
	c := r.Cells[i]
	_, hasValue := c.value(f.Key)
	switch {
	case c.Runs == 0, c.Passed < c.Runs:
		return c.markdown(f)
	case !s.isSameWork(r, s.subject, i):
		return otherTest
	case !hasValue:
		return "passed"
	default:
		return c.text(f)
	}
}

// withoutEmptyColumns removes the columns that have no value below their heading. Before the call,
// the first left columns are labels. It returns how many of these remain.
func withoutEmptyColumns(rows [][]string, left int) (kept [][]string, labels int) {
	kept = make([][]string, len(rows))
	for column := range rows[0] {
		hasValue := func(row []string) bool { return strings.Trim(row[column], " "+noValue) != "" }
		if column > 0 && !slices.ContainsFunc(rows[1:], hasValue) {
			continue
		}
		for i, row := range rows {
			kept[i] = append(kept[i], row[column])
		}
		if column < left {
			labels++
		}
	}
	return kept, labels
}

// narrowTable lays out rows whose first left columns are labels. The columns that do not fit go into
// another table below it, which repeats the first column.
func narrowTable(rows [][]string, left int) []string {
	var lines []string
	columns := len(rows[0])
	for ; ; columns-- {
		var part [][]string
		for _, row := range rows {
			part = append(part, row[:columns])
		}
		lines = tableLines(part, left)
		if columns <= left+1 || widest(lines) <= summaryWidth {
			break
		}
	}
	if columns == len(rows[0]) {
		return lines
	}
	var rest [][]string
	for _, row := range rows {
		rest = append(rest, slices.Concat(row[:1], row[columns:]))
	}
	return append(lines, narrowTable(rest, 1)...)
}

func tableLines(rows [][]string, left int) []string {
	var table strings.Builder
	layout.Table(&table, rows, left)
	return strings.Split(strings.TrimSuffix(table.String(), "\n"), "\n")
}

func widest(lines []string) (width int) {
	for _, line := range lines {
		width = max(width, utf8.RuneCountInString(line))
	}
	return width
}

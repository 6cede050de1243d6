package benchreport

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"pontoon.dev/labrun/internal/layout"
)

const (
	summaryWidth = 100
	nameWidth    = 24 // of an implementation's name in a table

	testPrefix = "test/" // begins the name of a row that runs one of the lab's tests
)

// shortNames are column headings for the metrics with long names, by key.
var shortNames = map[string]string{MedianLatency.Key: "median", TailLatency.Key: "p99", PeakMemory.Key: "memory"}

// Summary writes a report of at most 100 columns. Unlike Text, it has ratios only for the first
// metric of a section, a verdict below each row, and the main ratios at the end. Every ratio is the
// first implementation's advantage.
func (d *Document) Summary(w io.Writer) {
	wrap(w, "", d.head())
	for n, i := range d.Implementations {
		sentence, _, _ := strings.Cut(i.About, ". ")
		if !d.HasRun(n) {
			sentence = "not run"
		}
		wrap(w, "  ", i.Name+": "+strings.TrimSuffix(sentence, ".")+".")
	}
	first := d.Implementations[0].Name
	wrap(w, "", "Every ratio is the advantage of "+first+": above 1 it is better, and below 1 it is worse. "+
		verdictRule+" A verdict compares "+first+" with the best of the others.")
	for _, s := range d.Sections {
		if !slices.Contains(s.ran(), true) {
			continue
		}
		fmt.Fprintf(w, "\n%s\n", s.Title)
		for _, term := range s.Terms {
			wrap(w, "  ", term)
		}
		for _, r := range s.Rows {
			if !strings.HasPrefix(r.Name, sumPrefix) {
				fmt.Fprintln(w)
				d.narrowTable(w, r, s.Figures)
				wrap(w, "  ", d.rowVerdict(r, s.Figures))
			}
		}
	}
	fmt.Fprintln(w)
	for i := range d.Implementations {
		wrap(w, "", d.testResult(i))
	}
	for _, note := range d.notes() {
		wrap(w, "", note)
	}
	for _, f := range d.Failures() {
		wrap(w, "", fmt.Sprintf("FAILED: %s, %s: %s", f.Implementation, f.What, f.Why))
	}
	d.closing(w)
}

// narrowTable writes a row's table. The metrics that do not fit go into a second table below it.
func (d *Document) narrowTable(w io.Writer, r Row, figures []Figure) {
	figures = slices.DeleteFunc(slices.Clone(figures), func(f Figure) bool { return !r.has(f) })
	if len(figures) == 0 {
		wrap(w, "", r.Name+": no results")
	}
	for len(figures) > 0 {
		n := len(figures)
		for n > 1 && widest(d.rowTable(r, figures[:n])) > summaryWidth {
			n--
		}
		fmt.Fprint(w, d.rowTable(r, figures[:n]))
		figures = figures[n:]
	}
}

// has reports whether any implementation has a value of the metric.
func (r Row) has(f Figure) bool {
	return slices.ContainsFunc(r.Cells, func(c Cell) bool {
		_, ok := c.value(f.Key)
		return ok
	})
}

func (d *Document) rowTable(r Row, figures []Figure) string {
	const ratioColumn = 3
	names, units := []string{r.Name, "runs"}, []string{"", ""}
	for _, f := range figures {
		names = append(names, cmp.Or(shortNames[f.Key], f.Name))
		units = append(units, f.Unit)
	}
	lines := [][]string{
		slices.Insert(names, ratioColumn, "advantage"),
		slices.Insert(units, ratioColumn, "of "+shorten(d.Implementations[0].Name)),
	}
	for i, c := range r.Cells {
		if c.Runs == 0 {
			continue
		}
		name := "  " + shorten(d.Implementations[i].Name)
		above, below := advantageCells(i, figures[0])
		equal, _ := r.equalWork(above, below)
		line := []string{name, fmt.Sprint(c.Runs), c.markdown(figures[0]), d.ratio(equal, above, below, figures[0].Key)}
		for _, f := range figures[1:] {
			line = append(line, strings.TrimPrefix(c.text(f), "TO "))
		}
		lines = append(lines, line)
	}
	var table strings.Builder
	layout.Table(&table, lines, 1)
	return table.String()
}

// rowVerdict names the metrics that the first implementation won, tied and lost.
func (d *Document) rowVerdict(r Row, figures []Figure) string {
	metrics := map[verdict][]string{}
	for _, f := range figures {
		result := r.againstBest(f)
		name := cmp.Or(shortNames[f.Key], f.Name)
		if result.verdict == lost {
			name += " (" + d.marked(result.advantage(), r, 0, result.other) + ")"
		}
		metrics[result.verdict] = append(metrics[result.verdict], name)
	}
	verbs := map[verdict]string{won: "wins", tied: "ties", lost: "loses"}
	var clauses []string
	for _, v := range []verdict{won, tied, lost} {
		if len(metrics[v]) > 0 {
			clauses = append(clauses, verbs[v]+" on "+strings.Join(metrics[v], ", "))
		}
	}
	if len(clauses) == 0 {
		return ""
	}
	return d.Implementations[0].Name + " " + strings.Join(clauses, "; ") + "."
}

// testResult says whether an implementation passed the lab tests that it ran. It is empty if it ran none.
func (d *Document) testResult(implementation int) string {
	var ran, failed []string
	for _, s := range d.Sections {
		for _, r := range s.Rows {
			test, isTest := strings.CutPrefix(r.Name, testPrefix)
			c := r.Cells[implementation]
			if !isTest || c.Runs == 0 {
				continue
			}
			ran = append(ran, test)
			if c.Passed < c.Runs {
				failed = append(failed, test)
			}
		}
	}
	name := d.Implementations[implementation].Name
	switch {
	case len(ran) == 0:
		return ""
	case len(failed) == 0:
		return fmt.Sprintf("%s passed the lab tests that it ran: %s.", name, strings.Join(ran, ", "))
	default:
		return fmt.Sprintf("%s failed %d of %d lab tests: %s.", name, len(failed), len(ran), strings.Join(failed, ", "))
	}
}

// shorten keeps the end of a long name, where paths differ.
func shorten(name string) string {
	letters := []rune(name)
	if len(letters) <= nameWidth {
		return name
	}
	return "…" + string(letters[len(letters)-nameWidth+1:])
}

func widest(text string) int {
	width := 0
	for line := range strings.SplitSeq(text, "\n") {
		width = max(width, utf8.RuneCountInString(line))
	}
	return width
}

// fullLine matches as much of a word as fits a line with the deepest indentation.
var fullLine = regexp.MustCompile(fmt.Sprintf(`\S{%d}`, summaryWidth-4))

// wrap writes a paragraph, unless it is empty. The lines after the first are indented by two more spaces.
func wrap(w io.Writer, indent, text string) {
	if strings.TrimSpace(text) != "" {
		text = fullLine.ReplaceAllString(text, "$0 ")
		fmt.Fprintln(w, strings.Join(layout.Wrap(text, indent, indent+"  ", summaryWidth), "\n"))
	}
}

package benchreport

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/layout"
)

// Text writes the tables for a terminal.
func (d *Document) Text(w io.Writer) { d.summary().text(w) }

func (s summary) text(w io.Writer) {
	fmt.Fprintln(w, s.head())
	for _, i := range s.Implementations {
		if i.Failure != "" {
			fmt.Fprintf(w, "  %s: not built: %s\n", i.Name, i.Failure)
			continue
		}
		fmt.Fprintf(w, "  %s: %s\n", i.Name, i.About)
	}
	for _, note := range s.notes() {
		fmt.Fprintln(w, note)
	}
	fmt.Fprintln(w, s.legend())
	for _, section := range s.Sections {
		fmt.Fprintf(w, "\n%s\n", section.Title)
		for _, term := range section.Terms {
			fmt.Fprintf(w, "  %s\n", term)
		}
		if absent := s.absent(section); len(absent) > 0 {
			fmt.Fprintf(w, "  Not run: %s.\n", strings.Join(absent, ", "))
		}
		s.table(w, section)
	}
	if answer := s.answerLines(); answer != nil {
		fmt.Fprintf(w, "\n%s\n", strings.Join(answer, "\n"))
	}
	failures := s.Failures()
	if len(failures) > 0 {
		fmt.Fprintln(w, "\nWhat failed (the first failure of each row)")
	}
	for _, f := range failures {
		fmt.Fprintf(w, "FAILED: %s, %s: %s\n", f.Implementation, f.What, f.Why)
	}
}

// divisor returns the implementation to which a row has its ratios: the subject, or the first if the subject did not run.
func (s summary) divisor(r Row) int {
	if r.Cells[s.subject].Runs == 0 {
		return 0
	}
	return s.subject
}

// otherDivisor returns the legend's sentence about the rows without the subject, if there are any.
func (s summary) otherDivisor() string {
	isWithout := func(r Row) bool { return s.divisor(r) != s.subject && r.Cells[0].Runs > 0 }
	if !slices.ContainsFunc(s.Sections, func(section Section) bool { return slices.ContainsFunc(section.Rows, isWithout) }) {
		return ""
	}
	return "In a row without it, the divisor is the value of " + s.Implementations[0].Name + ". "
}

// legend says what is beside and in place of figures.
func (s summary) legend() string {
	return "Values are medians of the runs. The number after a value is that value divided by the value of " + s.Implementations[s.subject].Name +
		", with its range over the repeats. " + s.otherDivisor() + "A ratio is a tie if its range includes 1, or if the difference is below 15 %. " +
		timeoutNote + " " + noValue + ": there is no value, or a run of the row failed."
}

func (d *Document) head() string {
	quick := ""
	if d.Quick {
		quick = ", quick"
	}
	cpus := fmt.Sprintf("%d CPUs", d.CPUs)
	if d.CPUModel != "" {
		cpus += " (" + d.CPUModel + ")"
	}
	return fmt.Sprintf("%s, %s, %s, of which other processes used up to %.0f %%, %s: %s%s",
		d.Go, d.OS, cpus, 100*d.Others, d.Started.Format("2006-01-02 15:04 MST"), d.runCount(), quick)
}

// runCount says how many runs the values come from. After a timeout or an interrupt, that is fewer than planned.
func (d *Document) runCount() string {
	var counts []int
	for i := range d.Implementations {
		counts = append(counts, d.runsOf(i)...)
	}
	if len(counts) == 0 {
		return "no run finished"
	}
	switch fewest, most := slices.Min(counts), slices.Max(counts); {
	case most == 1:
		return "one run each"
	case fewest == most:
		return fmt.Sprintf("medians of %d interleaved runs", most)
	default:
		return fmt.Sprintf("medians of %d to %d interleaved runs", fewest, most)
	}
}

// runsOf returns an implementation's number of runs in each row in which it ran.
func (d *Document) runsOf(implementation int) (counts []int) {
	for _, s := range d.Sections {
		for _, r := range s.Rows {
			if runs := r.Cells[implementation].Runs; runs > 0 {
				counts = append(counts, runs)
			}
		}
	}
	return counts
}

// HasRun reports whether an implementation ran in any row.
func (d *Document) HasRun(implementation int) bool { return len(d.runsOf(implementation)) > 0 }

// absent are the implementations of which nothing ran in a section.
func (d *Document) absent(s Section) []string {
	var names []string
	for i, ran := range s.ran() {
		if !ran {
			names = append(names, d.Implementations[i].Name)
		}
	}
	return names
}

// table has a line in each row for each implementation that ran.
func (s summary) table(w io.Writer, section Section) {
	head := []string{"", "", "runs"}
	for _, f := range section.Figures {
		head = append(head, f.label(), "")
	}
	lines := [][]string{head}
	ran := section.ran()
	if !slices.Contains(ran, true) {
		return
	}
	for _, r := range section.Rows {
		name := r.withExtent(r.Name)
		for i, c := range r.Cells {
			if !ran[i] {
				continue
			}
			line := []string{name, s.Implementations[i].Name, c.runs()}
			for _, f := range section.Figures {
				line = append(line, c.text(f), s.ratio(r, i, s.divisor(r), f.Key))
			}
			lines = append(lines, line)
			name = ""
		}
	}
	lines, labels := withoutEmptyColumns(lines, 2)
	layout.Table(w, lines, labels)
}

func (f Figure) label() string {
	if f.Unit == "" {
		return f.Name
	}
	return f.Name + " " + f.Unit
}

func (c Cell) runs() string {
	switch {
	case c.Runs == 0:
		return "not run"
	case c.Passed == c.Runs:
		return fmt.Sprint(c.Runs)
	}
	return fmt.Sprintf("FAILED %d of %d", c.Runs-c.Passed, c.Runs)
}

func (c Cell) text(f Figure) string {
	v, ok := c.value(f.Key)
	if !ok {
		return noValue
	}
	if c.partial() {
		return "TO " + number(v)
	}
	return number(v)
}

// factor prints a ratio.
func factor(x float64) string {
	switch {
	case x > 0 && x < 0.00995: // two significant digits
		return fmt.Sprintf("%.*f", 1-int(math.Floor(math.Log10(x))), x)
	case x < 0.0995:
		return fmt.Sprintf("%.3f", x)
	default:
		return fmt.Sprintf("%.2f", x)
	}
}

// number prints a figure with about three digits that count.
func number(x float64) string {
	digits := 0
	switch a := math.Abs(x); {
	case a == math.Trunc(a):
	case a < 0.0995:
		digits = 3
	case a < 9.95:
		digits = 2
	case a < 99.5:
		digits = 1
	}
	whole, rest, point := strings.Cut(fmt.Sprintf("%.*f", digits, x), ".")
	for at := len(whole) - 3; at > 0 && whole[at-1] != '-'; at -= 3 {
		whole = whole[:at] + "," + whole[at:]
	}
	if point {
		return whole + "." + rest
	}
	return whole
}

// Brief describes the run in one line, for progress output.
func (run Run) Brief(figures []Figure) string {
	if run.Failure != "" {
		return "FAILED: " + run.Failure
	}
	var words []string
	for _, f := range figures {
		if v, ok := run.Values[f.Key]; ok {
			words = append(words, strings.TrimSpace(fmt.Sprintf("%s %s %s", f.Name, number(v), f.Unit)))
		}
	}
	return strings.Join(words, ", ")
}

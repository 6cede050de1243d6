package benchreport

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// Markdown writes one table for each section, with a line for each row and metric. An implementation
// has a column if it ran in the section. The first such implementation is compared with the others.
func (d *Document) Markdown(w io.Writer) {
	fmt.Fprintf(w, "%s.\n", strings.Replace(d.head(), ": ", ":\n", 1)) // too long for one line of a page
	for _, s := range d.Sections {
		var shown []int
		for i, ran := range s.ran() {
			if ran {
				shown = append(shown, i)
			}
		}
		if len(shown) > 0 {
			fmt.Fprintf(w, "\n### %s\n\n", s.Title)
			d.markdownTable(w, s, shown)
		}
	}
	for i, f := range d.Failures() {
		if i == 0 {
			fmt.Fprint(w, "\n### Failures\n\n")
		}
		fmt.Fprintf(w, "- %s, %s: %s\n", f.Implementation, f.What, strings.ReplaceAll(f.Why, "\n", "; "))
	}
}

func (d *Document) markdownTable(w io.Writer, s Section, shown []int) {
	head := []string{"row", "metric"}
	for _, i := range shown {
		head = append(head, d.Implementations[i].Name)
	}
	for _, i := range shown[1:] {
		head = append(head, "÷ "+d.Implementations[i].Name)
	}
	markdownLine(w, head)
	fmt.Fprintf(w, "|---|---|%s\n", strings.Repeat("--:|", len(head)-2))
	for _, r := range s.Rows {
		name := "`" + r.Name + "`"
		for _, f := range s.Figures {
			if !slices.ContainsFunc(r.Cells, func(c Cell) bool { _, ok := c.value(f.Key); return ok }) {
				continue
			}
			line := []string{name, strings.TrimSuffix(f.Name+", "+f.Unit, ", ")}
			for _, i := range shown {
				line = append(line, r.Cells[i].markdown(f))
			}
			for _, i := range shown[1:] {
				text := "–"
				if ratio, ok := r.quotient(shown[0], i, f.Key); ok {
					text = fmt.Sprintf("%.2f×", ratio)
				}
				line = append(line, text)
			}
			markdownLine(w, line)
			name = ""
		}
	}
}

func (c Cell) markdown(f Figure) string {
	if c.Passed < c.Runs {
		return "failed"
	}
	return c.text(f)
}

// quotient is the median of the ratios of cell a to cell b within each repeat.
func (r Row) quotient(a, b int, key string) (float64, bool) {
	_, hasA := r.Cells[a].value(key)
	_, hasB := r.Cells[b].value(key)
	if !hasA || !hasB {
		return 0, false
	}
	above, below := r.Cells[a].Samples[key], r.Cells[b].Samples[key]
	if len(above) == 0 && a == 0 { // a document of the first release has no samples
		ratio, ok := r.Cells[b].ratio(key)
		return 1 / ratio, ok && ratio != 0
	}
	var ratios []float64
	for i := range min(len(above), len(below)) {
		if below[i] != 0 {
			ratios = append(ratios, above[i]/below[i])
		}
	}
	if len(ratios) == 0 {
		return 0, false
	}
	return Median(ratios), true
}

func markdownLine(w io.Writer, cells []string) {
	for _, cell := range cells {
		fmt.Fprintf(w, "| %s ", strings.ReplaceAll(cell, "|", `\|`))
	}
	fmt.Fprintln(w, "|")
}

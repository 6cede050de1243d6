package benchreport

import (
	"cmp"
	"fmt"
	"io"
	"strings"
)

// Markdown writes one table for each section, with a line for each row and metric. An implementation
// has a column if it ran in the section. The first such implementation is compared with the others.
func (d *Document) Markdown(w io.Writer) {
	fmt.Fprintf(w, "%s.\n", strings.Replace(d.head(), ": ", ":\n", 1)) // too long for one line of a page
	for _, note := range d.notes() {
		fmt.Fprintf(w, "\n%s\n", note)
	}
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
			if !r.has(f) {
				continue
			}
			line := []string{name, strings.TrimSuffix(f.Name+", "+f.Unit, ", ")}
			for _, i := range shown {
				line = append(line, r.Cells[i].markdown(f))
			}
			for _, i := range shown[1:] {
				line = append(line, cmp.Or(d.ratio(r, shown[0], i, f.Key), noValue))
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

func markdownLine(w io.Writer, cells []string) {
	for _, cell := range cells {
		fmt.Fprintf(w, "| %s ", strings.ReplaceAll(cell, "|", `\|`))
	}
	fmt.Fprintln(w, "|")
}

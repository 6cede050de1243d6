package benchreport

import (
	"embed"
	"html/template"
	"io"
	"slices"
	"strings"
)

//go:embed page.html.tmpl page.css page.js chartjs/chart.umd.min.js
var pageFiles embed.FS

var pageTemplate = template.Must(template.New("page.html.tmpl").Funcs(template.FuncMap{
	"file": func(name string) (string, error) {
		text, err := pageFiles.ReadFile(name)
		return string(text), err
	},
	"css":  func(text string) template.CSS { return template.CSS(text) },
	"code": func(text string) template.JS { return template.JS(withoutMap(text)) },
}).ParseFS(pageFiles, "page.html.tmpl"))

// withoutMap removes the line that sends a debugger for a file that is not there.
func withoutMap(text string) string {
	before, _, _ := strings.Cut(text, "\n//# sourceMappingURL=")
	return before
}

// pageData is the template's data.
type pageData struct {
	summary
	Answer       []string
	Head, Legend string
}

// pageRow is a line of the table under a plot.
type pageRow struct {
	Label string
	Cells []pageCell
}

// pageCell is what the table under a plot shows in a cell.
type pageCell struct{ Class, Text, Ratio, Why string }

// pageTable is the table under a plot.
type pageTable struct {
	Names []string // of the implementations
	Rows  []pageRow
}

// Table returns a metric's table, with the rows and the implementations that have a value or have failed.
// It returns nil if there is no value to plot.
func (d pageData) Table(s Section, f Figure) *pageTable {
	rows := slices.DeleteFunc(slices.Clone(s.Rows), func(r Row) bool { return !r.has(f) })
	if len(rows) == 0 {
		return nil
	}
	table := &pageTable{}
	for _, r := range rows {
		table.Rows = append(table.Rows, pageRow{Label: r.withExtent(r.Name)})
	}
	for _, i := range d.order() {
		hasResult := func(r Row) bool { return r.Cells[i].markdown(f) != noValue }
		if !slices.ContainsFunc(rows, hasResult) {
			continue
		}
		table.Names = append(table.Names, d.Implementations[i].Name)
		for n, r := range rows {
			table.Rows[n].Cells = append(table.Rows[n].Cells, d.cell(f, r, i))
		}
	}
	return table
}

// cell returns the table cell of implementation i.
func (d pageData) cell(f Figure, r Row, i int) pageCell {
	c := r.Cells[i]
	p := pageCell{Text: c.text(f), Ratio: d.ratio(r, i, d.divisor(r), f.Key)}
	switch _, ok := c.value(f.Key); {
	case !ok && c.Runs == 0:
		p.Class, p.Text = "none", "not run"
	case !ok && c.Passed < c.Runs:
		p.Class, p.Text, p.Why = "failed", "failed", c.Failure
	case d.mark(r, i, f) == betterSign:
		p.Class = "better"
	}
	return p
}

// HTML writes the page: the answer, then plots, and under each of them the table of its figures.
// Everything it needs is in it.
func (d *Document) HTML(w io.Writer) error {
	s := d.summary()
	page := pageData{summary: s, Answer: s.answer(), Head: s.head()}
	var notes []string
	for _, note := range s.notes() {
		notes = append(notes, s.renamed(note))
	}
	if len(s.Yours) == 1 {
		s.Implementations = slices.Clone(s.Implementations)
		s.Implementations[s.subject].Name = YourName
	}
	page.Legend = strings.Join(append([]string{s.legend()}, notes...), " ")
	return pageTemplate.Execute(w, page)
}

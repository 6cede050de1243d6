package benchreport

import (
	"io"
	"maps"
	"slices"
	"strings"

	"golang.org/x/perf/benchfmt"
)

// Benchfmt writes every passed run in Go's benchmark format. For confidence intervals and
// significance tests, read it with benchstat -col impl.
func (d *Document) Benchfmt(w io.Writer) error {
	out := benchfmt.NewWriter(w)
	for i, impl := range d.Implementations {
		for _, s := range d.Sections {
			for _, r := range s.Rows {
				column := impl.Name
				if lab := d.labOf(r, i); lab != "" {
					column += " (in " + lab + ")"
				}
				config := []benchfmt.Config{{Key: "impl", Value: []byte(column), File: true}}
				for _, values := range r.Cells[i].runValues(s.Figures) {
					name := benchfmt.Name("Raft/" + strings.ReplaceAll(r.Name, " ", "_"))
					if err := out.Write(&benchfmt.Result{Config: config, Name: name, Iters: 1, Values: values}); err != nil {
						return err
					}
				}
			}
		}
	}
	return nil
}

// runValues returns the cell's samples by run. A metric's key is its unit.
func (c Cell) runValues(figures []Figure) [][]benchfmt.Value {
	var runs [][]benchfmt.Value
	for _, key := range slices.Sorted(maps.Keys(c.Samples)) {
		if !slices.ContainsFunc(figures, func(f Figure) bool { return f.Key == key }) {
			continue
		}
		for run, value := range c.Samples[key] {
			if run == len(runs) {
				runs = append(runs, nil)
			}
			runs[run] = append(runs[run], benchfmt.Value{Value: value, Unit: key})
		}
	}
	return runs
}

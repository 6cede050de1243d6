package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// table has a row for each load, and in each column a figure of each system.
type table struct {
	names   []string // of the systems; the last one is compared with the one before
	columns []string
	rows    []string
	figures map[string][][]float64 // by row and system: for each repeat one figure a column
}

// add takes the figures of one repeat. NaN stands for none.
func (t *table) add(row, system string, figures []float64) {
	if !slices.Contains(t.rows, row) {
		t.rows = append(t.rows, row)
	}
	if t.figures == nil {
		t.figures = map[string][][]float64{}
	}
	t.figures[row+system] = append(t.figures[row+system], figures)
}

// String is the table in Markdown. A cell has the medians of the systems, and the median of
// the ratios that the last two had in each repeat.
func (t *table) String() string {
	var out strings.Builder
	fmt.Fprintf(&out, "| %s · ratio | %s |\n|---%s|\n", strings.Join(t.names, " · "), strings.Join(t.columns, " | "), strings.Repeat("|---", len(t.columns)))
	for _, row := range t.rows {
		cells := []string{row}
		for column := range t.columns {
			cells = append(cells, t.cell(row, column))
		}
		fmt.Fprintf(&out, "| %s |\n", strings.Join(cells, " | "))
	}
	return out.String()
}

func (t *table) cell(row string, column int) string {
	var words []string
	var before, figures []float64
	for _, name := range t.names {
		before, figures = figures, nil
		for _, repeat := range t.figures[row+name] {
			figures = append(figures, repeat[column])
		}
		if math.IsNaN(figures[0]) {
			return "–"
		}
		words = append(words, digits(median(figures)))
	}
	ratios := slices.Clone(figures)
	for i := range ratios {
		ratios[i] /= before[i]
	}
	return fmt.Sprintf("%s · %.2f×", strings.Join(words, " · "), median(ratios))
}

// digits prints a figure with three digits or all before the point.
func digits(f float64) string {
	return fmt.Sprintf("%.*f", max(0, 2-int(math.Floor(math.Log10(max(f, 0.001))))), f)
}

func median(of []float64) float64 {
	sorted := slices.Sorted(slices.Values(of))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

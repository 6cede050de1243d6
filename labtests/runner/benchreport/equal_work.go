package benchreport

import (
	"maps"
	"slices"
)

// A longer log costs more, so the values of a run that timed out cannot be divided by those of a whole run.
// The functions of this file compare the first commands of all runs instead.

// addPrefixes gives each cell the prefixes at which it can be compared with a cell that timed out.
// The runs are in the order of their repeats.
func (r Row) addPrefixes(runs []Run) {
	prefixes := make([]map[int]map[string][]float64, len(r.Cells))
	var needed []int
	for i, c := range r.Cells {
		prefixes[i] = commonPrefixes(slices.DeleteFunc(slices.Clone(runs), func(run Run) bool { return run.Implementation != i || run.Failure != "" }))
		if c.partial() && len(prefixes[i]) > 0 {
			needed = append(needed, slices.Max(slices.Collect(maps.Keys(prefixes[i]))))
		}
	}
	for i := range r.Cells {
		maps.DeleteFunc(prefixes[i], func(commands int, _ map[string][]float64) bool { return !slices.Contains(needed, commands) })
		if len(prefixes[i]) > 0 {
			r.Cells[i].Prefixes = prefixes[i]
		}
	}
}

// commonPrefixes returns the samples of the prefixes that all runs have.
func commonPrefixes(runs []Run) map[int]map[string][]float64 {
	if len(runs) == 0 {
		return nil
	}
	common := map[int]map[string][]float64{}
	for commands := range runs[0].Prefixes {
		if slices.ContainsFunc(runs, func(run Run) bool { return run.Prefixes[commands] == nil }) {
			continue
		}
		common[commands] = map[string][]float64{}
		for _, run := range runs {
			for key, value := range run.Prefixes[commands] {
				common[commands][key] = append(common[commands][key], value)
			}
		}
	}
	return common
}

// onEqualWork returns a copy of the document in which the cells of each row cover the same commands.
func (d *Document) onEqualWork() *Document {
	equal := *d
	equal.Sections = slices.Clone(d.Sections)
	for i, s := range d.Sections {
		equal.Sections[i].Rows = nil
		for _, r := range s.Rows {
			equal.Sections[i].Rows = append(equal.Sections[i].Rows, r.onEqualWork())
		}
	}
	return &equal
}

// onEqualWork returns the row with the values of the first commands, if a run has timed out.
// A cell that cannot be compared stays as it is.
func (r Row) onEqualWork() Row {
	if r.commands = r.commonCommands(); r.commands == 0 {
		return r
	}
	r.Cells = slices.Clone(r.Cells)
	for i, c := range r.Cells {
		if c.whyNoRatio() != "" {
			continue
		}
		c.Samples = maps.Clone(c.Prefixes[r.commands])
		maps.DeleteFunc(c.Samples, func(_ string, values []float64) bool { return len(values) == 0 }) // in an edited file
		c.Values, c.Ratios, c.isPrefix = medians(c.Samples), nil, true
		r.Cells[i] = c
	}
	return r
}

// commonCommands returns the length of the longest prefix that all comparable cells have.
// It returns 0 if there is none, or if the whole runs can be compared.
func (r Row) commonCommands() (commands int) {
	cells := slices.DeleteFunc(slices.Clone(r.Cells), func(c Cell) bool { return c.whyNoRatio() != "" })
	if len(cells) < 2 || !slices.ContainsFunc(cells, Cell.partial) {
		return 0
	}
	for n := range cells[0].Prefixes {
		if !slices.ContainsFunc(cells, func(c Cell) bool { return c.Prefixes[n] == nil }) {
			commands = max(commands, n)
		}
	}
	return commands
}

// withExtent adds to a label of the row how many commands its values cover, unless they cover all.
func (r Row) withExtent(label string) string {
	if r.commands == 0 {
		return label
	}
	return label + ", first " + number(float64(r.commands))
}

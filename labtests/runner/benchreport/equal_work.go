package benchreport

import (
	"maps"
	"slices"
)

// A longer log costs more, so the values of a run that timed out cannot be divided by those of a whole run.
// The functions of this file compare the first commands of both instead.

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

// equalWork returns a row in which cells a and b cover the same commands, and the number of these.
// It returns r and 0 if neither has timed out, or if they have no prefix in common.
func (r Row) equalWork(a, b int) (equal Row, commands int) {
	if !r.Cells[a].partial() && !r.Cells[b].partial() {
		return r, 0
	}
	for n := range r.Cells[a].Prefixes {
		if r.Cells[b].Prefixes[n] != nil {
			commands = max(commands, n)
		}
	}
	if commands == 0 {
		return r, 0
	}
	equal = Row{Name: r.Name, Cells: slices.Clone(r.Cells)}
	for _, i := range []int{a, b} {
		c := r.Cells[i]
		samples := maps.Clone(c.Prefixes[commands])
		maps.DeleteFunc(samples, func(_ string, values []float64) bool { return len(values) == 0 }) // in an edited file
		equal.Cells[i] = Cell{Runs: c.Runs, Passed: c.Passed, Failure: c.Failure, Values: medians(samples), Samples: samples}
	}
	return equal, commands
}

package benchreport

import (
	"cmp"
	"maps"
	"slices"

	"golang.org/x/perf/benchmath"
)

// Run is one process that measured one row of one implementation.
type Run struct {
	Implementation int // its place in Document.Implementations
	Repeat         int
	Failure        string             // empty if it passed
	TimedOut       bool               // the limit came first; values are of what was done by then
	Values         map[string]float64 // by Figure.Key; what is not known is not there
	// Prefixes has some of the values for the first commands of the run, by their number. It may be nil.
	Prefixes map[int]map[string]float64
}

// Cell is what one implementation came to in a row.
type Cell struct {
	Runs     int                `json:"runs"`
	Passed   int                `json:"passed"`
	Failure  string             `json:"failure,omitempty"`   // of the first run that failed
	TimedOut bool               `json:"timed_out,omitempty"` // more than half of the runs did
	Values   map[string]float64 `json:"values,omitempty"`    // medians of the runs that passed
	// Ratios are the values as multiples of the first implementation's. Each is the
	// median of the ratios between runs of the same repeat, which took turns: a
	// machine that is slower in one minute than in the next does not change it.
	Ratios map[string]float64 `json:"ratios,omitempty"`
	// Samples are the values of the runs that passed, in the order of the repeats.
	Samples map[string][]float64 `json:"samples,omitempty"`
	// Timeouts is the number of runs that reached the time limit.
	Timeouts int `json:"timeouts,omitempty"`
	// Prefixes are samples of the first commands of the runs, by their number. A row has them only if
	// a run timed out: there is one number for each implementation that did not finish.
	Prefixes map[int]map[string][]float64 `json:"prefixes,omitempty"`

	isPrefix bool // Values and Samples are of one of the Prefixes
}

// NewRow reduces the runs of a row to a cell for each implementation.
func NewRow(name string, implementations int, runs []Run) Row {
	row := Row{Name: name, Cells: make([]Cell, implementations)}
	runs = slices.SortedStableFunc(slices.Values(runs), func(a, b Run) int { return a.Repeat - b.Repeat })
	first := map[int]map[string]float64{} // values of the first implementation by repeat
	for _, run := range runs {
		if run.Implementation == 0 && run.Failure == "" {
			first[run.Repeat] = run.Values
		}
	}
	for i := range row.Cells {
		c := &row.Cells[i]
		values, ratios, late := map[string][]float64{}, map[string][]float64{}, 0
		for _, run := range runs {
			if run.Implementation != i {
				continue
			}
			c.Runs++
			if run.Failure != "" {
				c.Failure = cmp.Or(c.Failure, run.Failure)
				continue
			}
			c.Passed++
			if run.TimedOut {
				late++
			}
			for key, v := range run.Values {
				values[key] = append(values[key], v)
				if base := first[run.Repeat][key]; base != 0 && i > 0 {
					ratios[key] = append(ratios[key], v/base)
				}
			}
		}
		c.Timeouts = late
		c.TimedOut = 2*late > c.Runs
		c.Values, c.Ratios = medians(values), medians(ratios)
		if len(values) > 0 {
			c.Samples = values
		}
	}
	row.addPrefixes(runs)
	return row
}

func medians(columns map[string][]float64) map[string]float64 {
	if len(columns) == 0 {
		return nil
	}
	m := map[string]float64{}
	for key, column := range columns {
		m[key] = Median(column)
	}
	return m
}

// Median returns the median of at least one value.
func Median(values []float64) float64 {
	const confidence = 0.95 // of an interval that is not used
	sample := benchmath.NewSample(slices.Clone(values), &benchmath.DefaultThresholds)
	return benchmath.AssumeNothing.Summary(sample, confidence).Center
}

// Sum adds up the runs of several rows, repeat by repeat. It leaves out a row that
// somebody failed, or that one who ran in other rows did not run in.
func Sum(rows [][]Run) []Run {
	everybody := len(byTurn(slices.Concat(rows...)))
	sums := map[turn]Run{}
	for _, runs := range rows {
		if slices.ContainsFunc(runs, func(r Run) bool { return r.Failure != "" }) || len(byTurn(runs)) < everybody {
			continue
		}
		for at, run := range byTurn(runs) {
			if sums[at].Values == nil {
				sums[at] = Run{Implementation: run.Implementation, Repeat: run.Repeat, Values: map[string]float64{}}
			}
			for key, v := range run.Values {
				sums[at].Values[key] += v
			}
		}
	}
	return slices.Collect(maps.Values(sums))
}

type turn struct{ implementation, repeat int }

func byTurn(runs []Run) map[turn]Run {
	turns := map[turn]Run{}
	for _, run := range runs {
		turns[turn{run.Implementation, run.Repeat}] = run
	}
	return turns
}

// value returns a figure that counts: of a Raft that fails now and then none
// does.
func (c Cell) value(key string) (float64, bool) {
	v, ok := c.Values[key]
	return v, ok && c.Runs > 0 && c.Passed == c.Runs
}

// partial reports whether any run timed out. Older documents have only TimedOut.
func (c Cell) partial() bool { return c.TimedOut || c.Timeouts > 0 }

// whyNoRatio says why the cell cannot be compared even on equal work. It is empty if it can.
func (c Cell) whyNoRatio() string {
	switch {
	case c.Runs == 0:
		return "did not run"
	case c.Passed < c.Runs:
		return "failed"
	case c.partial() && c.Prefixes == nil:
		return "timed out"
	default:
		return ""
	}
}

// hasOtherWork reports whether the cell's values cover fewer commands than the row's.
func (c Cell) hasOtherWork() bool { return c.partial() && !c.isPrefix }

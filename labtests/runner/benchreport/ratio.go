package benchreport

import (
	"math"
	"slices"
)

// same is how near to 1 a ratio is that is printed as 1.00.
const same = 0.005

// A quotient compares one metric of two cells.
type quotient struct {
	value   float64   // of the unrounded medians, so it lies within the range of repeats
	repeats []float64 // the quotient within each repeat; nil unless both cells have the same two or more
	partial bool      // a run timed out
}

// quotient divides cell a by cell b. It reports false if that is not possible.
func (r Row) quotient(a, b int, key string) (quotient, bool) {
	above, hasA := r.Cells[a].value(key)
	below, hasB := r.Cells[b].value(key)
	if a == b || !hasA || !hasB || below == 0 {
		return quotient{}, false
	}
	return quotient{
		value:   above / below,
		repeats: dividePairs(r.Cells[a].Samples[key], r.Cells[b].Samples[key]),
		partial: r.Cells[a].partial() || r.Cells[b].partial(),
	}, true
}

func dividePairs(above, below []float64) []float64 {
	if len(above) < 2 || len(above) != len(below) || slices.Contains(below, 0) {
		return nil
	}
	quotients := make([]float64, len(above))
	for i := range above {
		quotients[i] = above[i] / below[i]
	}
	return quotients
}

// A verdict says how one cell compares with another. A higher one is worse.
type verdict int

const (
	undecided verdict = iota
	won
	tied
	lost
)

// verdict is the result for the cell that was divided.
func (q quotient) verdict(f Figure) verdict {
	switch {
	case q.partial:
		return undecided // the run did less work, so it also needed less memory and had a shorter log
	case q.isTie():
		return tied
	case (q.value > 1) == f.More:
		return won
	default:
		return lost
	}
}

// isTie reports whether the range, as it is printed, includes 1.
func (q quotient) isTie() bool {
	if q.repeats == nil {
		return math.Abs(q.value-1) < same
	}
	return slices.Min(q.repeats) < 1+same && slices.Max(q.repeats) > 1-same
}

// ratio prints the quotient of two cells, with its range if there are several repeats.
func (r Row) ratio(a, b int, key string) string {
	q, ok := r.quotient(a, b, key)
	if !ok {
		return ""
	}
	text := factor(q.value) + "×"
	if q.repeats == nil {
		return text
	}
	text += " (" + factor(slices.Min(q.repeats)) + "–" + factor(slices.Max(q.repeats)) + ")"
	if q.isTie() && !q.partial {
		text += " tie"
	}
	return text
}

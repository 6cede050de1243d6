package benchreport

import "slices"

// same is how near to 1 a ratio is that is printed as 1.00.
const same = 0.005

// noise is the factor below which a difference is a tie.
const noise = 1.15

// A quotient compares one metric of two cells.
type quotient struct {
	value    float64   // of the unrounded medians
	repeats  []float64 // its range: value, and the quotient within each repeat; nil unless the cells share two repeats
	isSingle bool      // a cell has only one run
}

// quotient divides cell a by cell b. It reports false if that is not possible, or if a cell has the values
// of a run that timed out: that run did less work, so it also needed less memory and had a shorter log.
func (r Row) quotient(a, b int, key string) (quotient, bool) {
	above, hasA := r.Cells[a].value(key)
	below, hasB := r.Cells[b].value(key)
	if a == b || !hasA || !hasB || below == 0 {
		return quotient{}, false
	}
	if r.Cells[a].hasOtherWork() || r.Cells[b].hasOtherWork() {
		return quotient{}, false
	}
	q := quotient{value: above / below, isSingle: min(r.Cells[a].Runs, r.Cells[b].Runs) == 1}
	if pairs := dividePairs(r.Cells[a].Samples[key], r.Cells[b].Samples[key]); pairs != nil {
		q.repeats = append(pairs, q.value)
	}
	return q, true
}

// dividePairs leaves out the repeats that only one side has, as after an interrupt.
func dividePairs(above, below []float64) []float64 {
	quotients := make([]float64, min(len(above), len(below)))
	if len(quotients) < 2 || slices.Contains(below, 0) {
		return nil
	}
	for i := range quotients {
		quotients[i] = above[i] / below[i]
	}
	return quotients
}

// A verdict says how one cell compares with another.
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
	case q.isSingle:
		return undecided
	case q.isTie():
		return tied
	case (q.value > 1) == f.More:
		return won
	default:
		return lost
	}
}

// isTie reports whether the difference is noise, or the range includes 1. It judges the numbers as they are printed.
func (q quotient) isTie() bool {
	if max(q.value, 1/q.value) < noise-same {
		return true
	}
	return q.repeats != nil && slices.Min(q.repeats) < 1+same && slices.Max(q.repeats) > 1-same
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
	if q.isTie() {
		text += " tie"
	}
	return text
}

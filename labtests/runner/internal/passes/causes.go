package passes

import "slices"

// explanations are the failed runs whose explanation was printed in full.
type explanations []*Run

// add records that the run's cause was explained, if it has one.
func (e *explanations) add(run *Run) {
	if run.Cause != "" {
		*e = append(*e, run)
	}
}

// testFor returns the test for which the run's cause was explained, or "".
func (e explanations) testFor(run *Run) string {
	if i := slices.IndexFunc(e, run.hasCauseOf); i >= 0 {
		return e[i].Test
	}
	return ""
}

// hasCauseOf reports whether two failures have the same cause. A headline only names a rule, which
// different bugs can break. So the findings must also say the same apart from their numbers, and share
// a source line if both have some.
func (r *Run) hasCauseOf(other *Run) bool {
	if r.Cause != other.Cause || general(r.Finding) != general(other.Finding) {
		return false
	}
	if len(r.Places) == 0 || len(other.Places) == 0 {
		return true
	}
	return slices.ContainsFunc(r.Places, func(place string) bool { return slices.Contains(other.Places, place) })
}

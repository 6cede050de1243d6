package passes

import (
	"fmt"
	"slices"
)

// Discarded is a failed attempt that does not count, because labrun's own delays may have caused the failure.
type Discarded struct {
	Test    string
	Seed    uint64 // 0 if it had none
	Failure string // in one line
}

// Discarded returns the discarded attempts of all runs.
func (r *Report) Discarded() (all []Discarded) {
	for _, run := range r.Runs {
		if run.discarded != nil {
			all = append(all, *run.discarded)
		}
	}
	return all
}

// explainFailures says why go test may have failed tests that have passed before.
func (v *PlainView) explainFailures() {
	hasNewFailure := false
	for _, test := range v.Failed {
		isSame := func(d Discarded) bool { return d.Test == test && general(d.Failure) == general(v.reasons[test]) }
		i := slices.IndexFunc(v.Discarded, isSame)
		if i < 0 {
			hasNewFailure = true
			continue
		}
		attempt := "in an earlier attempt"
		if seed := v.Discarded[i].Seed; seed != 0 {
			attempt += fmt.Sprintf(" with seed %d", seed)
		}
		fmt.Fprintf(v.Out, "    labrun: %s had failed in the same way %s, which labrun discarded because of its own delays\n", test, attempt)
	}
	switch {
	case hasNewFailure:
		fmt.Fprintln(v.Out, "    labrun: each test has passed in a process of its own; "+
			"look for state that tests share, and for code that depends on timing")
	case v.Failed != nil:
		fmt.Fprintln(v.Out, "    labrun: go test has no such delays, so look for what makes your code miss the test's time limit")
	}
}

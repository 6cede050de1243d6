package passes

import (
	"fmt"
	"regexp"
	"strings"

	"pontoon.dev/labrun/internal/layout"
)

// checkTimeout matches what the course's tests, the bundled tests and package clock print when the
// linearizability check times out. The test then accepts the history.
var checkTimeout = regexp.MustCompile(`linearizability check (timed out|ran out of time)`)

// CheckTimeouts returns the number of runs that passed only because their linearizability check timed out.
func (r *Report) CheckTimeouts() int {
	n := 0
	for _, run := range r.Runs {
		if run.CheckTimedOut {
			n++
		}
	}
	return n
}

// DescribeCheckTimeouts is the phrase for n such runs.
func DescribeCheckTimeouts(n int) string {
	return layout.Count(n, "run") + " passed only because the linearizability check timed out"
}

// listCheckTimeouts prints how many such runs each test had, if there were any.
func (r *Report) listCheckTimeouts(text *strings.Builder) {
	counts := map[string]int{}
	for _, run := range r.Runs {
		if run.CheckTimedOut {
			counts[run.Test]++
		}
	}
	var each []string
	for _, test := range r.Job.Tests {
		if counts[test] > 0 {
			each = append(each, fmt.Sprintf("%s %d", test, counts[test]))
		}
	}
	if len(each) > 0 {
		fmt.Fprintf(text, "%s (%s)\n", DescribeCheckTimeouts(r.CheckTimeouts()), strings.Join(each, ", "))
	}
}

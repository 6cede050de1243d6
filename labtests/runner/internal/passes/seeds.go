package passes

import (
	"fmt"
	"strings"

	"pontoon.dev/labrun/internal/layout"
	"pontoon.dev/labrun/internal/virtual"
)

// Seeds are the seeds of a job's runs.
type Seeds struct {
	First uint64 // of pass 1; each further pass has the next one
	// Listed replaces First if it is not nil: a test runs once with each of its seeds.
	Listed map[string][]uint64
	// Chosen is true if the user asked for these seeds, so -v shows the times of prints.
	Chosen bool
	// Command returns the command line that repeats a run.
	Command func(test string, seed uint64) string
}

// passesOf returns how often a test runs.
func (j *Job) passesOf(test string) int {
	if j.Seeds != nil && j.Seeds.Listed != nil {
		return len(j.Seeds.Listed[test])
	}
	return j.Count
}

// total returns the number of runs.
func (j *Job) total() int {
	n := 0
	for _, test := range j.Tests {
		n += j.passesOf(test)
	}
	return n
}

// seed gives a run its seed, and returns the settings for it.
func (s *Seeds) seed(run *Run) []string {
	if s == nil {
		return nil
	}
	run.Seed = s.First + uint64(run.Pass-1)
	if s.Listed != nil {
		run.Seed = s.Listed[run.Test][run.Pass-1]
	}
	run.Repeat = s.Command(run.Test, run.Seed)
	return virtual.Seed(run.Seed)
}

// Diverged returns the runs that their seed did not repeat.
func (r *Report) Diverged() []*Run {
	var runs []*Run
	for _, run := range r.Runs {
		if run.Diverged != "" {
			runs = append(runs, run)
		}
	}
	return runs
}

// divergences prints the result of running every seed twice.
func (r *Report) divergences(text *strings.Builder) {
	if !r.Job.Verify {
		return
	}
	compared, diverged := 0, r.Diverged()
	for _, run := range r.Runs {
		if run.Seed != 0 && !run.Late && run.Obstacle == "" {
			compared++
		}
	}
	fmt.Fprintf(text, "%d of %s repeated exactly\n", compared-len(diverged), layout.Count(compared, "run"))
	for _, run := range first(diverged, mostFindings) {
		fmt.Fprintf(text, "  %s, seed %d: %s\n", run.Test, run.Seed, strings.ReplaceAll(run.Diverged, "\n", "\n    "))
	}
	if len(diverged) > 0 && r.Job.Library {
		text.WriteString("  A seed does not control the order of a HashMap or a HashSet: use BTreeMap and BTreeSet. Nor does it control addresses, Instant, SystemTime or rand::rng().\n")
	} else if len(diverged) > 0 {
		text.WriteString("  A seed does not control addresses (%p, maps with pointers as keys), files, finalizers, or goroutines started by init.\n")
	}
}

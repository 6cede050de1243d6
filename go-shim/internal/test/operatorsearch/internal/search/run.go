package search

import (
	"cmp"
	"flag"
	"maps"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	firstSeed  = flag.Int("first", 1, "the first seed, from 1 up")
	seedCount  = flag.Int("seeds", 0, "the number of seeds, instead of the few that the test runs by default")
	examples   = flag.Int("examples", 1, "how many plans to shrink and print for each kind of violation")
	onlyKinds  = flag.String("only", "", "report only the violations that match this regular expression")
	planText   = flag.String("plan", "", "the plan for TestReplay")
	shrinkTime = flag.Duration("shrink", 10*time.Second, "the time for shrinking each kind of violation")
)

// Search runs the seeds that the flags select, or else the first defaultSeeds, and fails for each
// kind of violation.
func (m Mode) Search(t *testing.T, defaultSeeds int) {
	defer debug.SetGCPercent(debug.SetGCPercent(1000)) // the live heap is tiny
	only, first, total := regexp.MustCompile(*onlyKinds), max(*firstSeed, 1), cmp.Or(*seedCount, defaultSeeds)
	times, seeds, found, failed := map[string]int{}, map[string]int{}, map[string][]int{}, 0
	for seed := first; seed < first+total; seed++ {
		o := m.Execute(t, m.Plan(seed))
		for what, count := range o.counts {
			times[what] += count
			seeds[what]++
		}
		failed += min(len(o.violations), 1)
		for _, v := range o.violations {
			if found[v] = append(found[v], seed); len(found[v]) <= *examples && only.MatchString(v) {
				t.Errorf("seed %d violates %v:\n%s", seed, v, m.Shrink(t, seed, v, o, *shrinkTime))
			} else if only.MatchString(v) {
				t.Fail()
			}
		}
	}
	for _, what := range slices.Sorted(maps.Keys(times)) {
		t.Logf("%8d times in %5d seeds  %s", times[what], seeds[what], what)
	}
	for _, v := range slices.Sorted(maps.Keys(found)) {
		t.Logf("%8d seeds violate %s, first %v", len(found[v]), v, found[v][:min(len(found[v]), 20)])
	}
	t.Logf("%8d of %d seeds have a violation", failed, total)
}

// Replay runs the plan of the flag -plan, or else the regressions, which are plans by name.
func (m Mode) Replay(t *testing.T, regressions map[string]string) {
	if *planText != "" {
		regressions = map[string]string{"plan": *planText}
	}
	for name, text := range regressions {
		t.Run(name, func(t *testing.T) {
			o := m.Run(t, text)
			if t.Log("\n" + strings.Join(o.transcript, "\n")); len(o.violations) > 0 {
				t.Errorf("%s violates %v", text, o.violations)
			}
		})
	}
}

// Run runs the plan that has this text form.
func (m Mode) Run(t *testing.T, text string) *Outcome {
	p, err := m.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return m.Execute(t, p)
}

// Find fails unless one of the first 2,000 seeds has this violation. It runs only the plans whose
// text form matches a pattern.
func (m Mode) Find(t *testing.T, violation, pattern string) {
	filter := regexp.MustCompile(pattern)
	for seed := 1; seed <= 2000; seed++ {
		if p := m.Plan(seed); filter.MatchString(p.String()) && m.Execute(t, p).Violates(violation) {
			t.Log("found by seed", seed)
			return
		}
	}
	t.Errorf("no violation of %v", violation)
}

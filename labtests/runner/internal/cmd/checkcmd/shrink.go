package checkcmd

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/inject/conformance"
)

// maxShrinkRuns limits the runs that shorten one schedule. For a race, steps that only shift the timing can remain.
const maxShrinkRuns = 60

// shrink leaves out the steps of a random schedule that its fault does not need. It returns the finding of the
// shorter schedule, or nil.
func (c *checker) shrink(ctx context.Context, f *Finding) (shorter *Finding) {
	if !c.binary.Seeded || c.steps != "" {
		return nil
	}
	defer c.screen.Erase()
	runs := 0
	minimize(f.takenSteps(), func(steps []int) ([]int, bool) {
		if runs++; runs > maxShrinkRuns || c.share.isUsed(shrinkShare) || ctx.Err() != nil {
			return nil, false
		}
		c.show("shortening " + f.Scenario)
		same := c.repeat(ctx, f, steps)
		if same == nil {
			return nil, false
		}
		shorter = same
		return same.takenSteps(), true
	})
	return shorter
}

// repeat runs some steps of a finding's schedule. It returns their finding if that is of the same kind, or nil.
func (c *checker) repeat(ctx context.Context, f *Finding, steps []int) *Finding {
	results, _ := c.series(ctx, []*conformance.Scenario{f.shown.scenario}, f.Seed, conformance.StepsEnv+"="+joinSteps(steps))
	for _, r := range results {
		for _, o := range r.reported() {
			if o.isLike(f.fault) {
				r.kept = joinSteps(steps)
				return newFinding(c.subject.Tree, r, o, cmp.Or(o.invariant, r.scenario.Rule))
			}
		}
	}
	return nil
}

// minimize leaves out ever smaller ranges of steps, as in delta debugging. If the steps that it tries still fail,
// the callback returns those of them that were taken.
func minimize(steps []int, fails func(steps []int) (taken []int, ok bool)) {
	for size := (len(steps) + 1) / 2; size > 0; size = min(size/2+size%2, size-1) {
		for begin := 0; begin < len(steps) && size < len(steps); {
			if taken, ok := fails(slices.Concat(steps[:begin], steps[min(begin+size, len(steps)):])); ok {
				steps = taken
			} else {
				begin += size
			}
		}
	}
}

// takenSteps returns the numbers of the steps of a random schedule that did something before its fault.
func (f *Finding) takenSteps() (numbers []int) {
	for _, step := range f.shown.steps[:len(f.Steps)] {
		if step.Round > 0 {
			numbers = append(numbers, step.Round)
		}
	}
	return slices.Compact(numbers)
}

func joinSteps(numbers []int) string {
	var words []string
	for _, n := range numbers {
		words = append(words, strconv.Itoa(n))
	}
	return strings.Join(words, ",")
}

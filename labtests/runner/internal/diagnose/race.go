package diagnose

import (
	"math/rand/v2"
	"slices"
)

// A run without one of its delays is a different run from then on, so one replay proves nothing. The search
// therefore tries other seeds, with delays only at chosen scheduling points.
const (
	maxMisses = 24 // runs in a row that do not reduce the points
	maxPoints = 4  // that are worth naming
	// confirmations is how many seeds must fail with the delays while none fails without. If the delays made no
	// difference, that would happen in fewer than one of a hundred searches.
	confirmations = 7
	maxPairs      = 100
)

// race is the result of a search.
type race struct {
	points        []uint32
	failed, seeds int // with delays at the points; none of those seeds failed without
}

// trial runs a test with delays only at some points. Stop is true once the search has used its time.
type trial func(points []uint32, seed uint64) (failed, stop bool)

// findRace reduces the points at which a failed run had delays to those that the failure needs. It returns
// nil if the test also fails without delays, or if the search is not conclusive.
func findRace(points []uint32, seed uint64, try trial) *race {
	if failed, stop := try(nil, seed); failed || stop {
		return nil
	}
	random, reduced := rand.New(rand.NewPCG(seed, 0)), false
	points = slices.Clone(points)
	for misses := 0; len(points) > 1 && misses < maxMisses && (len(points) > maxPoints || misses < maxMisses/3); misses++ {
		// Both halves get their turn before the points are shuffled again.
		half := points[len(points)/2:]
		if misses%2 == 0 {
			random.Shuffle(len(points), func(i, j int) { points[i], points[j] = points[j], points[i] })
			half = points[:(len(points)+1)/2]
		}
		seed++
		failed, stop := try(half, seed)
		if failed && !reduced { // most failures that need no delay end the search here
			if without, _ := try(nil, seed); without {
				return nil
			}
		}
		if stop {
			return nil
		} else if failed {
			points, misses, reduced = half, -1, true
		}
	}
	r := &race{points: points}
	for len(points) <= maxPoints && r.seeds < maxPairs {
		seed++
		with, _ := try(points, seed)
		without, stop := try(nil, seed)
		if r.seeds++; with {
			r.failed++
		}
		if without || stop && r.failed < confirmations {
			return nil
		} else if r.failed == confirmations {
			return r
		}
	}
	return nil
}

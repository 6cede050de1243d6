package diagnose

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// A run without one of its delays is a different run from then on, so one replay proves nothing. The search
// therefore tries other seeds, with delays only at chosen scheduling points.
const (
	maxMisses = 24 // runs in a row that do not reduce the points
	maxPoints = 4  // among which one is worth isolating
	// confirmations is how many seeds must fail with the delays while none fails without. If the delays made no
	// difference, that would happen in fewer than one of a hundred searches.
	confirmations = 7
	maxPairs      = 100
)

// race is the result of a search.
type race struct {
	points        []uint32
	first         uint64 // of the seeds
	failed, seeds int    // with delays at the points; none of those seeds failed without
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
	if len(points) > maxPoints && !reduced {
		return nil // no other seed has failed
	}
	r := &race{points: points, first: seed + 1}
	for r.seeds < maxPairs {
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

// isolated reports whether the race is at its points and nowhere else: they are in one function, and the same seeds
// pass with delays in all other functions. A failure that only needs a late message can be provoked at many places,
// none of which is at fault. Places has an entry such as "raft.go:12 Start" for each point.
func (r *race) isolated(places map[uint32]string, try trial) bool {
	function := functionOf(places[r.points[0]])
	isOutside := func(point uint32) bool { return functionOf(places[point]) != function }
	if len(r.points) > maxPoints || slices.ContainsFunc(r.points, isOutside) {
		return false
	}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(places)), func(point uint32) bool { return !isOutside(point) })
	for i := range uint64(r.seeds) {
		failed, stop := try(others, r.first+i)
		if failed || stop {
			return false
		}
	}
	return true
}

// functionOf returns the function of a place. A function literal counts as a part of the function around it.
func functionOf(place string) string {
	_, function, _ := strings.Cut(place, " ")
	function, _, _ = strings.Cut(function, ".")
	return function
}

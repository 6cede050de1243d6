package diagnose

import (
	"slices"
	"testing"
)

func TestRaceIsReducedToItsPoints(t *testing.T) {
	all := []uint32{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}
	for name, test := range map[string]struct {
		fails func(points []uint32, seed uint64) bool
		want  []uint32
	}{
		"one point":        {func(p []uint32, seed uint64) bool { return slices.Contains(p, 11) && seed%3 > 0 }, []uint32{11}},
		"two points":       {func(p []uint32, _ uint64) bool { return slices.Contains(p, 3) && slices.Contains(p, 12) }, []uint32{3, 12}},
		"needs no delay":   {func([]uint32, uint64) bool { return true }, nil},
		"needs only luck":  {func(_ []uint32, seed uint64) bool { return seed%4 == 0 }, nil},
		"never fails more": {func([]uint32, uint64) bool { return false }, nil},
	} {
		r := findRace(all, 1, func(points []uint32, seed uint64) (bool, bool) { return test.fails(points, seed), false })
		if (r == nil) != (test.want == nil) || slices.ContainsFunc(test.want, func(p uint32) bool { return !slices.Contains(r.points, p) }) {
			t.Errorf("%s: got %+v, want %v", name, r, test.want)
		}
	}
}

func TestRaceSearchProvesNothingWhenItsTimeIsUsed(t *testing.T) {
	runs := 0
	if r := findRace([]uint32{1, 2}, 1, func(points []uint32, _ uint64) (bool, bool) { runs++; return len(points) > 0, runs > 4 }); r != nil || runs > 6 {
		t.Errorf("got %+v after %d runs", r, runs)
	}
}

func TestLineIsNamedOnlyIfIsolated(t *testing.T) {
	places := map[uint32]string{1: "raft.go:1 Start", 2: "raft.go:2 Start", 3: "raft.go:9 send"}
	for name, c := range map[string]struct {
		found, failing []uint32
		stop, want     bool
	}{
		"one function":         {found: []uint32{1}, failing: []uint32{1, 2}, want: true},
		"any delay does it":    {found: []uint32{1}, failing: []uint32{1, 3}},
		"a bystander was left": {found: []uint32{1, 3}, failing: []uint32{1}},
		"no time for the rest": {found: []uint32{1}, failing: []uint32{1}, stop: true},
	} {
		try := func(points []uint32, _ uint64) (bool, bool) {
			return slices.ContainsFunc(points, func(p uint32) bool { return slices.Contains(c.failing, p) }), c.stop
		}
		r := &race{points: c.found, seeds: confirmations}
		if got := r.isolated(places, try); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

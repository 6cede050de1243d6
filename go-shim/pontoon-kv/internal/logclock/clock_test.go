package logclock

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// Servers with constant skews lead in turn, apply entries late, and restart. The state machine's
// clock must never have gained or lost more than the skew over any interval.
func TestConstantSkewCostsAtMostTheSkew(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		now := int64(1 << 40)
		skews := []int64{0, rng.Int64N(200_000) - 100_000, -rng.Int64N(1 << 25)}
		start := func(i int) *Clock {
			began := now
			return newClock(func() (int64, int64) { return now + skews[i], now - began })
		}
		clocks := []*Clock{start(0), start(1), start(2)}
		var counted, latest int64
		var errors []int64
		for range 100 {
			now += rng.Int64N(100_000)
			leader := rng.IntN(3)
			if rng.IntN(4) == 0 { // it restarts, and replays its log
				clocks[leader] = start(leader)
				clocks[leader].Observe(latest)
			}
			clocks[leader].Lead()
			for range 1 + rng.IntN(5) {
				stamp := clocks[leader].Stamp()
				counted, latest = counted+max(0, stamp-latest), stamp
				errors = append(errors, counted-now)
				now += rng.Int64N(3000)
				for _, c := range clocks {
					c.Observe(stamp)
				}
			}
		}
		if cost, skew := slices.Max(errors)-slices.Min(errors), slices.Max(skews)-slices.Min(skews); cost > skew {
			t.Fatalf("seed %d: a skew of %d ms has cost %d ms", seed, skew, cost)
		}
	}
}

func TestSlowLeaderKeepsThePace(t *testing.T) {
	var now int64
	c := newClock(func() (int64, int64) { return now, now })
	c.Observe(60_000)
	c.Lead()
	for range 100 {
		stamp := c.Stamp()
		now += 100
		c.Observe(stamp)
	}
	if got := c.Stamp(); got != 70_000 {
		t.Errorf("after 10 s the time is %d", got)
	}
	if c.Reset(); c.Stamp() != now {
		t.Errorf("after Reset the time is %d", c.Stamp())
	}
}

func TestSurveyFindsSkewAndCorrections(t *testing.T) {
	const minute = time.Minute
	same, fast, slow := NewReading(2, 0, 5, 10), NewReading(3, 0, 60_005, 10), NewReading(3, 60_000, 5, 60_010)
	for name, c := range map[string]struct {
		survey      Survey
		warning     string
		isCorrected bool
	}{
		"synchronized":       {Survey{0, []Reading{same}, 0}, "", false},
		"slow reply":         {Survey{0, []Reading{NewReading(2, 0, 4000, 5000)}, 0}, "", false},
		"slow member":        {Survey{0, []Reading{same, slow}, 0}, "server 3 is 1m0s behind", false},
		"fast member led":    {Survey{minute, []Reading{same, fast}, 0}, "server 3 is 1m0s ahead", false},
		"fast member silent": {Survey{minute, []Reading{same}, 1}, "log's clock is 1m0s ahead", false},
		"corrected":          {Survey{minute, []Reading{same}, 0}, "log's clock is 1m0s ahead", true},
		"only member":        {Survey{Log: minute}, "log's clock", true},
	} {
		_, warning := c.survey.Skew()
		if !strings.Contains(warning, c.warning) || (warning == "") != (c.warning == "") || c.survey.IsLogAheadOfAll() != c.isCorrected {
			t.Errorf("%s: %q, %t", name, warning, c.survey.IsLogAheadOfAll())
		}
	}
}

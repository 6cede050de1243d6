package raft

import (
	"math/rand/v2"
	"testing"
	"time"
)

// waitingShare simulates a minute of rounds of 1 ms, and returns the share of that time in which a round waited. Each
// round ends with inProgress calls, of which waiting have arrived during it. Then returning calls arrive, after a pause.
func waitingShare(inProgress, waiting, returning int, pause time.Duration) float64 {
	var c crowd
	var now, waited time.Duration
	for now < time.Minute {
		now += time.Millisecond
		c.noteEnd(now, inProgress, waiting)
		calls := max(waiting, 1)
		if c.isIncomplete(calls) && c.waits(now) {
			wait := pause
			if calls = waiting + returning; c.isIncomplete(calls) {
				wait = holdMax
			}
			now, waited = now+wait, waited+wait
		}
		c.noteBegin(now, calls)
	}
	return waited.Seconds() / now.Seconds()
}

func TestRoundsWaitOnlyForCallersThatReturn(t *testing.T) {
	const rarely = 1.5 * float64(holdMax) / float64(crowdRest)
	for name, load := range map[string]struct {
		inProgress, waiting, returning int
		pause                          time.Duration
		least, most                    float64
	}{
		"clients that wait for their replies": {64, 0, 64, time.Millisecond, 0.49, 0.51},
		"with a few other calls":              {68, 4, 64, time.Millisecond, 0.49, 0.51},
		"five clients":                        {5, 0, 5, time.Millisecond, 0, 0},
		"independent callers":                 {16, 8, 8, time.Millisecond, 0.001, rarely},
		"many clients":                        {256, 0, 256, time.Millisecond, 0.49, 0.51},
		"a batch that is a little smaller":    {64, 0, 60, time.Millisecond, 0.001, rarely},
		"calls that trickle in":               {8, 0, 8, 3 * time.Millisecond, 0.001, rarely},
		"a burst, and then one call":          {10, 0, 1, time.Millisecond, 0.001, rarely},
	} {
		if share := waitingShare(load.inProgress, load.waiting, load.returning, load.pause); share < load.least || share > load.most {
			t.Errorf("%s: rounds wait for %.3f of the time, want %v to %v", name, share, load.least, load.most)
		}
	}
}

func TestCallAfterAPauseDoesNotWaitForAnEarlierCrowd(t *testing.T) {
	var c crowd
	if c.noteEnd(time.Second, 64, 0); c.waits(time.Second + holdMax) {
		t.Error("the round waits")
	}
}

// Calls arrive at random, and a round takes half of their mean distance.
func TestOccasionalIndependentCallsHardlyEverWait(t *testing.T) {
	const meanPause, round = time.Millisecond, time.Millisecond / 2
	random := rand.New(rand.NewPCG(1, 2))
	var c crowd
	var now, arrival time.Duration
	var calls, delayed, waiting int
	arriveUntil := func(end time.Duration) {
		for now = end; arrival <= now; arrival += time.Duration(random.ExpFloat64() * float64(meanPause)) {
			waiting++
		}
	}
	for now < time.Minute {
		if waiting == 0 {
			arriveUntil(arrival)
		}
		for c.isIncomplete(waiting) && c.waits(now) {
			delayed += waiting
			arriveUntil(min(arrival, now+holdMax))
		}
		c.noteBegin(now, waiting)
		served := waiting
		calls, waiting = calls+served, 0
		arriveUntil(now + round)
		c.noteEnd(now, served+waiting, waiting)
	}
	if delayed > calls/2000 {
		t.Errorf("%d of %d calls have waited for others", delayed, calls)
	}
}

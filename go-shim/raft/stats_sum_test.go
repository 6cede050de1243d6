package raft

import (
	"testing"
	"time"
)

func TestSumOfDurationsNeverFalls(t *testing.T) {
	const callers, day = 10_000, 24 * time.Hour
	var timer callTimer
	var before Durations
	for days := 1; days <= 30; days++ {
		for range callers {
			timer.durations.Add(day)
		}
		now := timer.read()
		if want := float64(days) * callers * day.Seconds(); now.Total < before.Total || now.TotalSeconds != want {
			t.Fatalf("on day %d the sum goes from %v to %v, and to %v s instead of %v", days, before.Total, now.Total, now.TotalSeconds, want)
		}
		before = now
	}
}

package raft

import (
	"testing"
	"time"
)

func TestSearchForASuccessorLeavesTimeForTheTransfer(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		name                         string
		total, roundTrip, save, want time.Duration
	}{
		{"a long deadline is like none", 5000 * ms, 10 * ms, 5 * ms, 1000 * ms},
		{"half is left for the transfer", 600 * ms, 10 * ms, 5 * ms, 300 * ms},
		{"a distant voter needs more", 600 * ms, 100 * ms, 20 * ms, 120 * ms},
		{"an equally distant voter still gets its turn", 500 * ms, 160 * ms, 0, 10 * ms},
	} {
		if got := decideSearchTime(time.Second, test.total, test.roundTrip, test.save); got != test.want {
			t.Errorf("%s: got %v, want %v", test.name, got, test.want)
		}
	}
}

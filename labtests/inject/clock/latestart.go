package clock

import "time"

// Go runs a goroutine that was just woken before one that is already in the run queue. A new
// goroutine can therefore wait while a chain of others handles a reply and the next RPC, even on
// an idle machine. Yields cannot produce that order, because an RPC takes virtual time. Stalls
// rarely do, because the delay that sets up such a race is followed by a rest.

// maxLateStart is long enough for a few RPCs between servers, and far below any timeout.
const maxLateStart = 5 * rpcTime

// started has a bit for each goroutine ID that has passed a scheduling point. It is not on the
// heap, which some tests measure. Only the goroutine that has the turn uses it.
var started [1 << 24]byte

// isFirstPoint records that a goroutine passes a scheduling point, and reports whether that is its
// first. Goroutines beyond the size of started never count as new.
//
//go:norace
func isFirstPoint(goroutine uint64) bool {
	index, bit := goroutine/8, byte(1)<<(goroutine%8)
	if index >= uint64(len(started)) || started[index]&bit != 0 {
		return false
	}
	started[index] |= bit
	return true
}

// lateStart returns how long a new goroutine waits at its first scheduling point, or 0.
//
//go:norace
func lateStart() time.Duration {
	if plan.lateRate == 0 || !oneIn(plan.lateRate, patch.draw()) {
		return 0
	}
	return upTo(maxLateStart)
}

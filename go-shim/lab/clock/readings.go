//go:build go1.25

package clock

import (
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// Programs rely on two properties of a real clock that the virtual one lacks: consecutive
// readings differ, and timers fire slightly late.

var lastNano, lastMicro atomic.Int64

// increasing returns now, or a value just above the last one if that is greater.
func increasing(last *atomic.Int64, now int64) int64 {
	ignoreSync()
	defer observeSync()
	for {
		old := last.Load()
		if next := max(now, old+1); last.CompareAndSwap(old, next) {
			return next
		}
	}
}

// Now wraps time.Now(). Each result is at least a nanosecond after the previous one, so
// seeds, IDs and timestamps differ. Readings outside the bubble, which have a monotonic
// part, are returned unchanged.
func Now(now time.Time) time.Time {
	if !virtual || !inBubble(now) {
		return now
	}
	return now.Add(time.Duration(increasing(&lastNano, now.UnixNano()) - now.UnixNano()))
}

// NowMicro wraps time.Now() in time.Now().UnixMicro(), with steps of a microsecond.
func NowMicro(now time.Time) time.Time {
	if !virtual || !inBubble(now) {
		return now
	}
	return time.UnixMicro(increasing(&lastMicro, now.UnixMicro()))
}

// inBubble reports whether a result of time.Now is from the virtual clock.
func inBubble(now time.Time) bool { return now == now.Round(0) }

// maxJitter is typical of how late a real timer fires, and more than an RPC takes.
const maxJitter = 250 * time.Microsecond

// Sleep wraps the argument of time.Sleep. The random delay keeps servers with equal timeouts
// from staying in lockstep, and makes time.Since(start) > d true after sleeping for d.
func Sleep(d time.Duration) time.Duration {
	if !virtual || d <= 0 || d > d+maxJitter { // the last is an overflow
		return d
	}
	return d + time.Microsecond + rand.N(maxJitter-time.Microsecond)
}

// timersOutside is true if a timer was created outside the bubble, where it runs in real time.
var timersOutside atomic.Bool

// Timer wraps the duration of a new timer.
func Timer(d time.Duration) time.Duration { return Sleep(Ticker(d)) }

// Ticker wraps the period of a new ticker. It stays exact, because a real ticker does not drift.
func Ticker(d time.Duration) time.Duration {
	if virtual && !inBubble(time.Now()) {
		timersOutside.Store(true)
	}
	return d
}

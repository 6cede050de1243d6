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

// Now adjusts a result of time.Now so that it is at least a nanosecond after the previous one. The
// virtual clock does not advance while code runs, so IDs and random seeds taken from it would
// otherwise be equal. A time from the real clock is returned unchanged.
func Now(now time.Time) time.Time {
	if !virtual || !inBubble(now) {
		return now
	}
	return now.Add(time.Duration(increasing(&lastNano, now.UnixNano()) - now.UnixNano()))
}

// NowMicro is like [Now], but makes each result at least a microsecond later than the previous one.
// The labrun tool uses it where the code calls time.Now().UnixMicro().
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

// Sleep returns d plus a random delay of up to 250 µs, because real timers fire slightly late. The
// labrun tool passes the argument of each time.Sleep through it. The delay keeps servers with equal
// timeouts from staying in lockstep, and makes time.Since(start) > d true after sleeping for d.
func Sleep(d time.Duration) time.Duration {
	if !virtual || d <= 0 || d > d+maxJitter { // the last is an overflow
		return d
	}
	return d + time.Microsecond + rand.N(maxJitter-time.Microsecond)
}

// timersOutside is true if a timer was created outside the bubble, where it runs in real time.
var timersOutside atomic.Bool

// Timer returns d plus a small random delay, as [Sleep] does. The labrun tool passes the duration
// of each new timer through it.
func Timer(d time.Duration) time.Duration { return Sleep(Ticker(d)) }

// Ticker returns d unchanged, because a real ticker does not drift. The labrun tool passes the
// period of each new ticker through it, to detect tickers that are created outside the test and so
// run in real time.
func Ticker(d time.Duration) time.Duration {
	if virtual && !inBubble(time.Now()) {
		timersOutside.Store(true)
	}
	return d
}

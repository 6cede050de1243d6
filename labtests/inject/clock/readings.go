package clock

import (
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// Programs rely on two properties of a real clock that the virtual one lacks: consecutive
// readings differ, and timers fire slightly late.

var lastNano, lastMicro atomic.Int64

// increasing returns now, or a value that is one step above the last one if that is greater.
func increasing(last *atomic.Int64, now, step int64) int64 {
	ignoreSync()
	defer observeSync()
	for {
		old := last.Load()
		if next := max(now, old+step); last.CompareAndSwap(old, next) {
			return next
		}
	}
}

// Now takes a result of time.Now, and moves it forward if necessary, so that each call returns a
// later time than the previous call. Students' code often derives unique IDs or random seeds from
// the time, but the test's virtual clock does not advance while code runs. A time from the real
// clock is returned unchanged.
func Now(now time.Time) time.Time {
	if !virtual || !inBubble(now) {
		return now
	}
	return now.Add(time.Duration(increasing(&lastNano, now.UnixNano(), 1) - now.UnixNano()))
}

// NowMicro is like [Now], but makes each result at least a microsecond later than the previous one.
// The labrun tool uses it where the code calls time.Now().UnixMicro().
func NowMicro(now time.Time) time.Time {
	if !virtual || !inBubble(now) {
		return now
	}
	return time.UnixMicro(increasing(&lastMicro, now.UnixMicro(), 1))
}

// inBubble reports whether a result of time.Now is from the virtual clock.
func inBubble(now time.Time) bool { return now == now.Round(0) }

// maxJitter is typical of how late a real timer fires, and more than an RPC takes.
const maxJitter = 250 * time.Microsecond

// Sleep lengthens the duration of a sleep: it returns d plus a random delay of up to 250 µs, and
// does not itself sleep. The labrun tool rewrites time.Sleep(d) to time.Sleep(Sleep(d)).
//
// The delay imitates real timers, which fire slightly late. Without it, servers with equal timeouts
// would stay in lockstep on the test's virtual clock.
func Sleep(d time.Duration) time.Duration {
	if virtual && longSleep <= d && d < time.Hour {
		raise(&calls.sleepEnd, time.Now().Add(d).UnixNano())
	}
	return jitter(d)
}

func jitter(d time.Duration) time.Duration {
	if !virtual || d <= 0 || d > d+maxJitter { // the last is an overflow
		return d
	}
	return d + time.Microsecond + rand.N(maxJitter-time.Microsecond)
}

// timersOutside is true if a timer was created outside the bubble, where it runs in real time.
var timersOutside atomic.Bool

// Timer returns d plus a small random delay, as [Sleep] does. The labrun tool passes the duration
// of each new timer through it.
func Timer(d time.Duration) time.Duration { return jitter(Ticker(d)) }

// Ticker records whether a ticker is being created outside the test, for example during package
// initialization. Such a ticker runs on the real clock instead of the test's virtual clock, which
// [Run] must take into account. The labrun tool passes the period of each new ticker through this
// function, which returns it unchanged.
func Ticker(d time.Duration) time.Duration {
	if virtual && !inBubble(time.Now()) {
		timersOutside.Store(true)
	}
	return d
}

package clock

import (
	"sync/atomic"
	"time"
)

// The linearizability checker takes operations with equal times for concurrent, and would then accept a
// client that misses its own write. So the code that may record a history gets stamps, which form one
// increasing sequence.
//
// A harness also reads the clock for its logs, and that must not change the seeds, IDs and deadlines of a Raft or a
// service. So a stamp follows the results of Now and NowMicro, but only StampNow has an effect on them.

var lastStamp atomic.Int64

// Stamp takes a result of time.Now, and moves it forward if necessary, so that it is later than all
// previous results of Stamp, [StampNow] and [Now] by at least the resolution. With a resolution of a
// microsecond, that includes [NowMicro]. The labrun tool uses it for time.Since and time.Until, and for
// time.Now outside the packages under test. A time from the real clock is returned unchanged.
func Stamp(now time.Time, resolution time.Duration) time.Time {
	if !virtual || !inBubble(now) {
		return now
	}
	ignoreSync()
	lastNow := lastNano.Load()
	if resolution == time.Microsecond { // NowMicro can be far ahead, which would distort finer readings
		lastNow = max(lastNow, lastMicro.Load()*int64(time.Microsecond))
	}
	observeSync()
	earliest := max(now.UnixNano(), lastNow+int64(resolution))
	stamp := increasing(&lastStamp, earliest, int64(resolution))
	return now.Add(time.Duration(stamp - now.UnixNano()))
}

// StampNow is like [Stamp], but the next result of [Now] is later than its result. With a resolution of a
// microsecond, so is the next result of [NowMicro]. The labrun tool uses it for time.Now in the packages under test.
func StampNow(now time.Time, resolution time.Duration) time.Time {
	if !virtual || !inBubble(now) {
		return now
	}
	stamp := Now(Stamp(now, resolution)) // Now moves it further only after a concurrent call
	raise(&lastStamp, stamp.UnixNano())
	if resolution == time.Microsecond {
		raise(&lastMicro, stamp.UnixMicro())
	}
	return stamp
}

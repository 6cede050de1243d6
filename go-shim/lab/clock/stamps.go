//go:build go1.25

package clock

import (
	"sync/atomic"
	"time"
)

// The linearizability checker takes operations with equal times for concurrent, and would then accept a
// client that misses its own write. So the code that may record a history gets stamps, which form one
// increasing sequence.
//
// A harness also logs with time.Since, and that must not change the seeds, IDs and deadlines of a Raft or a
// service. So a stamp follows the results of Now, but has no effect on them.

var lastStamp atomic.Int64

// Stamp takes a result of time.Now, and moves it forward if necessary, so that it is later than all
// previous results of Stamp, [StampNow] and [Now] by at least the resolution. The labrun tool uses it for
// time.Since and time.Until. A time from the real clock is returned unchanged.
func Stamp(now time.Time, resolution time.Duration) time.Time {
	if !virtual || !inBubble(now) {
		return now
	}
	ignoreSync()
	afterNow := lastNano.Load() + int64(resolution)
	observeSync()
	return nextStamp(now, max(now.UnixNano(), afterNow), resolution)
}

// StampNow is like [Stamp], but also counts as a call of [Now]. The labrun tool uses it for time.Now.
func StampNow(now time.Time, resolution time.Duration) time.Time {
	if !virtual || !inBubble(now) {
		return now
	}
	return nextStamp(now, Now(now).UnixNano(), resolution)
}

// nextStamp moves now forward to the next stamp, which is at least earliest, in Unix nanoseconds.
func nextStamp(now time.Time, earliest int64, resolution time.Duration) time.Time {
	stamp := increasing(&lastStamp, earliest, int64(resolution))
	return now.Add(time.Duration(stamp - now.UnixNano()))
}

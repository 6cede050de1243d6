//go:build go1.25

package clock

import (
	"sync/atomic"
	"time"
)

// The linearizability checker takes operations with equal times for concurrent, and would then accept a
// client that misses its own write. So the readings of a lab that may record a history form one
// increasing sequence.
//
// A harness also logs with time.Since, and that must not change the seeds, IDs and deadlines that other
// code takes from time.Now. So there is a gap before each result of time.Now, into which those readings fit.

// stampGap is the room for the results of Stamp. If more of them come at one instant, they do shift StampNow.
const stampGap = 100 * time.Nanosecond

// lastStamp is the latest result of both functions, and lastSlot what StampNow has last planned to return.
var lastStamp, lastSlot atomic.Int64

// Stamp takes a result of time.Now, and moves it forward if necessary, so that it is later than all
// previous results of Stamp and [StampNow] by at least the resolution. The labrun tool uses it for
// time.Since and time.Until. A time from the real clock is returned unchanged.
func Stamp(now time.Time, resolution time.Duration) time.Time {
	if !virtual || !inBubble(now) {
		return now
	}
	stamp := increasing(&lastStamp, now.UnixNano(), int64(resolution))
	return now.Add(time.Duration(stamp - now.UnixNano()))
}

// StampNow is like [Stamp], but its result does not depend on the earlier calls of Stamp. The labrun tool
// uses it instead of [Now] in a lab that may record a history.
func StampNow(now time.Time, resolution time.Duration) time.Time {
	if !virtual || !inBubble(now) {
		return now
	}
	step := int64(stampGap + resolution)
	slot := increasing(&lastSlot, now.UnixNano()+step, step)
	return Stamp(now.Add(time.Duration(slot-now.UnixNano())), resolution)
}

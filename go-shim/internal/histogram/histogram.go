// Package histogram has the buckets of the durations in raft.Stats, which package metrics exports.
package histogram

import (
	"math"
	"math/bits"
	"sync/atomic"
	"time"
)

// Buckets is a cumulative histogram: element i counts the durations of at most Limit(i).
type Buckets [17]uint64

// Limit returns the upper limit of a bucket. The limits are a part of the API.
func Limit(bucket int) time.Duration { return 125 * time.Microsecond << bucket }

// Recorder collects durations from many goroutines without a lock.
type Recorder struct {
	counts [len(Buckets{}) + 1]atomic.Uint64 // not cumulative; the last one has no limit
	// total has the bits of a float64 of nanoseconds. An int64 would wrap after eleven days of 10,000 waiting callers.
	total atomic.Uint64
}

// Add counts a duration.
func (r *Recorder) Add(took time.Duration) {
	bucket := bits.Len64(uint64(max(took-1, 0) / Limit(0)))
	r.counts[min(bucket, len(Buckets{}))].Add(1)
	for {
		old := r.total.Load()
		if r.total.CompareAndSwap(old, math.Float64bits(math.Float64frombits(old)+float64(max(took, 0)))) {
			return
		}
	}
}

// Read returns the number of durations so far, their sum, and their histogram.
func (r *Recorder) Read() (count uint64, totalNanoseconds float64, buckets Buckets) {
	for i := range buckets {
		count += r.counts[i].Load()
		buckets[i] = count
	}
	return count + r.counts[len(buckets)].Load(), math.Float64frombits(r.total.Load()), buckets
}

// Package histogram has the buckets of the durations in raft.Stats, which package metrics exports.
package histogram

import (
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
	total  atomic.Int64
}

// Add counts a duration.
func (r *Recorder) Add(took time.Duration) {
	bucket := bits.Len64(uint64(max(took-1, 0) / Limit(0)))
	r.counts[min(bucket, len(Buckets{}))].Add(1)
	r.total.Add(int64(took))
}

// Read returns the number of durations so far, their sum, and their histogram.
func (r *Recorder) Read() (count uint64, total time.Duration, buckets Buckets) {
	for i := range buckets {
		count += r.counts[i].Load()
		buckets[i] = count
	}
	return count + r.counts[len(buckets)].Load(), time.Duration(r.total.Load()), buckets
}

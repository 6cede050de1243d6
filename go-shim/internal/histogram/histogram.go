// Package histogram has the buckets of raft.Stats.SaveBuckets, which package metrics exports.
package histogram

import "time"

// Buckets is a cumulative histogram: element i counts the durations of at most Limit(i).
type Buckets [17]uint64

// Limit returns the upper limit of a bucket. The limits are a part of the API.
func Limit(bucket int) time.Duration { return 125 * time.Microsecond << bucket }

// Add counts a duration.
func (b *Buckets) Add(took time.Duration) {
	for i := range b {
		if took <= Limit(i) {
			b[i]++
		}
	}
}

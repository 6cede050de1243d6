package kv

import "time"

// applyTime is how long Table.Apply sleeps, as if it waited for a database.
var applyTime time.Duration

// slowSync is the time that a slowed disk adds to each write, whatever its size.
const slowSync = 10 * time.Millisecond

// AwaitSlowDisk takes the time that a slowed disk adds to a write of entries with this many bytes of commands.
// The delay is the same for all libraries, so whatever else they write is free.
func (o *Options) AwaitSlowDisk(bytes int) {
	if o.DiskMB > 0 && bytes > 0 {
		sleepExactly(slowSync + time.Duration(bytes)*time.Microsecond/time.Duration(o.DiskMB))
	}
}

// Package logclock chooses the times that a leader writes into the log. ../../README.md explains them.
package logclock

import (
	"math"
	"sync/atomic"
	"time"
)

// unknown is an offset that is behind every wall clock.
const unknown = math.MinInt64 / 2

// Clock estimates the log's clock. Times are milliseconds since 1970. It is safe for concurrent use.
type Clock struct {
	read func() (wall, elapsed int64)

	// Both are offsets from the elapsed time, which steps of the wall clock do not affect.
	observed  atomic.Int64 // the latest applied entry
	inherited atomic.Int64 // what this server continues as the leader
}

// New returns a Clock for a server with this wall clock.
func New(wall func() time.Time) *Clock {
	start := time.Now()
	return newClock(func() (int64, int64) { return wall().UnixMilli(), time.Since(start).Milliseconds() })
}

func newClock(read func() (wall, elapsed int64)) *Clock {
	c := &Clock{read: read}
	c.observed.Store(unknown)
	c.inherited.Store(unknown)
	return c
}

// Wall returns this server's own time.
func (c *Clock) Wall() int64 {
	wall, _ := c.read()
	return wall
}

// Observe notes the time of an entry or a snapshot that was just applied.
func (c *Clock) Observe(logged int64) {
	_, elapsed := c.read()
	c.observed.Store(logged - elapsed)
}

// Now estimates the time that an entry would get now. It is for reads, on any server.
func (c *Clock) Now() int64 { return c.after(&c.observed) }

// Lead begins a term in which this server leads. All earlier entries must be applied. Later entries
// do not affect Stamp, because the time until each is applied would slow the clock down.
func (c *Clock) Lead() { c.inherited.Store(c.observed.Load()) }

// Stamp returns the time for a new entry of the leader.
func (c *Clock) Stamp() int64 { return c.after(&c.inherited) }

// Reset makes Stamp return the wall clock. No entry with an earlier stamp may be proposed afterwards.
func (c *Clock) Reset() { c.inherited.Store(unknown) }

func (c *Clock) after(offset *atomic.Int64) int64 {
	wall, elapsed := c.read()
	return max(wall, offset.Load()+elapsed)
}

package main

import (
	"context"
	"slices"
	"time"

	"pontoon.dev/labrun/benchreport"
)

const (
	// attemptTimeout is short, because another member may have become the leader in the meantime.
	attemptTimeout = 50 * time.Millisecond
	// rejoinTime lets a restarted member catch up before the next kill.
	rejoinTime = 3 * time.Second
)

// failover kills leaders in turn, and returns the median time until another member acknowledges a write.
// The last one stays down, so this is the last row of its scenario.
func (c *cluster) failover(ctx context.Context, kills int) (metrics, error) {
	var pauses []float64
	for {
		leaders, err := c.leaders(ctx)
		if err != nil {
			return nil, err
		}
		victim := leaders[0]
		victim.kill()
		began := time.Now()
		acceptsWrite := func(m *member) bool {
			return m != victim && write(m.client, time.Now().Add(attemptTimeout), keyName(0)) == nil
		}
		if err := c.await(ctx, "a write after the leader was killed", func() bool { return slices.ContainsFunc(c.members, acceptsWrite) }); err != nil {
			return nil, err
		}
		if pauses = append(pauses, time.Since(began).Seconds()); len(pauses) == kills {
			return metrics{failoverTime.Key: benchreport.Median(pauses)}, nil
		}
		if err := c.start(victim); err != nil {
			return nil, err
		}
		if err := sleep(ctx, rejoinTime); err != nil {
			return nil, err
		}
	}
}

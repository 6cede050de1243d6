package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"pontoon.dev/labrun/benchreport"
)

const (
	// attemptTimeout is short, because another member may have become the leader in the meantime.
	attemptTimeout = 50 * time.Millisecond
	// attemptPause follows a failed write. It is the resolution of failover times, if a member rejects a
	// write that it cannot serve. If it holds the write, each client notices only after attemptTimeout.
	attemptPause = time.Millisecond
	// writersMax is how many clients of each member try the groups that have lost their leader.
	writersMax = 64
	// rejoinTime lets a restarted member catch up before the next kill.
	rejoinTime = 3 * time.Second
)

// failover kills leaders in turn, and returns the median time until each of their groups has acknowledged
// a write. The last one stays down, so this is the last row of its scenario.
func (c *cluster) failover(ctx context.Context, kills int, roundTrip time.Duration) (metrics, error) {
	var pauses []float64
	for {
		if err := sleep(ctx, rejoinTime); err != nil {
			return nil, err
		}
		leaders, err := c.leaders(ctx)
		if err != nil {
			return nil, err
		}
		victim, orphans := leaders[0], []int{}
		for group, leader := range leaders {
			if leader == victim {
				orphans = append(orphans, group)
			}
		}
		began := time.Now()
		victim.kill()
		ended, err := c.writeToAll(ctx, orphans, attemptTimeout+4*roundTrip)
		if err != nil {
			return nil, err
		}
		if pauses = append(pauses, ended.Sub(began).Seconds()); len(pauses) == kills {
			return metrics{failoverTime.Key: benchreport.Median(pauses)}, nil
		}
		if err := c.start(victim); err != nil {
			return nil, err
		}
	}
}

// writeToAll writes through every running member until each of some groups has acknowledged a write,
// and returns when the last one did.
func (c *cluster) writeToAll(ctx context.Context, groups []int, timeout time.Duration) (ended time.Time, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, waitTimeout, fmt.Errorf("no write was acknowledged within %v of the leader's death", waitTimeout))
	var writers sync.WaitGroup
	defer writers.Wait()
	defer cancel()
	var served atomic.Int64
	hasServed, last := make([]atomic.Bool, len(groups)), make(chan time.Time, 1)
	run := func(conn client, first int) {
		defer conn.close()
		for at := first; ctx.Err() == nil; at = (at + 1) % len(groups) {
			if hasServed[at].Load() {
				continue
			} else if write(conn, time.Now().Add(timeout), keyName(groups[at])) != nil {
				time.Sleep(attemptPause)
			} else if !hasServed[at].Swap(true) && int(served.Add(1)) == len(groups) {
				last <- time.Now()
			}
		}
	}
	count := min(writersMax, len(groups))
	for _, m := range c.members {
		for i := 0; i < count && m.process != nil; i++ {
			conn, err := c.dial(m.address)
			if err != nil {
				return ended, err
			}
			writers.Go(func() { run(conn, i*len(groups)/count) })
		}
	}
	select {
	case ended = <-last:
		return ended, nil
	case <-ctx.Done():
		return ended, context.Cause(ctx)
	}
}

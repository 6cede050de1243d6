package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"pontoon.dev/labrun/benchreport"
)

const (
	// attemptTimeout is short, because another member may have become the leader in the meantime. For
	// a member that holds a write which it cannot serve, it is the resolution of failover times.
	attemptTimeout = 50 * time.Millisecond
	// attemptPause follows a failed write. It is the resolution for the other members.
	attemptPause = time.Millisecond
	// writersMax is how many clients of each member write to the groups that it has won.
	writersMax = 32
	// rejoinTime lets a restarted member catch up before the next kill.
	rejoinTime = 3 * time.Second
)

// failover stops leaders in turn, and returns the median time until each of their groups has acknowledged
// a write. The last one stays down, so this is the last row of its scenario.
func (c *cluster) failover(ctx context.Context, kills int, roundTrip time.Duration, stop func(*member)) (metrics, error) {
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
		stop(victim)
		ended, err := c.writeToAll(ctx, orphans, attemptTimeout+4*roundTrip)
		if err != nil {
			return nil, err
		}
		victim.kill()
		if pauses = append(pauses, ended.Sub(began).Seconds()); len(pauses) == kills {
			return metrics{failoverTime.Key: benchreport.Median(pauses)}, nil
		}
		if err := c.start(victim); err != nil {
			return nil, err
		}
	}
}

// writeToAll writes through the running members until each of some groups has acknowledged a write,
// and returns when the last one did. With many groups, a member gets writes only for those that it
// leads, or the attempts would take the CPU time that the elections need.
func (c *cluster) writeToAll(ctx context.Context, groups []int, timeout time.Duration) (ended time.Time, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, waitTimeout, fmt.Errorf("no write was acknowledged within %v of the leader's death", waitTimeout))
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	var served atomic.Int64
	hasServed, last := make([]atomic.Bool, c.groups), make(chan time.Time, 1)
	if c.groups > 1 {
		timeout = time.Second
	}
	attempt := func(conn client, group int) {
		if write(conn, time.Now().Add(timeout), keyName(group)) != nil {
			time.Sleep(attemptPause)
		} else if !hasServed[group].Swap(true) && int(served.Add(1)) == len(groups) {
			last <- time.Now()
		}
	}
	for _, m := range c.members {
		if m.process == nil || m.isFrozen {
			continue
		}
		due := make(chan int)
		clients.Go(func() {
			defer close(due)
			for ctx.Err() == nil {
				for _, group := range c.groupsToTry(m, groups) {
					if !hasServed[group].Load() && ctx.Err() == nil {
						due <- group
					}
				}
			}
		})
		for range min(writersMax, len(groups)) {
			conn, _ := c.dial(m.address) // it has worked for this address before, and connects later
			clients.Go(func() {
				defer conn.close()
				for group := range due {
					attempt(conn, group)
				}
			})
		}
	}
	select {
	case ended = <-last:
		return ended, nil
	case <-ctx.Done():
		return ended, context.Cause(ctx)
	}
}

// groupsToTry returns the groups that a member leads among some, or the cluster's only group.
func (c *cluster) groupsToTry(m *member, groups []int) []int {
	if c.groups == 1 {
		return groups
	}
	time.Sleep(pollInterval)
	led, _ := m.client.ledGroups(time.Now().Add(time.Second)) // the caller asks again
	return slices.DeleteFunc(led, func(group int) bool {
		_, isWanted := slices.BinarySearch(groups, group)
		return !isWanted
	})
}

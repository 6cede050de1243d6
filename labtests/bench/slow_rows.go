package main

import (
	"context"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"pontoon.dev/labrun/benchreport"
)

var (
	acknowledgedShare = benchreport.Figure{Key: "acknowledged_percent", Name: "acknowledged", Unit: "% of the writes", More: true}

	slowDisks = benchreport.Section{ID: "burst", Title: "A burst on slow disks", Figures: []benchreport.Figure{
		benchreport.Throughput, acknowledgedShare,
	}}
)

// slowApplyScenario belongs to the section of followerScenario, and must follow it.
func slowApplyScenario(o *options) scenario {
	sc := scenario{shape: defaultShape(3, 1), section: throughFollower}
	sc.forwards, sc.applyTime = true, time.Millisecond
	sc.rows = []row{{"follower/apply1ms/write4", func(ctx context.Context, c *cluster) (metrics, error) {
		return c.loadFollower(ctx, 4, o.duration)
	}}}
	return sc
}

func burstScenario(o *options) scenario {
	sc := scenario{shape: defaultShape(3, 1), section: slowDisks}
	sc.diskMB = 25
	sc.rows = []row{{"burst/disk25", func(ctx context.Context, c *cluster) (metrics, error) { return c.burst(ctx, o.burstClients) }}}
	return sc
}

// burstSpacing makes the writes arrive at about 2 Gbit/s. All in one instant, they would mostly measure how long
// the shared front end takes to parse them on a few cores.
const burstSpacing = 4 * time.Millisecond

// burst lets each client write 1 MiB once. A write that fails does not fail the run, and is not repeated.
func (c *cluster) burst(ctx context.Context, clients int) (metrics, error) {
	workers, _, err := c.connect(ctx, clients)
	defer disconnect(workers)
	if err != nil {
		return nil, err
	}
	value, began := strings.Repeat("v", 1<<20), time.Now()
	var acknowledged atomic.Int64
	var running sync.WaitGroup
	for i, w := range workers {
		running.Go(func() {
			time.Sleep(time.Duration(i) * burstSpacing)
			if w.put(began.Add(waitTimeout), keyName(rand.IntN(sizedKeys)), value) == nil {
				acknowledged.Add(1)
			}
		})
	}
	running.Wait()
	count := float64(acknowledged.Load())
	m := metrics{benchreport.Throughput.Key: count / time.Since(began).Seconds(), acknowledgedShare.Key: 100 * count / float64(clients)}
	return m, ctx.Err()
}

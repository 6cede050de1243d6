package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"pontoon.dev/labrun/benchreport"
)

var (
	leaderMemory   = benchreport.Figure{Key: "leader_rss_mb", Name: "leader's peak memory", Unit: "MB"}
	followerMemory = benchreport.Figure{Key: "follower_rss_mb", Name: "follower's peak memory", Unit: "MB"}

	longLog = benchreport.Section{ID: "log", Title: "A long log", Figures: []benchreport.Figure{leaderMemory, followerMemory, restartMemory}}
)

// longLogBatchBytes is how much a client sends together, so that a log of short commands fills quickly too.
const longLogBatchBytes = 16 << 10

func longLogScenario(o *options) scenario {
	measure := func(ctx context.Context, c *cluster) (metrics, error) {
		return c.memoryWithLongLog(ctx, int64(o.logMiB)<<20, o.logValueBytes)
	}
	return scenario{defaultShape(3, 1), longLog, []row{{fmt.Sprintf("log%d/value%d", o.logMiB, o.logValueBytes), measure}}}
}

// memoryWithLongLog writes a log while a follower is down. It measures the peak memory of the leader and of that
// follower when it has caught up, and of the follower's next start.
func (c *cluster) memoryWithLongLog(ctx context.Context, logBytes int64, valueBytes int) (metrics, error) {
	leaders, err := c.leaders(ctx)
	if err != nil {
		return nil, err
	}
	leader := leaders[0]
	follower := c.members[leader.id%c.servers]
	follower.kill()
	depth, value := max(longLogBatchBytes/valueBytes, 1), strings.Repeat("v", valueBytes)
	w := c.startWriters(leader, 32, func(c client, deadline time.Time, _ string) error {
		return c.(*minimalClient).putAll(deadline, depth, func() string { return keyName(rand.IntN(fewKeys)) }, value)
	})
	err = c.awaitProgress(ctx, "the log to grow", logBytes, func() int64 {
		if w.stopped.Load() {
			return logBytes
		}
		return w.done.Load() * int64(depth*valueBytes)
	})
	if err := cmp.Or(w.stop(), err); err != nil {
		return nil, err
	}
	target, err := leader.appliedBytes()
	if err != nil {
		return nil, err
	}
	result := metrics{}
	for _, figure := range []benchreport.Figure{followerMemory, restartMemory} {
		follower.kill()
		if result[figure.Key], err = c.peakOfStart(ctx, follower, target); err != nil {
			return nil, err
		}
	}
	used, err := processUsage(leader.process.Process.Pid)
	result[leaderMemory.Key] = used.peakMB
	return result, err
}

// peakOfStart starts a member, and returns its peak memory when it has applied this many bytes.
func (c *cluster) peakOfStart(ctx context.Context, m *member, appliedBytes int64) (float64, error) {
	if err := c.start(m); err != nil {
		return 0, err
	}
	err := c.awaitProgress(ctx, "the follower to catch up", appliedBytes, func() int64 {
		bytes, _ := m.appliedBytes() // it may not listen for clients yet
		return bytes
	})
	if err != nil {
		return 0, err
	}
	used, err := processUsage(m.process.Process.Pid)
	return used.peakMB, err
}

// awaitProgress waits until a count reaches its target. The timeout of await applies to each increase.
func (c *cluster) awaitProgress(ctx context.Context, what string, target int64, count func() int64) error {
	for reached := int64(0); reached < target; {
		before := reached
		err := c.await(ctx, what, func() bool {
			reached = count()
			return reached > before
		})
		if err := cmp.Or(err, sleep(ctx, pollInterval)); err != nil {
			return err
		}
	}
	return nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"pontoon.dev/labrun/benchreport"
)

// In these rows each server seems to have a disk of its own, whose syncs take as long as a cloud volume's. The kernel
// replaces each fsync and fdatasync by a wait, so no library's code is changed, and no server waits for another's syncs.

const (
	usualSync = 2 * time.Millisecond
	slowSync  = 40 * time.Millisecond
	// settlingTime is how long callers write on a leader with slow syncs before the measurement.
	settlingTime = 5 * time.Second
)

var (
	readLatency  = benchreport.Figure{Key: "read_mean_ms", Name: "mean latency of reads", Unit: "ms"}
	writeLatency = benchreport.Figure{Key: "write_mean_ms", Name: "mean latency of writes", Unit: "ms"}
	leaderSync   = benchreport.Figure{Key: "leader_sync_ms", Name: "delay of the leader's syncs", Unit: "ms"}

	delayedCallers = benchreport.Section{ID: "sync", Title: "Callers that wait for each call, with delayed syncs", Figures: []benchreport.Figure{
		benchreport.Throughput, benchreport.TailLatency, benchreport.CPU, leaderSync,
	}}
	delayedRate = benchreport.Section{ID: "sync-rate", Title: "Independent calls, with delayed syncs", Figures: []benchreport.Figure{
		meanLatency, readLatency, writeLatency, benchreport.TailLatency, leaderSync,
	}}
	delayedFollower = benchreport.Section{ID: "sync-follower", Title: "Reads on a follower, with delayed syncs", Figures: []benchreport.Figure{
		benchreport.Throughput, readLatency, writeLatency, leaderSync,
	}}
)

// syncDelay holds back the syncs of one server.
type syncDelay struct {
	delay        atomic.Int64 // nanoseconds for each sync
	count, total atomic.Int64 // of the syncs since the latest call of set, and their nanoseconds
}

func (d *syncDelay) set(delay time.Duration) {
	d.delay.Store(int64(delay))
	d.count.Store(0)
	d.total.Store(0)
}

func syncScenarios(o *options) []scenario {
	load := func(callers, perSecond, readPercent int) insideLoad {
		return insideLoad{Callers: callers, PerSecond: perSecond, ReadPercent: readPercent, ValueBytes: len(loadValue), Duration: o.duration}
	}
	onSockets := func(clients int) func(context.Context, *cluster) (metrics, error) {
		return func(ctx context.Context, c *cluster) (metrics, error) { return c.load(ctx, clients, write, o.duration) }
	}
	delayed := defaultShape(3, 1)
	delayed.delaysSyncs = true
	return []scenario{
		{delayed, delayedCallers, []row{
			syncRow("write1", usualSync, load(1, 0, 0).measure),
			syncRow("write4", usualSync, load(4, 0, 0).measure),
			syncRow("write64", usualSync, load(64, 0, 0).measure),
			syncRow("mixed16", usualSync, load(16, 0, 90).measure),
			syncRow("mixed64", usualSync, load(64, 0, 90).measure),
			syncRow("sockets/write4", usualSync, onSockets(4)),
			syncRow("sockets/write64", usualSync, onSockets(64)),
			syncRow("leader40ms/write16", slowSync, load(16, 0, 0).measureAfterSettling), // last, because the leader may change
		}},
		{delayed, delayedRate, []row{
			syncRow("rate/write5000", usualSync, load(0, 5000, 0).measure),
			syncRow("rate/mixed5000", usualSync, load(0, 5000, 90).measure),
		}},
		{delayed, delayedFollower, []row{syncRow("follower/read16", usualSync, func(ctx context.Context, c *cluster) (metrics, error) {
			return c.readOnFollower(ctx, load(16, 0, 100), load(0, 1000, 0))
		})}},
	}
}

// syncRow measures with a delay for the leader's syncs, and usualSync for the others. It fails unless that took effect.
func syncRow(name string, leaderDelay time.Duration, measure func(context.Context, *cluster) (metrics, error)) row {
	return row{"sync2ms/" + name, func(ctx context.Context, c *cluster) (metrics, error) {
		// A goroutine keeps its share of GOMAXPROCS during a short system call, so one server's delay could extend another's.
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2 * c.servers))
		before, err := c.leaders(ctx)
		if err != nil {
			return nil, err
		}
		for _, m := range c.members {
			m.syncs.set(usualSync)
		}
		leader := before[0]
		leader.syncs.set(leaderDelay)
		result, err := measure(ctx, c)
		if err != nil {
			return nil, err
		}
		mustStay := leaderDelay == usualSync
		if after, err := c.leaders(ctx); err != nil || (mustStay && after[0] != leader) {
			return nil, errors.Join(errors.New("the leader has changed during the row"), err)
		}
		if err := c.checkDelays(ctx, result[fastestWriteKey]); err != nil {
			return nil, err
		}
		result[leaderSync.Key] = float64(leader.syncs.total.Load()) / float64(leader.syncs.count.Load()) / 1e6
		return result, nil
	}}
}

// measureAfterSettling first runs the load on each server that leads, so that a library can move its leadership.
func (l insideLoad) measureAfterSettling(ctx context.Context, c *cluster) (metrics, error) {
	slice := l
	slice.Duration = settlingTime / 10
	for end := time.Now().Add(settlingTime); time.Now().Before(end); {
		leaders, err := c.leaders(ctx)
		if err != nil {
			return nil, err
		}
		_, _ = slice.run(leaders[0]) // it fails while the leadership moves; the measurement reports a lasting failure
	}
	return l.measure(ctx, c)
}

// checkDelays detects a library that does not sync, or syncs in a way that is not delayed.
func (c *cluster) checkDelays(ctx context.Context, fastestWriteMS float64) error {
	if fastestWriteMS > 0 && fastestWriteMS < usualSync.Seconds()*1e3 { // a very short load may have only reads
		return fmt.Errorf("a write took %.2f ms, so it has not waited for a sync of %v", fastestWriteMS, usualSync)
	}
	for _, m := range c.members {
		hasSynced := func() bool { return m.syncs.count.Load() > 0 }
		if err := c.await(ctx, fmt.Sprint("a delayed sync of server ", m.id), hasSynced); err != nil {
			return err
		}
	}
	return nil
}

// readOnFollower runs reads inside a follower, and writes inside the leader. The throughput is the reads'.
func (c *cluster) readOnFollower(ctx context.Context, reads, writes insideLoad) (metrics, error) {
	leaders, err := c.leaders(ctx)
	if err != nil {
		return nil, err
	}
	follower := c.members[leaders[0].id%len(c.members)]
	var read, written insideResult
	for _, divisor := range []time.Duration{5, 1} { // a warm-up, and the load
		reads, writes := reads, writes
		reads.Duration /= divisor
		writes.Duration /= divisor
		writeFailure := make(chan error)
		go func() {
			var err error
			written, err = writes.run(leaders[0])
			writeFailure <- err
		}()
		read, err = reads.run(follower)
		if err = errors.Join(err, <-writeFailure); err != nil {
			return nil, err
		}
	}
	return metrics{
		benchreport.Throughput.Key: float64(read.Calls) / read.Elapsed.Seconds(),
		readLatency.Key:            read.ReadMean.Seconds() * 1e3,
		writeLatency.Key:           written.WriteMean.Seconds() * 1e3,
		fastestWriteKey:            written.FastestWrite.Seconds() * 1e3,
	}, nil
}

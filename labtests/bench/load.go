package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"pontoon.dev/labrun/benchreport"
)

const (
	// loadKeys is the number of distinct keys in a load.
	loadKeys = 100_000
	// operationTimeout is how long an operation may last beyond the end of its load.
	operationTimeout = 15 * time.Second
)

var loadValue = strings.Repeat("v", 128)

func keyName(number int) string { return fmt.Sprintf("%016d", number) }

type operation func(c client, deadline time.Time, key string) error

func write(c client, deadline time.Time, key string) error { return c.put(deadline, key, loadValue) }

func read(c client, deadline time.Time, key string) error {
	value, err := c.get(deadline, key)
	if err == nil && value != "" && value != loadValue {
		return fmt.Errorf("key %s has the value %q, which was not written", key, value)
	}
	return err
}

// worker is a client with one operation in flight, on the groups that its server leads.
type worker struct {
	client
	groups     []int
	groupCount int // in the cluster
}

func (w *worker) randomKey() string {
	return keyName(rand.IntN(loadKeys/w.groupCount)*w.groupCount + w.groups[rand.IntN(len(w.groups))])
}

// connect returns workers for the leaders, and the leader of the first group. Each server gets clients
// in proportion to the groups that it leads. The caller disconnects the workers, also after an error.
func (c *cluster) connect(ctx context.Context, clients int) (workers []*worker, first *member, err error) {
	leaders, err := c.leaders(ctx)
	if err != nil {
		return nil, nil, err
	}
	led := map[*member][]int{}
	for group, leader := range leaders {
		led[leader] = append(led[leader], group)
	}
	for i := range clients {
		leader := leaders[i*c.groups/clients]
		conn, err := c.dial(leader.address)
		if err != nil {
			return workers, nil, err
		}
		workers = append(workers, &worker{conn, led[leader], c.groups})
	}
	return workers, leaders[0], workers[0].checkWrite()
}

func disconnect(workers []*worker) {
	for _, w := range workers {
		w.close()
	}
}

// load runs a closed loop of clients against the leaders.
func (c *cluster) load(ctx context.Context, clients int, op operation, duration time.Duration) (metrics, error) {
	workers, leader, err := c.connect(ctx, clients)
	defer disconnect(workers)
	if err != nil {
		return nil, err
	}
	return c.measureLoad(ctx, workers, leader, op, duration)
}

// measureLoad runs a closed loop of workers, after a warm-up.
func (c *cluster) measureLoad(ctx context.Context, workers []*worker, leader *member, op operation, duration time.Duration) (metrics, error) {
	if _, err := closedLoop(ctx, workers, op, duration/5); err != nil {
		return nil, err
	}
	var latencies []time.Duration
	elapsed, cpu, err := c.observe(leader, func() (err error) {
		latencies, err = closedLoop(ctx, workers, op, duration)
		return err
	})
	if err != nil {
		return nil, err
	}
	return summarize(latencies, elapsed, cpu), nil
}

// checkWrite verifies that the server returns a value that it has acknowledged.
func (w *worker) checkWrite() error {
	key, deadline := w.randomKey(), time.Now().Add(operationTimeout)
	if err := write(w, deadline, key); err != nil {
		return err
	}
	value, err := w.get(deadline, key)
	if err == nil && value != loadValue {
		return fmt.Errorf("key %s has the value %q after an acknowledged write", key, value)
	}
	return err
}

// closedLoop returns the latency of each operation. Every worker does at least one.
func closedLoop(ctx context.Context, workers []*worker, op operation, duration time.Duration) ([]time.Duration, error) {
	var running sync.WaitGroup
	latencies, errs := make([][]time.Duration, len(workers)), make([]error, len(workers))
	end := time.Now().Add(duration)
	for i, w := range workers {
		running.Go(func() {
			for start := time.Now(); errs[i] == nil; {
				errs[i] = cmp.Or(op(w, end.Add(operationTimeout), w.randomKey()), ctx.Err())
				now := time.Now()
				latencies[i] = append(latencies[i], now.Sub(start))
				if start = now; now.After(end) {
					return
				}
			}
		})
	}
	running.Wait()
	return slices.Concat(latencies...), cmp.Or(errs...)
}

func summarize(latencies []time.Duration, elapsed, cpu float64) metrics {
	slices.Sort(latencies)
	count := float64(len(latencies))
	milliseconds := func(percentile int) float64 { return latencies[len(latencies)*percentile/100].Seconds() * 1e3 }
	return metrics{
		benchreport.Throughput.Key:    count / elapsed,
		benchreport.MedianLatency.Key: milliseconds(50),
		benchreport.TailLatency.Key:   milliseconds(99),
		benchreport.CPU.Key:           cpu * 1e6 / count,
	}
}

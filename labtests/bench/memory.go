package main

import (
	"cmp"
	"context"
	"sync"
	"time"

	"pontoon.dev/labrun/benchreport"
)

// Every system gets the same writes, because a log in memory would otherwise charge a system for its speed.
const (
	memoryClients   = 64
	writesPerClient = 1000
)

// memoryAfterWrites measures the peak memory of the largest server. It needs a new cluster.
func memoryAfterWrites(ctx context.Context, c *cluster) (metrics, error) {
	workers, _, err := c.connect(ctx, memoryClients)
	defer disconnect(workers)
	if err == nil {
		err = writeDistinctKeys(ctx, workers, writesPerClient)
	}
	if err != nil {
		return nil, err
	}
	used, err := c.usage()
	return metrics{benchreport.PeakMemory.Key: used.peakMB}, err
}

// writeDistinctKeys has each worker write count keys, one at a time.
func writeDistinctKeys(ctx context.Context, workers []*worker, count int) error {
	var running sync.WaitGroup
	errs := make([]error, len(workers))
	for i, w := range workers {
		running.Go(func() {
			for key := i * count; key < (i+1)*count && errs[i] == nil; key++ {
				errs[i] = cmp.Or(write(w, time.Now().Add(operationTimeout), keyName(key)), ctx.Err())
			}
		})
	}
	running.Wait()
	return cmp.Or(errs...)
}

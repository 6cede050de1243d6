package main

import (
	"context"
	"fmt"
	"time"

	"pontoon.dev/labrun/benchreport"
)

var (
	relativeRate    = benchreport.Figure{Key: "leader_rate_percent", Name: "rate", Unit: "% of the leader's", More: true}
	relativeLatency = benchreport.Figure{Key: "leader_latency_percent", Name: "latency", Unit: "% of the leader's"}

	throughFollower = benchreport.Section{ID: "follower", Title: "Writes through a follower", Figures: []benchreport.Figure{
		benchreport.Throughput, benchreport.MedianLatency, benchreport.CPU, relativeRate, relativeLatency,
	}}
)

func followerScenario(o *options) scenario {
	sc := scenario{shape: defaultShape(3, 1), section: throughFollower}
	sc.forwards = true
	for _, clients := range []int{1, 16, 64} {
		sc.rows = append(sc.rows, row{fmt.Sprint("follower/write", clients), func(ctx context.Context, c *cluster) (metrics, error) {
			return c.loadFollower(ctx, clients, o.duration)
		}})
	}
	return sc
}

// loadFollower writes through one follower, and compares that with the same load on the leader.
func (c *cluster) loadFollower(ctx context.Context, clients int, duration time.Duration) (metrics, error) {
	workers, leader, err := c.connect(ctx, clients)
	defer disconnect(workers)
	if err != nil {
		return nil, err
	}
	direct, err := c.measureLoad(ctx, workers, leader, write, duration)
	if err != nil {
		return nil, err
	}
	follower := c.members[leader.id%len(c.members)]
	for _, w := range workers {
		conn, err := c.dial(follower.address)
		if err != nil {
			return nil, err
		}
		w.close()
		w.client = conn
	}
	if err := workers[0].checkWrite(); err != nil {
		return nil, err
	}
	m, err := c.measureLoad(ctx, workers, leader, write, duration)
	if err != nil {
		return nil, err
	}
	m[relativeRate.Key] = 100 * m[benchreport.Throughput.Key] / direct[benchreport.Throughput.Key]
	m[relativeLatency.Key] = 100 * m[benchreport.MedianLatency.Key] / direct[benchreport.MedianLatency.Key]
	return m, nil
}

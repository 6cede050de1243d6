package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/gomodule/redigo/redis"

	"pontoon.dev/labrun/benchreport"
)

// In these rows the callers run inside the leader's process, because clients on sockets hide much of a library's cost.

var (
	meanLatency = benchreport.Figure{Key: "mean_ms", Name: "mean latency", Unit: "ms"}

	insideCallers = benchreport.Section{
		ID: "inside", Title: "Callers inside the leader",
		Figures: append([]benchreport.Figure{benchreport.Throughput, benchreport.TailLatency, benchreport.CPU}, eventFigures...),
	}
	independentCalls = benchreport.Section{
		ID: "rate", Title: "Independent calls inside the leader",
		Figures: []benchreport.Figure{meanLatency, benchreport.TailLatency, benchreport.CPU},
	}
)

// fastestWriteKey is a metric that no report shows.
const fastestWriteKey = "fastest_write_ms"

// insideLoad is the argument of the servers' command LOAD. servers/kv/callers.go describes it.
type insideLoad struct {
	Callers, PerSecond, ReadPercent, ValueBytes int
	Duration                                    time.Duration
}

// insideResult is the result of that command.
type insideResult struct {
	Calls                             int
	Elapsed, Median, Tail, Mean       time.Duration
	ReadMean, WriteMean, FastestWrite time.Duration
}

func insideScenarios(o *options) []scenario {
	callers := func(name string, count, readPercent, valueBytes int) row {
		load := insideLoad{Callers: count, ReadPercent: readPercent, ValueBytes: valueBytes, Duration: o.duration}
		if valueBytes > len(loadValue) {
			load.Duration = min(load.Duration, largeLoadMax)
		}
		return row{fmt.Sprint("inside/", name, count), load.measure}
	}
	rate := func(name string, perSecond, readPercent int) row {
		load := insideLoad{PerSecond: perSecond, ReadPercent: readPercent, ValueBytes: len(loadValue), Duration: o.duration}
		return row{fmt.Sprint("rate/", name, perSecond), load.measure}
	}
	small := len(loadValue)
	return []scenario{
		{defaultShape(3, 1), insideCallers, []row{
			callers("write", 1, 0, small), callers("write", 4, 0, small), callers("write", 16, 0, small),
			callers("write", 64, 0, small), callers("write", 256, 0, small),
			callers("read", 1, 100, small), callers("read", 64, 100, small), callers("mixed", 64, 90, small),
			callers("4k/write", 64, 0, 4<<10),
		}},
		{defaultShape(3, 1), independentCalls, []row{
			rate("write", 1000, 0), rate("write", 8000, 0), rate("write", 25_000, 0), rate("mixed", 20_000, 90),
		}},
	}
}

// measure runs the load on the leader, after a warm-up.
func (l insideLoad) measure(ctx context.Context, c *cluster) (metrics, error) {
	leaders, err := c.leaders(ctx)
	if err != nil {
		return nil, err
	}
	warmUp := l
	warmUp.Duration /= 5
	if _, err := warmUp.run(leaders[0]); err != nil {
		return nil, err
	}
	var result insideResult
	before := c.countEvents()
	_, cpu, err := c.observe(leaders[0], func() (err error) {
		result, err = l.run(leaders[0])
		return err
	})
	if err != nil {
		return nil, err
	}
	calls := float64(result.Calls)
	m := metrics{
		benchreport.Throughput.Key:    calls / result.Elapsed.Seconds(),
		benchreport.MedianLatency.Key: result.Median.Seconds() * 1e3,
		benchreport.TailLatency.Key:   result.Tail.Seconds() * 1e3,
		meanLatency.Key:               result.Mean.Seconds() * 1e3,
		readLatency.Key:               result.ReadMean.Seconds() * 1e3,
		writeLatency.Key:              result.WriteMean.Seconds() * 1e3,
		fastestWriteKey:               result.FastestWrite.Seconds() * 1e3,
		benchreport.CPU.Key:           cpu * 1e6 / calls,
	}
	maps.Copy(m, c.eventsSince(before, calls))
	return m, nil
}

func (l insideLoad) run(m *member) (result insideResult, err error) {
	request, err := json.Marshal(l)
	if err != nil {
		return result, err
	}
	reply, err := redis.Bytes(m.client.(*minimalClient).do(time.Now().Add(l.Duration+operationTimeout), "LOAD", request))
	if err != nil {
		return result, fmt.Errorf("the load inside server %d: %w", m.id, err)
	}
	err = json.Unmarshal(reply, &result)
	return result, err
}

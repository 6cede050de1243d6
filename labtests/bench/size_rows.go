package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"pontoon.dev/labrun/benchreport"
)

const (
	// sizedKeys is the number of keys in these rows. It is small, so that the state stays small.
	sizedKeys = 16
	// largeLoadMax limits a load of large commands, because those servers never compact their logs.
	largeLoadMax = 2 * time.Second
)

var (
	sizeFigures   = []benchreport.Figure{benchreport.Throughput, benchreport.MedianLatency, benchreport.CPU}
	largeCommands = benchreport.Section{ID: "large", Title: "Large commands", Figures: sizeFigures}
	pipelines     = benchreport.Section{ID: "set", Title: "Pipelines to one server", Figures: sizeFigures}
)

func largeScenarios(o *options) (all []scenario) {
	for _, kib := range []int{4, 64, 1024} {
		value := strings.Repeat("v", kib<<10)
		put := func(c client, deadline time.Time, _ string) error {
			return c.put(deadline, keyName(rand.IntN(sizedKeys)), value)
		}
		withClients := func(clients int) row {
			return row{fmt.Sprintf("large%dk/write%d", kib, clients), func(ctx context.Context, c *cluster) (metrics, error) {
				return c.load(ctx, clients, put, min(o.duration, largeLoadMax))
			}}
		}
		all = append(all, scenario{defaultShape(3, 1), largeCommands, []row{withClients(1), withClients(16)}})
	}
	return all
}

func pipelineScenario(o *options) scenario {
	set := func(size string, bytes, clients, depth int) row {
		p := pipeline{clients: clients, depth: depth, keys: sizedKeys, value: strings.Repeat("v", bytes)}
		return p.row(o, fmt.Sprintf("set%s/%dx%d", size, clients, depth))
	}
	return scenario{defaultShape(1, 1), pipelines, []row{
		set("128", 128, 1, 64), set("128", 128, 16, 64),
		set("4k", 4<<10, 1, 64), set("4k", 4<<10, 16, 64),
		set("64k", 64<<10, 1, 16), set("1024k", 1<<20, 1, 1),
	}}
}

// pipeline is a load in which each client sends depth writes together, and waits for all replies.
type pipeline struct {
	clients, depth, keys int
	value                string
}

// pipeliner is a client that speaks the Redis protocol.
type pipeliner interface {
	putAll(deadline time.Time, count int, key func() string, value string) error
}

// row reports the throughput and CPU time of single writes, and the latency of a whole pipeline.
func (p pipeline) row(o *options, name string) row {
	keys := make([]string, p.keys)
	for i := range keys {
		keys[i] = keyName(i)
	}
	randomKey := func() string { return keys[rand.IntN(len(keys))] }
	send := func(c client, deadline time.Time, _ string) error {
		return c.(*worker).client.(pipeliner).putAll(deadline, p.depth, randomKey, p.value)
	}
	return row{name, func(ctx context.Context, c *cluster) (metrics, error) {
		m, err := c.load(ctx, p.clients, send, o.duration)
		if err == nil {
			m[benchreport.Throughput.Key] *= float64(p.depth)
			m[benchreport.CPU.Key] /= float64(p.depth)
		}
		return m, err
	}}
}

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"

	"pontoon.dev/labrun/benchreport"
)

const (
	roundTrip = 20 * time.Millisecond
	// fewKeys is the number of distinct keys with long values, and in the pipelined row. With
	// loadKeys, the cache misses of the servers' map would be that row's largest cost.
	fewKeys = 1000
	// catchUpLimit ends a catch-up early. Its rate until then counts.
	catchUpLimit = 12 * time.Second
)

var (
	longValue = strings.Repeat("v", 16<<10)

	linkUse     = benchreport.Figure{Key: "link_percent", Name: "useful data", Unit: "% of the link", More: true}
	timesSent   = benchreport.Figure{Key: "sent_per_byte", Name: "bytes sent", Unit: "per useful byte"}
	writersRate = benchreport.Figure{Key: "writers_percent", Name: "writers' rate", Unit: "% of before", More: true}

	realLinks = benchreport.Section{ID: "links", Title: "Links and pipelined clients", Figures: []benchreport.Figure{
		benchreport.Throughput, benchreport.MedianLatency, benchreport.CPU, linkUse, timesSent, writersRate, failoverTime,
	}}
)

func linkScenarios(o *options) []scenario {
	linked := defaultShape(3, 1)
	linked.hasLinks = true
	delayed := func(clients int) row {
		return row{fmt.Sprint("links/rtt20/write", clients), func(ctx context.Context, c *cluster) (metrics, error) {
			c.setLinks(conditions{roundTrip: roundTrip})
			return c.load(ctx, clients, write, o.duration)
		}}
	}
	return []scenario{
		{linked, realLinks, []row{delayed(1), delayed(256), {"links/100mbit/write16k", func(ctx context.Context, c *cluster) (metrics, error) {
			return c.saturate(ctx, conditions{roundTrip, 100}, o.duration)
		}}}},
		{linked, realLinks, []row{{fmt.Sprintf("links/%dmbit/catchup%d", o.catchUpMegabits, o.behindMB), func(ctx context.Context, c *cluster) (metrics, error) {
			return c.catchUp(ctx, conditions{roundTrip, o.catchUpMegabits}, int64(o.behindMB)*1e6, o.duration)
		}}}},
		{linked, realLinks, []row{{"links/rtt20/failover", func(ctx context.Context, c *cluster) (metrics, error) {
			c.setLinks(conditions{roundTrip: roundTrip})
			return c.failover(ctx, o.kills, roundTrip, (*member).kill)
		}}}},
		{defaultShape(3, 1), realLinks, []row{pipeline{clients: 32, depth: 64, keys: fewKeys, value: loadValue}.row(o, "pipelined32x64")}},
	}
}

func (c *cluster) setLinks(to conditions) {
	for _, m := range c.members {
		m.link.set(to)
	}
}

func writeLong(c client, deadline time.Time, _ string) error {
	return c.put(deadline, keyName(loadKeys+rand.IntN(fewKeys)), longValue)
}

// writers are clients that write until they are stopped.
type writers struct {
	done    atomic.Int64 // operations
	stopped atomic.Bool
	running sync.WaitGroup
	errs    []error
}

func (c *cluster) startWriters(leader *member, clients int, op operation) *writers {
	w := &writers{errs: make([]error, clients)}
	for i := range clients {
		w.running.Go(func() {
			conn, err := c.dial(leader.address)
			if err == nil {
				defer conn.close()
			}
			for err == nil && !w.stopped.Load() {
				if err = op(conn, time.Now().Add(operationTimeout), keyName(rand.IntN(loadKeys))); err == nil {
					w.done.Add(1)
				}
			}
			if w.errs[i] = err; err != nil {
				w.stopped.Store(true)
			}
		})
	}
	return w
}

func (w *writers) stop() error {
	w.stopped.Store(true)
	w.running.Wait()
	return cmp.Or(w.errs...)
}

// rate returns the operations per second while wait runs.
func (w *writers) rate(wait func() error) (float64, error) {
	before, began := w.done.Load(), time.Now()
	err := wait()
	return float64(w.done.Load()-before) / time.Since(began).Seconds(), err
}

// steadyRate is the rate over duration, after a warm-up of a fifth of that.
func (w *writers) steadyRate(ctx context.Context, duration time.Duration) (float64, error) {
	if err := sleep(ctx, duration/5); err != nil {
		return 0, err
	}
	return w.rate(func() error { return sleep(ctx, duration) })
}

// appliedBytes returns the size of all commands that a member has applied since it started.
func (m *member) appliedBytes() (int64, error) {
	return redis.Int64(m.client.(*minimalClient).do(time.Now().Add(operationTimeout), "APPLIED"))
}

// saturate writes long values through links that are the bottleneck.
func (c *cluster) saturate(ctx context.Context, link conditions, duration time.Duration) (metrics, error) {
	leaders, err := c.leaders(ctx)
	if err != nil {
		return nil, err
	}
	c.setLinks(link)
	sent := func() (bytes int64) {
		for _, m := range c.members {
			if m != leaders[0] {
				bytes += m.link.bytes()
			}
		}
		return bytes
	}
	before, w := sent(), c.startWriters(leaders[0], 64, writeLong)
	rate, err := w.steadyRate(ctx, duration)
	if err := cmp.Or(w.stop(), err); err != nil {
		return nil, err
	}
	// Copies that still wait for a link count too.
	for last := int64(-1); sent()-last > int64(len(longValue)) && err == nil; {
		last = sent()
		err = sleep(ctx, 5*link.roundTrip)
	}
	useful := float64(len(longValue))
	return metrics{
		benchreport.Throughput.Key: rate,
		linkUse.Key:                100 * rate * useful / link.bytesPerSecond(),
		timesSent.Key:              float64(sent()-before) / float64(c.servers-1) / (float64(w.done.Load()) * useful),
	}, err
}

// catchUp restarts a follower that has missed this many bytes, while clients write steadily. The
// time counts from the first data on its link, which leaves out each library's delay to reconnect.
func (c *cluster) catchUp(ctx context.Context, link conditions, behind int64, duration time.Duration) (metrics, error) {
	leaders, err := c.leaders(ctx)
	if err != nil {
		return nil, err
	}
	leader := leaders[0]
	follower := c.members[leader.id%c.servers]
	follower.kill()
	w := c.startWriters(leader, 128, writeLong)
	err = c.await(ctx, "the log to grow", func() bool { return w.stopped.Load() || w.done.Load()*int64(len(longValue)) >= behind })
	if err := cmp.Or(w.stop(), err); err != nil {
		return nil, err
	}

	c.setLinks(link)
	w = c.startWriters(leader, 64, write)
	defer w.stop()
	before, err := w.steadyRate(ctx, duration)
	if err != nil {
		return nil, err
	}
	target, err := leader.appliedBytes()
	idle := follower.link.bytes()
	if err := errors.Join(err, c.start(follower)); err != nil {
		return nil, err
	}
	if err := c.await(ctx, "data for the follower", func() bool { return follower.link.bytes()-idle > 2*int64(len(longValue)) }); err != nil {
		return nil, err
	}
	began, applied := time.Now(), int64(0)
	during, err := w.rate(func() error {
		return c.await(ctx, "the follower to catch up", func() bool {
			if bytes, err := follower.appliedBytes(); err == nil { // it may not listen for clients yet
				applied = bytes
			}
			return applied >= target || time.Since(began) > catchUpLimit
		})
	})
	return metrics{
		linkUse.Key:     100 * float64(applied) / time.Since(began).Seconds() / link.bytesPerSecond(),
		writersRate.Key: 100 * during / max(before, 1),
	}, cmp.Or(err, w.stop())
}

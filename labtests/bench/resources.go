package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/gomodule/redigo/redis"
)

type resources struct{ cpuSeconds, residentMB, peakMB float64 }

// usage returns the CPU time of all members together, and the memory of the largest.
func (c *cluster) usage() (all resources, err error) {
	for _, m := range c.members {
		used, err := processUsage(m.process.Process.Pid)
		if err != nil {
			return all, fmt.Errorf("reading the resource usage of server %d: %w", m.id, err)
		}
		all = resources{all.cpuSeconds + used.cpuSeconds, max(all.residentMB, used.residentMB), max(all.peakMB, used.peakMB)}
	}
	return all, nil
}

// observe runs work, and returns its duration and the members' CPU time in seconds. It writes their
// CPU profiles if the row asks for them.
func (c *cluster) observe(leader *member, work func() error) (elapsed, cpu float64, err error) {
	if err := c.startProfiles(); err != nil {
		return 0, 0, err
	}
	before, err := c.usage()
	if err != nil {
		return 0, 0, err
	}
	began := time.Now()
	if err := work(); err != nil {
		return 0, 0, err
	}
	elapsed = time.Since(began).Seconds()
	after, err := c.usage()
	if err != nil {
		return 0, 0, err
	}
	return elapsed, after.cpuSeconds - before.cpuSeconds, c.writeProfiles(leader)
}

func (c *cluster) profiled() []*member {
	if c.profilePrefix == "" {
		return nil
	}
	return c.members
}

func (c *cluster) startProfiles() error {
	for _, m := range c.profiled() {
		if _, err := m.client.(*minimalClient).do(time.Now().Add(waitTimeout), "PROFILE"); err != nil {
			return fmt.Errorf("starting a CPU profile: %w", err)
		}
	}
	return nil
}

// writeProfiles names each file after the member's role in the first group.
func (c *cluster) writeProfiles(leader *member) error {
	for _, m := range c.profiled() {
		role := fmt.Sprint("follower", m.id)
		if m == leader {
			role = "leader"
		}
		profile, err := redis.Bytes(m.client.(*minimalClient).do(time.Now().Add(waitTimeout), "PROFILE-STOP"))
		if err == nil {
			err = os.WriteFile(c.profilePrefix+"-"+role+".pprof", profile, 0o666)
		}
		if err != nil {
			return fmt.Errorf("writing a CPU profile: %w", err)
		}
	}
	return nil
}

// idle measures a cluster without clients, for a whole number of heartbeat intervals.
func (c *cluster) idle(ctx context.Context, duration time.Duration) (metrics, error) {
	leaders, err := c.leaders(ctx)
	if err == nil {
		err = sleep(ctx, c.heartbeat) // the last leaders commit their first entries
	}
	if err != nil {
		return nil, err
	}
	elapsed, cpu, err := c.observe(leaders[0], func() error { return sleep(ctx, max(c.heartbeat, duration.Round(c.heartbeat))) })
	return metrics{idleCPU.Key: 100 * cpu / elapsed / float64(c.servers)}, err
}

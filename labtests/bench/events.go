package main

import "pontoon.dev/labrun/benchreport"

// Counts of events are less noisy than times. The kernel makes them, so they mean the same for every library.
var (
	flushes  = benchreport.Figure{Key: "flushes", Name: "disk flushes", Unit: "per 100 calls"}
	segments = benchreport.Figure{Key: "segments", Name: "TCP segments", Unit: "per 100 calls"}
	ioCalls  = benchreport.Figure{Key: "io_calls", Name: "read and write system calls", Unit: "per 100 calls"}
	wakeups  = benchreport.Figure{Key: "wakeups", Name: "thread wakeups", Unit: "per 100 calls"}

	eventFigures = []benchreport.Figure{flushes, segments, ioCalls, wakeups}
)

// countEvents returns the totals of all members, by the keys of eventFigures. It leaves out what the system does not report.
func (c *cluster) countEvents() metrics {
	totals := machineEvents(c.dir)
	for _, m := range c.members {
		for key, count := range processEvents(m.process.Process.Pid) {
			totals[key] += count
		}
	}
	return totals
}

// eventsSince returns the events for 100 of these calls.
func (c *cluster) eventsSince(before metrics, calls float64) metrics {
	events := c.countEvents()
	for key := range events {
		events[key] = 100 * (events[key] - before[key]) / calls
	}
	return events
}

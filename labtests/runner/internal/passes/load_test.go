package passes

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/labrun/internal/virtual"
)

func TestJudge(t *testing.T) {
	const s, ms = time.Second, time.Millisecond
	calm := Load{Real: true, Wall: 10 * s, CPU: s, CPUs: 2, Jobs: 2, Runner: Lateness{Worst: 20 * ms}, Test: virtual.Probe{Worst: 20 * ms, Waited: 100 * ms}}
	for name, c := range map[string]struct {
		change func(*Load)
		want   string // "": nobody else is to blame
	}{
		"calm":                     {func(l *Load) {}, ""},
		"one late timer":           {func(l *Load) { l.Runner = Lateness{Worst: 400 * ms, Late: 400 * ms} }, ""},
		"late timers":              {func(l *Load) { l.Runner = Lateness{Worst: 312 * ms, Late: 1200 * ms} }, "probably caused this failure: timers were late by up to 312ms, and by over 50ms for 12 % of the run; run with -jobs 1 or in virtual time"},
		"late timers, one job":     {func(l *Load) { l.Jobs, l.Runner = 1, Lateness{Worst: 312 * ms, Late: 1200 * ms} }, "run it on a less busy machine"},
		"late timers, processes":   {func(l *Load) { l.Apart, l.Runner = true, Lateness{Worst: 312 * ms, Late: 1200 * ms} }, "of the run; run with -jobs 1; load never"},
		"starved":                  {func(l *Load) { l.Test.Waited = 2 * s }, "probably caused this failure: the test's threads waited 2.0 s for a CPU, and ran for 1.0 s"},
		"starved, and its timers":  {func(l *Load) { l.Test = virtual.Probe{Worst: 90 * ms, Late: 2 * s, Waited: 2 * s} }, "probably caused this failure: the test's threads"},
		"waits and computes a lot": {func(l *Load) { l.CPU, l.Test.Waited = 6*s, 2*s }, ""},
		"it computes":              {func(l *Load) { l.CPU, l.Runner = 19*s, Lateness{Worst: 312 * ms, Late: 1200 * ms} }, "its process kept 1.9 of 2 CPUs busy"},
		"only its own timers":      {func(l *Load) { l.CPU, l.Test = 6*s, virtual.Probe{Worst: 312 * ms, Late: 1200 * ms} }, "its process kept 0.6 of 2 CPUs busy"},
		"stood still":              {func(l *Load) { l.CPU, l.Test = 100*ms, virtual.Probe{Worst: 999 * ms, Late: 999 * ms} }, "probably caused this failure: timers were late by up to 999ms, and by over 50ms for 10 % of the run"},
		"limit of real time":       {func(l *Load) { l.Late = true }, ""},
		"virtual":                  {func(l *Load) { l.Real, l.Runner = false, Lateness{Worst: 3 * s, Late: 9 * s} }, ""},
		"virtual, limit":           {func(l *Load) { l.Real, l.Late = false, true }, ""},
		"virtual, busy":            {func(l *Load) { l.Real, l.Late, l.CPU, l.Runner = false, true, 7*s, Lateness{Worst: 3 * s, Late: 9 * s} }, "its process computed for 7 of the 10 s"},
		"virtual, limit and load":  {func(l *Load) { l.Real, l.Late, l.Runner = false, true, Lateness{Worst: 3 * s, Late: 9 * s} }, "the machine was busy (timers were late by up to 3s), and the timeout is in wall-clock time"},
	} {
		l := calm
		c.change(&l)
		got := Judge(l)
		if (got == "") != (c.want == "") || !strings.Contains(got+"$", c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestLatenessBetween(t *testing.T) {
	l := &lateness{origin: time.Now()}
	at := func(seconds float64) time.Time { return l.origin.Add(time.Duration(seconds * float64(time.Second))) }
	l.note(at(0.5), 300*time.Millisecond)
	l.note(at(1.5), 40*time.Millisecond) // not late
	l.note(at(2.1), 60*time.Millisecond)
	l.note(at(2.2), 70*time.Millisecond)
	for _, c := range []struct {
		begin, end float64
		want       Lateness
	}{
		{0, 3, Lateness{300 * time.Millisecond, 430 * time.Millisecond}},
		{1.2, 1.4, Lateness{40 * time.Millisecond, 0}},
		{1.9, 2.5, Lateness{70 * time.Millisecond, 130 * time.Millisecond}},
		{7, 8, Lateness{}},
	} {
		if got := l.between(at(c.begin), at(c.end)); got != c.want {
			t.Errorf("from %v to %v: got %v, want %v", c.begin, c.end, got, c.want)
		}
	}
}

// Timers are exact in a bubble, so the watch must cover every second until it is stopped and
// find no delay.
func TestWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := watch()
		time.Sleep(2500*time.Millisecond + virtual.ProbeEvery/2)
		l.stop()
		time.Sleep(time.Minute)
		if got := l.between(l.origin, time.Now()); len(l.seconds) != 3 || got != (Lateness{}) {
			t.Errorf("measured %d seconds and %+v, want 3 seconds and no delay", len(l.seconds), got)
		}
	})
}

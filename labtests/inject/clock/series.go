package clock

import (
	"os"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/inject/clock/process"
	"pontoon.dev/inject/clock/protocol"
)

// A short test costs less than the start of its process, so such tests can share one. Each has a
// numbered slot of virtual time. A seed's random numbers depend only on the virtual instant, and
// what this package remembers of an earlier slot has expired. So a test has the same run alone
// and in a series, unless the tested code keeps state in package-level variables.
const (
	slotLength = time.Hour
	// slotDelay keeps a test's instants apart from those of the session's own timers.
	slotDelay = 777 * time.Nanosecond
)

// enterSlot selects a slot's scheduling strategy, and returns its start.
func enterSlot(slot int) time.Time {
	key, start, _ := patch.state()
	seedKey = mix(key + uint64(slot))
	plan = newStrategy(seedKey, "")
	return time.Unix(0, start).Add(time.Duration(slot) * slotLength)
}

// RunInSlot repeats one test of a [RunSeries] call on its own, with the failure diagnostics of
// [Run]. Pass the number (slot) that the test had in the series. With the same random seed, the
// test then behaves as it did in the series.
func RunInSlot(t *testing.T, slot int, test func(*testing.T)) {
	if ofSeries = true; seeded {
		seedStart = enterSlot(slot)
	}
	registered[os.Getenv(protocol.TestEnv)] = func(t *testing.T) {
		time.Sleep(slotDelay)
		test(t)
	}
	Run(t)
}

// RunSeries runs several short tests one after another, to save starting a process for each. The
// tests are identified by the numbers in slots, which must be ascending, and the callback runs the
// test with the given number. Test n starts at hour n on the virtual clock, so its timing does not
// depend on the earlier tests.
//
// The environment variable [protocol.SeedEnv] must hold a random seed. RunSeries does not diagnose
// failures, so repeat a failed test with [RunInSlot].
func RunSeries(t *testing.T, slots []int, test func(slot int)) {
	registered[os.Getenv(protocol.TestEnv)] = func(*testing.T) {}
	s, err := newSession()
	if err != nil || !seeded {
		t.Fatal("a series needs a session with a seed: ", err)
	}
	never, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	advanceDuringWaits(!timersOutside.Load() && !goroutinesOutside())
	ofSeries = true
	debug.SetGCPercent(400) // each collection scans the goroutines of all earlier bubbles
	for _, slot := range slots {
		s.begin = enterSlot(slot).Add(time.Millisecond)
		go synctest.Test(t, func(*testing.T) {
			time.Sleep(time.Until(s.begin))
			s.watchLimits()
			s.tick()
			delayed.resume = make(chan struct{})
			process.Begin(testerDelay, t.Failed)
			time.Sleep(slotDelay)
			test(slot)
			synctest.Wait() // no goroutine of this bubble may run in the next one's time
			s.done <- result{}
			_, _ = never.Read(make([]byte, 1)) // waiting for I/O stops the clock
			_ = writer.Close()                 // not reached; keeps the finalizer from closing it
		})
		s.watch()
	}
	if err := s.report(protocol.Pass, 0); err != nil {
		t.Fatal(err)
	}
}

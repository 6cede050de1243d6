package clock

import (
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"pontoon.dev/inject/clock/protocol"
)

const (
	// pollEvery is the watchdog's period in real time.
	pollEvery = 20 * time.Millisecond
	// stallFrom is the CPU time without a tick after which loops pause.
	stallFrom = time.Second
	// seededStallFrom replaces stallFrom in a seeded run, which such a pause makes unrepeatable.
	seededStallFrom = 3 * time.Second
	// sampleEvery is the number of polls between two samples of a stopped bubble.
	sampleEvery = 25
	// spinSamples is how many samples locate a loop. One may show a function that it calls.
	spinSamples = 20
)

// The watchdog shares only atomic variables with the bubble. If a goroutine waited for a
// lock that the watchdog holds, the virtual clock would jump.
//
// stalled is true from stallFrom until the next tick.
var stalled atomic.Bool

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// watch waits for the test's result. It runs outside the bubble, and exits the process if
// the virtual clock stops. It counts CPU time and its own polls, not wall-clock time, so
// that a busy or suspended machine does not trigger it.
func (s *session) watch() result {
	if os.Getenv(protocol.DebugEnv) != "" {
		return <-s.done
	}
	stallAfter := min(stallFrom, s.still/4)
	if seeded {
		stallAfter = min(seededStallFrom, s.still/3)
	}
	poll := time.NewTicker(pollEvery)
	defer poll.Stop()
	lastChance := time.Now().Add(s.wall * 3 / 4)
	var seen time.Duration // the virtual time of the last tick
	used := cpuTime()
	usedAtStart, usedAtTick, idlePolls := used, used, 0
	budget, _ := time.ParseDuration(os.Getenv(protocol.CPUEnv)) // 0 if it is not set
	for polls := 1; ; polls++ {
		select {
		case r := <-s.done:
			return r
		case <-poll.C:
		}
		elapsed := time.Duration(s.elapsed.Load())
		used = cpuTime()
		if polls%sampleEvery == 0 {
			_ = s.report(protocol.Running, elapsed) // only for the message after a timeout
		}
		if elapsed != seen {
			if budget > 0 && used-usedAtStart > budget {
				s.abort(protocol.Running, budget, protocol.Costly, 0)
			}
			seen, usedAtTick, idlePolls = elapsed, used, 0
			continue
		}
		busy := used - usedAtTick
		// A starved process may reach the wall-clock timeout first. Shortly before that it
		// is enough that the stall took half of its CPU time.
		if busy > s.still || time.Now().After(lastChance) && busy > used/2 {
			s.abort(protocol.Computing, min(s.still, busy), protocol.Spins, spinSamples)
		}
		if busy > stallAfter {
			stalled.Store(true)
		}
		idlePolls++
		if idlePolls%sampleEvery != 0 {
			continue
		}
		idle := time.Duration(idlePolls) * pollEvery
		if stacksOf(allGoroutines(), goroutine.runs) != "" {
			idlePolls = 0
		} else if idle >= s.still/2 && busy < idle/4 {
			s.abort(protocol.Blocked, idle, protocol.Waits, 1)
		}
	}
}

// abort prints the goroutines that stop the virtual clock and exits. It reports the state
// only if the test has not failed, so that labrun never repeats a failed test.
func (s *session) abort(state string, after time.Duration, cause string, samples int) {
	fmt.Fprintf(os.Stderr, "panic: the test has not ended after %v %s\n\n", after.Round(time.Second/10), cause)
	for range samples {
		fmt.Fprint(os.Stderr, stacksOf(allGoroutines(), goroutine.stopsClock))
		time.Sleep(time.Millisecond)
	}
	if t := s.test.Load(); t == nil || !t.Failed() {
		_ = s.report(state, time.Duration(s.elapsed.Load())) // without it the test counts as failed
	}
	os.Exit(2)
}

package clock

import (
	"os"
	"sync/atomic"
	"time"

	"pontoon.dev/inject/clock/protocol"
)

// Charges, pacing and delays add virtual time that a test would not take on an idle machine. All of
// it is recorded here, and can be switched off, so that it never decides a verdict: see Limit.

// account sums the virtual time in which at least one goroutine was held back.
type account struct{ sum, until atomic.Int64 }

// held is for charges, pacing and delays. paused is for loops, which may spin during a whole test.
var held, paused account

// add records that a goroutine is about to wait for d, and returns how long it is to wait. No wait
// reaches into the unpaced part of a run.
func (a *account) add(d time.Duration) time.Duration {
	now := time.Now()
	if !inBubble(now) {
		return d
	}
	if hasUnpacedPart && sinceStart(now) < unpacedFrom {
		d = min(d, unpacedFrom-sinceStart(now))
	}
	ignoreSync()
	defer observeSync()
	for end := now.Add(d).UnixNano(); ; {
		old := a.until.Load()
		if end <= old {
			return d
		}
		if a.until.CompareAndSwap(old, end) {
			a.sum.Add(end - max(old, now.UnixNano()))
			return d
		}
	}
}

// total returns the sum up to now.
func (a *account) total(now time.Time) time.Duration {
	ignoreSync()
	defer observeSync()
	return time.Duration(a.sum.Load() - max(a.until.Load()-now.UnixNano(), 0))
}

// unpacedBudget is the CPU time after which pacing resumes. Without it, clients that retry
// forever would use hours of CPU time until the test's limit.
const unpacedBudget = 10 * time.Second

var unpacedFrom, hasUnpacedPart = func() (time.Duration, bool) {
	d, err := time.ParseDuration(os.Getenv(protocol.UnpacedEnv))
	return d, err == nil
}()

// unpacedWork is the CPU time when the unpaced part began, and the work that usedCPU leaves out.
var unpacedWork struct{ before, uncounted atomic.Int64 }

// unpaced reports whether labrun adds no time at this point of the run. work is the caller's CPU
// time since its last call, if the estimate for seeded runs does not cover it.
func unpaced(work time.Duration) bool { return inTrial() || inUnpacedPart(work) }

// inUnpacedPart is unpaced without the trials of a stall.
func inUnpacedPart(work time.Duration) bool {
	if !hasUnpacedPart {
		return false
	}
	if now := time.Now(); !inBubble(now) || sinceStart(now) < unpacedFrom {
		return false
	}
	ignoreSync()
	defer observeSync()
	used := int64(usedCPU()) + 1 // 0 means unset
	unpacedWork.before.CompareAndSwap(0, used)
	if seeded {
		used += unpacedWork.uncounted.Add(int64(work))
	}
	return used-unpacedWork.before.Load() < int64(unpacedBudget)
}

// usedCPU returns the CPU time of the process, or with a seed its repeatable estimate.
func usedCPU() time.Duration {
	if seeded {
		return estimatedCPU()
	}
	return cpuTime()
}

const (
	// pollWork is about the CPU time between two pauses of a loop that passes scheduling points.
	pollWork = 50 * time.Microsecond
	// stormSlowdown lengthens the pauses of such a loop during a storm.
	stormSlowdown = 10
)

// pauseLoop lets the clock advance by d during a loop that does not wait. In the unpaced part it
// advances by about the CPU time of a few iterations. A loop polls if it takes locks or uses channels.
func pauseLoop(d time.Duration, polls bool) {
	work := pauseStep
	if polls {
		work = pollWork
	}
	ignoreSync()
	calls.spun.Add(int64(work))
	observeSync()
	switch {
	case inLoopTrial() || inUnpacedPart(pauseStep):
		time.Sleep(time.Microsecond)
	case polls && inStorm():
		time.Sleep(paused.add(d * stormSlowdown))
	default:
		time.Sleep(paused.add(d))
	}
}

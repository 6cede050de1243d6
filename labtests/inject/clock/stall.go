package clock

import (
	"fmt"
	"os"
	"reflect"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"
)

// A test that waits for a call which never returns would run until its limit of virtual time. It is
// stopped once it has exceeded the labs' own limit, and so has failed whatever happens next.
//
// Two things happen during that wait. Regular trials run the test without labrun's delays, so that these
// cannot be the reason for the stall. Between the trials, a storm of retries or a polling loop is slowed down.
const (
	hopeless   = 2 * time.Minute // the labs' limit for a whole test
	trialEvery = 15 * time.Second
	trialWork  = 300 * time.Millisecond // the CPU time of one trial, for RPCs and again for loops
	stormWork  = time.Second            // the CPU time from which a stall is a storm
	longSleep  = 5 * time.Second        // a test that sleeps so long is not stalled
)

// calls counts the test's calls into the code under test.
var calls struct {
	pending, returned atomic.Int64
	// The same for the goroutine of the test function, which is known only with a seed.
	tester, testerPending, testerReturned atomic.Int64

	rejected atomic.Int64 // the latest calls of a clerk's Put that all returned ErrVersion
	sleepEnd atomic.Int64 // of the long sleeps, in Unix nanoseconds
	spun     atomic.Int64 // an estimate of the CPU time of loops that do not wait
}

// Enter notes the start of a call from the test into the code under test, such as a clerk's Get. The
// labrun tool inserts "defer Leave(Enter())" into those functions, so that [Run] can stop a test in
// which none of them returns any more. The result is only for Leave.
func Enter() (byTest bool) {
	if !virtual {
		return false
	}
	ignoreSync()
	defer observeSync()
	calls.pending.Add(1)
	if byTest = seeded && int64(patch.turn()) == calls.tester.Load(); byTest {
		calls.testerPending.Add(1)
	}
	return byTest
}

// Leave notes the end of a call that began with [Enter].
func Leave(byTest bool) {
	if !virtual {
		return
	}
	ignoreSync()
	defer observeSync()
	calls.pending.Add(-1)
	if calls.rejected.Load() < futile {
		calls.returned.Add(1)
	}
	if byTest && calls.testerPending.Add(-1) == 0 {
		calls.testerReturned.Add(1)
	}
}

// futile is how many Puts in a row must be rejected before the clerks' calls no longer count as progress.
const futile = 50

// PutResult notes the result of a clerk's Put, and returns it. Since 2025 the tests repeat a Put until its
// version is accepted, so all calls return although the test makes no progress.
func PutResult(err any) any {
	if v := reflect.ValueOf(err); virtual && v.Kind() == reflect.String {
		ignoreSync()
		defer observeSync()
		if v.String() == "ErrVersion" {
			calls.rejected.Add(1)
		} else {
			calls.rejected.Store(0)
		}
	}
	return err
}

// raise stores n if it is greater.
func raise(value *atomic.Int64, n int64) {
	ignoreSync()
	defer observeSync()
	for old := value.Load(); n > old && !value.CompareAndSwap(old, n); old = value.Load() {
	}
}

// stallWatch is used by one goroutine.
type stallWatch struct {
	anyCall, testsCall silence
	work               time.Duration // at the start of the stall
	trials             int           // since then
}

// silence is a period in which a call was pending and none returned.
type silence struct {
	since    time.Time
	returned int64
}

func (w *silence) update(now time.Time, pending, returned int64) time.Duration {
	if pending == 0 || returned != w.returned || w.since.IsZero() {
		*w = silence{now, returned}
	}
	return now.Sub(w.since)
}

// check returns why the test cannot make progress, or "".
func (w *stallWatch) check(now time.Time) string {
	ignoreSync()
	defer observeSync()
	work := usedCPU() + time.Duration(calls.spun.Load())
	silent := w.anyCall.update(now, calls.pending.Load()+calls.rejected.Load()/futile, calls.returned.Load())
	blocked := w.testsCall.update(now, calls.testerPending.Load(), calls.testerReturned.Load())
	stalled := blocked
	if now.UnixNano() > calls.sleepEnd.Load() {
		stalled = max(stalled, silent)
	}
	switch due := int(stalled / trialEvery); {
	case blocked >= hopeless:
		return fmt.Sprintf("its call into your code has not returned for %v", blocked.Round(time.Second))
	case stalled >= hopeless && calls.rejected.Load() >= futile:
		return fmt.Sprintf("every Put in the last %v has returned ErrVersion", silent.Round(time.Second))
	case stalled >= hopeless:
		return fmt.Sprintf("none of its calls into your code has returned for %v", silent.Round(time.Second))
	case due > w.trials:
		w.trials = due
		raise(&stall.trialEnd, int64(usedCPU()+trialWork))
		raise(&stall.loopTrialEnd, int64(work+trialWork))
	case due < w.trials: // the delays may have been the reason, so they stay off
		w.trials = due
		raise(&stall.trialEnd, int64(usedCPU()+unpacedBudget))
	}
	if stalled == 0 {
		w.work = work
	}
	stall.storm.Store(w.trials > 0 && work-w.work >= stormWork)
	return ""
}

// stall is what the stallWatch has decided.
var stall struct {
	// The CPU time until which labrun adds no delays, and the same with calls.spun for the pauses of loops.
	trialEnd, loopTrialEnd atomic.Int64
	storm                  atomic.Bool
}

func inTrial() bool {
	ignoreSync()
	defer observeSync()
	end := stall.trialEnd.Load()
	return end != 0 && int64(usedCPU()) < end
}

func inLoopTrial() bool {
	ignoreSync()
	defer observeSync()
	end := stall.loopTrialEnd.Load()
	return end != 0 && int64(usedCPU())+calls.spun.Load() < end
}

func inStorm() bool {
	ignoreSync()
	defer observeSync()
	return stall.storm.Load()
}

// watchStalls runs in the bubble, on the goroutine of the test function.
func watchStalls() {
	if seeded {
		calls.tester.Store(int64(patch.turn()))
	}
	var w stallWatch
	var check func()
	check = func() {
		now := time.Now()
		if why := w.check(now); why != "" {
			stop(sinceStart(now).Round(time.Second), ", and "+why)
		}
		time.AfterFunc(stallCheck, check)
	}
	time.AfterFunc(stallCheck, check)
}

// stallCheck has odd nanoseconds, so that these timers are never due together with the lab's.
const stallCheck = 500*time.Millisecond + 311*time.Nanosecond

// stop ends a test that has hung, with the output of a panic and the stacks of all goroutines. A real panic
// would take seconds to print the thousands that pile up behind a lock.
func stop(after time.Duration, why string) {
	dump := make([]byte, maxDump)
	dump = dump[:runtime.Stack(dump, true)]
	text := fmt.Appendf(nil, "panic: the test has not ended after %v of virtual time%s%s\n\n%s\n", after, why, killedGoroutines(dump), dump)
	for len(text) > 0 {
		n, err := syscall.Write(2, text) // os.Stderr would add the time to each line
		if err != nil && err != syscall.EINTR && err != syscall.EAGAIN {
			break
		}
		text = text[max(n, 0):]
	}
	os.Exit(2)
}

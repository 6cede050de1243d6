package clock

import (
	"path"
	"runtime"
	"sync/atomic"
	"time"

	"pontoon.dev/inject/clock/process"
)

// The virtual clock advances only while all goroutines wait, so a loop that polls without
// sleeping would stop it forever. Such a loop gets pauses. They start short, so that a long
// loop that does end is hardly delayed, and grow while the loop continues.
const (
	checkEvery    = 1024 // iterations between two looks at the clock
	pauseStep     = 4 * time.Microsecond
	maxPause      = time.Millisecond
	spinningFrom  = int(maxPause / pauseStep) // consecutive pauses
	spinningEvery = 32                        // replaces checkEvery from then on
	noteAt        = 1000                      // consecutive pauses
)

// The tests of a series have no long computations and no limits on speed, so their loops are slowed
// down sooner and more.
const (
	seriesWeight   = 25 // how many pauses each one counts as; it divides spinningFrom and noteAt
	seriesSlowdown = 10 // of each pause
	seriesEvery    = 4  // replaces spinningEvery
)

// ofSeries is true if the test belongs to a series. It is set before the test starts.
var ofSeries bool

// Loop detects a busy loop and makes it sleep. The test's virtual clock advances only when all
// goroutines are blocked, so a loop that never blocks would keep every timer from firing. The
// labrun tool declares a Loop in each function that has a loop without a fixed number of
// iterations.
type Loop struct {
	turns  int       // since the last look at the clock
	pauses int       // since the loop last waited by itself
	at     time.Time // after the last look
	passed passage   // at that time
}

// Turn counts one iteration of a loop, and sleeps briefly if the loop has run many times without
// blocking. The labrun tool inserts a call at the start of the body of each loop that may never
// end, and before each goto.
func (l *Loop) Turn() {
	l.turns++
	if (l.turns%spinningEvery == 0 || l.pauses >= spinningFrom && ofSeries && l.turns == seriesEvery) && virtual {
		l.check()
	}
}

func (l *Loop) check() {
	if l.turns < checkEvery && l.pauses < spinningFrom {
		Step()
		return
	}
	// A delay at a scheduling point is labrun's, so the loop has not waited by itself.
	if passed := pass(0, 0); time.Now().Equal(l.at.Add(passed.delayed - l.passed.delayed)) {
		weight, slowdown := 1, time.Duration(1)
		if ofSeries {
			weight, slowdown = seriesWeight, seriesSlowdown
		}
		l.pauses += weight
		if isStalled() { // the iterations are slow
			l.pauses = max(l.pauses, spinningFrom)
		}
		if l.pauses == noteAt {
			_, file, line, _ := runtime.Caller(2)
			note("the loop at %s:%d runs without waiting, and would keep a CPU busy in real time: add a time.Sleep, or check its exit condition",
				path.Join(path.Base(path.Dir(file)), path.Base(file)), line)
		}
		pauseLoop(min(time.Duration(l.pauses)*pauseStep, maxPause)*slowdown, passed.points != l.passed.points)
		process.Check()
	} else {
		l.pauses = 0
	}
	l.turns, l.at, l.passed = 0, time.Now(), pass(0, 0)
}

// Step lets timers fire during a long computation. The test's virtual clock advances only when all
// goroutines are blocked, so a computation stops it. After seconds of CPU time without an advance,
// Step sleeps for 100 virtual milliseconds.
//
// The labrun tool inserts a call at the start of the body of each counting or range loop.
func Step() {
	if isStalled() {
		time.Sleep(tickEvery)
	}
}

// unrepeatable is true once CPU time has affected a seeded run.
var unrepeatable atomic.Bool

func isStalled() bool {
	ignoreSync()
	is := stalled.Load()
	first := is && seeded && !unrepeatable.Swap(true)
	observeSync()
	if first {
		note("a computation took seconds of CPU time at one virtual instant, so labrun advanced the clock: a seed may not repeat this run")
	}
	return is
}

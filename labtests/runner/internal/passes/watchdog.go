package passes

import (
	"bytes"
	"context"
	"errors"
	"math"
	"time"
)

const (
	harnessLimit = 120 * time.Second // after which the labs fail a test, but only if it gets to their check
	hangMargin   = 30 * time.Second  // for a test to fail by itself, with the lab's own message
	watchdogStep = time.Second
)

// ErrHung is the cause with which a PlainView stops go test.
var ErrHung = errors.New("go test has made no progress")

// Patience returns how long go test may run the report's tests without beginning or ending one. Only the
// lab's lines show that, so tests that print none extend it, and so does one that outlasts the labs' limit.
func (r *Report) Patience() time.Duration {
	var longest time.Duration
	silent := map[string]time.Duration{} // by test
	for _, run := range r.Runs {
		took := max(run.Clock, run.Wall)
		if run.isSilent {
			silent[run.Test] = max(silent[run.Test], took)
		} else {
			longest = max(longest, took)
		}
	}
	for _, took := range silent {
		longest += took
	}
	return max(harnessLimit, 2*longest) + hangMargin
}

func hasLabLine(output []byte) bool {
	for line := range bytes.Lines(output) {
		if isLabLine(string(line)) {
			return true
		}
	}
	return false
}

// A watchdog measures for how long go test has made no progress. The zero value does nothing.
type watchdog struct {
	patience time.Duration
	renewals chan time.Duration // of the remaining time
	ended    <-chan struct{}
}

// Watch returns a context that ends with ErrHung if no test begins or ends for the given time. The first
// test has twice as long, because go compiles it first. Call stop when go test has ended.
func (v *PlainView) Watch(ctx context.Context, patience time.Duration) (watched context.Context, stop func()) {
	watched, cancel := context.WithCancelCause(ctx)
	w := watchdog{patience, make(chan time.Duration), watched.Done()}
	v.watchdog = w
	go func() {
		if w.expires(2*patience, time.After) {
			cancel(ErrHung)
		}
	}()
	return watched, func() { cancel(nil) }
}

// expires waits until the remaining time is used up, or the watch ends. It counts short steps, so a suspension of labrun
// costs only one of them. Otherwise it would end go test before it has read the output of that time.
func (w watchdog) expires(left time.Duration, after func(time.Duration) <-chan time.Time) bool {
	for left > 0 {
		select {
		case <-after(watchdogStep):
			left -= watchdogStep
		case left = <-w.renewals:
		case <-w.ended:
			return false
		}
	}
	return true
}

func (w watchdog) pause() { w.renew(math.MaxInt64) }

func (w watchdog) restart() { w.renew(w.patience) }

func (w watchdog) renew(left time.Duration) {
	if w.renewals != nil {
		select {
		case w.renewals <- left:
		case <-w.ended:
		}
	}
}

package passes

import (
	"bytes"
	"context"
	"errors"
	"time"
)

const (
	harnessLimit = 120 * time.Second // after which the labs fail a test, but only if it gets to their check
	hangMargin   = 30 * time.Second  // for a test to fail by itself, with the lab's own message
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

// A watchdog calls a function when go test has made no progress for some time. The zero value never does.
type watchdog struct {
	patience time.Duration
	timer    *time.Timer
}

// Watch returns a context that ends with ErrHung if no test begins or ends for the given time. The first
// test has twice as long, because go compiles it first. Call stop when go test has ended.
func (v *PlainView) Watch(ctx context.Context, patience time.Duration) (watched context.Context, stop func()) {
	watched, cancel := context.WithCancelCause(ctx)
	v.watchdog = watchdog{patience, time.AfterFunc(2*patience, func() { cancel(ErrHung) })}
	return watched, func() {
		v.watchdog.pause()
		cancel(nil)
	}
}

func (w watchdog) pause() {
	if w.timer != nil {
		w.timer.Stop()
	}
}

func (w watchdog) restart() {
	if w.timer != nil {
		w.timer.Reset(w.patience)
	}
}

//go:build go1.25

package clock

import (
	"encoding/json"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/lab/clock/protocol"
)

// Limit tracks one time limit in a lab's test or harness. labrun declares a Limit for each
// statement that fails the test on a timeout. If that statement runs, labrun learns how much of the
// elapsed time came from its own delays, and may repeat the test without them. The zero value
// measures from the start of the test.
type Limit struct{ start, held, paused time.Duration }

// Start is called where the test begins to measure the limited time.
func (l *Limit) Start() {
	if now := time.Now(); virtual && inBubble(now) {
		*l = Limit{sinceStart(now), held.total(now), paused.total(now)}
	}
}

// Exceed is called before the test fails because finished work took too long.
func (l *Limit) Exceed() { l.expire(protocol.Measured) }

// GiveUp is called before the test fails because it has stopped waiting for something.
func (l *Limit) GiveUp() { l.expire(protocol.Wait) }

func (l *Limit) expire(kind protocol.LimitKind) {
	now := time.Now()
	if !virtual || !inBubble(now) {
		return
	}
	if t := currentSession().test.Load(); t == nil || t.Failed() {
		return
	}
	e := protocol.Expiry{Start: l.start, End: sinceStart(now), Added: held.total(now) - l.held, Kind: kind}
	if kind == protocol.Measured {
		e.Added = min(e.Added+paused.total(now)-l.paused, e.End-e.Start)
	}
	text, _ := json.Marshal(e) // numbers and a string
	fmt.Fprintf(os.Stderr, "%s%s\n", protocol.Expired, text)
}

var current atomic.Pointer[session]

func currentSession() *session {
	ignoreSync()
	defer observeSync()
	return current.Load()
}

// watchLimits runs in the bubble before the test starts.
func (s *session) watchLimits() {
	current.Store(s)
	time.AfterFunc(s.limit-time.Nanosecond, func() { new(Limit).expire(protocol.Hang) })
}

// sinceStart returns the virtual time since the start of the test.
func sinceStart(now time.Time) time.Duration { return now.Sub(currentSession().begin) }

package clock

import (
	"encoding/json"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"pontoon.dev/inject/clock/protocol"
)

// Limit measures the time that counts toward one timeout in a lab's test. The labrun tool slows
// tests with artificial delays, which can themselves cause a timeout. So when the test times out,
// the Limit reports how much of the elapsed time was due to those delays, and labrun may repeat the
// test without them.
//
// The zero value measures from the start of the test.
type Limit struct{ start, held, paused time.Duration }

// Start marks the beginning of the period that the time limit applies to. The labrun tool inserts a
// call where the test starts measuring.
func (l *Limit) Start() {
	if now := time.Now(); virtual && inBubble(now) {
		*l = Limit{sinceStart(now), held.total(now), paused.total(now)}
	}
}

// Exceed reports to the labrun tool that an operation finished, but took longer than the test
// allows. labrun inserts a call just before the statement that fails the test for this reason.
func (l *Limit) Exceed() { l.expire(protocol.Measured) }

// GiveUp reports to the labrun tool that the test has reached the time limit while it was still
// waiting for something. labrun inserts a call before the statement that fails the test.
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

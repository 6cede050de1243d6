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

// Limit is a time limit of a test or of its harness. labrun declares one for each statement that
// fails because time ran out. If the test fails on it, labrun learns how much of that time it
// added itself, and may repeat the test without it. The zero value starts with the test.
type Limit struct{ start, held, paused time.Duration }

// Start precedes the statement at which the limited time starts.
func (l *Limit) Start() {
	if now := time.Now(); virtual && inBubble(now) {
		*l = Limit{sinceStart(now), held.total(now), paused.total(now)}
	}
}

// Exceed precedes the failure for work that took too long.
func (l *Limit) Exceed() { l.expire(protocol.Measured) }

// GiveUp precedes the failure for something that has not happened in time.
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

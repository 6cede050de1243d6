package search

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/test/simlog"
)

// Outcome is the record of one run. Its methods may be called from any goroutine.
type Outcome struct {
	began   time.Time
	checked []int // the properties whose violations count; nil: all

	mu         sync.Mutex
	transcript []string
	violations []string
	counts     map[string]int // how often each action, check and exception applied
}

// Simulate calls run in virtual time, with a directory that is removed afterwards.
func Simulate(t *testing.T, run func(o *Outcome, root string)) *Outcome {
	root, err := os.MkdirTemp("/dev/shm", "operatorsearch")
	if err != nil {
		root, err = os.MkdirTemp("", "operatorsearch")
	}
	Must(err)
	defer os.RemoveAll(root)
	defer simlog.UseTinySegments()()
	o := &Outcome{counts: map[string]int{}}
	synctest.Test(t, func(*testing.T) {
		o.began = time.Now()
		run(o, root)
	})
	return o
}

// CheckOnly makes Violate ignore all other properties. It precedes every other call.
func (o *Outcome) CheckOnly(properties ...int) { o.checked = properties }

// Note adds a line to the transcript.
func (o *Outcome) Note(format string, args ...any) {
	line := fmt.Sprintf("%7.3f s  ", time.Since(o.began).Seconds()) + fmt.Sprintf(format, args...)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.transcript = append(o.transcript, strings.ReplaceAll(line, "\n", "; "))
}

// Transcript returns the lines so far.
func (o *Outcome) Transcript() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.transcript
}

// Count counts an action, a check or an exception.
func (o *Outcome) Count(what string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.counts[what]++
}

// Counted returns how often Count was called with this text.
func (o *Outcome) Counted(what string) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.counts[what]
}

// Violation names a broken property. The kind has no values, so that it identifies the fault while
// the plan shrinks.
func Violation(property int, kind string) string {
	return fmt.Sprintf("property %d (%s)", property, kind)
}

// Violate records the first violation of each kind. The run goes on, so that a frequent fault does
// not hide a rare one.
func (o *Outcome) Violate(property int, kind, format string, args ...any) {
	if o.checked != nil && !slices.Contains(o.checked, property) {
		return
	}
	v := Violation(property, kind)
	o.mu.Lock()
	isNew := !slices.Contains(o.violations, v)
	if isNew {
		o.violations = append(o.violations, v)
	}
	o.mu.Unlock()
	if isNew {
		o.Note("VIOLATION of %s: %s", v, fmt.Sprintf(format, args...))
	}
}

// Violates reports whether the run had this violation.
func (o *Outcome) Violates(violation string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Contains(o.violations, violation)
}

// Within calls f with a context that ends after d.
func Within(d time.Duration, f func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	return f(ctx)
}

// Eventually reports whether a condition, checked at intervals, becomes true within the limit.
func Eventually(limit, interval time.Duration, condition func() bool) bool {
	for began := time.Now(); !condition(); time.Sleep(interval) {
		if time.Since(began) > limit {
			return false
		}
	}
	return true
}

// Must panics on a failure of the search's own files.
func Must(err error) {
	if err != nil {
		panic(err)
	}
}

package search

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// quiet keeps rapid's own report, which lists every drawn bit, out of the test's output.
type quiet struct{ testing.TB }

func (quiet) Logf(string, ...any)   {}
func (quiet) Log(...any)            {}
func (quiet) Errorf(string, ...any) {}
func (quiet) Error(...any)          {}
func (quiet) Fatalf(string, ...any) {}
func (quiet) Fatal(...any)          {}
func (quiet) Fail()                 {}
func (quiet) FailNow()              {}
func (quiet) Failed() bool          { return false }

// Shrink returns the report of the shortest plan that rapid finds with the same violation as this seed's.
func (m Mode) Shrink(t *testing.T, seed int, v string, first *Outcome, limit time.Duration) string {
	for name, value := range map[string]any{"seed": seed, "checks": 1, "nofailfile": true, "shrinktime": limit} {
		Must(flag.Set("rapid."+name, fmt.Sprint(value)))
	}
	best := m.Plan(seed)
	// A run is not quite deterministic, and rapid needs the same verdict for the same plan.
	outcomes := map[string]*Outcome{best.String(): first}
	rapid.Check(quiet{t}, func(rt *rapid.T) {
		p := m.plans().Draw(rt, "plan")
		if _, ok := outcomes[p.String()]; !ok {
			outcomes[p.String()] = m.Execute(t, p)
		}
		if outcomes[p.String()].Violates(v) {
			best = p
			rt.Fatal(v)
		}
	})
	// Rapid may run out of time, or meet a run that differs, before it has tried without each step.
	result := outcomes[best.String()]
	for i := len(best.Steps) - 1; i >= 0 && limit > 0; i-- {
		shorter := best
		shorter.Steps = slices.Delete(slices.Clone(best.Steps), i, i+1)
		if o := m.Execute(t, shorter); o.Violates(v) {
			best, result = shorter, o
		}
	}
	return m.report(best, result, v)
}

// report prints a transcript up to a violation, without the violations of other kinds.
func (m Mode) report(p Plan, o *Outcome, v string) string {
	var text strings.Builder
	for _, line := range o.transcript {
		isViolation := strings.Contains(line, "VIOLATION of "+v)
		if isViolation || !strings.Contains(line, "VIOLATION") {
			fmt.Fprintln(&text, line)
		}
		if isViolation {
			break
		}
	}
	fmt.Fprintf(&text, "replay: go -C %s test -v -run Replay -plan '%v'", m.Dir, p)
	return text.String()
}

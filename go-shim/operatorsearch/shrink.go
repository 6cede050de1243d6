package operatorsearch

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

// shrink returns the report of the shortest plan that rapid finds with the same violation as this seed's.
func shrink(t *testing.T, seed int, library library, v violation, first outcome, limit time.Duration) string {
	for name, value := range map[string]any{"seed": seed, "checks": 1, "nofailfile": true, "shrinktime": limit} {
		must(flag.Set("rapid."+name, fmt.Sprint(value)))
	}
	best := plans.Example(seed)
	// A run is not quite deterministic, and rapid needs the same verdict for the same plan.
	outcomes := map[string]outcome{best.String(): first}
	rapid.Check(quiet{t}, func(rt *rapid.T) {
		p := plans.Draw(rt, "plan")
		if _, ok := outcomes[p.String()]; !ok {
			outcomes[p.String()] = execute(t, p, library)
		}
		if slices.Contains(outcomes[p.String()].violations, v) {
			best = p
			rt.Fatal(v)
		}
	})
	// Rapid may run out of time, or meet a run that differs, before it has tried without each step.
	result := outcomes[best.String()]
	for i := len(best.steps) - 1; i >= 0 && limit > 0; i-- {
		shorter := best
		shorter.steps = slices.Delete(slices.Clone(best.steps), i, i+1)
		if o := execute(t, shorter, library); slices.Contains(o.violations, v) {
			best, result = shorter, o
		}
	}
	return report(best, result, v)
}

// report prints a transcript up to a violation, without the violations of other kinds.
func report(p plan, o outcome, v violation) string {
	var text strings.Builder
	for _, line := range o.transcript {
		isViolation := strings.Contains(line, "VIOLATION of "+v.String())
		if isViolation || !strings.Contains(line, "VIOLATION") {
			fmt.Fprintln(&text, line)
		}
		if isViolation {
			break
		}
	}
	fmt.Fprintf(&text, "replay: go -C go-shim/operatorsearch test -v -run Replay -plan '%v'", p)
	return text.String()
}

package diagnose

import (
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/virtual"
)

func TestDeadlockInVirtualTimeIsNotBlamedOnTheMachine(t *testing.T) {
	_, observations := explain.Rules()
	for _, c := range []struct {
		rule           string
		real, deadlock bool
	}{{"call-stuck", false, true}, {"lock-held", false, true}, {"call-stuck", true, false}, {"apply-stalled", false, false}} {
		rule := observations[slices.IndexFunc(observations, func(r explain.Rule) bool { return r.ID == c.rule })]
		run := &passes.Run{Late: true, Reason: "late" + virtual.RaiseTimeout, Blame: "the machine"}
		(&Tracer{real: c.real, lines: InReplay}).noteDeadlock(run, []explain.Finding{{Rule: rule}})
		namesLocks := strings.Contains(strings.Join(run.Explained, " "), "locks")
		if (run.Blame == "") != c.deadlock || (run.Reason == "late") != c.deadlock || namesLocks != c.deadlock {
			t.Errorf("%+v: blame %q, reason %q, %q", c, run.Blame, run.Reason, run.Explained)
		}
	}
}

package diagnose

import (
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/virtual"
)

// noteDeadlock withdraws the advice to allow more time if a call or a lock was stuck in virtual
// time, which the machine's load cannot cause.
func (t *Tracer) noteDeadlock(run *passes.Run, found []explain.Finding) {
	isStuck := func(f explain.Finding) bool {
		return !f.Harmless && (f.Rule.ID == "call-stuck" || f.Rule.ID == "lock-held")
	}
	if t.real || run.Fallback != "" || !slices.ContainsFunc(found, isStuck) {
		return
	}
	run.Blame = ""
	run.Reason = strings.TrimSuffix(run.Reason, virtual.RaiseTimeout)
	run.Failure.Text = strings.TrimSuffix(run.Failure.Text, virtual.RaiseTimeout)
	if run.Late && t.lines == InReplay {
		run.Explain("The command that repeats this run also shows which locks are held, and the lines that took them.")
	}
}

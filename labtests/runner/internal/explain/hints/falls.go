package hints

import (
	"fmt"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var stateFalls = finding.Rule{
	ID: "state-falls", Title: "A variable that may only increase went down", Section: "Figure 2 (State)",
	Says:  "While a server runs, its currentTerm, commitIndex, lastApplied and snapshot index only increase.",
	Check: "Assign only a higher value.",
}

func findFalls(c *model.Cluster, report model.Report) {
	for _, field := range []trace.StateField{trace.StateTerm, trace.StateSnapshot, trace.StateApplied, trace.StateCommit} {
		for id := range c.Size {
			w := c.Value(id, field, c.FailedAt)
			if fact, check := Fall(&c.Run, w, c.FailedAt); fact != "" {
				report(c.EventAt(max(c.Begin, w.Find((*model.Write).Fell).Before-1)), []int{id}, nil, "%s", fact[1:], finding.Advice(check))
			}
		}
	}
}

// Fall describes the last decrease of the variable whose value at an event is w, if the variable has not
// recovered or the decrease is recent. Otherwise it returns "".
func Fall(r *model.Run, w *model.Write, at int) (fact, check string) {
	fall := w.Find((*model.Write).Fell)
	if fall == nil || w.Value >= fall.From.Value && r.Trace.Events[at].At-fall.At > model.Instant {
		return "", ""
	}
	fact = fmt.Sprintf(" On server %d, %s fell from %s to %s %s (%s), without a restart. It may never fall.", w.Server, w.Name, fall.From.Text, fall.Text, fall.Place(), phrase.Clock(fall.At))
	switch snapshot := r.Value(w.Server, trace.StateSnapshot, fall.Before); {
	case w.Field == trace.StateTerm || w.Field == trace.StateSnapshot:
	case model.Compacts.MatchString(fall.Stack) && (snapshot == nil && fall.Call == 0 ||
		snapshot != nil && (fall.Value < snapshot.Value || snapshot.From != nil && fall.From.Value-fall.Value == snapshot.Value-snapshot.From.Value)):
		return "", "" // this Raft may count from the end of its snapshot
	case snapshot != nil && fall.Value < snapshot.Value:
		return fact, fmt.Sprintf("The new value is inside the snapshot, which ends at index %d. Is a position in the slice used as a log index?", snapshot.Value)
	}
	return fact, "Does that line run with a stale value? Assign only a higher one."
}

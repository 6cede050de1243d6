package hints

import (
	"fmt"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// Fall describes the last decrease of the variable whose value at an event is w, if the variable has not
// recovered or the decrease is recent. Otherwise it returns "".
func Fall(r *model.Run, w *model.Write, at int) string {
	fall := w.LastFall()
	if fall == nil || mayBeRebased(r, fall) {
		return ""
	}
	if recovered := w.Value >= fall.From.Value; recovered && r.Trace.Events[at].At-fall.At > model.Instant {
		return ""
	}
	text := fmt.Sprintf(" On server %d, %s fell from %s to %s %s (%s), without a restart.",
		w.Server, w.Name, fall.From.Text, fall.Text, fall.Place(), phrase.Clock(fall.At))
	snapshot := r.Value(w.Server, trace.StateSnapshot, fall.Before)
	if isLogIndex(w) && snapshot != nil && fall.Value < snapshot.Value {
		text += fmt.Sprintf(" That is below %s = %s.", snapshot.Name, snapshot.Text)
	}
	return text
}

func isLogIndex(w *model.Write) bool {
	return w.Field != trace.StateTerm && w.Field != trace.StateSnapshot
}

// mayBeRebased reports whether a fall fits a Raft that counts from the end of its snapshot.
func mayBeRebased(r *model.Run, fall *model.Write) bool {
	switch snapshot := r.Value(fall.Server, trace.StateSnapshot, fall.Before); {
	case !isLogIndex(fall) || !model.Compacts.MatchString(fall.Stack):
		return false
	case snapshot == nil:
		return fall.Call == 0 // in the server's own Snapshot
	case fall.Value < snapshot.Value:
		return true
	default:
		return snapshot.From != nil && fall.From.Value-fall.Value == snapshot.Value-snapshot.From.Value
	}
}

package hints

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// Panic and ProcessEnds report how the process ended. That is a fact, so they count as causes.
var (
	Panic = finding.Rule{
		ID: "panic", Title: "An index was out of range", Section: "§7, Figure 2 (AppendEntries 2)",
		Says:  "An index is checked against both ends of the log before it is used.",
		Check: "Look at the line that the panic names.",
		Read:  finding.PageSnapshots,
	}
	ProcessEnds = finding.Rule{
		ID: "process-ends", Title: "The code panicked or exited", Section: "Figure 2 (Rules for Servers)",
		Says:  "A panic, log.Fatal or os.Exit ends the process, with all servers in it.",
		Check: "Which condition led to the line that ended the process?",
	}
)

func isIndexPanic(c *model.Cluster) bool {
	return c.Ending() == model.Crashed && !c.PanicInService() && !ofLibrary.MatchString(c.Failure()) && model.OutOfRange.MatchString(c.Trace.Events[c.FailedAt].Text)
}

// The message of a shared library's failure names the server and the call.
var negativeIndex, ofLibrary = regexp.MustCompile(`\[:?-\d+`), regexp.MustCompile(`^panic: \S+\.(so|dylib) `)

// findPanic reports an index that was out of range. With onlyCompacted, a snapshot must explain it.
func findPanic(c *model.Cluster, report model.Report, onlyCompacted bool) {
	last, known := c.LastAction()
	if !known || !isIndexPanic(c) {
		return
	}
	negative, inHandler := negativeIndex.MatchString(c.Failure()+c.Output.PanicText), last.Kind == trace.Handle
	if g, printed := c.Output.Panicking(); printed {
		inHandler = g.HandlesRPC()
	}
	value := func(field trace.StateField, peer ...int) *model.Write {
		return c.Value(last.Server, field, c.FailedAt, peer...)
	}
	snapshot, applied, next := value(trace.StateSnapshot), value(trace.StateApplied), (*model.Write)(nil)
	for id := range c.Size {
		if w := value(trace.StateNext, id); w != nil && id != last.Server && !inHandler && (next == nil || negative == (w.Value < next.Value)) {
			next = w // the lowest for a negative index, and otherwise the highest
		}
	}
	inSnapshot := func(w *model.Write, by int64) bool { return w == nil || snapshot == nil || w.Value < snapshot.Value+by } // as far as is known
	fact, advice := has(value(trace.StateLogLength), snapshot, value(trace.StateCommit), applied, next), "The index is past the end. Which value is too high at the line that the panic names?"
	if negative {
		advice = "The index is negative. Which value is too low at the line that the panic names?"
	}
	switch k, lag := c.Calls[model.MessageID(last.Step)], laggingFollower(c); {
	case negative && last.Snapshot.Event != nil && last.Idle.Event != nil && inSnapshot(applied, 0):
		fact, advice = has(applied, snapshot), "Does Make set lastApplied and commitIndex to lastIncludedIndex? "+advice
	case negative && !inHandler && lag != "" && inSnapshot(next, 1):
		fact, advice = cmp.Or(has(next, snapshot), lag), "Before each AppendEntries, under the same lock: is nextIndex at or below lastIncludedIndex? Then send InstallSnapshot. "+advice
	case k != nil && decode.FromLeader(k.Request) && k.Request.Type == trace.AppendEntries && last.Snapshot.Event != nil && k.Request.Index < last.Snapshot.Index:
		fact = fmt.Sprintf(" prevLogIndex %d is inside that snapshot. Such a request is valid, and the code must expect it.", k.Request.Index)
		advice = "Compare prevLogIndex with lastIncludedIndex before the line that the panic names is reached."
	case onlyCompacted:
		return
	case negative && next.Below(1) && next.Fell():
		advice = "The index is negative, and nextIndex fell to " + next.Text + " " + next.Place() + ". What stops that line at the start of the log?"
	}
	report(last.Step, activeServers(last), last.Evidence(), "%s%s", describeEnd(c, last), fact, finding.Adjustment(func(r *finding.Rule) {
		r.Check = advice
		if !c.Compacted(c.FailedAt) && last.Snapshot.Event == nil && last.Installed.Event == nil {
			r.Section, r.Read = "§5.3, Figure 2 (AppendEntries 2)", finding.PageBackingUp
		}
	}))
}

// laggingFollower describes a follower whose latest acknowledgement is inside the leader's snapshot, if there is one.
func laggingFollower(c *model.Cluster) string {
	r, snapshot, acked := latestLeader(c), uint64(0), map[int]uint64{}
	for e, k := range c.History {
		switch {
		case r == nil || e.Server != r.Leader:
		case e.Kind == trace.Make && e.Pos > r.Pos:
			return "" // it has restarted as a follower
		case e.Kind == trace.Enter && e.Text == "Snapshot":
			snapshot = e.Index
		case e.Kind == trace.Return && e.Flag && k != nil && k.Request.Term == r.Term && k.Acknowledged() > 0:
			acked[k.To] = k.Acknowledged()
		}
	}
	for _, id := range slices.Sorted(maps.Keys(acked)) {
		if acked[id] < snapshot {
			return fmt.Sprintf(" Server %d, the leader, had a snapshot up to index %d. The last acknowledgement from server %d was for index %d.", r.Leader, snapshot, id, acked[id])
		}
	}
	return ""
}

func findExit(c *model.Cluster, report model.Report) {
	if c.Output.Survived {
		report(c.EventAt(c.FailedAt), nil, nil, "A server's process ended with %q%s. The test went on without that server, and then failed.", c.Output.PanicText, panicPlace(c))
		return
	}
	last, known := c.LastAction()
	if !c.ProcessEnded() || c.EndedElsewhere || known && isIndexPanic(c) {
		return
	}
	if !known || ofLibrary.MatchString(c.Failure()) {
		report(c.EventAt(c.FailedAt), nil, nil, "The test ended with %q%s.", cmp.Or(c.Output.PanicText, c.Failure()), panicPlace(c))
		return
	}
	report(last.Step, activeServers(last), last.Evidence(), "%s", describeEnd(c, last), finding.Adjustment(func(r *finding.Rule) {
		if model.IsNil.MatchString(c.Failure()) {
			r.Check += " Look for a field that is set after the goroutines start, a map that was never made, or the reply of a failed call."
		}
	}))
}

func panicPlace(c *model.Cluster) string {
	if g, printed := c.Output.Panicking(); printed {
		return fmt.Sprintf(" in %s (%s)", g.Frames[0].Function, g.Frames[0].Place)
	} else if place := c.EndedAt(); place != "" && !strings.Contains(c.Failure(), place) {
		return " at " + place
	}
	return ""
}

var longValue = regexp.MustCompile(`[^,:;]{160,}`)

// describeEnd says how the process ended, and what is known of the server that was active last.
func describeEnd(c *model.Cluster, last model.Action) string {
	action := "was started"
	switch k := c.Calls[model.MessageID(last.Step)]; {
	case last.Kind == trace.Enter:
		action = "was in " + phrase.MethodCall(last.Event)
	case last.Kind == trace.Receive:
		action = "delivered on " + phrase.Event(last.Event, nil)
	case k == nil:
	case last.Kind == trace.Handle && k.From < 0:
		action = "began to handle a client's " + phrase.RequestFields(k.Request)
	case last.Kind == trace.Handle:
		action = fmt.Sprintf("began to handle server %d's %s", k.From, phrase.RequestFields(k.Request))
	default:
		action = fmt.Sprintf("received server %d's reply to its %s", k.To, phrase.RequestFields(k.Request))
	}
	end := "The test ended with"
	if c.Ending() == model.Exited {
		end = "The process exited, and the last line of its output was"
	}
	text := fmt.Sprintf("%s %q%s", end, longValue.ReplaceAllStringFunc(cmp.Or(c.Output.PanicText, c.Trace.Events[c.FailedAt].Text), phrase.Shorten), panicPlace(c))
	if l := c.Culprit(); l != nil {
		text += fmt.Sprintf(", on server %d at %s", l.Server, phrase.Clock(l.At))
	} else if last.Kind == trace.Make && last.Restarted.Event == nil && c.BeforeFailure(last.Pos) > model.Instant {
		return text + "." // nothing ties the end to that server
	}
	text += fmt.Sprintf(". Before that, at %s, server %d %s.", c.When(last.Pos), last.Server, action)
	if last.Installed.Event != nil {
		text += fmt.Sprintf(" It had been sent a snapshot at %s.", c.When(last.Installed.Pos))
	}
	if last.Snapshot.Event != nil && last.Snapshot.Pos != last.Pos && last.Snapshot.Index > 0 {
		has := "It has"
		if last.Restarted.Event != nil && last.Restarted.Pos > last.Snapshot.Pos { // the restart may have lost it
			has = "Before its restart it had"
		}
		text += fmt.Sprintf(" %s a snapshot up to index %d (%s).", has, last.Snapshot.Index, c.When(last.Snapshot.Pos))
	}
	if last.Idle.Event != nil && last.Idle.Pos != last.Pos {
		text += fmt.Sprintf(" It had applied nothing since its restart at %s.", c.When(last.Idle.Pos))
	} else if last.Restarted.Event != nil {
		text += fmt.Sprintf(" It had restarted at %s.", c.When(last.Restarted.Pos))
	}
	return text
}

// activeServers adds the sender of a reply that arrived last: its own goroutines may not have run yet.
func activeServers(last model.Action) []int {
	if last.Kind == trace.Return {
		return []int{last.Server, last.Peer}
	}
	return []int{last.Server}
}

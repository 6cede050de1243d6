package hints

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// Panic and ProcessEnds report how the process ended. That is a fact, so they count as causes.
var (
	Panic = finding.Rule{
		ID: "panic", Title: "An index was out of range", Section: "§7, Figure 2 (AppendEntries 2)",
		Says: "An index is checked against both ends of the log before it is used.",
		Read: finding.PageSnapshots,
	}
	ProcessEnds = finding.Rule{
		ID: "process-ends", Title: "The code panicked or exited", Section: "Figure 2 (Rules for Servers)",
		Says: "A panic, log.Fatal or os.Exit ends the process, with all servers in it.",
	}
)

func isIndexPanic(c *model.Cluster) bool {
	return c.Ending() == model.Crashed && !c.PanicInService() && !ofLibrary.MatchString(c.Failure()) && model.OutOfRange.MatchString(c.Trace.Events[c.FailedAt].Text)
}

// The message of a shared library's failure names the server and the call.
var negativeIndex, ofLibrary = regexp.MustCompile(`\[:?-\d+`), regexp.MustCompile(`^panic: (\S+|/.+)\.(so|dylib) `)

// indexPanic is what was recorded about an index that was out of range.
type indexPanic struct {
	last                model.Action
	negative, inHandler bool
	// The variables of the server. Next is the lowest nextIndex for a negative index, and otherwise the highest.
	log, snapshot, commit, applied, next *model.Write
}

// findPanic reports an index that was out of range. With onlyCompacted, a snapshot must explain it.
func findPanic(c *model.Cluster, report model.Report, onlyCompacted bool) {
	last, known := c.LastAction()
	if !known || !isIndexPanic(c) {
		return
	}
	p := newIndexPanic(c, last)
	state, compacted := p.insideSnapshot(c)
	if onlyCompacted && !compacted {
		return
	}
	if state == "" {
		state = has(p.operands(c)...)
	}
	report(last.Step, activeServers(last), last.Evidence(), "%s%s%s", describeEnd(c), state, describePast(c, last),
		finding.Adjustment(func(r *finding.Rule) {
			if !c.Compacted(c.FailedAt) && last.Snapshot.Event == nil && last.Installed.Event == nil {
				r.Section, r.Read = "§5.3, Figure 2 (AppendEntries 2)", finding.PageBackingUp
			}
		}))
}

func newIndexPanic(c *model.Cluster, last model.Action) indexPanic {
	value := func(field trace.StateField) *model.Write { return c.Value(last.Server, field, c.FailedAt) }
	p := indexPanic{
		last:      last,
		negative:  negativeIndex.MatchString(c.Failure() + c.Output.PanicText),
		inHandler: last.Kind == trace.Handle,
		log:       value(trace.StateLogLength), snapshot: value(trace.StateSnapshot),
		commit: value(trace.StateCommit), applied: value(trace.StateApplied),
	}
	if g, printed := c.Output.Panicking(); printed {
		p.inHandler = g.HandlesRPC()
	}
	p.next = p.extreme(c, trace.StateNext)
	return p
}

// extreme returns the element of nextIndex or matchIndex that is furthest in the direction of the bad index.
func (p indexPanic) extreme(c *model.Cluster, field trace.StateField) (found *model.Write) {
	if p.inHandler {
		return nil // a follower uses neither
	}
	for id := range c.Size {
		switch w := c.Value(p.last.Server, field, c.FailedAt, id); {
		case w == nil || id == p.last.Server:
		case found == nil || p.negative == (w.Value < found.Value):
			found = w
		}
	}
	return found
}

// badIndex matches the index in the runtime's message.
var badIndex = regexp.MustCompile(`out of range \[:*(-?\d+)`)

// operands returns the log, its snapshot, and the variables that point at the bad index or next to it.
// The trace does not show which variable the line read, so it returns all if none points there.
func (p indexPanic) operands(c *model.Cluster) []*model.Write {
	indexes := []*model.Write{p.commit, p.applied, p.next}
	if m := badIndex.FindStringSubmatch(c.Output.PanicText + c.Failure()); m != nil {
		bad, _ := strconv.ParseInt(m[1], 10, 64) // the runtime prints an int
		near := slices.DeleteFunc([]*model.Write{p.commit, p.applied, p.next, p.extreme(c, trace.StateMatch)},
			func(w *model.Write) bool { return !p.pointsAt(w, bad) })
		if len(near) > 0 {
			indexes = near
		}
	}
	if p.snapshot.AtLeast(1) || c.Compacted(c.FailedAt) {
		indexes = append(indexes, p.snapshot)
	}
	return append(indexes, p.log)
}

// pointsAt reports whether a variable leads to a position in the slice, with or without the snapshot's offset.
// The margin allows for the next or the previous entry, and for a log without a dummy entry.
func (p indexPanic) pointsAt(w *model.Write, position int64) bool {
	if w == nil {
		return false
	}
	isNear := func(value int64) bool { return value-2 <= position && position <= value+1 }
	return isNear(w.Value) || (p.snapshot != nil && isNear(w.Value-p.snapshot.Value))
}

// insideSnapshot reports whether an index that the server was working with can be inside its snapshot, and
// describes that index.
func (p indexPanic) insideSnapshot(c *model.Cluster) (text string, inside bool) {
	mayBeBelow := func(w *model.Write, by int64) bool {
		return w == nil || p.snapshot == nil || w.Value < p.snapshot.Value+by
	}
	hasSnapshot := p.last.Snapshot.Event != nil
	switch k, lag := c.Calls[model.MessageID(p.last.Step)], laggingFollower(c); {
	case p.negative && hasSnapshot && p.last.Idle.Event != nil && mayBeBelow(p.applied, 0):
		return has(p.applied, p.snapshot, p.log), true
	case p.negative && !p.inHandler && lag != "" && mayBeBelow(p.next, 1):
		return cmp.Or(has(p.next, p.snapshot), lag), true
	case hasSnapshot && k.OfLeader() && k.Is(trace.AppendEntries) && k.Request.Index < p.last.Snapshot.Index:
		return has(p.snapshot) + fmt.Sprintf(" The last request's prevLogIndex %v is below the snapshot's index %d.",
			c.AsSent(k.Sent).Index, p.last.Snapshot.Index), true
	}
	return "", false
}

// laggingFollower describes a follower whose latest acknowledgement is inside the leader's snapshot, if there is one.
func laggingFollower(c *model.Cluster) string {
	r, snapshot, acked := latestLeader(c), uint64(0), map[int]uint64{}
	for e, k := range c.History {
		switch {
		case r == nil || e.Server != r.Leader:
		case e.Kind == trace.Make && e.Pos > r.Pos:
			return "" // it has restarted as a follower
		case e.Enters("Snapshot"):
			snapshot = e.Index
		case e.GetsReply() && sentBy(r, k) && k.Acknowledged() > 0:
			acked[k.To] = k.Acknowledged()
		}
	}
	for _, id := range slices.Sorted(maps.Keys(acked)) {
		if acked[id] < snapshot {
			return fmt.Sprintf(
				" Snapshot(%d) had been called on server %d. Its last acknowledgement from server %d was for index %d.",
				snapshot, r.Leader, id, acked[id])
		}
	}
	return ""
}

func findExit(c *model.Cluster, report model.Report) {
	if c.Output.Survived {
		report(c.EventAt(c.FailedAt), nil, nil,
			"A server's process ended with %q%s. The test went on without that server, and then failed.",
			c.Output.PanicText, panicPlace(c))
		return
	}
	last, known := c.LastAction()
	if !c.ProcessEnded() || c.EndedElsewhere || (known && isIndexPanic(c)) {
		return
	}
	if !known || ofLibrary.MatchString(c.Failure()) {
		report(c.EventAt(c.FailedAt), nil, nil,
			"The test ended with %q%s.", cmp.Or(c.Output.PanicText, c.Failure()), panicPlace(c))
		return
	}
	report(last.Step, activeServers(last), last.Evidence(), "%s%s", describeEnd(c), describePast(c, last))
}

func panicPlace(c *model.Cluster) string {
	if g, printed := c.Output.Panicking(); printed {
		return fmt.Sprintf(" in %s (%s%s)", g.Frames[0].Function, g.Frames[0].Place, phrase.Callers(phrase.Stack(g.Frames)))
	} else if place := phrase.Lines(c.EndedAt()); place != "" && !strings.Contains(c.Failure(), place) {
		return " at " + place
	}
	return ""
}

var longValue = regexp.MustCompile(`[^,:;]{160,}`)

// describeEnd says how and where the process ended.
func describeEnd(c *model.Cluster) string {
	end := "The test ended with"
	if c.Ending() == model.Exited {
		end = "The process exited, and the last line of its output was"
	}
	message := cmp.Or(c.Output.PanicText, c.Trace.Events[c.FailedAt].Text)
	text := fmt.Sprintf("%s %q%s", end, longValue.ReplaceAllStringFunc(message, phrase.Shorten), panicPlace(c))
	if l := c.Culprit(); l != nil {
		text += fmt.Sprintf(", on server %d at %s", l.Server, phrase.Clock(l.At))
	}
	return text + "."
}

// describePast says what is known of the server that was active last.
func describePast(c *model.Cluster, last model.Action) string {
	onlyStarted := last.Kind == trace.Make && last.Restarted.Event == nil
	if onlyStarted && c.Culprit() == nil && c.BeforeFailure(last.Pos) > model.Instant {
		return "" // nothing ties the end to that server
	}
	text := ""
	if !isPastHeartbeat(c, last) {
		text = fmt.Sprintf(" Before the end, at %s, server %d %s.", c.When(last.Pos), last.Server, describeAction(c, last))
	}
	if last.Installed.Event != nil {
		text += fmt.Sprintf(" It had received an InstallSnapshot at %s.", c.When(last.Installed.Pos))
	}
	switch s := last.Snapshot; {
	case s.Event == nil || s.Pos == last.Pos || s.Index == 0:
	case s.DeliversSnapshot():
		text += fmt.Sprintf(" It had delivered a snapshot up to index %d at %s.", s.Index, c.When(s.Pos))
	default:
		text += fmt.Sprintf(" %s had been called on it at %s.", phrase.MethodCall(s.Event), c.When(s.Pos))
	}
	if last.Idle.Event != nil && last.Idle.Pos != last.Pos {
		text += fmt.Sprintf(" It had applied nothing since its restart at %s.", c.When(last.Idle.Pos))
	} else if last.Restarted.Event != nil {
		text += fmt.Sprintf(" It had restarted at %s.", c.When(last.Restarted.Pos))
	}
	return text
}

// isPastHeartbeat reports whether a server's last action was a successful heartbeat that was over before the end.
func isPastHeartbeat(c *model.Cluster, last model.Action) bool {
	k := c.Calls[model.MessageID(last.Step)]
	if !last.GetsReply() || !k.Is(trace.AppendEntries) || k.Reply == nil {
		return false
	}
	end := c.Culprit()
	return k.Request.Entries == 0 && k.Reply.OK && end != nil && end.At-last.At > model.Instant
}

func describeAction(c *model.Cluster, last model.Action) string {
	k := c.Calls[model.MessageID(last.Step)]
	switch {
	case last.Kind == trace.Enter:
		return "was in " + phrase.MethodCall(last.Event)
	case last.Kind == trace.Receive:
		return "delivered on " + phrase.Event(c.EventAt(last.Pos).Event, nil)
	case last.Kind == trace.Make:
		return "was started"
	case k == nil:
		return "was working on an RPC"
	}
	switch request := phrase.RequestFields(c.Decoded.Message(k.Sent - c.Begin)); {
	case last.Kind != trace.Handle:
		return fmt.Sprintf("received server %d's reply to its %s", k.To, request)
	case k.From < 0:
		return "began to handle a client's " + request
	default:
		return fmt.Sprintf("began to handle server %d's %s", k.From, request)
	}
}

// activeServers adds the sender of a reply that arrived last: its own goroutines may not have run yet.
func activeServers(last model.Action) []int {
	if last.Kind == trace.Return {
		return []int{last.Server, last.Peer}
	}
	return []int{last.Server}
}

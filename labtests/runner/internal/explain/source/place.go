package source

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// Place is the line at which a fault showed. The bug itself may be in an earlier line.
type Place struct {
	Stack  string // such as "raft.go:80 send < raft.go:212 ticker"; "" if the evidence has no line
	Action string // what the line did, such as "sends the request"
	// Subject names the server that ran the line, if the line is only the last one about the fault's [Topic].
	// It is "" if the line is the fault itself.
	Subject string
	// Undelivered is true if the fault is that committed entries stay off applyCh, whichever line committed them.
	Undelivered bool
	// IsCause is true if Action says why the fault happened, so that even the shortest report needs it.
	IsCause bool
}

// String returns a sentence about the place.
func (p Place) String() string {
	if p.Subject == "" {
		return p.Stack + " " + p.Action + "."
	}
	return fmt.Sprintf("At %s, %s %s.", phrase.Place(p.Stack), p.Subject, p.Action)
}

// Line returns the innermost line, such as "raft.go:80", or "".
func (p Place) Line() string {
	line, _, _ := strings.Cut(p.Stack, " ")
	return line
}

func (p Place) doing(action string) Place {
	if p.Stack != "" {
		p.Action = action
	}
	return p
}

func cause(stack, action string) Place { return Place{Stack: stack, Action: action, IsCause: true} }

func (p Place) and(clause string) Place { return p.doing(p.Action + clause) }

// PlaceOf returns the line that ended a scenario's process, sent its offending message, or blocks the holder of a
// lock that stopped it. For other faults it returns the last line about their topic.
func PlaceOf(t *trace.Trace, at int, step Step) Place {
	if end := model.EndOf(t); end >= 0 && step.Crashed {
		return Place{Stack: t.Lines[end].Stack, Action: "ends the process"}
	}
	s := newSelection(t)
	if i := s.offendingLine(at, step); i >= 0 {
		offence := Place{Stack: t.Lines[i].Stack}
		if snapshot := s.overtakingLine(at, step); snapshot >= 0 {
			return offence.doing("sends it on applyCh, after " + phrase.Place(t.Lines[snapshot].Stack) + " sent the snapshot")
		}
		if step.Delivered {
			return cmp.Or(s.rewindPlace(i), s.restartPlace(i), offence.doing("sends it on applyCh"))
		}
		return offence.doing("sends the request")
	}
	if h := stuckHold(t, at, step); h != nil {
		return h.place()
	}
	if step.Blocked {
		return s.blockedCall(step)
	}
	if at < 0 || step.Crashed {
		return Place{}
	}
	return s.topicPlace(at, step)
}

// rewindPlace returns the line at a position together with the write that made it deliver something again, if there is one.
func (s *selection) rewindPlace(sent int) Place {
	l := &s.Lines[sent]
	w := (&model.Run{Recorded: s.recorded}).Rewind(model.Step{Pos: l.Before, Event: &s.Events[l.Before]})
	if w == nil || w.Stack == "" {
		return Place{}
	}
	conjunction := "and"
	if s.precedesSend(w.Line, l) {
		conjunction = "after"
	}
	return cause(l.Stack, fmt.Sprintf("sends it on applyCh, %s %s lowered %s from %s to %s",
		conjunction, phrase.Place(w.Stack), w.Name, w.Replaced().Text, w.Text))
}

// restartPlace returns the line at a position together with the restored index from which it continues, if there is one.
func (s *selection) restartPlace(sent int) Place {
	l := &s.Lines[sent]
	started, restarted := s.recorded.Started(l.Group, l.Server, l.Before)
	isCommand := func(e trace.Event) bool { return e.Kind == trace.Receive && e.Server == l.Server && !e.Flag }
	if !restarted || slices.ContainsFunc(s.Events[started:l.Before], isCommand) {
		return Place{}
	}
	restored := int64(s.Events[l.Before].Index)
	if !s.sendsSnapshot(l) {
		restored--
	}
	for _, field := range []trace.StateField{trace.StateSnapshot, trace.StateApplied} {
		w := s.value(l.Server, field, l.Before).Find(func(w *model.Write) bool { return w.Value <= restored })
		if w != nil && w.Value == restored && w.At == s.Events[started].At {
			return cause(l.Stack, fmt.Sprintf("sends it on applyCh. S%d had restarted with %v", l.Server, w))
		}
	}
	return Place{}
}

// AfterStrayIndex adds to the place of a crash the write that had put one of the server's indexes outside its log.
func (p Place) AfterStrayIndex(t *trace.Trace) Place {
	end := model.EndOf(t)
	if end < 0 || p.IsCause {
		return p
	}
	s, l := newSelection(t), &t.Lines[end]
	for _, last := range s.stateOf(member{l.Group, l.Server}, l.Before) {
		if w := s.strayWrite(last, l.Before); w != nil && w.Stack != "" {
			return cause(p.Stack, fmt.Sprintf("%s, after %s set %s to %s", p.Action, phrase.Place(w.Stack), w.Name, w.Text))
		}
	}
	return p
}

// strayWrite returns the write that put a variable outside the log, given its last write before an event, or nil.
// The end of the log has a margin, because a Raft may count from 0 and may have no dummy entry.
func (s *selection) strayWrite(last *model.Write, at int) *model.Write {
	run := &model.Run{Trace: s.Trace, Recorded: s.recorded}
	isPastEnd := last.Value > 1 && run.LogBelow(last.Server, last.Before, uint64(last.Value-1))
	snapshot, fall := s.value(last.Server, trace.StateSnapshot, at), last.LastFall()
	switch {
	case isPastEnd && (last.Field == trace.StateNext || last.Field == trace.StateCommit):
		return last
	case fall == nil || model.Compacts.MatchString(fall.Stack): // a Raft may count from its snapshot
	case last.Field == trace.StateNext && last.Value < 1:
		return fall
	case last.Field == trace.StateApplied && snapshot != nil && max(last.Value-1, fall.Value) < snapshot.Value:
		return fall
	}
	return nil
}

// stuckHold returns the oldest hold of a lock that explains a call which did not return or a stall, or nil.
func stuckHold(t *trace.Trace, at int, step Step) *hold {
	for _, h := range heldAt(t, at) {
		if step.Blocked || (step.Topic == OfStall && h.Text != trace.HolderInRPC && h.blocksRaft()) {
			return h
		}
	}
	return nil
}

// blockedCall returns the line at which the call that did not return waits, if no lock explains that.
func (s *selection) blockedCall(step Step) Place {
	for _, l := range slices.Backward(s.Lines) {
		inCall := l.Name == step.Method || strings.HasSuffix(l.Stack, " "+step.Method) // the reader of applyCh has no Name
		if l.Kind == trace.LinePending && step.names(l.Server) && inCall {
			return cause(l.Stack, describeWait(l.Text))
		}
	}
	return Place{}
}

// blocksRaft reports whether GetState waits for a lock, so that it is the Raft's main one.
func (h *hold) blocksRaft() bool {
	return slices.ContainsFunc(h.waiters, func(stack string) bool { return strings.HasSuffix(stack, " GetState") })
}

// place returns the line that keeps a goroutine from releasing its lock.
func (h *hold) place() Place {
	taken := func(stack string) string { // without the callers that have just been named
		return "the lock that it took at " + strings.TrimSuffix(phrase.Lines(h.Stack), phrase.Callers(stack))
	}
	switch {
	case h.kept != nil:
		return cause(h.kept.Stack, "returns without releasing "+taken(h.kept.Stack))
	case h.again != nil:
		return cause(h.again.Stack, "waits for "+taken(h.again.Stack))
	case h.Name == "":
		return cause(h.Stack, "takes a lock that was not released")
	}
	return cause(h.Name, describeWait(h.Text)+", and holds "+taken(h.Name))
}

func describeWait(state string) string { return cmp.Or(blockedStates[state], "is blocked ("+state+")") }

// blockedStates describes the most common states of a goroutine that waits.
var blockedStates = map[string]string{
	trace.HolderDelivers: "is blocked in a send on applyCh",
	trace.HolderInRPC:    "waits for an RPC",
	trace.HolderSpins:    "runs a loop without waiting",
	"chan send":          "is blocked in a send on a channel",
	"chan receive":       "is blocked in a receive from a channel",
}

// offendingLine returns the position of the line that sent the offending request or ApplyMsg, or -1.
func (s *selection) offendingLine(at int, step Step) int {
	if step.Call != 0 {
		return s.senderOf(step.Call)
	}
	if !step.Delivered || len(step.Servers) == 0 {
		return -1
	}
	for pos, e := range slices.Backward(s.Events[:max(at, 0)]) {
		if e.Kind == trace.Receive && e.Server == step.Servers[0] {
			return slices.IndexFunc(s.Lines, func(l trace.Line) bool { return l.Kind == trace.LineDelivery && l.Before == pos })
		}
	}
	return -1
}

// overtakingLine returns the position of the line that sent a snapshot ahead of the offending command, or -1.
func (s *selection) overtakingLine(at int, step Step) int {
	if step.Overtaker == 0 {
		return -1
	}
	for i := s.offendingLine(at, step) - 1; i >= 0; i-- {
		l := &s.Lines[i]
		if l.Server == step.Servers[0] && s.sendsSnapshot(l) && s.Events[l.Before].Index == step.Overtaker {
			return i
		}
	}
	return -1
}

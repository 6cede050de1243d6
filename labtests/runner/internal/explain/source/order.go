package source

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
)

// ranAt returns when a line ran. A handler's condition is recorded later, with the reply.
func ranAt(l *trace.Line) time.Duration {
	if l.Kind == trace.LineGuard {
		return l.At - l.Age
	}
	return l.At
}

// inTimeOrder returns the positions of the chosen lines, sorted by the time at which they ran.
func (s *selection) inTimeOrder() []int {
	order := s.positions()
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(ranAt(&s.Lines[a]), ranAt(&s.Lines[b])) })
	return order
}

// inRunOrder is inTimeOrder, and also orders the lines of one instant. A condition is recorded with its reply, and
// a send on applyCh when it is received, so these move ahead of the lines that follow them in their handler.
func (s *selection) inRunOrder() (order []int) {
	for _, next := range s.inTimeOrder() {
		l, to := &s.Lines[next], len(order)
		for i, other := range slices.Backward(order) {
			if s.ranBefore(l, &s.Lines[other]) {
				to = i
			} else if l.Kind != trace.LineGuard {
				break // a send keeps its place among the other sends
			}
		}
		order = slices.Insert(order, to, next)
	}
	return order
}

func (s *selection) ranBefore(late, other *trace.Line) bool {
	if late.Server != other.Server || ranAt(late) != ranAt(other) || !isAbove(late, other) {
		return false
	}
	switch {
	case late.Kind != trace.LineGuard: // commands are sent in a loop, where line numbers say nothing about the order
		return s.sendsSnapshot(late) && other.Call != 0
	case s.sendsSnapshot(other):
		return late.Call == s.lastHandled(other.Server, other.Before)
	}
	return other.Call != 0 && late.Call == other.Call
}

// precedesSend reports whether one handler ran a line and then a send on applyCh. A send is recorded only when it is
// received, so the trace does not order it with any other line.
func (s *selection) precedesSend(l, send *trace.Line) bool {
	return l.Call != 0 && l.Call == s.lastHandled(send.Server, send.Before) && isAbove(l, send)
}

func (s *selection) sendsSnapshot(l *trace.Line) bool {
	return l.Kind == trace.LineDelivery && ofEvent(s.Trace, l) && s.Events[l.Before].Flag
}

// lastHandled returns the ID of the last request that a server began to handle before an event, or 0.
func (s *selection) lastHandled(server, at int) uint64 {
	for _, e := range slices.Backward(s.Events[:at]) {
		if e.Kind == trace.Handle && e.Peer == server && e.Message != nil {
			return e.Message.ID
		}
	}
	return 0
}

// isAbove reports whether a has the lower line number in the innermost function that both stacks have.
func isAbove(a, b *trace.Line) bool {
	for frame := range strings.SplitSeq(a.Stack, " < ") {
		function, number := parseFrame(frame)
		for other := range strings.SplitSeq(b.Stack, " < ") {
			if otherFunction, otherNumber := parseFrame(other); otherFunction == function {
				return number < otherNumber
			}
		}
	}
	return false
}

func parseFrame(frame string) (function string, number int) {
	file, digits, name := split(frame)
	number, _ = strconv.Atoi(digits)
	return file + " " + name, number
}

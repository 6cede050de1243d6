package source

import (
	"strconv"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// inRunOrder returns the positions of the chosen lines. A condition is recorded with its reply, and a send on
// applyCh when it is received, so these move ahead of the lines that follow them in their handler.
func (s *selection) inRunOrder() []int {
	order := s.positions()
	for next := range order {
		for i := next; i > 0 && s.ranBefore(&s.Lines[order[i]], &s.Lines[order[i-1]]); i-- {
			order[i], order[i-1] = order[i-1], order[i]
		}
	}
	return order
}

func (s *selection) ranBefore(late, other *trace.Line) bool {
	if late.Server != other.Server || late.At != other.At || other.Call == 0 {
		return false
	}
	switch late.Kind {
	case trace.LineGuard:
		return late.Call == other.Call && isAbove(late, other)
	case trace.LineDelivery: // commands are sent in a loop, where line numbers say nothing about the order
		isSnapshot := ofEvent(s.Trace, late) && s.Events[late.Before].Flag
		return isSnapshot && isAbove(late, other)
	}
	return false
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

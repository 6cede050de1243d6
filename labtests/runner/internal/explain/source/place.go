package source

import (
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/model"
)

// Place is the line at which a fault showed. The bug itself may be in an earlier line.
type Place struct {
	Stack  string // such as "raft.go:80 send < raft.go:212 ticker"; "" if the evidence has no line
	Action string // what the line did, such as "sends the request"
}

// PlaceOf returns the line that ended a scenario's process, sent its offending message, or took the lock that stopped it.
func PlaceOf(t *trace.Trace, at int, step Step) Place {
	if end := model.EndOf(t); end >= 0 && step.Crashed {
		return Place{t.Lines[end].Stack, "ends the process"}
	}
	s := newSelection(t)
	if i := s.offendingLine(at, step); i >= 0 {
		if snapshot := s.overtakingLine(at, step); snapshot >= 0 {
			return Place{t.Lines[i].Stack, "sends it on applyCh, after " + model.Innermost(&t.Lines[snapshot]) + " sent the snapshot"}
		}
		if step.Delivered {
			return Place{t.Lines[i].Stack, "sends it on applyCh"}
		}
		return Place{t.Lines[i].Stack, "sends the request"}
	}
	if locks, stuck := Locks(t); stuck && step.Blocked {
		_, stack, _ := strings.Cut(locks.Lines.Lines[0], ", at ")
		return Place{stack, "takes a lock that was not released"}
	}
	return Place{}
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

package source

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// rows describes the chosen lines in order of time.
func (s *selection) rows() []string { return s.rowsOf(s.inTimeOrder()) }

// rowsOf describes the lines at some positions. Adjacent writes of one function share a row.
func (s *selection) rowsOf(order []int) (rows []string) {
	for len(order) > 0 {
		l := &s.Lines[order[0]]
		file, number, rest := split(l.Stack)
		objects, numbers := []string{s.object(order[0])}, []string{number}
		for order = order[1:]; len(order) > 0 && trace.LineWrite <= l.Kind && l.Kind <= trace.LineAssign; order = order[1:] {
			next := &s.Lines[order[0]]
			nextFile, number, nextRest := split(next.Stack)
			if !sameStep(l, next) || nextFile != file || nextRest != rest {
				break
			}
			objects, numbers = append(objects, s.object(order[0])), append(numbers, number)
		}
		rows = append(rows, fmt.Sprintf("%s: %s %s%s, at %s:%s %s",
			phrase.Clock(ranAt(l)), subject(s.Trace, l), verbs[l.Kind], strings.Join(objects, ", "), file, strings.Join(slices.Compact(numbers), ","), rest))
	}
	return rows
}

func (s *selection) positions() []int { return slices.Compact(slices.Sorted(maps.Values(s.chosen))) }

// places returns the innermost line of each chosen one.
func (s *selection) places() (all []string) {
	for _, i := range s.positions() {
		all = append(all, Place{Stack: s.Lines[i].Stack}.Line())
	}
	return all
}

// split takes the first place of a stack apart.
func split(stack string) (file, number, rest string) {
	file, rest, _ = strings.Cut(stack, ":")
	number, rest, _ = strings.Cut(rest, " ")
	return file, number, rest
}

var verbs = map[trace.LineKind]string{trace.LineWrite: "sets ", trace.LineInitial: "starts with ", trace.LineAssign: "assigns to ", trace.LineEnd: "ends the process", trace.LineRange: "iterates in random order over the map "}

// subject names the server of a line.
func subject(t *trace.Trace, l *trace.Line) string {
	if l.Server == trace.None {
		return "your code"
	}
	names := map[uint16]string{}
	for i := range t.Events {
		if e := &t.Events[i]; e.Kind == trace.Group {
			names[e.Group] = cmp.Or(names[e.Group], e.Text, fmt.Sprint(e.Group))
		}
	}
	if name, ok := names[l.Group]; ok && len(names) > 1 {
		return fmt.Sprintf("server %d of group %s", l.Server, name)
	}
	return fmt.Sprintf("server %d", l.Server)
}

// object says what the line at a position did, without its verb if that is in verbs.
func (s *selection) object(i int) string {
	l := &s.Lines[i]
	switch {
	case l.Kind == trace.LineAssign, l.Kind == trace.LineRange:
		return l.Name
	case l.Kind == trace.LineGuard:
		return describeGuard(l)
	case l.Kind == trace.LineWrite || l.Kind == trace.LineInitial:
		if w := s.write(i); w.KnowsOld() {
			was, _, _ := strings.Cut(w.Old.Text, " (")
			return l.Name + " from " + was + " to " + l.Text
		}
		return l.Name + " = " + l.Text
	case !ofEvent(s.Trace, l):
		return ""
	}
	switch e := &s.Events[l.Before]; {
	case l.Kind == trace.LineDelivery:
		return "sends " + entry(e) + " on applyCh"
	case e.Kind == trace.Receive || e.Kind == trace.LateReceive:
		return "receives " + entry(e) + " from applyCh"
	case e.Kind == trace.Send && e.Message != nil:
		return strings.TrimSuffix(fmt.Sprintf("calls %s on server %d",
			e.Message.Method, e.Peer), fmt.Sprint(" on server ", trace.None))
	case e.Kind == trace.Reply && e.Server != trace.None:
		return fmt.Sprintf("replies to server %d", e.Server)
	case e.Kind == trace.Reply:
		return "replies to a clerk"
	case e.Kind == trace.Save:
		return "persists"
	case e.Kind == trace.Enter:
		return "calls " + e.Text
	}
	return "returns"
}

func entry(e *trace.Event) string {
	if e.Flag {
		return "a snapshot"
	}
	return fmt.Sprintf("index %d", int64(e.Index))
}

// write returns the write at a position, or nil if that line is of another kind.
func (s *selection) write(i int) *model.Write {
	all := s.recorded.Writes[s.recorded.VariableOf(&s.Lines[i])]
	if at, found := slices.BinarySearchFunc(all, i, func(w *model.Write, i int) int { return w.Pos - i }); found {
		return all[at]
	}
	return nil
}

// sameStep reports whether one server ran two lines of one kind at the same time.
func sameStep(a, b *trace.Line) bool {
	return a.Kind == b.Kind && a.Server == b.Server && a.Group == b.Group && a.At == b.At
}

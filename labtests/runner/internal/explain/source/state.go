package source

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

// member is a server of a group.
type member struct {
	group uint16
	id    int
}

// stateOf returns the last write of each variable of a server before an event.
func (s *selection) stateOf(m member, at int) (state []*model.Write) {
	started, _ := s.recorded.Started(m.group, m.id, at)
	for v := range s.recorded.Writes {
		if w := s.recorded.Last(v, at); w != nil && v.Group == m.group && v.Server == m.id && v.Started == started {
			state = append(state, w)
		}
	}
	slices.SortFunc(state, func(a, b *model.Write) int { return cmp.Or(cmp.Compare(a.Field, b.Field), a.Peer-b.Peer) })
	// Only a leader uses nextIndex and matchIndex.
	follows := slices.ContainsFunc(state, func(w *model.Write) bool {
		return w.Field == trace.StateRole && w.AtLeast(0) && w.Value != int64(trace.Leader)
	})
	return slices.DeleteFunc(state, func(w *model.Write) bool { return w.Peer == m.id || w.Peer != trace.None && follows })
}

// truncation returns the last write up to w that shortened a log, or nil.
func truncation(w *model.Write) *model.Write {
	if w.Field != trace.StateLogLength && w.Field != trace.StateLogIndex {
		return nil
	}
	return w.LastFall()
}

// members returns the servers that had started before an event, and which of them were killed.
func members(t *trace.Trace, at int) (all []member, killed map[member]bool) {
	killed = map[member]bool{}
	for _, e := range t.Events[:min(at, len(t.Events))] {
		if e.Kind == trace.Make || e.Kind == trace.Kill {
			killed[member{e.Group, e.Server}] = e.Kind == trace.Kill
		}
	}
	return slices.SortedFunc(maps.Keys(killed), func(a, b member) int { return cmp.Or(cmp.Compare(a.group, b.group), a.id-b.id) }), killed
}

// failedAt returns the position of the test's failure, or the number of events.
func failedAt(t *trace.Trace) int {
	for at := range t.Events {
		if e := (model.Step{Pos: at, Event: &t.Events[at]}); e.FailsTest() {
			return at
		}
	}
	return len(t.Events)
}

// maxDetailed is the number of servers up to which their last state has its lines.
const maxDetailed = 7

// LastState describes each server at the failure, and the last lines that ran. Of a service it has only those lines.
func LastState(t *trace.Trace, service bool) []finding.Section {
	at := failedAt(t)
	if at == len(t.Events) || !covers(t, at) {
		return nil
	}
	s := newSelection(t)
	if service {
		s.service = true
		s.addRecent(at)
		return []finding.Section{{Title: `The last lines that ran ("<" means "called from"):`, Lines: s.rows()}}
	}
	all, killed := members(t, at)
	section := finding.Section{Title: "Each server's last state, and the lines that wrote it:"}
	for _, m := range all {
		var fields []string
		for _, w := range s.stateOf(m, at) {
			text := w.Name + " = " + w.Text
			if place, _, _ := strings.Cut(w.Stack, " < "); w.Kind == trace.LineWrite && place != "" && len(all) <= maxDetailed {
				text += " [" + place + "]"
			}
			if w.Peer == trace.None || !killed[m] && len(all) <= maxDetailed {
				fields = append(fields, text)
			}
		}
		name := subject(t, &trace.Line{Server: m.id, Group: m.group})
		if killed[m] {
			name += ", when it was killed"
		}
		section.Lines = append(section.Lines, fmt.Sprintf("%s: %s", name, strings.Join(fields, ", ")))
	}
	return []finding.Section{section, recent(t, at)}
}

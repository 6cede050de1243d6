package source

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
)

// member is a server of a group.
type member struct {
	group uint16
	id    int
}

// slot is a field of a server. The slot that is marked as truncated has the last write that shortened the log.
type slot struct {
	field     trace.StateField
	peer      int
	truncated bool
}

func compareSlots(a, b slot) int {
	return cmp.Or(cmp.Compare(a.field, b.field), a.peer-b.peer, Rank(a.truncated)-Rank(b.truncated))
}

// state has the position in Lines of each slot's last write.
type state map[slot]int

// mayLead is false if the server is known not to be the leader.
func (s state) mayLead(t *trace.Trace) bool {
	i, known := s[slot{field: trace.StateRole, peer: trace.None}]
	return !known || t.Lines[i].Value < 0 || t.Lines[i].Value == int64(trace.Leader)
}

// statesAt returns the state of each server's latest incarnation before the event at a position.
func statesAt(t *trace.Trace, at int) map[member]state {
	all, next := map[member]state{}, 0
	for i := range t.Lines {
		l := &t.Lines[i]
		for ; next < min(l.Before, at, len(t.Events)); next++ {
			if e := &t.Events[next]; e.Kind == trace.Make {
				delete(all, member{e.Group, e.Server})
			}
		}
		if l.Before > at {
			break
		}
		if l.Kind != trace.LineWrite && l.Kind != trace.LineInitial {
			continue
		}
		m, key := member{l.Group, l.Server}, slot{field: l.Field, peer: l.Peer}
		if all[m] == nil {
			all[m] = state{}
		}
		if before, known := all[m][key]; known && (l.Field == trace.StateLogLength || l.Field == trace.StateLogIndex) && l.Value < t.Lines[before].Value {
			all[m][slot{l.Field, l.Peer, true}] = i
		}
		all[m][key] = i
	}
	return all
}

// failedAt returns the position of the test's failure, or the number of events.
func failedAt(t *trace.Trace) int {
	at := slices.IndexFunc(t.Events, func(e trace.Event) bool {
		return e.Server == trace.None && (e.Kind == trace.Failure || e.Kind == trace.TestEnd && !e.Flag)
	})
	if at < 0 {
		return len(t.Events)
	}
	return at
}

// maxDetailed is the number of servers up to which their last state has its lines.
const maxDetailed = 7

// LastState describes each server at the failure, and the last lines that ran. Of a service it has only those lines.
func LastState(t *trace.Trace, service bool) []finding.Section {
	at := failedAt(t)
	if at == len(t.Events) || !covers(t, at) {
		return nil
	}
	if s := newSelection(t); service {
		s.service = true
		s.addRecent(at)
		return []finding.Section{{Title: `The last lines that ran ("<" means "called from"):`, Lines: s.rows()}}
	}
	killed, states := map[member]bool{}, statesAt(t, at)
	for _, e := range t.Events[:at] {
		if e.Kind == trace.Make || e.Kind == trace.Kill {
			killed[member{e.Group, e.Server}] = e.Kind == trace.Kill
		}
	}
	section := finding.Section{Title: "Each server's last state, and the lines that wrote it:"}
	for _, m := range slices.SortedFunc(maps.Keys(states), func(a, b member) int { return cmp.Or(cmp.Compare(a.group, b.group), a.id-b.id) }) {
		var fields []string
		for _, key := range slices.SortedFunc(maps.Keys(states[m]), compareSlots) {
			l := &t.Lines[states[m][key]]
			if key.truncated || key.peer != trace.None && (key.peer == m.id || killed[m] || !states[m].mayLead(t) || len(states) > maxDetailed) {
				continue
			}
			text := l.Name + " = " + l.Text
			if place, _, _ := strings.Cut(l.Stack, " < "); l.Kind == trace.LineWrite && place != "" && len(states) <= maxDetailed {
				text += " [" + place + "]"
			}
			fields = append(fields, text)
		}
		name := subject(t, &trace.Line{Server: m.id, Group: m.group})
		if killed[m] {
			name += ", when it was killed"
		}
		section.Lines = append(section.Lines, fmt.Sprintf("%s: %s", name, strings.Join(fields, ", ")))
	}
	return []finding.Section{section, recent(t, at)}
}

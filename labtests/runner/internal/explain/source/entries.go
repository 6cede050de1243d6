package source

import (
	"fmt"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// OfEntry describes the lines that a service ran for the entry that it received at a position. If wanted
// is not nil, it selects among them.
func OfEntry(t *trace.Trace, at int, wanted func(*trace.Line) bool) []string {
	s, e := newSelection(t), &t.Events[at]
	for i := range t.Lines {
		l := &t.Lines[i]
		applies := l.Kind == trace.LineAssign || l.Kind == trace.LineGuard || l.Kind == trace.LineRange
		if applies && l.Before > at && l.Group == e.Group && l.Server == e.Server && l.Value == int64(e.Index) && l.Call == 0 && (wanted == nil || wanted(l)) {
			s.add(i, false)
		}
	}
	return s.rows()
}

// AboutSnapshots describes the service's last lines about snapshots before an event.
func AboutSnapshots(t *trace.Trace, at int) []string {
	s := newSelection(t)
	s.addSnapshots(at)
	return s.rows()
}

// ruleFields returns the fields of Raft that a rule is about.
func ruleFields(r finding.Rule) []trace.StateField {
	switch {
	case strings.Contains(r.ID, "commit") && r.Read != finding.PageApplies:
		return []trace.StateField{trace.StateCommit, trace.StateMatch}
	case r.Read == finding.PageVotes:
		return []trace.StateField{trace.StateTerm, trace.StateVote}
	case r.Read == finding.PageTimers, r.Read == finding.PageIsolated, strings.Contains(r.ID, "term"):
		return []trace.StateField{trace.StateTerm, trace.StateRole}
	case r.Read == finding.PageApplies:
		return []trace.StateField{trace.StateCommit, trace.StateApplied}
	case r.Read == finding.PageBackingUp:
		return []trace.StateField{trace.StateNext}
	case r.Read == finding.PageSnapshots:
		return []trace.StateField{trace.StateSnapshot, trace.StateApplied}
	}
	return []trace.StateField{trace.StateLogLength, trace.StateLogIndex}
}

// addWrites chooses every write of a rule's fields from a finding's first evidence to its event, on the
// server of that event. It reports whether there are any.
func (s *selection) addWrites(f *finding.Finding) (any bool) {
	server, from, fields := decode.Owner(&s.Events[f.At]), slices.Min(append(f.Evidence, f.At)), ruleFields(f.Rule)
	for i := range s.Lines {
		if l := &s.Lines[i]; l.Kind == trace.LineWrite && l.Server == server && l.Group == f.Group && from < l.Before && l.Before <= f.At && slices.Contains(fields, l.Field) && l.Stack != "" {
			s.chosen[act{l.Kind, l.Server, l.Stack, fmt.Sprint(i)}], any = i, true
		}
	}
	// The lines of the events may have chosen some of them, and writes of other fields.
	for key, i := range s.chosen {
		if l := &s.Lines[i]; any && l.Kind == trace.LineWrite && key.object != fmt.Sprint(i) {
			delete(s.chosen, key)
		}
	}
	return any
}

// maxBriefRows is how many rows a short report has room for.
const maxBriefRows = 5

// brief returns the chosen rows that matter most: the writes of the rule's fields, and the lines of the finding's event.
func (s *selection) brief(f *finding.Finding) []string {
	own, fields := newSelection(s.Trace), ruleFields(f.Rule)
	own.service = s.service
	if own.addEvent(f.At); f.Fatal {
		own.addEnd()
	}
	for key, i := range own.chosen {
		if l := &s.Lines[i]; l.Kind == trace.LineWrite && !slices.Contains(fields, l.Field) {
			delete(own.chosen, key)
		}
	}
	for key, i := range s.chosen {
		if l := &s.Lines[i]; l.Kind == trace.LineWrite && slices.Contains(fields, l.Field) && !slices.Contains(own.positions(), i) {
			own.chosen[key] = i
		}
	}
	rows := own.rows()
	if len(rows) == 0 {
		rows = s.rows()
	}
	return rows[max(0, len(rows)-maxBriefRows):]
}

// commitGuards describes a leader's last evaluations of the conditions for advancing commitIndex, and its matchIndex.
func commitGuards(t *trace.Trace, f *finding.Finding) (rows []string) {
	leader := decode.Owner(&t.Events[f.At])
	for i := range t.Lines {
		if l := &t.Lines[i]; l.Kind == trace.LineGuard && !ofService(l) && l.Server == leader && l.Group == f.Group && l.At-l.Age >= t.Events[f.At].At {
			rows = append(rows, fmt.Sprintf("%s: server %d last %s, at %s", phrase.Clock(l.At-l.Age), leader, describeGuard(l), l.Stack))
		}
	}
	var match []string
	state := statesAt(t, failedAt(t))[member{f.Group, leader}]
	for peer := range len(state) {
		if i, known := state[slot{field: trace.StateMatch, peer: peer}]; known {
			match = append(match, t.Lines[i].Name+" = "+t.Lines[i].Text)
		}
	}
	if rows = rows[max(0, len(rows)-2):]; match != nil {
		rows = append(rows, fmt.Sprintf("at the failure, server %d has %s", leader, strings.Join(match, ", ")))
	}
	return rows
}

func describeGuard(l *trace.Line) string { return "finds `" + l.Name + "` " + l.Text }

package source

import (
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

// OfEntry describes the lines that a service ran for the entry that it received at a position. If wanted
// is not nil, it selects among them.
func OfEntry(t *trace.Trace, at int, wanted func(*trace.Line) bool) []string {
	s, e := newSelection(t), &t.Events[at]
	for i := range t.Lines {
		l := &t.Lines[i]
		if l.Before > at && applies(l, e) && (wanted == nil || wanted(l)) {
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

// Fields returns the fields of Raft that a rule is about.
func Fields(r finding.Rule) []trace.StateField {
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
	case r.Read == finding.PageSnapshots, r.ID == "process-ends":
		return []trace.StateField{trace.StateSnapshot, trace.StateApplied}
	}
	return []trace.StateField{trace.StateLogLength, trace.StateLogIndex}
}

// maxBriefRows is how many rows a short report has room for.
const maxBriefRows = 5

// brief returns the chosen rows that matter most: the writes of the rule's fields, and the lines of the finding's event.
func (s *selection) brief(f *finding.Finding) []string {
	own, fields := &selection{s.Trace, s.recorded, map[act]int{}, s.service}, Fields(f.Rule)
	if own.addEvent(f.At); f.Fatal {
		own.addEnd()
	}
	maps.DeleteFunc(own.chosen, func(_ act, i int) bool {
		l := &s.Lines[i]
		if l.Kind == trace.LineWrite {
			return !slices.Contains(fields, l.Field)
		}
		return f.Fatal && isRaftGuard(l)
	})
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

// commitGuards describes a leader's last evaluations of the conditions for advancing commitIndex.
func commitGuards(t *trace.Trace, f *finding.Finding) (rows []string) {
	leader := decode.Owner(&t.Events[f.At])
	for i := range t.Lines {
		l := &t.Lines[i]
		onLeader := l.Server == leader && l.Group == f.Group
		if onLeader && isRaftGuard(l) && l.Call == 0 && l.At-l.Age >= t.Events[f.At].At {
			rows = append(rows, fmt.Sprintf("%s: server %d last %s, at %s",
				phrase.Clock(l.At-l.Age), leader, describeGuard(l), l.Stack))
		}
	}
	return rows[max(0, len(rows)-2):]
}

// Many correct Rafts leave the goroutines of late votes blocked in a send.
var lateVote = regexp.MustCompile(`(?i)^chan send\n.* \S*(vote|elect|campaign|candidate)`)

// Blocked describes a goroutine of a server's Raft that waited at the failure in a state or a method, or returns "".
func Blocked(r *model.Run, server int, state string) string {
	for _, l := range r.Trace.Lines {
		if l.Server == server && isRaftWait(&l) && strings.Contains(l.Text+"\n"+l.Name+"\n", state) {
			return fmt.Sprintf(" At the failure, a goroutine of server %d was waiting at %s (%s).",
				server, l.Stack, l.Text)
		}
	}
	return ""
}

func describeGuard(l *trace.Line) string { return "finds `" + l.Name + "` " + l.Text }

func isRaftGuard(l *trace.Line) bool { return l.Kind == trace.LineGuard && !ofService(l) }

// isRaftWait reports whether a goroutine of Raft waited at a line, other than for the receiver of a late vote.
func isRaftWait(l *trace.Line) bool {
	if l.Kind != trace.LinePending || ofService(l) {
		return false
	}
	return l.Name != "" || !lateVote.MatchString(l.Text+"\n"+l.Stack)
}

// applies reports whether a service ran a line for the entry of a delivery.
func applies(l *trace.Line, delivery *trace.Event) bool {
	switch l.Kind {
	case trace.LineAssign, trace.LineGuard, trace.LineRange:
		onServer := l.Group == delivery.Group && l.Server == delivery.Server
		return onServer && l.Value == int64(delivery.Index) && l.Call == 0
	}
	return false
}

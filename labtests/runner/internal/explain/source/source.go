// Package source turns the recorded lines of the code under test into evidence. It states only what
// the code did and where, and never that a line is wrong.
package source

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

const (
	maxEvents = 4  // of a finding, whose lines are shown
	maxRecent = 10 // lines that ran last
	maxBrief  = 3  // rows of a finding that is not the headline
)

// Attach adds to each finding the lines behind its events. The first one also gets the last writes of its servers.
func Attach(t *trace.Trace, found []finding.Finding) {
	for i := range found {
		f := &found[i]
		if !covers(t, f.At) || f.Lines.Title != "" {
			if len(f.Brief) == 0 {
				f.Brief = f.Lines.Lines
			}
			continue
		}
		s := newSelection(t)
		s.service = f.Rule.Read == finding.PageServices
		s.addEvent(f.At)
		if i > 0 || f.Harmless {
			rows := s.rows()
			f.Lines = finding.Section{Title: "Your lines:", Lines: rows[max(0, len(rows)-maxBrief):]}
			continue
		}
		evidence := slices.DeleteFunc(slices.Clone(f.Evidence), func(at int) bool { return at <= 0 || at >= len(t.Events) || at == f.At })
		if !s.service { // the clerks' operations repeat a few lines
			evidence = evidence[max(0, len(evidence)-maxEvents):]
		}
		for _, at := range slices.Backward(evidence) {
			s.addEvent(at)
		}
		title, at := "Your lines behind these events", f.At
		if f.Fatal {
			s.addEnd()
			at = len(t.Events)
		}
		if !s.service && s.addState(f, at) {
			title += ", and the last writes before them"
		} else if len(s.chosen) == 0 {
			title = "The last lines that ran"
			s.addRecent(at)
		}
		if (s.service || f.Fatal) && s.addSnapshots(at) {
			title += ", and the service's last lines about snapshots"
		}
		f.Lines = finding.Section{Title: title + ` ("<" means "called from"):`, Lines: s.rows(), Places: s.places()}
		if f.Rule.ID == "commit-stalled" {
			f.Brief = commitGuards(t, f)
			f.Lines.Lines = append(f.Lines.Lines, f.Brief...)
		}
		if len(f.Brief) == 0 {
			f.Brief = s.brief(f)
		}
	}
}

// covers reports whether lines were recorded until the event at a position.
func covers(t *trace.Trace, at int) bool {
	n := len(t.Lines)
	return n > 0 && (t.Lines[n-1].Kind != trace.LinesFull || at < t.Lines[n-1].Before)
}

// recent returns the last different lines that ran before an event, and those that last shortened a log.
func recent(t *trace.Trace, at int) finding.Section {
	s := newSelection(t)
	if covers(t, at) {
		s.addRecent(at)
		all, _ := members(t, at)
		for _, m := range all {
			for _, w := range s.stateOf(m, at) {
				if cut := truncation(w); cut != nil {
					s.add(cut.Pos, true)
				}
			}
		}
	}
	return finding.Section{Title: `The last lines that ran ("<" means "called from"):`, Lines: s.rows()}
}

// selection is a set of lines to show.
type selection struct {
	*trace.Trace
	recorded *model.Recorded
	chosen   map[act]int // positions in Lines
	service  bool        // Raft's writes and deliveries are left out
}

// act is what makes a line a repetition of another.
type act struct {
	kind          trace.LineKind
	server        int
	stack, object string
}

func newSelection(t *trace.Trace) *selection {
	return &selection{Trace: t, recorded: model.Record(t), chosen: map[act]int{}}
}

// add chooses a line, unless one like it has been chosen. With anyServer, that may be another server's.
func (s *selection) add(i int, anyServer bool) {
	l := &s.Lines[i]
	key := act{l.Kind, l.Server, l.Stack, l.Name}
	if l.Peer != trace.None {
		key.object, _, _ = strings.Cut(l.Name, "[")
	}
	if w := s.write(i); w != nil && truncation(w) == w {
		key.object += " shrinks"
	}
	for other := range s.chosen {
		if other == key || (anyServer && other == act{key.kind, other.server, key.stack, key.object}) {
			return
		}
	}
	if l.Stack != "" && (!s.service || ofService(l)) {
		s.chosen[key] = i
	}
}

// ofService reports whether a line is in a service, whose files are named with their directory.
func ofService(l *trace.Line) bool {
	file, _, _ := split(l.Stack)
	return strings.Contains(file, "/")
}

var aboutSnapshots = regexp.MustCompile(`(?i)snap|restore|persist`)

// addSnapshots chooses the service's last call of Snapshot, and its last assignments in functions that are
// named after snapshots. It reports whether there are any.
func (s *selection) addSnapshots(at int) bool {
	before := len(s.chosen)
	for i := len(s.Lines) - 1; i >= 0 && len(s.chosen) < before+maxRecent/2; i-- {
		l := &s.Lines[i]
		if l.Before <= at && ofService(l) && s.isAboutSnapshots(l) {
			s.add(i, true)
		}
	}
	return len(s.chosen) > before
}

// ofEvent reports whether a line belongs to the event at its Before.
func ofEvent(t *trace.Trace, l *trace.Line) bool {
	return l.Kind <= trace.LineDelivery && l.Before < len(t.Events)
}

// isAboutSnapshots reports whether a line calls Snapshot, or assigns in a function that is named after snapshots.
func (s *selection) isAboutSnapshots(l *trace.Line) bool {
	if l.Kind == trace.LineAssign {
		return aboutSnapshots.MatchString(l.Stack)
	}
	return l.Kind == trace.LineCall && ofEvent(s.Trace, l) && s.Events[l.Before].Text == "Snapshot"
}

// addEvent chooses the lines of one event: of its whole RPC, of its call of a method, or of its delivery.
func (s *selection) addEvent(at int) {
	w := workOn(s.Trace, at)
	for i := range s.Lines {
		if l := &s.Lines[i]; w.includes(l) {
			s.add(i, l.Kind != trace.LineWrite)
		}
	}
}

// addEnd chooses the line that ended the process, and the RPC in which it did. labrpc ends the
// process in a goroutine of its own if a method does not exist, and names that method.
func (s *selection) addEnd() {
	end, call, failure := model.EndOf(s.Trace), uint64(0), ""
	if end >= 0 {
		s.add(end, false)
		call = s.Lines[end].Call
	}
	if at := failedAt(s.Trace); at < len(s.Events) {
		failure = s.Events[at].Text
	}
	words := strings.Fields(strings.ReplaceAll(failure, ";", " "))
	isFatal := func(m *trace.Message) bool { return m.ID == call || (call == 0 && slices.Contains(words, m.Method)) }
	for at, e := range slices.Backward(s.Events) {
		if e.Kind == trace.Send && e.Message != nil && isFatal(e.Message) {
			s.addEvent(at)
			return
		}
	}
}

// addRecent chooses the latest lines before an event, whatever their server.
func (s *selection) addRecent(at int) {
	for i := len(s.Lines) - 1; i >= 0 && len(s.chosen) < maxRecent; i-- {
		l := &s.Lines[i]
		switch {
		case l.Before > at:
		case ofEvent(s.Trace, l):
			if kind := s.Events[l.Before].Kind; kind != trace.State && kind != trace.Save && kind != trace.Enter {
				s.add(i, true)
			}
		case l.Kind == trace.LineWrite, l.Kind == trace.LineAssign, l.Kind == trace.LineEnd:
			s.add(i, true)
		}
	}
}

// addState chooses the last writes of a finding's servers before an event, and reports whether there are any.
func (s *selection) addState(f *finding.Finding, at int) (any bool) {
	owner := decode.Owner(&s.Events[f.At])
	servers := slices.Clone(f.Servers)
	slices.SortStableFunc(servers, func(a, b int) int { return cmp.Compare(Rank(a != owner), Rank(b != owner)) })
	electoral := f.Rule.Read == finding.PageVotes || f.Rule.Read == finding.PageTimers || f.Rule.Read == finding.PageIsolated
	for n, id := range servers {
		_, restarted := s.recorded.Started(f.Group, id, at)
		for _, w := range s.stateOf(member{f.Group, id}, at) {
			switch {
			case electoral && w.Field > trace.StateLogIndex, !electoral && w.Field == trace.StateVote && !strings.Contains(f.Rule.Says, "vote"):
			case w.Kind == trace.LineInitial && !restarted, w.Peer != trace.None && len(servers) > 1 && !slices.Contains(servers, w.Peer):
			default:
				s.add(w.Pos, n > 0 && (n > 1 || (w.Field <= trace.StateVote && !electoral)))
				if any = true; truncation(w) != nil && (!f.Suspicion || f.Fatal) {
					s.add(truncation(w).Pos, n > 1)
				}
			}
		}
	}
	return any
}

// Rank orders false before true.
func Rank(b bool) int {
	if b {
		return 1
	}
	return 0
}

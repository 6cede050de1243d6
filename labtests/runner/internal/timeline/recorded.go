package timeline

import (
	"slices"

	"pontoon.dev/go-shim/trace"
)

// useRecorded replaces what was inferred about the servers by the values of their fields, where those
// were recorded. It reports whether that covers role, term, log and commit index.
func useRecorded(t *trace.Trace, all []*lane) bool {
	if n := len(t.Lines); n == 0 || t.Lines[n-1].Kind == trace.LinesFull {
		return false
	}
	complete := len(all) > 0
	for id, inferred := range all {
		l, usable := recordedLane(t, id)
		for i, s := range l.all()[:5] {
			if len(s.At) > 0 && usable[s] {
				*inferred.all()[i] = *s
			} else if s != &l.Base {
				complete = false
			}
		}
	}
	return complete
}

// logEnd converts what is recorded of a log to its last index, by an offset that Start's results show.
// Many Rafts change that offset with their first snapshot.
type logEnd struct {
	value, base int64
	hasBase     bool
}

func (e logEnd) guess() (index int64, afterSnapshot bool) {
	if e.hasBase {
		return e.value + e.base, e.base > 0
	}
	return e.value, false
}

// recordedLane returns a server's lane, and which of its steps can be shown.
func recordedLane(t *trace.Trace, id int) (*lane, map[*steps]bool) {
	l, usable, offsets := &lane{}, map[*steps]bool{}, map[bool]int64{}
	l.Role.set(0, down)
	fits, rolesKnown := true, true
	// The first walk learns the offsets from all servers.
	walk(t, func(_ int, e *trace.Event, line *trace.Line, end logEnd) {
		index, after := end.guess()
		if e != nil && e.Kind == trace.Propose && e.Flag {
			offset, known := offsets[after]
			offsets[after], fits = int64(e.Index)-index, fits && (!known || offset == int64(e.Index)-index)
		}
	})
	walk(t, func(at int, e *trace.Event, line *trace.Line, end logEnd) {
		if e != nil && e.Server == id && e.Kind == trace.Kill {
			l.Role.set(at, down)
		}
		if line == nil || line.Server != id {
			return
		}
		s := map[trace.StateField]*steps{trace.StateRole: &l.Role, trace.StateTerm: &l.Term, trace.StateCommit: &l.Commit, trace.StateSnapshot: &l.Base}[line.Field]
		if s == &l.Role && line.Value < 0 {
			rolesKnown = rolesKnown && (line.Kind == trace.LineInitial || line.Text == "false")
		}
		if s != nil {
			s.set(at, uint64(max(line.Value, 0)))
			usable[s] = usable[s] || line.Value >= 0
		}
		if index, after := end.guess(); slices.Contains([]trace.StateField{trace.StateLogLength, trace.StateLogIndex, trace.StateSnapshot}, line.Field) {
			offset, known := offsets[after]
			l.Log.set(at, uint64(max(index+offset, end.base, 0)))
			fits, usable[&l.Log] = fits && known, usable[&l.Log] || line.Field != trace.StateSnapshot
		}
	})
	usable[&l.Log], usable[&l.Role] = usable[&l.Log] && fits, usable[&l.Role] && rolesKnown
	return l, usable
}

// walk visits the events and the writes of a trace in order, each with its position and its server's log.
func walk(t *trace.Trace, visit func(at int, e *trace.Event, line *trace.Line, end logEnd)) {
	ends, lines := map[int]logEnd{}, t.Lines
	for at := range t.Events {
		for ; len(lines) > 0 && lines[0].Before <= at; lines = lines[1:] {
			line, end := &lines[0], ends[lines[0].Server]
			switch line.Field {
			case 0, trace.StateVote, trace.StateApplied, trace.StateNext, trace.StateMatch:
				continue
			case trace.StateLogLength, trace.StateLogIndex:
				end.value, end.hasBase = line.Value, line.Field == trace.StateLogLength
			case trace.StateSnapshot:
				end.base = line.Value
			}
			ends[line.Server] = end
			// A write belongs to the event before it if that has its time.
			if at > 0 && t.Events[at-1].At == line.At {
				visit(at-1, nil, line, end)
			} else {
				visit(at, nil, line, end)
			}
		}
		visit(at, &t.Events[at], nil, ends[t.Events[at].Server])
	}
}

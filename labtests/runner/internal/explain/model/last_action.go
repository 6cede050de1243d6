package model

import (
	"maps"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// Action is the last thing that any server did before the process ended, with that server's recent past.
// A Step without an Event did not happen.
type Action struct {
	Step
	Server    int
	Snapshot  Step // the highest snapshot that the server took or delivered
	Installed Step // the latest InstallSnapshot that reached it since its start
	Restarted Step
	Idle      Step // that restart, if it has applied no entry since
}

// Evidence returns the positions of the events in the server's past. A position of 0 is ignored.
func (a Action) Evidence() []int { return []int{a.Snapshot.Pos, a.Installed.Pos, a.Restarted.Pos} }

// EndOf returns the position of the line that panicked or exited, or -1.
func EndOf(t *trace.Trace) int {
	return slices.IndexFunc(t.Lines, func(l trace.Line) bool { return l.Kind == trace.LineEnd })
}

// Culprit returns the line that ended the process, if it was recorded with its server.
func (r *Run) Culprit() *trace.Line {
	if i := EndOf(r.Trace); i >= 0 && r.Trace.Lines[i].Server != trace.None && r.ProcessEnded() {
		return &r.Trace.Lines[i]
	}
	return nil
}

// LastAction considers only the Culprit's server if that is known. It prefers a handler or a method that was
// still running. For a panic in a service it considers only what reaches the service.
// It also works on a run with several groups.
func (c *Cluster) LastAction() (Action, bool) {
	type server struct {
		group uint16
		id    int
	}
	type activity struct {
		server
		kind   trace.Kind
		number uint64
	}
	open, past, installs := map[activity]Step{}, map[server]*Action{}, map[uint64]bool{}
	var last, own Step
	service, culprit, end := c.PanicInService(), c.Culprit(), EndOf(c.Trace)
	for e := range c.History {
		at := server{e.Group, decode.Owner(e.Event)}
		first := past[at] == nil
		// A panic in a method that the test called has no server, because the test's cleanup runs first.
		if culprit == nil && end >= 0 && e.Kind == trace.Enter && strings.HasSuffix(c.Trace.Lines[end].Stack, " "+e.Text) ||
			culprit != nil && at == (server{culprit.Group, culprit.Server}) && culprit.Call != 0 && MessageID(e) == culprit.Call && (e.Kind == trace.Handle || e.Kind == trace.Return && e.Flag) {
			own = e
		}
		if e.Kind == trace.Send && e.Message != nil && e.Message.Type == trace.InstallSnapshot {
			installs[e.Message.ID] = true
		}
		if first && e.Kind != trace.Make || culprit != nil && at != (server{culprit.Group, culprit.Server}) {
			continue
		} else if first {
			past[at] = &Action{Server: at.id}
		}
		p := past[at]
		if (e.Kind == trace.Enter && strings.HasSuffix(e.Text, "Snapshot") || e.Kind == trace.Receive && e.Flag) && (p.Snapshot.Event == nil || p.Snapshot.Index < e.Index) {
			p.Snapshot = e
		}
		switch e.Kind {
		case trace.Handle:
			if installs[MessageID(e)] {
				p.Installed = e
			}
			if !service || e.Server == trace.None {
				open[activity{at, trace.Handle, MessageID(e)}] = e
			}
		case trace.Reply:
			delete(open, activity{at, trace.Handle, MessageID(e)})
		case trace.Enter:
			if !service {
				open[activity{at, trace.Enter, e.Last}] = e
			}
		case trace.Leave, trace.Propose, trace.State:
			delete(open, activity{at, trace.Enter, e.Last})
		case trace.Kill: // the test's cleanup runs after a panic in a method that it called
			cleanup := c.BeforeFailure(e.Pos) <= Instant
			maps.DeleteFunc(open, func(a activity, _ Step) bool { return a.server == at && !(cleanup && a.kind == trace.Enter) })
		case trace.Make:
			if last = e; !first {
				p.Restarted, p.Idle, p.Installed = e, e, Step{}
			}
		case trace.Return:
			if e.Flag && !service {
				last = e
			}
		case trace.Receive:
			if !e.Flag {
				p.Idle = Step{}
			}
			if service {
				last = e
			}
		}
	}
	for _, e := range slices.SortedFunc(maps.Values(open), func(a, b Step) int { return a.Pos - b.Pos }) {
		if last.Event == nil || e.Pos > last.Pos || e.At == last.At && !service {
			last = e
		}
	}
	if own.Event != nil && last.Event != nil && past[server{own.Group, decode.Owner(own.Event)}] != nil {
		last = own
	}
	if last.Event == nil || c.EndedElsewhere {
		return Action{}, false
	}
	action := *past[server{last.Group, decode.Owner(last.Event)}]
	action.Step = last
	return action, true
}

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
	if i := r.Recorded.end; i >= 0 && r.Trace.Lines[i].Server != trace.None && r.ProcessEnded() {
		return &r.Trace.Lines[i]
	}
	return nil
}

// LastAction considers only the Culprit's server if that is known. It prefers a handler or a method that was
// still running. For a panic in a service it considers only what reaches the service.
// It also works on a run with several groups.
func (c *Cluster) LastAction() (Action, bool) {
	a := &activities{
		Cluster: c, service: c.PanicInService(), culprit: c.Culprit(), end: c.Recorded.end,
		open: map[activity]Step{}, past: map[member]*Action{}, installs: map[uint64]bool{},
	}
	for e := range c.History {
		a.see(e)
	}
	last := a.choose()
	if last.Event == nil || c.EndedElsewhere {
		return Action{}, false
	}
	action := *a.past[memberAt(last)]
	action.Step = last
	return action, true
}

// member is a server of a group.
type member struct {
	group uint16
	id    int
}

func memberAt(e Step) member { return member{e.Group, decode.Owner(e.Event)} }

// activity is a call of a handler or of a method.
type activity struct {
	member
	kind   trace.Kind
	number uint64
}

// activities gathers what the servers were doing when the process ended.
type activities struct {
	*Cluster
	service  bool // it ended in the service
	culprit  *trace.Line
	end      int // see EndOf
	open     map[activity]Step
	past     map[member]*Action
	installs map[uint64]bool // the IDs of InstallSnapshot calls
	input    Step            // the last start, reply or delivery
	fatal    Step            // the event that the goroutine which ended the process was working on
}

func (a *activities) see(e Step) {
	if e.Sends(trace.InstallSnapshot) {
		a.installs[e.Message.ID] = true
	}
	at := memberAt(e)
	if a.culprit != nil && at != (member{a.culprit.Group, a.culprit.Server}) {
		return
	}
	if a.ledToEnd(e) {
		a.fatal = e
	}
	switch p := a.past[at]; {
	case p != nil:
		p.remember(e, a.installs[MessageID(e)])
		a.track(e)
	case e.Kind == trace.Make:
		a.past[at], a.input = &Action{Server: at.id}, e
	}
}

// ledToEnd reports whether the line that ended the process belongs to e's RPC or method.
func (a *activities) ledToEnd(e Step) bool {
	if a.culprit == nil {
		// A panic in a method that the test called has no server, because the test's cleanup runs first.
		return a.end >= 0 && e.Kind == trace.Enter && strings.HasSuffix(a.Trace.Lines[a.end].Stack, " "+e.Text)
	}
	arrives := e.Kind == trace.Handle || e.GetsReply()
	return arrives && a.culprit.Call != 0 && MessageID(e) == a.culprit.Call
}

// remember updates the past of a server that has been started before.
func (a *Action) remember(e Step, ofInstall bool) {
	switch {
	case e.EntersCompaction(), e.DeliversSnapshot():
		if a.Snapshot.Event == nil || a.Snapshot.Index < e.Index {
			a.Snapshot = e
		}
	case e.Kind == trace.Handle && ofInstall:
		a.Installed = e
	case e.Kind == trace.Make:
		a.Restarted, a.Idle, a.Installed = e, e, Step{}
	case e.DeliversCommand():
		a.Idle = Step{}
	}
}

// track updates the calls in progress and the last input.
func (a *activities) track(e Step) {
	at := memberAt(e)
	handler, method := activity{at, trace.Handle, MessageID(e)}, activity{at, trace.Enter, e.Last}
	switch {
	case e.Kind == trace.Reply:
		delete(a.open, handler)
	case e.Kind == trace.Leave, e.Kind == trace.Propose, e.Kind == trace.State:
		delete(a.open, method)
	case e.Kind == trace.Kill: // the test's cleanup runs after a panic in a method that it called
		cleanup := a.BeforeFailure(e.Pos) <= Instant
		maps.DeleteFunc(a.open, func(o activity, _ Step) bool {
			return o.member == at && !(cleanup && o.kind == trace.Enter)
		})
	case !a.reachesEndedCode(e):
	case e.Kind == trace.Handle:
		a.open[handler] = e
	case e.Kind == trace.Enter:
		a.open[method] = e
	default:
		a.input = e
	}
}

// reachesEndedCode reports whether e is an input of the layer that ended the process: Raft or the service.
func (a *activities) reachesEndedCode(e Step) bool {
	switch {
	case e.Kind == trace.Make, e.Kind == trace.Handle && e.Server == trace.None:
		return true
	case a.service:
		return e.Kind == trace.Receive
	}
	return e.Kind == trace.Handle || e.Kind == trace.Enter || e.GetsReply()
}

func (a *activities) choose() Step {
	if a.fatal.Event != nil && a.past[memberAt(a.fatal)] != nil {
		return a.fatal
	}
	last := a.input // a server with an open call has at least been started
	for _, e := range slices.SortedFunc(maps.Values(a.open), func(a, b Step) int { return a.Pos - b.Pos }) {
		if e.Pos > last.Pos || (e.At == last.At && !a.service) {
			last = e
		}
	}
	return last
}

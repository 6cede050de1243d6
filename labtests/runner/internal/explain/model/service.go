package model

import (
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// Stalled reports whether Raft kept its service waiting at the failure: a majority was running without a
// leader, or no command that a leader had accepted for a while had come back on its applyCh.
func (c *Cluster) Stalled() bool {
	net, accepted := NewLinks(c), map[[2]uint64]int{} // the positions of Start's results, by server and index
	var unanswered []int
	contact, term := c.Begin, uint64(0)
	for e, k := range c.History {
		if c.BeforeFailure(e.Pos) > Instant { // the test stops all servers at its end
			net.Update(e)
		}
		switch key := [2]uint64{uint64(e.Server), e.Index}; {
		case e.Kind == trace.Propose && e.Flag && e.Term >= term:
			term, accepted[key], unanswered = e.Term, e.Pos, append(unanswered, e.Pos)
		case e.Kind == trace.Receive && accepted[key] > 0:
			unanswered = slices.DeleteFunc(unanswered, func(at int) bool { return at <= accepted[key] })
			contact = e.Pos
		case e.Kind == trace.Reply && k != nil && (decode.FromLeader(k.Request) || decode.IsRaft(k.Request) && !decode.Readable(k.Request)):
			contact, term = e.Pos, max(term, k.Request.Term)
		}
	}
	if net.Majority() == nil {
		return false
	}
	return c.Size > 1 && c.BeforeFailure(contact) > Overdue || slices.ContainsFunc(unanswered, func(at int) bool {
		return c.BeforeFailure(at) > Overdue && (len(unanswered) > 2 && at == unanswered[0] && c.Trace.Events[unanswered[len(unanswered)-1]].Term > c.Trace.Events[at].Term || c.Trace.Events[at].Term == term)
	})
}

// Compacted reports whether any server can have had a snapshot before an event.
func (r *Run) Compacted(at int) bool {
	return slices.ContainsFunc(r.Trace.Events[:at], func(e trace.Event) bool {
		return e.Kind == trace.Enter && e.Text == "Snapshot" || e.Kind == trace.Save && e.LogTerm > 0 || e.Kind == trace.Snapshot || e.Kind == trace.Install
	})
}

// HasService reports whether a trace is of a test of a service.
func HasService(t *trace.Trace) bool { return slices.ContainsFunc(t.Events, showsService) }

// showsService reports whether an event is a clerk's, or has a struct for a command. Raft's own tests pass numbers and words.
func showsService(e trace.Event) bool {
	return e.Kind == trace.Invoke || e.Kind == trace.Send && e.Message != nil && !decode.IsRaft(e.Message) && e.Server == trace.None ||
		e.Kind == trace.Propose && strings.HasPrefix(e.Text, "{")
}

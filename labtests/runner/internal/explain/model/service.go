package model

import (
	"slices"
	"sort"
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
			unanswered = unanswered[sort.SearchInts(unanswered, accepted[key]+1):]
			contact = e.Pos
		case e.Kind == trace.Reply && k != nil && mayBeOfLeader(k.Request):
			contact, term = e.Pos, max(term, k.Request.Term)
		}
	}
	if net.Majority() == nil {
		return false
	}
	leaderless := c.Size > 1 && c.BeforeFailure(contact) > Overdue
	return leaderless || c.hasOverdueCommand(unanswered, term)
}

func mayBeOfLeader(m *trace.Message) bool {
	return decode.FromLeader(m) || (decode.IsRaft(m) && !decode.Readable(m))
}

// hasOverdueCommand takes the positions of the Starts that were not delivered. A command of an earlier term may
// rightly be lost, unless further ones were lost in later terms too.
func (c *Cluster) hasOverdueCommand(starts []int, latestTerm uint64) bool {
	for i, at := range starts {
		term := c.EventAt(at).Term
		beginsSeries := i == 0 && len(starts) > 2 && c.EventAt(starts[len(starts)-1]).Term > term
		if c.BeforeFailure(at) > Overdue && (term == latestTerm || beginsSeries) {
			return true
		}
	}
	return false
}

// Compacted reports whether any server can have had a snapshot before an event.
func (r *Run) Compacted(at int) bool { return r.Recorded.firstSnapshot < at }

func showsSnapshot(e *trace.Event) bool {
	switch e.Kind {
	case trace.Enter:
		return e.Text == "Snapshot"
	case trace.Save:
		return e.LogTerm > 0
	}
	return e.Kind == trace.Snapshot || e.Kind == trace.Install
}

// HasService reports whether a trace is of a test of a service.
func HasService(t *trace.Trace) bool { return slices.ContainsFunc(t.Events, showsService) }

// showsService reports whether an event is a clerk's, or has a struct for a command. Raft's own tests pass numbers and words.
func showsService(e trace.Event) bool {
	startsStruct := e.Kind == trace.Propose && strings.HasPrefix(e.Text, "{")
	return e.Kind == trace.Invoke || sentByClient(&e) || startsStruct
}

func sentByClient(e *trace.Event) bool {
	return e.Kind == trace.Send && e.Server == trace.None && e.Message != nil && !decode.IsRaft(e.Message)
}

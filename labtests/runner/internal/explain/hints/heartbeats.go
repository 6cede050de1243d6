package hints

import (
	"cmp"
	"fmt"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var noHeartbeats = finding.Rule{
	ID: "no-heartbeats", Title: "The winner of an election sent a follower no heartbeats",
	Section: "§5.2, Figure 2 (Leaders)",
	Says:    "A leader sends AppendEntries to every server more often than the shortest election timeout.",
	Read:    finding.PageTimers,
}

// heartbeatGap is longer than a heartbeat interval, and shorter than most election timeouts.
const heartbeatGap = 250 * time.Millisecond

// tenure is the time from a won election until the winner stops, campaigns or receives a higher term.
type tenure struct {
	*model.Leadership
	won model.Step
	// By follower: the last request, and the last request or change of its connection.
	sent  map[int]*model.Call
	since map[int]time.Duration
}

// winners finds the event at which each leader had won.
type winners struct {
	votes  map[uint64]int // by term
	latest uint64
}

// see returns the tenure that begins with e, or nil.
func (w *winners) see(c *model.Cluster, e model.Step, k *model.Call) *tenure {
	r := c.Leaders[e.Term]
	if k != nil {
		r = c.Leaders[k.Request.Term]
	}
	if r == nil || r.Term <= w.latest {
		return nil
	}
	if e.GetsReply() && k != nil && k.From == r.Leader && k.Granted() {
		w.votes[r.Term]++
	}
	if r.Pos != e.Pos && w.votes[r.Term]+1 != c.Majority() {
		return nil
	}
	w.latest = r.Term
	return &tenure{r, e, map[int]*model.Call{}, map[int]time.Duration{}}
}

// update records an event, and reports whether the tenure goes on after it.
func (t *tenure) update(e model.Step, k *model.Call) bool {
	switch {
	case e.Kind == trace.Make || e.Kind == trace.Kill || e.Kind == trace.Link:
		t.since[e.Server], t.since[e.Peer] = e.At, e.At
		return e.Kind == trace.Link || e.Server != t.Leader
	case k == nil || !decode.Readable(k.Request) || decode.Owner(e.Event) != t.Leader:
	case e.Kind == trace.Handle:
		return k.Request.Term <= t.Term
	case e.GetsReply():
		return k.Reply == nil || k.Reply.Term <= t.Term
	case e.SendsAsLeader():
		t.since[k.To], t.sent[k.To] = e.At, k
	case t.isChallengedBy(e, k):
		return false
	}
	return true
}

// isChallengedBy reports whether a running server asks for votes in a later term at e.
func (t *tenure) isChallengedBy(e model.Step, k *model.Call) bool {
	return e.Sends(trace.RequestVote) && decode.Readable(k.Request) && k.Request.Term > t.Term && !k.SenderUncertain
}

// findSilentLeader finds a connected follower that asks for votes after its leader has long sent it nothing.
func findSilentLeader(c *model.Cluster, report model.Report) {
	if c.Opaque || c.OpaqueVotes || c.OpaqueSnapshots {
		return
	}
	net, winners := model.NewLinks(c), winners{votes: map[uint64]int{}}
	var t *tenure
	for e, k := range c.History {
		net.Update(e)
		t = cmp.Or(winners.see(c, e, k), t)
		if t == nil {
			continue
		}
		goesOn := t.update(e, k)
		switch {
		case !goesOn:
			t = nil
		case t.isChallengedBy(e, k) && net.Connected(t.Leader, e.Server) && e.Pos >= c.WorkedAt:
			t.checkSilence(c, report, e)
		}
	}
}

func (t *tenure) checkSilence(c *model.Cluster, report model.Report, e model.Step) {
	if gap := e.At - max(t.since[e.Server], t.won.At); gap > heartbeatGap {
		report(e, []int{t.Leader, e.Server}, []int{t.won.Pos},
			"Server %d had won term %d and was connected to server %d, but sent it nothing for %v. "+
				"That server then asked for votes in term %d.%s",
			t.Leader, t.Term, e.Server, ms(gap), e.Message.Term, cmp.Or(t.steppedDown(c, e), t.pendingRequest(c, e)))
	}
}

// pendingRequest describes the last request to e's server if it has not returned, or returns "".
func (t *tenure) pendingRequest(c *model.Cluster, e model.Step) string {
	if last := t.sent[e.Server]; last != nil && (last.Returned < 0 || last.Returned > e.Pos) {
		return fmt.Sprintf(" The request from %s had not returned yet.", c.When(last.Sent))
	}
	return ""
}

// steppedDown describes the recorded write by which the leader became a follower before e, or returns "".
func (t *tenure) steppedDown(c *model.Cluster, e model.Step) string {
	leaves := func(w *model.Write) bool { return w.Old != nil && w.Old.Value == int64(trace.Leader) }
	w := c.Value(t.Leader, trace.StateRole, e.Pos).Find(leaves)
	if w == nil || w.Value != int64(trace.Follower) || w.Before <= t.Pos || w.At == e.At {
		return ""
	}
	return fmt.Sprintf(" Server %d had become a follower %s (%s).", t.Leader, w.Place(), phrase.Clock(w.At))
}

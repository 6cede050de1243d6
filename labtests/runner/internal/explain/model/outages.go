package model

import (
	"slices"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// Outage is a time in which no leader reached a majority of a service's voters.
type Outage struct {
	From, To Step // the last sign of a leader, and the next one
	Before   leaderTerm
	After    leaderTerm // zero if the recording ends without a leader
	Quorum   quorum
}

// leaderTerm is a leader and its term.
type leaderTerm struct {
	Leader int
	Term   uint64
}

func (o Outage) Length() time.Duration { return o.To.At - o.From.At }

// outageTracker tracks a service's leader, and its latest contact with the voters.
type outageTracker struct {
	c       *Cluster
	now     leaderTerm
	contact map[int]Step // by server: its latest contact with the current leader
	latest  Step         // the latest contact between a leader and a majority
	led     leaderTerm   // that leader
	quorum  quorum       // its quorum
	Outages []Outage
}

// Update runs after the cluster's own update.
func (o *outageTracker) Update(e Step) {
	s := o.c.Server(e.Server)
	switch {
	case !o.c.Dynamic || !decode.IsInternal(e.Kind) || !s.Up:
	case e.Kind == trace.TimerReset && o.c.resetByLeader(s, e):
		o.leaderSeen(e, leaderTerm{e.Peer, s.Term})
	case s.Role == trace.Leader:
		o.leaderSeen(e, leaderTerm{s.ID, s.Term})
	}
}

// resetByLeader reports whether s resets its timer for a leader's request, and not for a vote.
func (c *Cluster) resetByLeader(s *Server, e Step) bool {
	if e.Peer < 0 || e.Peer == s.ID {
		return false
	}
	if c.Unrecorded(e.Peer) {
		return s.VotedAt < 0 || s.VotedTo != e.Peer || c.Trace.Events[s.VotedAt].At != e.At
	}
	r := c.Leaders[s.Term]
	return r != nil && r.Leader == e.Peer
}

// leaderSeen notes that e shows a leader.
func (o *outageTracker) leaderSeen(e Step, now leaderTerm) {
	if now.Term < o.now.Term {
		return
	}
	if now != o.now {
		o.now, o.contact = now, map[int]Step{}
	}
	o.contact[e.Server] = e
	who := o.c.Server(now.Leader)
	if o.c.Unrecorded(now.Leader) {
		who = o.c.Server(e.Server)
	}
	q := o.c.Quorum(who)
	for _, id := range slices.Concat(q.lists...) {
		if o.c.Unrecorded(id) { // it may be the leader, or in contact with it
			o.contact[id] = e
		}
	}
	latest := q.latest(o.contact)
	if latest.Event == nil {
		return
	}
	o.quorum = q
	o.end(latest, now)
	if o.latest.Event == nil || latest.Pos > o.latest.Pos {
		o.latest, o.led = latest, now
	}
}

// end records an outage if the time since the latest contact is too long.
func (o *outageTracker) end(to Step, after leaderTerm) {
	if o.latest.Event != nil && to.At-o.latest.At > MaxSilence {
		o.Outages = append(o.Outages, Outage{o.latest, to, o.led, after, o.quorum})
	}
}

// Close handles the end of the recording.
func (o *outageTracker) Close() {
	if last := o.c.End - 1; o.latest.Event != nil {
		o.end(Step{last, &o.c.Trace.Events[last]}, leaderTerm{})
	}
}

// latest returns the latest event by which a majority of each list had contact with the leader, if any.
func (q quorum) latest(contact map[int]Step) Step {
	var all Step
	for _, list := range q.lists {
		var events []Step
		for _, id := range list {
			if e := contact[id]; e.Event != nil {
				events = append(events, e)
			}
		}
		if len(events) <= len(list)/2 {
			return Step{}
		}
		slices.SortFunc(events, func(a, b Step) int { return b.Pos - a.Pos })
		if e := events[len(list)/2]; all.Event == nil || e.Pos < all.Pos {
			all = e
		}
	}
	return all
}

package hints

import (
	"slices"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var timerHeldRule = finding.Rule{
	ID: "timer-held", Title: "A server never started an election", Section: "§5.2, Figure 2 (Followers)",
	Says:  "A follower starts an election when its timeout passes. A rejected request does not reset the timer.",
	Check: "Does RequestVote reset the election timer even when it rejects the vote?",
	Read:  finding.PageTimers,
}

var (
	timerHeld     = Hint{timerHeldRule, lookForHeldTimers}
	timerHeldLong = Hint{timerHeldRule, lookForLongHeldTimers}
)

// How many timeouts have to be seen before one server's wait is held against
// them, and how many times the longest of them it has to wait.
const (
	enoughTimeouts = 4
	overTimeouts   = 2.5
)

// maxShown is how many of its requests a finding shows.
const maxShown = 8

// timerWait is the time since a server's timer was set, for a reason of Figure 2.
type timerWait struct {
	from, to model.Step
	rejected []*model.Call // that it got meanwhile, and that are no such reason
	latest   time.Duration // the last of them
	gap      time.Duration // the longest time between two of them, or before the first
}

func (w *timerWait) length() time.Duration { return w.to.At - w.from.At }

// timers follows all servers' election timers. What a timeout is, is seen where
// nothing at all arrives between its beginning and its end: also a server that
// sets its timer too often shows it there.
type timers struct {
	c            *model.Cluster
	waits        map[int]*timerWait
	campaignedAt map[decode.ServerTerm]bool
	timeouts     []time.Duration
	preVotes     bool         // who stands asks first whether it would win, by rules of its own
	ended        []*timerWait // in which something was refused
}

func (t *timers) begin(id int, e model.Step) {
	t.end(id, e)
	t.waits[id] = &timerWait{from: e, to: e, latest: e.At}
}

func (t *timers) end(id int, e model.Step) {
	if w := t.waits[id]; w != nil && len(w.rejected) > 0 {
		w.to = e
		t.ended = append(t.ended, w)
	}
	delete(t.waits, id)
}

func (t *timers) see(e model.Step) {
	c := t.c
	switch e.Kind {
	case trace.Make:
		t.begin(e.Server, e)
	case trace.Kill:
		t.end(e.Server, e)
	case trace.State, trace.Propose:
		if e.Flag { // a leader has no timer yet
			t.begin(e.Server, e)
		}
	case trace.Send:
		t.send(e)
	case trace.Handle:
		t.handle(e)
	case trace.Return: // a leader may have learned here that it is none any more
		if k := c.Calls[model.MessageID(e)]; k != nil && decode.FromLeader(k.Request) {
			t.begin(e.Server, e)
		}
	}
}

func (t *timers) send(e model.Step) {
	k := t.c.Calls[model.MessageID(e)]
	switch {
	case k == nil || t.waits[e.Server] == nil:
	case k.Request.Type == trace.PreVote:
		t.preVotes = true
	case decode.FromLeader(k.Request):
		t.begin(e.Server, e)
	case decode.Readable(k.Request) && k.Request.Type == trace.RequestVote:
		key := decode.ServerTerm{Server: e.Server, Term: k.Request.Term}
		if t.campaignedAt[key] {
			return
		}
		t.campaignedAt[key] = true
		if w := t.waits[e.Server]; len(w.rejected) == 0 {
			t.timeouts = append(t.timeouts, e.At-w.from.At)
		}
		t.begin(e.Server, e)
	}
}

// handle takes in a request that arrives: what cannot be read may be a reason to
// set the timer.
func (t *timers) handle(e model.Step) {
	k := t.c.Calls[model.MessageID(e)]
	w := t.waits[e.Peer]
	if k == nil || w == nil || !decode.IsRaft(k.Request) {
		return
	}
	r := t.c.Leaders[k.SeenTerm]
	deposed := r != nil && r.Leader == e.Peer && k.Request.Term > k.SeenTerm // its timer begins now
	if !k.HasReply() || k.Granted() || deposed || k.Request.Type != trace.RequestVote && k.Request.Term >= k.SeenTerm {
		t.begin(e.Peer, e)
		return
	}
	w.gap = max(w.gap, e.At-w.latest)
	w.latest, w.rejected = e.At, append(w.rejected, k)
}

func lookForHeldTimers(c *model.Cluster, report model.Report) {
	if c.LeaderRequests+c.VoteRequests == 0 || c.Opaque || c.FailedAt < 0 {
		return
	}
	t := &timers{c: c, waits: map[int]*timerWait{}, campaignedAt: map[decode.ServerTerm]bool{}}
	var last model.Step
	for e := range c.Steps {
		if e.Pos >= c.FailedAt {
			break
		}
		t.see(e)
		last = e
	}
	if len(t.timeouts) < enoughTimeouts || t.preVotes {
		return
	}
	for id := range c.Size {
		t.end(id, last)
	}
	timeout := slices.Max(t.timeouts)
	var longest *timerWait
	for _, w := range t.ended {
		if !c.SelfReports[w.rejected[0].To] && w.to.Pos >= c.WorkedAt && (longest == nil || w.length() > longest.length()) { // see timerReset
			longest = w
		}
	}
	// Without a pause as long as a timeout, in which it could have stood.
	if longest == nil || float64(longest.length()) < overTimeouts*float64(timeout) || max(longest.gap, longest.to.At-longest.latest) > timeout {
		return
	}
	id := longest.rejected[0].To
	var witnesses []int
	for _, k := range longest.rejected[:min(len(longest.rejected), maxShown)] {
		witnesses = append(witnesses, k.Handled, k.Replied)
	}
	report(longest.from, []int{id}, witnesses,
		"From %s on, server %d had no leader and granted no vote for %v, but started no election. The longest timeout in this test is %v. It rejected %d requests in that time, and they seem to have reset its timer.",
		c.When(longest.from.Pos), id, longest.length().Round(time.Millisecond), timeout.Round(time.Millisecond), len(longest.rejected))
}

// lookForLongHeldTimers needs a longer time, and not to know how long timeouts
// are.
func lookForLongHeldTimers(c *model.Cluster, report model.Report) {
	if c.LeaderRequests+c.VoteRequests == 0 || c.Opaque {
		return
	}
	l := longestLeaderless(c)
	if l.length() < model.MaxElectionTime {
		return
	}
	campaignedAt, rejected := map[int]bool{}, map[int]int{}
	for _, one := range c.Candidacies() {
		if one.Start.Pos < l.from.Pos || one.Start.Pos > l.to.Pos {
			continue
		}
		campaignedAt[one.Server] = true
		for _, k := range one.Requests {
			if k.Replied >= 0 && !k.Granted() {
				rejected[k.To]++
			}
		}
	}
	for _, id := range l.servers {
		if !campaignedAt[id] && rejected[id] >= 2 && !c.SelfReports[id] { // see timerReset
			report(l.from, []int{id}, nil,
				"From %s on, server %d had no leader for %s, but started no election. It rejected %d vote requests in that time.",
				c.When(l.from.Pos), id, l.length().Round(time.Millisecond), rejected[id])
			return
		}
	}
}

package explain

import (
	"slices"
	"time"

	"pontoon.dev/go-shim/trace"
)

var timerHeldRule = Rule{
	ID: "timer-held", Title: "A server never started an election", Section: "§5.2, Figure 2 (Followers)",
	Says:  "A follower starts an election when its timeout passes. A rejected request does not reset the timer.",
	Check: "Does RequestVote reset the election timer even when it rejects the vote?",
	Read:  pageTimers,
}

var (
	timerHeld     = note{timerHeldRule, lookForHeldTimers}
	timerHeldLong = note{timerHeldRule, lookForLongHeldTimers}
)

// How many timeouts have to be seen before one server's wait is held against
// them, and how many times the longest of them it has to wait.
const (
	enoughTimeouts = 4
	overTimeouts   = 2.5
)

// mostRefused is how many of its requests a finding shows.
const mostRefused = 8

// wait is the time since a server's timer was set, for a reason of Figure 2.
type wait struct {
	from, to step
	refused  []*call       // that it got meanwhile, and that are no such reason
	latest   time.Duration // the last of them
	gap      time.Duration // the longest time between two of them, or before the first
}

func (w *wait) length() time.Duration { return w.to.At - w.from.At }

// timers follows all servers' election timers. What a timeout is, is seen where
// nothing at all arrives between its beginning and its end: also a server that
// sets its timer too often shows it there.
type timers struct {
	c        *cluster
	waits    map[int]*wait
	stood    map[voteKey]bool
	timeouts []time.Duration
	trials   bool    // who stands asks first whether it would win, by rules of its own
	ended    []*wait // in which something was refused
}

func (t *timers) begin(id int, e step) {
	t.end(id, e)
	t.waits[id] = &wait{from: e, to: e, latest: e.At}
}

func (t *timers) end(id int, e step) {
	if w := t.waits[id]; w != nil && len(w.refused) > 0 {
		w.to = e
		t.ended = append(t.ended, w)
	}
	delete(t.waits, id)
}

func (t *timers) see(e step) {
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
		if k := c.calls[messageID(e)]; k != nil && fromLeader(k.request) {
			t.begin(e.Server, e)
		}
	}
}

func (t *timers) send(e step) {
	k := t.c.calls[messageID(e)]
	switch {
	case k == nil || t.waits[e.Server] == nil:
	case k.request.Type == trace.PreVote:
		t.trials = true
	case fromLeader(k.request):
		t.begin(e.Server, e)
	case plain(k.request) && k.request.Type == trace.RequestVote:
		key := voteKey{e.Server, k.request.Term}
		if t.stood[key] {
			return
		}
		t.stood[key] = true
		if w := t.waits[e.Server]; len(w.refused) == 0 {
			t.timeouts = append(t.timeouts, e.At-w.from.At)
		}
		t.begin(e.Server, e)
	}
}

// handle takes in a request that arrives: what cannot be read may be a reason to
// set the timer.
func (t *timers) handle(e step) {
	k := t.c.calls[messageID(e)]
	w := t.waits[e.Peer]
	if k == nil || w == nil || !isRaft(k.request) {
		return
	}
	r := t.c.reigns[k.shown]
	deposed := r != nil && r.leader == e.Peer && k.request.Term > k.shown // its timer begins now
	if !k.answered() || k.granted() || deposed || k.request.Type != trace.RequestVote && k.request.Term >= k.shown {
		t.begin(e.Peer, e)
		return
	}
	w.gap = max(w.gap, e.At-w.latest)
	w.latest, w.refused = e.At, append(w.refused, k)
}

func lookForHeldTimers(c *cluster, report report) {
	if c.requests+c.asked == 0 || c.opaque || c.bad < 0 {
		return
	}
	t := &timers{c: c, waits: map[int]*wait{}, stood: map[voteKey]bool{}}
	var last step
	for e := range c.steps {
		if e.at >= c.bad {
			break
		}
		t.see(e)
		last = e
	}
	if len(t.timeouts) < enoughTimeouts || t.trials {
		return
	}
	for id := range c.n {
		t.end(id, last)
	}
	timeout := slices.Max(t.timeouts)
	var longest *wait
	for _, w := range t.ended {
		if !c.tells[w.refused[0].to] && w.to.at >= c.workedAt && (longest == nil || w.length() > longest.length()) { // see timerReset
			longest = w
		}
	}
	// Without a pause as long as a timeout, in which it could have stood.
	if longest == nil || float64(longest.length()) < overTimeouts*float64(timeout) || max(longest.gap, longest.to.At-longest.latest) > timeout {
		return
	}
	id := longest.refused[0].to
	var witnesses []int
	for _, k := range longest.refused[:min(len(longest.refused), mostRefused)] {
		witnesses = append(witnesses, k.handled, k.replied)
	}
	report(longest.from, []int{id}, witnesses,
		"From %s on, server %d had no leader and granted no vote for %v, but started no election. The longest timeout in this test is %v. It rejected %d requests in that time, and they seem to have reset its timer.",
		c.when(longest.from.at), id, longest.length().Round(time.Millisecond), timeout.Round(time.Millisecond), len(longest.refused))
}

// lookForLongHeldTimers needs a longer time, and not to know how long timeouts
// are.
func lookForLongHeldTimers(c *cluster, report report) {
	if c.requests+c.asked == 0 || c.opaque {
		return
	}
	l := c.longestLull()
	if l.length() < long {
		return
	}
	stood, refused := map[int]bool{}, map[int]int{}
	for _, one := range c.candidacies() {
		if one.begins.at < l.from.at || one.begins.at > l.to.at {
			continue
		}
		stood[one.server] = true
		for _, k := range one.asked {
			if k.replied >= 0 && !k.granted() {
				refused[k.to]++
			}
		}
	}
	for _, id := range l.servers {
		if !stood[id] && refused[id] >= 2 && !c.tells[id] { // see timerReset
			report(l.from, []int{id}, nil,
				"From %s on, server %d had no leader for %s, but started no election. It rejected %d vote requests in that time.",
				c.when(l.from.at), id, l.length().Round(time.Millisecond), refused[id])
			return
		}
	}
}

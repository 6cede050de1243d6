package explain

import (
	"fmt"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
)

// long is a time within which a majority that can talk elects a leader, with
// any sensible timeouts; the labs demand one within five seconds.
const long = 2500 * time.Millisecond

var noLeader = note{
	Rule{
		ID: "no-leader", Title: "No leader was elected for a long time", Section: "§5.2, §5.6",
		Says:  "A connected majority elects a leader within a few election timeouts.",
		Check: "Check the election timer, and the conditions for granting a vote.",
		Read:  pageTimers,
	}, lookForLeader,
}

// lull is a time without a leader's message arriving anywhere, in which a
// majority could talk.
type lull struct {
	from, to step
	servers  []int // that reach a majority
}

func (l lull) length() time.Duration {
	if l.to.Event == nil {
		return 0
	}
	return l.to.At - l.from.At
}

// patience is how long the labs' tests wait for a leader or for agreement.
const patience = 10 * time.Second

// lately reports whether the test may have failed because of what went on at e:
// before that it got on.
func (c *cluster) lately(e step) bool {
	return c.bad < 0 || e.at >= c.workedAt && c.t.Events[c.bad].At-e.At <= patience
}

// longestLull finds that before the failure; its length is 0 if nothing can be
// said.
func (c *cluster) longestLull() lull {
	net := newLinks(c)
	var now, longest lull
	open := false
	for e := range c.steps {
		net.take(e)
		changes := e.Kind == trace.Make || e.Kind == trace.Kill || e.Kind == trace.Link
		k := c.calls[messageID(e)]
		// Of a server that is a process, only its answers tell that it was reached.
		reached := e.Kind == trace.Handle || k != nil && e.Kind == trace.Reply && k.handled < 0
		heard := reached && k != nil && fromLeader(k.request)
		if open {
			now.to = e
			if now.length() > longest.length() && c.lately(e) {
				longest = now
			}
		}
		if changes || heard || !open {
			servers := net.majority()
			now, open = lull{from: e, to: e, servers: servers}, servers != nil
		}
	}
	return longest
}

func lookForLeader(c *cluster, report report) {
	neverAsked := c.requests+c.asked == 0
	if c.opaque && !neverAsked || neverAsked && (c.opaqueVotes || c.symptom != noProgress) {
		return
	}
	l := c.longestLull()
	if l.length() < long {
		return
	}
	if neverAsked {
		report(l.from, l.servers, nil, "No server ever sent a RequestVote, although %s were running and connected for %s.", serverList(l.servers), l.length().Round(time.Millisecond),
			advice("Does Make start a goroutine that begins an election when no leader has sent anything for a while?"),
			adjustment(func(r *Rule) { r.Title = "No server started an election" }))
		return
	}
	tries, reasons := map[int]int{}, map[string]int{}
	var witnesses []int
	var asked []*call
	for _, one := range c.candidacies() {
		if one.begins.at < l.from.at || one.begins.at > l.to.at {
			continue
		}
		tries[one.server]++
		if len(witnesses) < 6 {
			witnesses = append(witnesses, one.begins.at)
		}
		for _, k := range one.asked {
			reasons[c.refusal(k)]++
		}
		asked = append(asked, one.asked...)
	}
	if c.heldBack(asked) {
		return
	}
	var who []string
	for _, id := range l.servers {
		if tries[id] > 0 {
			who = append(who, fmt.Sprintf("server %d started an election %s", id, times(tries[id])))
		}
	}
	because := "None of them started an election"
	if len(who) > 0 {
		because = "In that time, " + strings.Join(who, ", ") + ". Of their vote requests, " + most(reasons)
	}
	report(l.from, l.servers, witnesses, "For %s, from %s on, no server received a request from a leader, although %s were running and connected. %s.",
		l.length().Round(time.Millisecond), c.when(l.from.at), serverList(l.servers), because)
}

func times(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

// refusal says what became of a vote request.
func (c *cluster) refusal(k *call) string {
	switch {
	case k.handled < 0 && k.reply == nil:
		return "were lost"
	case k.reply == nil || k.returned < 0:
		return "got no reply"
	case k.granted():
		return "were granted"
	case k.reply.Term > k.request.Term:
		return "were rejected because of a higher term"
	case position{k.request.LogTerm, k.request.Index}.less(k.tail):
		return "were rejected because of a newer log"
	}
	return "were rejected"
}

// most writes counted reasons, the most frequent first.
func most(reasons map[string]int) string {
	var parts []string
	for len(reasons) > 0 {
		best := ""
		for reason, n := range reasons {
			if best == "" || n > reasons[best] || n == reasons[best] && reason < best {
				best = reason
			}
		}
		parts = append(parts, fmt.Sprintf("%d %s", reasons[best], best))
		delete(reasons, best)
	}
	return strings.Join(parts, ", ")
}

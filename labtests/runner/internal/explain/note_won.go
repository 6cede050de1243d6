package explain

import (
	"time"

	"pontoon.dev/go-shim/trace"
)

var votesUnused = note{
	Rule{
		ID: "votes-unused", Title: "A candidate won a majority but did not become leader", Section: "§5.2, Figure 2 (Candidates)",
		Says:  "A candidate becomes leader as soon as it has the votes of a majority, including its own.",
		Check: "Does the candidate count its own vote? Does it wait for all replies instead of a majority?",
		Read:  pageTimers,
	}, lookForUnusedVotes,
}

// enoughWon is how many such elections are no accident.
const enoughWon = 2

// won is an election that a server has the votes for.
type won struct {
	call *call // that brought the last one
	at   time.Duration
}

func lookForUnusedVotes(c *cluster, report report) {
	if c.opaque || c.bad < 0 || c.majority() < 2 {
		return
	}
	votes := map[voteKey]int{}           // by candidate
	stood := map[voteKey]time.Duration{} // likewise: since when
	top := map[int]uint64{}              // by server: the highest term that it knows
	all := map[int]*won{}                // by server: in its latest term
	var unused []*won
	// leave is when a server is in that term no longer.
	leave := func(id int, now time.Duration) {
		if w := all[id]; w != nil && !c.led(w.call.request.Term) && now-w.at > atOnce {
			unused = append(unused, w)
		}
		delete(all, id)
	}
	learn := func(id int, term uint64, now time.Duration) {
		if term > top[id] && term < absurd {
			top[id] = term
			leave(id, now)
		}
	}
	for e := range c.steps {
		if e.at >= c.bad {
			break
		}
		k := c.calls[messageID(e)]
		switch {
		case e.Kind == trace.Kill:
			leave(e.Server, e.At)
		case k == nil || k.ghost || !k.answered() && e.Kind != trace.Send || !plain(k.request):
		case e.Kind == trace.Send:
			learn(k.from, k.request.Term, e.At)
			if key := (voteKey{k.from, k.request.Term}); k.request.Type == trace.RequestVote && stood[key] == 0 {
				stood[key] = e.At
			}
		case e.Kind == trace.Handle:
			learn(k.to, k.request.Term, e.At)
		case e.Kind == trace.Return && e.Flag:
			learn(k.from, k.reply.Term, e.At)
			key := voteKey{k.from, k.request.Term}
			// Late votes may come when it has given up.
			if k.granted() && k.request.Term == top[k.from] && e.At-stood[key] <= slow {
				if votes[key]++; votes[key]+1 == c.majority() {
					all[k.from] = &won{call: k, at: e.At}
				}
			}
		}
	}
	for id := range c.n {
		leave(id, c.t.Events[c.bad].At)
	}
	if len(unused) < enoughWon || unused[len(unused)-1].call.returned < c.workedAt {
		return
	}
	k := unused[len(unused)-1].call
	report(step{at: k.returned, Event: &c.t.Events[k.returned]}, []int{k.from, k.to}, []int{k.sent, k.replied},
		"Server %d had the votes of %d of %d servers in term %d (%s), but did not become leader. This happened %d times.",
		k.from, c.majority(), c.n, k.request.Term, c.when(k.returned), len(unused))
}

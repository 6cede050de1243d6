package explain

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
)

var refusedAgain = note{
	Rule{
		ID: "refused-again", Title: "A rejected AppendEntries was resent unchanged", Section: "§5.3, Figure 2 (Leaders)",
		Says:  "After a rejection, the leader lowers nextIndex before it retries.",
		Check: "Does every rejection lower nextIndex? Is the follower's conflict hint correct?",
		Read:  pageBackingUp,
	}, lookForRepeats,
}

// refusedStorm is why there are too many messages, if all of them are refused.
var refusedStorm = note{refusedAgain.rule, lookForRefusedStorm}

func lookForRefusedStorm(c *cluster, report report) {
	var refused []*call
	for _, k := range c.storm() {
		switch {
		case !k.answered():
		case k.request.Type != trace.AppendEntries || k.reply.OK || k.reply.Term != k.request.Term:
			return
		default:
			refused = append(refused, k)
		}
	}
	if len(refused) >= repeats {
		c.tellRepeats(refused, report)
	}
}

// tellRepeats tells of requests that say the same and are all refused.
func (c *cluster) tellRepeats(refused []*call, report report) {
	first, second, last := refused[0], refused[1], refused[len(refused)-1]
	report(step{first.sent, &c.t.Events[first.sent]}, []int{first.from, first.to}, []int{first.replied, second.sent, second.replied, last.replied},
		"Server %d, leader of term %d, sent server %d an AppendEntries with prevLogIndex %d. It was rejected %d times in a row, until %s.%s",
		first.from, first.request.Term, first.to, first.request.Index, len(refused), c.when(last.replied), refusalWords(first))
}

// numberField matches a field that is a number, as a message's Text has it.
var numberField = regexp.MustCompile(`(\w+):(\d+)`)

// refusalWords tells what a refusal says beside Figure 2's fields.
func refusalWords(k *call) string {
	if k.reply.Text == "" {
		return ""
	}
	text := fmt.Sprintf(" The rejection contains %s.", k.reply.Text)
	for _, field := range numberField.FindAllStringSubmatch(k.reply.Text, -1) {
		if strings.Contains(strings.ToLower(field[1]), "term") && k.request.LogTerm > 0 && field[2] == number(k.request.LogTerm) {
			text += fmt.Sprintf(" %s is the term of the leader's entry at index %d. It should be the term of the follower's entry.", field[0], k.request.Index)
		}
	}
	return text
}

// repeats is how many refusals of one request in a row are too many.
const repeats = 6

func lookForRepeats(c *cluster, report report) {
	type pair struct{ from, to int }
	type row struct {
		at    position // the leader's term, and the index
		calls []*call
	}
	rows := map[pair]*row{}
	accepted := map[int]int{} // by follower: its last successful reply
	for _, k := range c.calls {
		if k.answered() && k.request.Type == trace.AppendEntries && k.reply.OK && (k.request.Entries > 0 || c.looks && k.request.Index > 0) {
			accepted[k.to] = max(accepted[k.to], k.replied)
		}
	}
	for e := range c.steps {
		k := c.calls[messageID(e)]
		if e.Kind != trace.Reply || k == nil || !k.answered() || k.request.Type != trace.AppendEntries || k.reply.Term != k.request.Term {
			continue
		}
		at, of := position{k.request.Term, k.request.Index}, pair{k.from, k.to}
		r := rows[of]
		switch {
		case k.reply.OK:
			delete(rows, of)
		case r == nil || r.at != at:
			rows[of] = &row{at, []*call{k}}
		default:
			// Only what was sent after the leader had the last refusal.
			if last := r.calls[len(r.calls)-1]; last.arrived && k.sent > last.returned {
				r.calls = append(r.calls, k)
			}
			if len(r.calls) == repeats && accepted[k.to] < e.at {
				c.tellRepeats(r.calls, report)
				return
			}
		}
	}
}

// latest returns the leader of the highest term before the failure, if it
// still runs, and who has been able to talk with it since when.
func (c *cluster) latestReign() (*reign, map[int]time.Duration) {
	var last *reign
	for _, r := range c.reigns {
		if r.at < c.bad && (last == nil || r.term > last.term) {
			last = r
		}
	}
	if last == nil {
		return nil, nil
	}
	net, since := newLinks(c), map[int]time.Duration{}
	for e := range c.steps {
		if e.at >= c.bad {
			break
		}
		net.take(e)
		for id := range c.n {
			if id == last.leader || !net.joined(last.leader, id) {
				delete(since, id)
			} else if _, joined := since[id]; !joined {
				since[id] = e.At
			}
		}
	}
	return last, since
}

var leftBehind = note{
	Rule{
		ID: "left-behind", Title: "A follower never received the entries it was missing", Section: "§5.3, Figure 2 (Leaders: nextIndex)",
		Says:  "A leader resends entries until the follower has acknowledged them.",
		Check: "Does every AppendEntries carry the entries from nextIndex on? Does nextIndex advance only after a success?",
		Read:  pageBackingUp,
	}, lookForLeftBehind,
}

// overdue is how long a follower that can be reached may lack entries.
const overdue = 1500 * time.Millisecond

func lookForLeftBehind(c *cluster, report report) {
	if c.bad < 0 || c.opaque {
		return
	}
	r, since := c.latestReign()
	if r == nil {
		return
	}
	end := c.t.Events[c.bad].At
	for id := range c.n {
		joined, can := since[id]
		if !can || end-max(joined, c.t.Events[r.at].At) < overdue {
			continue
		}
		acked, last, lastAt := uint64(0), uint64(0), -1
		sent, carried, refused, taken := 0, 0, 0, 0
		var snapshot, no *call // the latest that it was sent, and the latest that it refused
		for e := range c.steps {
			k := c.calls[messageID(e)]
			if k == nil || e.at >= c.bad || k.request.Term != r.term || k.from != r.leader || !fromLeader(k.request) {
				continue
			}
			switch {
			case e.Kind == trace.Send && end-e.At > overdue:
				if reach := covered(k.request); reach > last {
					last, lastAt = reach, e.at
				}
			case e.Kind == trace.Send && k.to == id:
				if sent++; k.request.Entries > 0 || k.request.Type == trace.InstallSnapshot {
					carried++
				}
			}
			if e.Kind == trace.Reply && k.to == id {
				acked = max(acked, k.acknowledged())
				if k.request.Type == trace.InstallSnapshot {
					snapshot = k
				} else if !k.reply.OK {
					no = k
				}
				if end-e.At <= overdue && k.answered() && k.reply.OK {
					taken++
				} else if end-e.At <= overdue && k.answered() && k.reply.Term == r.term {
					refused++
				}
			}
		}
		if last > acked && sent > 0 && carried == 0 {
			report(step{at: lastAt, Event: &c.t.Events[lastAt]}, []int{r.leader, id}, nil,
				"Server %d, leader of term %d, had index %d by %s. Server %d acknowledged only up to index %d. It was sent %d requests in the last %v, all without entries.",
				r.leader, r.term, last, c.when(lastAt), id, acked, sent, overdue)
			return
		}
		if last > acked && taken == 0 && refused >= enoughRefused {
			why := "The leader may not lower nextIndex far enough, or may not send its snapshot."
			if snapshot != nil && snapshot.request.Index == no.request.Index {
				why = "Their prevLogIndex is the end of a snapshot. The follower may have kept a conflicting log (Figure 13, step 7)."
			}
			report(step{at: lastAt, Event: &c.t.Events[lastAt]}, []int{r.leader, id}, nil,
				"Server %d, leader of term %d, had index %d by %s. Server %d acknowledged only up to index %d. It rejected all %d requests in the last %v. %s",
				r.leader, r.term, last, c.when(lastAt), id, acked, refused, overdue, why)
			return
		}
	}
}

var commitStalled = note{
	Rule{
		ID: "commit-stalled", Title: "A majority had an entry, but the leader did not commit it", Section: "§5.3, Figure 2 (Leaders)",
		Says:  "A leader commits an entry of its term once a majority has it, and sends the new commitIndex.",
		Check: "Can a late reply lower matchIndex? Does the leader count itself, and recompute commitIndex after each reply?",
	}, lookForStalledCommit,
}

func lookForStalledCommit(c *cluster, report report) {
	if c.bad < 0 || c.opaque || c.majority() < 2 {
		return
	}
	r, _ := c.latestReign()
	if r == nil {
		return
	}
	live := &reign{leader: r.leader, term: r.term, said: r.said, acked: map[int]uint64{}}
	var stuck step
	var late *call // a successful reply that covers less than an earlier one
	commit := uint64(0)
	fewest := c.n // the fewest followers that had acknowledged an index when leaderCommit reached it
	for e := range c.steps {
		k := c.calls[messageID(e)]
		if k == nil || e.at >= c.bad || k.request.Term != r.term || k.from != r.leader || !fromLeader(k.request) {
			continue
		}
		if e.Kind == trace.Send && k.request.Commit > commit {
			if commit = k.request.Commit; commit > r.floor {
				fewest = min(fewest, len(c.having(live, commit)))
			}
		}
		if e.Kind == trace.Return && k.arrived {
			if k.answered() && k.reply.OK && k.request.Entries > 0 && k.acknowledged() < live.acked[k.to] {
				late = k
			}
			live.acked[k.to] = max(live.acked[k.to], k.acknowledged())
		}
		if c.agreed(live) <= commit {
			stuck = step{}
		} else if stuck.Event == nil {
			stuck = e
		}
	}
	agreed := c.agreed(live)
	if f, known := r.said[agreed]; stuck.Event != nil && known && f.term == r.term && c.t.Events[c.bad].At-stuck.At > overdue {
		why, witnesses, adjust := "", []int{f.at}, func(*Rule) {}
		switch have := len(c.having(live, agreed)); {
		case late != nil && late.returned > stuck.at:
			why = fmt.Sprintf(" A reply from server %d for only index %d arrived last (%s). It may have lowered matchIndex.", late.to, late.acknowledged(), c.when(late.returned))
			witnesses = append(witnesses, late.sent, late.returned)
		case have == c.n-1:
			why = " Every server had acknowledged that index, so the size of the majority is not the problem."
			adjust = advice("Is matchIndex set to the last index of the request? Is the search for the new commitIndex off by one, so that it misses the last entry? Does it run after each reply?")
		case have < fewest && fewest < c.n:
			why = fmt.Sprintf(" It had committed earlier entries only after %d followers had acknowledged them. This time %d had.", fewest, have)
			adjust = func(r *Rule) {
				r.Title = "A leader waited for more than a majority"
				r.Check = "Does the leader count itself? Is a count of more than half of all servers enough?"
			}
		}
		report(stuck, append(sorted(c.having(live, agreed)), r.leader), witnesses,
			"Server %d, leader of term %d, knew that a majority had index %d from %s on. Its leaderCommit stayed at %d.%s",
			r.leader, r.term, agreed, c.when(stuck.at), commit, why, adjustment(adjust))
	}
}

package hints

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var refusedAgain = Hint{
	finding.Rule{
		ID: "refused-again", Title: "A rejected AppendEntries was resent unchanged", Section: "§5.3, Figure 2 (Leaders)",
		Says:  "After a rejection, the leader lowers nextIndex before it retries.",
		Check: "Does every rejection lower nextIndex? Is the follower's conflict hint correct?",
		Read:  finding.PageBackingUp,
	}, lookForRepeats,
}

// refusedStorm is why there are too many messages, if all of them are refused.
var refusedStorm = Hint{refusedAgain.Rule, lookForRefusedStorm}

func lookForRefusedStorm(c *model.Cluster, report model.Report) {
	var rejected []*model.Call
	for _, k := range findStorm(c) {
		switch {
		case !k.HasReply():
		case k.Request.Type != trace.AppendEntries || k.Reply.OK || k.Reply.Term != k.Request.Term:
			return
		default:
			rejected = append(rejected, k)
		}
	}
	if len(rejected) >= model.MaxRejections {
		reportRepeats(c, rejected, report)
	}
}

// reportRepeats tells of requests that say the same and are all refused.
func reportRepeats(c *model.Cluster, rejected []*model.Call, report model.Report) {
	first, second, last := rejected[0], rejected[1], rejected[len(rejected)-1]
	report(model.Step{Pos: first.Sent, Event: &c.Trace.Events[first.Sent]}, []int{first.From, first.To}, []int{first.Replied, second.Sent, second.Replied, last.Replied},
		"Server %d, leader of term %d, sent server %d an AppendEntries with prevLogIndex %d. It was rejected %d times in a row, until %s.%s",
		first.From, first.Request.Term, first.To, first.Request.Index, len(rejected), c.When(last.Replied), describeRejection(first))
}

// numberField matches a field that is a number, as a message's Text has it.
var numberField = regexp.MustCompile(`(\w+):(\d+)`)

// describeRejection tells what a refusal says beside Figure 2's fields.
func describeRejection(k *model.Call) string {
	if k.Reply.Text == "" {
		return ""
	}
	text := fmt.Sprintf(" The rejection contains %s.", k.Reply.Text)
	for _, field := range numberField.FindAllStringSubmatch(k.Reply.Text, -1) {
		if strings.Contains(strings.ToLower(field[1]), "term") && k.Request.LogTerm > 0 && field[2] == phrase.Number(k.Request.LogTerm) {
			text += fmt.Sprintf(" %s is the term of the leader's entry at index %d. It should be the term of the follower's entry.", field[0], k.Request.Index)
		}
	}
	return text
}

func lookForRepeats(c *model.Cluster, report model.Report) {
	type pair struct{ from, to int }
	type row struct {
		at    decode.Position // the leader's term, and the index
		calls []*model.Call
	}
	rows := map[pair]*row{}
	accepted := map[int]int{} // by follower: its last successful reply
	for _, k := range c.Calls {
		if k.HasReply() && k.Request.Type == trace.AppendEntries && k.Reply.OK && (k.Request.Entries > 0 || c.ChecksHeartbeats && k.Request.Index > 0) {
			accepted[k.To] = max(accepted[k.To], k.Replied)
		}
	}
	for e := range c.Steps {
		k := c.Calls[model.MessageID(e)]
		if e.Kind != trace.Reply || k == nil || !k.HasReply() || k.Request.Type != trace.AppendEntries || k.Reply.Term != k.Request.Term {
			continue
		}
		at, of := decode.Position{Term: k.Request.Term, Index: k.Request.Index}, pair{k.From, k.To}
		r := rows[of]
		switch {
		case k.Reply.OK:
			delete(rows, of)
		case r == nil || r.at != at:
			rows[of] = &row{at, []*model.Call{k}}
		default:
			// Only what was sent after the leader had the last refusal.
			if last := r.calls[len(r.calls)-1]; last.Arrived && k.Sent > last.Returned {
				r.calls = append(r.calls, k)
			}
			if len(r.calls) == model.MaxRejections && accepted[k.To] < e.Pos {
				reportRepeats(c, r.calls, report)
				return
			}
		}
	}
}

// latest returns the leader of the highest term before the failure, if it
// still runs, and who has been able to talk with it since when.
func latestLeader(c *model.Cluster) (*model.Leadership, map[int]time.Duration) {
	var last *model.Leadership
	for _, r := range c.Leaders {
		if r.Pos < c.FailedAt && (last == nil || r.Term > last.Term) {
			last = r
		}
	}
	if last == nil {
		return nil, nil
	}
	net, since := model.NewLinks(c), map[int]time.Duration{}
	for e := range c.Steps {
		if e.Pos >= c.FailedAt {
			break
		}
		net.Update(e)
		for id := range c.Size {
			if id == last.Leader || !net.Connected(last.Leader, id) {
				delete(since, id)
			} else if _, joined := since[id]; !joined {
				since[id] = e.At
			}
		}
	}
	return last, since
}

var leftBehind = Hint{
	finding.Rule{
		ID: "left-behind", Title: "A follower never received the entries it was missing", Section: "§5.3, Figure 2 (Leaders: nextIndex)",
		Says:  "A leader resends entries until the follower has acknowledged them.",
		Check: "Does every AppendEntries carry the entries from nextIndex on? Does nextIndex advance only after a success?",
		Read:  finding.PageBackingUp,
	}, lookForLeftBehind,
}

func lookForLeftBehind(c *model.Cluster, report model.Report) {
	if c.FailedAt < 0 || c.Opaque {
		return
	}
	r, since := latestLeader(c)
	if r == nil {
		return
	}
	end := c.Trace.Events[c.FailedAt].At
	for id := range c.Size {
		joined, can := since[id]
		if !can || end-max(joined, c.Trace.Events[r.Pos].At) < model.Overdue {
			continue
		}
		acked, last, lastAt := uint64(0), uint64(0), -1
		sent, carried, rejected, taken := 0, 0, 0, 0
		var snapshot, no *model.Call // the latest that it was sent, and the latest that it refused
		for e := range c.Steps {
			k := c.Calls[model.MessageID(e)]
			if k == nil || e.Pos >= c.FailedAt || k.Request.Term != r.Term || k.From != r.Leader || !decode.FromLeader(k.Request) {
				continue
			}
			switch {
			case e.Kind == trace.Send && end-e.At > model.Overdue:
				if reach := decode.LastCovered(k.Request); reach > last {
					last, lastAt = reach, e.Pos
				}
			case e.Kind == trace.Send && k.To == id:
				if sent++; k.Request.Entries > 0 || k.Request.Type == trace.InstallSnapshot {
					carried++
				}
			}
			if e.Kind == trace.Reply && k.To == id {
				acked = max(acked, k.Acknowledged())
				if k.Request.Type == trace.InstallSnapshot {
					snapshot = k
				} else if !k.Reply.OK {
					no = k
				}
				if end-e.At <= model.Overdue && k.HasReply() && k.Reply.OK {
					taken++
				} else if end-e.At <= model.Overdue && k.HasReply() && k.Reply.Term == r.Term {
					rejected++
				}
			}
		}
		if last > acked && sent > 0 && carried == 0 {
			report(model.Step{Pos: lastAt, Event: &c.Trace.Events[lastAt]}, []int{r.Leader, id}, nil,
				"Server %d, leader of term %d, had index %d by %s. Server %d acknowledged only up to index %d. It was sent %d requests in the last %v, all without entries.",
				r.Leader, r.Term, last, c.When(lastAt), id, acked, sent, model.Overdue)
			return
		}
		if last > acked && taken == 0 && rejected >= minRejected {
			why := "The leader may not lower nextIndex far enough, or may not send its snapshot."
			if snapshot != nil && snapshot.Request.Index == no.Request.Index {
				why = "Their prevLogIndex is the end of a snapshot. The follower may have kept a conflicting log (Figure 13, step 7)."
			}
			report(model.Step{Pos: lastAt, Event: &c.Trace.Events[lastAt]}, []int{r.Leader, id}, nil,
				"Server %d, leader of term %d, had index %d by %s. Server %d acknowledged only up to index %d. It rejected all %d requests in the last %v. %s",
				r.Leader, r.Term, last, c.When(lastAt), id, acked, rejected, model.Overdue, why)
			return
		}
	}
}

var commitStalled = Hint{
	finding.Rule{
		ID: "commit-stalled", Title: "A majority had an entry, but the leader did not commit it", Section: "§5.3, Figure 2 (Leaders)",
		Says:  "A leader commits an entry of its term once a majority has it, and sends the new commitIndex.",
		Check: "Can a late reply lower matchIndex? Does the leader count itself, and recompute commitIndex after each reply?",
	}, lookForStalledCommit,
}

func lookForStalledCommit(c *model.Cluster, report model.Report) {
	if c.FailedAt < 0 || c.Opaque || c.Majority() < 2 {
		return
	}
	r, _ := latestLeader(c)
	if r == nil {
		return
	}
	live := &model.Leadership{Leader: r.Leader, Term: r.Term, EntryTerms: r.EntryTerms, Acked: map[int]uint64{}}
	var stuck model.Step
	var late *model.Call // a successful reply that covers less than an earlier one
	commit := uint64(0)
	fewest := c.Size // the fewest followers that had acknowledged an index when leaderCommit reached it
	for e := range c.Steps {
		k := c.Calls[model.MessageID(e)]
		if k == nil || e.Pos >= c.FailedAt || k.Request.Term != r.Term || k.From != r.Leader || !decode.FromLeader(k.Request) {
			continue
		}
		if e.Kind == trace.Send && k.Request.Commit > commit {
			if commit = k.Request.Commit; commit > r.Floor {
				fewest = min(fewest, len(c.AckedBy(live, commit)))
			}
		}
		if e.Kind == trace.Return && k.Arrived {
			if k.HasReply() && k.Reply.OK && k.Request.Entries > 0 && k.Acknowledged() < live.Acked[k.To] {
				late = k
			}
			live.Acked[k.To] = max(live.Acked[k.To], k.Acknowledged())
		}
		if c.MajorityAcked(live) <= commit {
			stuck = model.Step{}
		} else if stuck.Event == nil {
			stuck = e
		}
	}
	agreed := c.MajorityAcked(live)
	if f, known := r.EntryTerms[agreed]; stuck.Event != nil && known && f.Term == r.Term && c.Trace.Events[c.FailedAt].At-stuck.At > model.Overdue {
		why, witnesses, adjust := "", []int{f.Pos}, func(*finding.Rule) {}
		switch have := len(c.AckedBy(live, agreed)); {
		case late != nil && late.Returned > stuck.Pos:
			why = fmt.Sprintf(" A reply from server %d for only index %d arrived last (%s). It may have lowered matchIndex.", late.To, late.Acknowledged(), c.When(late.Returned))
			witnesses = append(witnesses, late.Sent, late.Returned)
		case have == c.Size-1:
			why = " Every server had acknowledged that index, so the size of the majority is not the problem."
			adjust = finding.Advice("Is matchIndex set to the last index of the request? Is the search for the new commitIndex off by one, so that it misses the last entry? Does it run after each reply?")
		case have < fewest && fewest < c.Size:
			why = fmt.Sprintf(" It had committed earlier entries only after %d followers had acknowledged them. This time %d had.", fewest, have)
			adjust = func(r *finding.Rule) {
				r.Title = "A leader waited for more than a majority"
				r.Check = "Does the leader count itself? Is a count of more than half of all servers enough?"
			}
		}
		report(stuck, append(model.SortedIDs(c.AckedBy(live, agreed)), r.Leader), witnesses,
			"Server %d, leader of term %d, knew that a majority had index %d from %s on. Its leaderCommit stayed at %d.%s",
			r.Leader, r.Term, agreed, c.When(stuck.Pos), commit, why, finding.Adjustment(adjust))
	}
}

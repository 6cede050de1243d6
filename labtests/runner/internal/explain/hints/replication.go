package hints

import (
	"cmp"
	"fmt"
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

const rejectedAgainCheck = "Does every rejection lower nextIndex? Does the follower's conflict hint describe its own log, and not the request?"

var rejectedAgain = finding.Rule{
	ID: "refused-again", Title: "A rejected AppendEntries was resent unchanged", Section: "§5.3, Figure 2 (Leaders)",
	Says:  "After a rejection, the leader lowers nextIndex before it retries.",
	Check: rejectedAgainCheck,
	Read:  finding.PageBackingUp,
}

var slowBackup = finding.Rule{
	ID: "slow-backup", Title: "The leader backed up one entry at a time", Section: "§5.3 (end)",
	Says:  "The labs require a leader to skip a whole term after each rejection.",
	Check: "Does a rejection carry the conflicting term and its first index? Does the leader use them for nextIndex?",
	Read:  finding.PageBackingUp,
}

// rejections returns the longest recent series of AppendEntries that a follower rejected, in which
// prevLogIndex falls by step each time. It counts only if the follower accepted nothing afterwards.
func rejections(c *model.Cluster, step uint64) (longest []*model.Call) {
	series, best := map[int][]*model.Call{}, map[int][]*model.Call{} // by follower
	acked := map[decode.ServerTerm]uint64{}
	for e, k := range c.History {
		if e.Kind != trace.Reply || k == nil || !k.HasReply() || k.Request.Type != trace.AppendEntries || k.Reply.Term != k.Request.Term {
			continue
		}
		row, last := series[k.To], k
		if len(row) > 0 {
			last = row[len(row)-1]
		}
		follower := decode.ServerTerm{Server: k.To, Term: k.Request.Term}
		acked[follower] = max(acked[follower], k.Acknowledged())
		switch same := last != k && last.Request.Term == k.Request.Term; {
		case !k.Reply.OK && k.Request.Entries == 0 && !c.AcceptsHeartbeats && k.Request.Index <= acked[follower]: // it is up to date, and rejects every heartbeat
		case k.Reply.OK && (k.Request.Entries > 0 || c.ChecksHeartbeats && k.Request.Index > 0):
			row, best[k.To] = nil, nil
		case k.Reply.OK, same && k.Sent < last.Sent: // an empty heartbeat, or a request that was overtaken
		case same && k.Request.Index+step == last.Request.Index && (step > 0 || last.Arrived && k.Sent > last.Returned):
			row = append(row, k)
		case !same || k.Request.Index != last.Request.Index:
			row = []*model.Call{k}
		}
		if series[k.To] = row; len(row) >= len(best[k.To]) && c.BeforeFailure(e.Pos) <= 2*model.Overdue {
			best[k.To] = row
		}
	}
	for id := range c.Size {
		if len(best[id]) > len(longest) {
			longest = best[id]
		}
	}
	return longest
}

func findRepeats(c *model.Cluster, report model.Report) {
	all := rejections(c, 0)
	if len(all) < model.MaxRejections {
		return
	}
	first, last := all[0], all[len(all)-1]
	m, snapshot, facts, check := first.Request, uint64(0), "", rejectedAgainCheck
	for e, k := range c.History {
		if e.Kind == trace.Enter && e.Text == "Snapshot" && e.Server == first.To {
			snapshot = max(snapshot, e.Index)
		} else if e.Kind == trace.Reply && k != nil && k.To == first.To && k.Request.Type == trace.InstallSnapshot && k.Acknowledged() > snapshot {
			snapshot = k.Request.Index
		}
	}
	next := c.Value(first.From, trace.StateNext, last.Sent, first.To)
	if next != nil && next.Before <= first.Sent {
		check = "These rejections did not change nextIndex. Does the leader ignore them, or does the follower's hint give the same value again?"
	} else if next != nil {
		check = "nextIndex changed in between, but prevLogIndex did not. Does another line set it back?"
	}
	if first.Reply.Text != "" {
		facts = fmt.Sprintf(" The rejection contains %s.", first.Reply.Text)
	}
	facts += has(next) + has(c.Value(first.To, trace.StateLogLength, last.Handled), c.Value(first.To, trace.StateSnapshot, last.Handled))
	if next.AtLeast(m.Index+2) && next.Before <= first.Sent && c.Indexes.Plain() {
		check = "prevLogIndex is not nextIndex - 1. Does the leader set prevLogIndex and prevLogTerm in every request?"
	} else if snapshot > 0 && m.Index <= snapshot {
		facts += fmt.Sprintf(" Server %d took or was sent a snapshot up to index %d.", first.To, snapshot)
		check = "Are lastIncludedIndex and lastIncludedTerm persisted, and restored in Make? At lastIncludedIndex, do both sides use lastIncludedTerm? Does InstallSnapshot set both, and discard a conflicting log? " + check
	} else if m.Index == 0 {
		check = "Every log matches at index 0. Does the follower accept that, also if its own log is longer? Does the leader set prevLogIndex in every request?"
	}
	report(c.EventAt(first.Sent), []int{first.From, first.To}, []int{first.Replied, all[1].Sent, all[1].Replied, last.Replied},
		"Server %d, leader of term %d, sent server %d an AppendEntries with prevLogIndex %d and prevLogTerm %d. It was rejected %d times in a row, until %s.%s",
		first.From, m.Term, first.To, m.Index, m.LogTerm, len(all), c.When(last.Replied), facts, finding.Advice(check))
}

// slowSteps is how many rejections in a row, each for one entry, are too many.
const slowSteps = 10

func findSlowBackup(c *model.Cluster, report model.Report) {
	if all := rejections(c, 1); len(all) >= slowSteps {
		first, last := all[0], all[len(all)-1]
		report(c.EventAt(first.Sent), []int{first.From, first.To}, []int{first.Replied, all[1].Sent, all[1].Replied, last.Sent, last.Replied},
			"Server %d, leader of term %d, lowered nextIndex for server %d by one for each rejection. prevLogIndex went from %d to %d in %v. When the test failed, that follower still had no match.",
			first.From, first.Request.Term, first.To, first.Request.Index, last.Request.Index, ms(c.EventAt(last.Replied).At-c.EventAt(first.Sent).At))
	}
}

var leftBehind = finding.Rule{
	ID: "left-behind", Title: "A follower never received the entries it was missing", Section: "§5.3, Figure 2 (Leaders: nextIndex)",
	Says:  "A leader resends entries until the follower has acknowledged them.",
	Check: "Does every AppendEntries carry the entries from nextIndex on? Does nextIndex advance only after a success?",
	Read:  finding.PageBackingUp,
}

// findLeftBehind finds a connected follower that lacks an entry for a long time, and counts what it was sent.
func findLeftBehind(c *model.Cluster, report model.Report) {
	r := latestLeader(c)
	if r == nil || c.Opaque || c.BeforeFailure(r.Pos) < model.Overdue {
		return
	}
	for id := range c.Size {
		net, connected := model.NewLinks(c), id != r.Leader
		end, endAt, requests, progress := uint64(0), -1, map[string]int{}, false
		for e, k := range c.History {
			recent, own := c.BeforeFailure(e.Pos) <= model.Overdue, k != nil && k.From == r.Leader && k.Request.Term == r.Term && decode.FromLeader(k.Request)
			connected = connected && (!recent || net.Connected(r.Leader, id))
			switch net.Update(e); {
			case !recent && e.Kind == trace.Propose && e.Flag && e.Term == r.Term && e.Index > end:
				end, endAt = e.Index, e.Pos
			case !own || e.Kind != trace.Send:
			case !recent && decode.LastCovered(k.Request) > end:
				end, endAt = decode.LastCovered(k.Request), e.Pos
			case recent && k.To == id:
				requests[describeExchange(k)]++
				progress = progress || k.Request.Entries > 0 && (!k.HasReply() || k.Reply.OK)
			}
		}
		if connected && end > r.Acked[id] && len(requests) > 0 && !progress {
			next, check := c.Value(r.Leader, trace.StateNext, c.FailedAt, id), ""
			switch {
			case requests["were rejected"] > 0:
				check = rejectedAgainCheck
			case requests["had no entries"] == 0:
				check = "Does the reply to InstallSnapshot move nextIndex and matchIndex past the snapshot?"
			case next.AtLeast(end + 1):
				check = "nextIndex is past an entry that the follower never acknowledged. Does it advance only after a success, to the end of that request?"
			case next != nil:
				check = "nextIndex is before the end of the log. Does every AppendEntries, also a heartbeat, carry the entries from nextIndex on?"
			}
			report(c.EventAt(endAt), []int{r.Leader, id}, nil,
				"Server %d, leader of term %d, had index %d by %s. Server %d acknowledged only up to index %d. Of the requests to it in the last %v, %s.%s",
				r.Leader, r.Term, end, c.When(endAt), id, r.Acked[id], model.Overdue, byFrequency(requests), has(next), finding.Advice(check))
		}
	}
}

func describeExchange(k *model.Call) string {
	switch {
	case k.Request.Type == trace.InstallSnapshot:
		return fmt.Sprintf("sent the snapshot up to index %d", k.Request.Index)
	case k.HasReply() && !k.Reply.OK:
		return "were rejected"
	}
	return "had no entries"
}

var commitStalled = finding.Rule{
	ID: "commit-stalled", Title: "A majority had an entry, but the leader did not commit it", Section: "§5.3, Figure 2 (Leaders)",
	Says:  "A leader commits an entry of its term once a majority has it, and sends the new commitIndex.",
	Check: "Is matchIndex the last index of the request, and can a late reply lower it? " + countCheck,
}

const countCheck = "Does the leader count itself? Does the search for commitIndex include the last entry? Does it run after each reply?"

var commitUnannounced = finding.Rule{
	ID: "commit-unannounced", Title: "A leader committed an entry, but did not tell its followers", Section: "§5.3, Figure 2 (AppendEntries: leaderCommit)",
	Says:  "Every AppendEntries, including a heartbeat, carries the leader's commitIndex.",
	Check: "Does every heartbeat carry commitIndex as its leaderCommit?",
}

// findStalledCommit finds a leaderCommit that stays below an entry that a majority has. It reports that
// only if committed says correctly whether the leader has committed the entry.
func findStalledCommit(c *model.Cluster, report model.Report, committed bool) {
	r := latestLeader(c)
	if r == nil || c.Opaque || c.Majority() < 2 {
		return
	}
	known := &model.Leadership{Leader: r.Leader, Acked: map[int]uint64{}} // from the replies that arrived
	stuck, sent, commit, late := model.Step{}, model.Step{}, uint64(0), ""
	for e, k := range c.History {
		if e.Kind == trace.Kill && e.Server == r.Leader && e.Pos > r.Pos && (stuck.Event == nil || e.At-stuck.At <= model.Overdue) {
			return // it had no time to commit
		}
		if k == nil || k.Request.Term != r.Term || k.From != r.Leader || !decode.FromLeader(k.Request) {
			continue
		}
		if e.Kind == trace.Send {
			commit, sent = max(commit, k.Request.Commit), e
		} else if e.Kind == trace.Return && k.Arrived && k.To != k.From {
			if k.Request.Entries > 0 && k.Acknowledged() > 0 && k.Acknowledged() < known.Acked[k.To] {
				late = fmt.Sprintf(" A reply from server %d for only index %d arrived late (%s).", k.To, k.Acknowledged(), c.When(e.Pos))
			}
			known.Acked[k.To] = max(known.Acked[k.To], k.Acknowledged())
		}
		if c.MajorityAcked(known) <= commit {
			stuck, late = model.Step{}, ""
		} else if stuck.Event == nil {
			stuck = e
		}
	}
	index := c.MajorityAcked(known)
	entry, own := r.EntryTerms[index], c.Value(r.Leader, trace.StateCommit, c.FailedAt)
	if stuck.Event == nil || entry.Term != r.Term || c.BeforeFailure(stuck.Pos) <= model.Overdue || committed != (own.AtLeast(c.Indexes.Commit(index)) || c.Server(r.Leader).Delivered >= index) {
		return
	}
	if committed && sent.Pos < stuck.Pos {
		report(stuck, []int{r.Leader}, nil, "Server %d, leader of term %d, committed index %d, but sent no request after that.%s",
			r.Leader, r.Term, index, has(own), finding.Advice("Does the leader keep sending heartbeats when it has no new entries?"))
		return
	} else if committed {
		report(sent, []int{r.Leader, sent.Peer}, []int{stuck.Pos}, "Server %d, leader of term %d, committed index %d, but no request carried that. Its last one had leaderCommit %d.%s",
			r.Leader, r.Term, index, sent.Message.Commit, has(own))
		return
	}
	have, state, moved := c.AckedBy(known, index), []*model.Write{own}, 0
	fell, check := Fall(&c.Run, own, c.FailedAt)
	for id := range c.Size {
		match := c.Value(r.Leader, trace.StateMatch, c.FailedAt, id)
		if state = append(state, match); match.AtLeast(index) && id != r.Leader {
			moved++
		} else if lags := fell == "" && match != nil && slices.Contains(have, id); lags && match.Fell() && match.Before > r.Pos {
			fell, check = Fall(&c.Run, match, c.FailedAt)
		} else if lags && c.Indexes.Plain() {
			check = "matchIndex is below what the follower acknowledged. Does every successful reply set it to prevLogIndex plus the number of entries?"
		}
	}
	if moved+1 >= c.Majority() && fell == "" {
		late, check = "", countCheck
	}
	report(stuck, append(have, r.Leader), []int{entry.Pos},
		"Server %d, leader of term %d, knew that %d of its %d followers had index %d. From %s on it could have committed more, but its leaderCommit stayed at %d.%s",
		r.Leader, r.Term, len(have), c.Size-1, index, c.When(stuck.Pos), commit, late+cmp.Or(fell, has(state...)), finding.Advice(check))
}

var extraEntries = finding.Rule{
	ID: "extra-entries", Title: "A leader sent entries that Start had not created", Section: "§5.3, Figure 2 (AppendEntries: entries)",
	Says:  "An AppendEntries carries the leader's entries from prevLogIndex + 1 on, and nothing else.",
	Check: "Does the slice start at prevLogIndex + 1? Is it made with a length and then appended to, so that it starts with empty entries of term 0?",
	Read:  finding.PageBackingUp,
}

// findExtraEntries says nothing about a Raft that sends entries before any Start, because it creates its own.
func findExtraEntries(c *model.Cluster, report model.Report) {
	var started model.Step
	inProgress := 0 // calls of Start
	for e, k := range c.History {
		switch {
		case e.Kind == trace.Enter && e.Text == "Start":
			inProgress++
		case e.Kind == trace.Propose:
			if inProgress = max(0, inProgress-1); e.Flag && (started.Event == nil || e.Index > started.Index) {
				started = e
			}
		case e.Kind != trace.Send || k == nil || !decode.FromLeader(k.Request) || k.Request.Entries == 0 || inProgress > 0:
		case started.Event == nil || c.SelfReports[k.From]:
			return
		case decode.LastCovered(k.Request) > started.Index:
			report(e, []int{k.From, k.To}, []int{started.Pos, k.Replied},
				"Server %d sent %d entries after prevLogIndex %d, so they end at index %d. The highest index that Start had returned on any server was %d.",
				k.From, k.Request.Entries, k.Request.Index, decode.LastCovered(k.Request), started.Index)
			return
		}
	}
}

// findFatalEntries finds such a request directly before a panic.
func findFatalEntries(c *model.Cluster, report model.Report) {
	findExtraEntries(c, func(e model.Step, servers, evidence []int, because string, args ...any) {
		if c.Ending() == model.Crashed && c.BeforeFailure(e.Pos) <= model.Instant {
			report(e, servers, evidence, because, args...)
		}
	})
}

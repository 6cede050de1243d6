package hints

import (
	"fmt"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

const rejectedAgainCheck = "Does every rejection lower nextIndex? Does the follower's conflict hint describe its own log, and not the request?"

var rejectedAgain = Hint{
	finding.Rule{
		ID: "refused-again", Title: "A rejected AppendEntries was resent unchanged", Section: "§5.3, Figure 2 (Leaders)",
		Says:  "After a rejection, the leader lowers nextIndex before it retries.",
		Check: rejectedAgainCheck,
		Read:  finding.PageBackingUp,
	}, findRepeats,
}

var slowBackup = Hint{
	finding.Rule{
		ID: "slow-backup", Title: "The leader backed up one entry at a time", Section: "§5.3 (end)",
		Says:  "The labs require a leader to skip a whole term after each rejection.",
		Check: "Does a rejection carry the conflicting term and its first index? Does the leader use them for nextIndex?",
		Read:  finding.PageBackingUp,
	}, findSlowBackup,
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
	m, snapshot, restart, facts, check := first.Request, uint64(0), -1, "", rejectedAgainCheck
	for e, k := range c.History {
		switch {
		case decode.Owner(e.Event) != first.To:
		case e.Kind == trace.Enter && e.Text == "Snapshot" && e.Index > snapshot:
			snapshot, restart = e.Index, -1
		case e.Kind == trace.Reply && k != nil && k.Request.Type == trace.InstallSnapshot && k.Acknowledged() > snapshot:
			snapshot, restart = k.Request.Index, -1
		case e.Kind == trace.Make && snapshot > 0:
			restart = e.Pos
		}
	}
	if first.Reply.Text != "" {
		facts = fmt.Sprintf(" The rejection contains %s.", first.Reply.Text)
	}
	if snapshot > 0 && m.Index <= snapshot {
		facts += fmt.Sprintf(" Server %d took or was sent a snapshot up to index %d.", first.To, snapshot)
		check = "At lastIncludedIndex, do both sides use lastIncludedTerm? Does InstallSnapshot set both, and discard a conflicting log? " + check
		if restart >= 0 {
			facts += fmt.Sprintf(" It restarted after that (%s).", c.When(restart))
			check = "Are lastIncludedIndex and lastIncludedTerm persisted, and restored in Make? " + check
		}
	} else if m.Index == 0 {
		check = "Every log matches at index 0. Does the follower accept that, also if its own log is longer? Does the leader set prevLogIndex in every request?"
	}
	report(c.EventAt(first.Sent), []int{first.From, first.To}, []int{first.Replied, all[1].Sent, all[1].Replied, last.Replied, restart},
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

var leftBehind = Hint{
	finding.Rule{
		ID: "left-behind", Title: "A follower never received the entries it was missing", Section: "§5.3, Figure 2 (Leaders: nextIndex)",
		Says:  "A leader resends entries until the follower has acknowledged them.",
		Check: "Does every AppendEntries carry the entries from nextIndex on? Does nextIndex fall after a rejection, and advance only after a success, also of InstallSnapshot?",
		Read:  finding.PageBackingUp,
	}, findLeftBehind,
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
			report(c.EventAt(endAt), []int{r.Leader, id}, nil,
				"Server %d, leader of term %d, had index %d by %s. Server %d acknowledged only up to index %d. Of the requests to it in the last %v, %s.",
				r.Leader, r.Term, end, c.When(endAt), id, r.Acked[id], model.Overdue, byFrequency(requests))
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

var commitStalled = Hint{
	finding.Rule{
		ID: "commit-stalled", Title: "A majority had an entry, but the leader did not commit it", Section: "§5.3, Figure 2 (Leaders)",
		Says:  "A leader commits an entry of its term once a majority has it, and sends the new commitIndex.",
		Check: "Is matchIndex the last index of the request, and can a late reply lower it? Does the leader count itself? Does the search for commitIndex include the last entry, and run after each reply?",
	}, findStalledCommit,
}

func findStalledCommit(c *model.Cluster, report model.Report) {
	r := latestLeader(c)
	if r == nil || c.Opaque || c.Majority() < 2 {
		return
	}
	known := &model.Leadership{Leader: r.Leader, Acked: map[int]uint64{}} // from the replies that arrived
	stuck, commit, late := model.Step{}, uint64(0), ""
	for e, k := range c.History {
		if e.Kind == trace.Kill && e.Server == r.Leader && e.Pos > r.Pos && (stuck.Event == nil || e.At-stuck.At <= model.Overdue) {
			return // it had no time to commit
		}
		if k == nil || k.Request.Term != r.Term || k.From != r.Leader || !decode.FromLeader(k.Request) {
			continue
		}
		if e.Kind == trace.Send {
			commit = max(commit, k.Request.Commit)
		} else if e.Kind == trace.Return && k.Arrived {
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
	if entry := r.EntryTerms[index]; stuck.Event != nil && entry.Term == r.Term && c.BeforeFailure(stuck.Pos) > model.Overdue {
		have := model.SortedIDs(c.AckedBy(known, index))
		report(stuck, append(have, r.Leader), []int{entry.Pos},
			"Server %d, leader of term %d, knew that %d of its %d followers had index %d. From %s on it could have committed more, but its leaderCommit stayed at %d.%s",
			r.Leader, r.Term, len(have), c.Size-1, index, c.When(stuck.Pos), commit, late)
	}
}

var extraEntries = Hint{
	finding.Rule{
		ID: "extra-entries", Title: "A leader sent entries that Start had not created", Section: "§5.3, Figure 2 (AppendEntries: entries)",
		Says:  "An AppendEntries carries the leader's entries from prevLogIndex + 1 on, and nothing else.",
		Check: "Does the slice start at prevLogIndex + 1? Is it made with a length and then appended to, so that it starts with empty entries of term 0?",
		Read:  finding.PageBackingUp,
	}, findExtraEntries,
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

// fatalEntries is for such a request directly before a panic.
var fatalEntries = Hint{extraEntries.Rule, func(c *model.Cluster, report model.Report) {
	findExtraEntries(c, func(e model.Step, servers, evidence []int, because string, args ...any) {
		if c.Ending() == model.Crashed && c.BeforeFailure(e.Pos) <= model.Instant {
			report(e, servers, evidence, because, args...)
		}
	})
}}

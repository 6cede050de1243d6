package hints

import (
	"fmt"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var rejectedAgain = finding.Rule{
	ID: "refused-again", Title: "A rejected prevLogIndex was sent again and again", Section: "§5.3, Figure 2 (Leaders)",
	Says: "After a rejection, the leader lowers nextIndex before it retries.",
	Read: finding.PageBackingUp,
}

var slowBackup = finding.Rule{
	ID: "slow-backup", Title: "The leader backed up one entry at a time", Section: "§5.3 (end)",
	Says: "The labs require a leader to skip a whole term after each rejection.",
	Read: finding.PageBackingUp,
}

// rejections returns the longest recent series of AppendEntries that a follower rejected, in which
// prevLogIndex falls by step each time. It counts only if the follower accepted nothing afterwards.
func rejections(c *model.Cluster, step uint64) (longest []*model.Call) {
	series, best := map[int][]*model.Call{}, map[int][]*model.Call{} // by follower
	acked := map[decode.ServerTerm]uint64{}
	for e, k := range c.History {
		if e.Kind != trace.Reply || !k.Is(trace.AppendEntries) || !k.HasReply() || k.Reply.Term != k.Request.Term {
			continue
		}
		acked[k.Receiver()] = max(acked[k.Receiver()], k.Acknowledged())
		switch {
		case provesMatch(c, k):
			series[k.To], best[k.To] = nil, nil
		case provesMismatch(c, k, acked[k.Receiver()]):
			series[k.To] = extendSeries(series[k.To], k, step)
		}
		if len(series[k.To]) >= len(best[k.To]) && c.BeforeFailure(e.Pos) <= 2*model.Overdue {
			best[k.To] = series[k.To]
		}
	}
	for id := range c.Size {
		if len(best[id]) > len(longest) {
			longest = best[id]
		}
	}
	return longest
}

// provesMatch is false for the success of a heartbeat that the follower may not have checked.
func provesMatch(c *model.Cluster, k *model.Call) bool {
	checked := k.Request.Entries > 0 || (c.ChecksHeartbeats && k.Request.Index > 0)
	return k.Reply.OK && checked
}

// provesMismatch is false for a follower that is up to date and rejects every heartbeat.
func provesMismatch(c *model.Cluster, k *model.Call, acked uint64) bool {
	routine := k.Request.Entries == 0 && !c.AcceptsHeartbeats && k.Request.Index <= acked
	return k.Rejected() && !routine
}

// extendSeries adds a rejected request to a series, ignores it, or begins a new series with it.
func extendSeries(series []*model.Call, k *model.Call, step uint64) []*model.Call {
	if len(series) == 0 {
		return []*model.Call{k}
	}
	last := series[len(series)-1]
	afterReply := last.Arrived && k.Sent > last.Returned
	switch {
	case last.Request.Term != k.Request.Term:
		return []*model.Call{k}
	case k.Sent < last.Sent: // it was overtaken
		return series
	case k.Request.Index+step == last.Request.Index && (step > 0 || afterReply):
		return append(series, k)
	case k.Request.Index == last.Request.Index: // a copy
		return series
	}
	return []*model.Call{k}
}

func findRepeats(c *model.Cluster, report model.Report) {
	all := rejections(c, 0)
	if len(all) < model.MaxRejections {
		return
	}
	first, last := all[0], all[len(all)-1]
	report(c.EventAt(first.Sent), []int{first.From, first.To},
		[]int{first.Replied, all[1].Sent, all[1].Replied, last.Replied},
		"In term %d, server %d sent server %d an AppendEntries with %s. "+
			"That index was rejected %d times in a row, until %s.%s",
		first.Request.Term, first.From, first.To, c.LogFields(first), len(all), c.When(last.Replied),
		describeRepeats(c, first, last))
}

// describeRepeats describes the first rejection, and both servers at the last one.
func describeRepeats(c *model.Cluster, first, last *model.Call) (text string) {
	if first.Reply.Text != "" {
		text = fmt.Sprintf(" The first rejection contains %s.", first.Reply.Text)
	}
	next := c.Value(first.From, trace.StateNext, last.Sent, first.To)
	text += has(next)
	if next != nil && next.Before <= first.Sent {
		text += " It did not change in that time."
	} else if next != nil {
		text += " It changed in between."
	}
	snapshot := c.Value(first.To, trace.StateSnapshot, last.Handled)
	text += has(c.Value(first.To, trace.StateLogLength, last.Handled), snapshot)
	if index := highestSnapshot(c, first.To); index > 0 && first.Request.Index <= index && !snapshot.AtLeast(index) {
		text += fmt.Sprintf(" Server %d took or was sent a snapshot up to index %d.", first.To, index)
	}
	return text + c.SnapshotBehind(first)
}

// highestSnapshot returns the highest index for which a server got a call of Snapshot or an InstallSnapshot.
func highestSnapshot(c *model.Cluster, id int) (index uint64) {
	for e, k := range c.History {
		switch {
		case decode.Owner(e.Event) != id:
		case e.Enters("Snapshot"):
			index = max(index, e.Index)
		case e.Kind == trace.Reply && k.Is(trace.InstallSnapshot) && k.Acknowledged() > index:
			index = k.Request.Index
		}
	}
	return index
}

// slowSteps is how many rejections in a row, each for one entry, are too many.
const slowSteps = 10

func findSlowBackup(c *model.Cluster, report model.Report) {
	if all := rejections(c, 1); len(all) >= slowSteps {
		first, last := all[0], all[len(all)-1]
		report(c.EventAt(first.Sent), []int{first.From, first.To}, []int{first.Replied, all[1].Sent, all[1].Replied, last.Sent, last.Replied},
			"In term %d, server %d lowered prevLogIndex for server %d by one for each rejection, "+
				"from %d to %d in %v. That follower accepted no entries afterwards.",
			first.Request.Term, first.From, first.To, c.AsSent(first.Sent).Index, c.AsSent(last.Sent).Index,
			ms(c.Elapsed(first.Sent, c.EventAt(last.Replied))))
	}
}

var leftBehind = finding.Rule{
	ID: "left-behind", Title: "A connected follower never acknowledged the leader's entries",
	Section: "§5.3, Figure 2 (Leaders: nextIndex)",
	Says:    "A leader resends entries until the follower has acknowledged them.",
	Read:    finding.PageBackingUp,
}

// findLeftBehind finds a connected follower that lacks an entry for a long time, and counts what it was sent.
func findLeftBehind(c *model.Cluster, report model.Report) {
	r := latestLeader(c)
	if r == nil || c.Opaque || c.BeforeFailure(r.Pos) < model.Overdue {
		return
	}
	end, shown := overdueEntry(c, r)
	verb := "sent a request up to"
	if shown.Event != nil && shown.AcceptsCommand() {
		verb = "accepted a command for"
	}
	for id := range c.Size {
		if id == r.Leader || end <= r.Acked[id] || !stayedConnected(c, r.Leader, id) {
			continue
		}
		if requests, progress := recentRequests(c, r, id); len(requests) > 0 && !progress {
			report(shown, []int{r.Leader, id}, nil,
				"In term %d, server %d %s index %d (%s). Server %d acknowledged only up to index %d in that term. "+
					"Of the requests to it in the last %v, %s.%s",
				r.Term, r.Leader, verb, end, c.When(shown.Pos), id, r.Acked[id], model.Overdue, byFrequency(requests),
				hadAt(c, c.FailedAt, c.Value(r.Leader, trace.StateNext, c.FailedAt, id)))
			return
		}
	}
}

// sentBy reports whether k is a request of a leader in its term.
func sentBy(r *model.Leadership, k *model.Call) bool {
	return k.OfLeader() && k.From == r.Leader && k.Request.Term == r.Term
}

// overdueEntry returns the highest index that a leader showed long before the failure, with the event.
func overdueEntry(c *model.Cluster, r *model.Leadership) (index uint64, shown model.Step) {
	for e, k := range c.History {
		switch {
		case c.BeforeFailure(e.Pos) <= model.Overdue:
		case e.AcceptsCommand() && e.Server == r.Leader && e.Term == r.Term && e.Index > index:
			index, shown = e.Index, e
		case e.Kind == trace.Send && sentBy(r, k) && decode.LastCovered(k.Request) > index:
			index, shown = decode.LastCovered(k.Request), e
		}
	}
	return index, shown
}

// stayedConnected reports whether two servers were connected throughout the time just before the failure.
func stayedConnected(c *model.Cluster, a, b int) bool {
	net := model.NewLinks(c)
	for e := range c.History {
		if c.BeforeFailure(e.Pos) <= model.Overdue && !net.Connected(a, b) {
			return false
		}
		net.Update(e)
	}
	return true
}

// recentRequests counts a leader's last requests to a follower by their outcome. Progress is true if one had
// entries and was not rejected.
func recentRequests(c *model.Cluster, r *model.Leadership, id int) (outcomes map[string]int, progress bool) {
	outcomes = map[string]int{}
	for e, k := range c.History {
		if e.Kind != trace.Send || !sentBy(r, k) || k.To != id || c.BeforeFailure(e.Pos) > model.Overdue {
			continue
		}
		outcomes[describeExchange(k)]++
		if k.Request.Entries > 0 && (!k.HasReply() || k.Reply.OK) {
			progress = true
		}
	}
	return outcomes, progress
}

func describeExchange(k *model.Call) string {
	switch {
	case k.Request.Type == trace.InstallSnapshot:
		return fmt.Sprintf("sent the snapshot up to index %d", k.Request.Index)
	case !k.HasReply():
		return "got no reply"
	case !k.Reply.OK:
		return "were rejected"
	}
	return "were accepted without entries"
}

var extraEntries = finding.Rule{
	ID: "extra-entries", Title: "A leader sent entries that Start had not created",
	Section: "§5.3, Figure 2 (AppendEntries: entries)",
	Says:    "An AppendEntries carries the leader's entries from prevLogIndex + 1 on, and nothing else.",
	Read:    finding.PageBackingUp,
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
		case e.Kind != trace.Send || !k.OfLeader() || k.Request.Entries == 0 || inProgress > 0:
		case started.Event == nil || c.SelfReports[k.From]:
			return
		case decode.LastCovered(k.Request) > started.Index:
			report(e, []int{k.From, k.To}, []int{started.Pos, k.Replied},
				"Server %d sent %d entries after prevLogIndex %v, so they end at index %d. "+
					"The highest index that Start had returned on any server was %d.",
				k.From, k.Request.Entries, c.AsSent(k.Sent).Index, decode.LastCovered(k.Request), started.Index)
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

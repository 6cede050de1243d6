package hints

import (
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var startRejected = Hint{
	finding.Rule{
		ID: "start-rejected", Title: "A follower kept rejecting prevLogIndex 0", Section: "§5.3, Figure 2 (AppendEntries 2)",
		Says:  "Every log matches at index 0, so a follower without a snapshot accepts an AppendEntries with prevLogIndex 0.",
		Check: "Does the consistency check pass for prevLogIndex 0? Do the leader and the follower use the same prevLogTerm for it?",
		Read:  finding.PageBackingUp,
	}, lookForRejectedStart,
}

// lookForRejectedStart finds a follower that rejects entries from the start of the log
// until the test fails.
func lookForRejectedStart(c *model.Cluster, report model.Report) {
	rejected := map[int][]*model.Call{} // by follower, since it last accepted entries
	length := map[int]uint64{}          // by server: the last index that it has started or acknowledged
	ends := map[*model.Call]uint64{}    // the length of the leader's log when it sent a request
	for e := range c.Steps {
		switch k := c.Calls[model.MessageID(e)]; {
		case e.Pos >= c.FailedAt:
		case e.Kind == trace.Enter && e.Text == "Snapshot", k != nil && k.Request.Type == trace.InstallSnapshot:
			return
		case e.Kind == trace.Propose && e.Flag:
			length[e.Server] = e.Index
		case k == nil || !decode.FromLeader(k.Request) || k.Request.Entries == 0:
		case e.Kind == trace.Send:
			ends[k] = length[k.From]
		case e.Kind != trace.Reply || !k.HasReply() || !k.ReceiverAlive():
		case k.Reply.OK:
			length[k.To] = decode.LastCovered(k.Request)
			delete(rejected, k.To)
		case k.Request.Index == 0 && k.Request.LogTerm == 0 && k.Reply.Term == k.Request.Term:
			rejected[k.To] = append(rejected[k.To], k)
		}
	}
	for id := 0; id < c.Size && !c.HiddenSnapshots; id++ {
		if all := rejected[id]; len(all) >= model.MaxRejections {
			reportRejectedStart(c, report, all, length[id], ends[all[len(all)-1]])
			return
		}
	}
}

func reportRejectedStart(c *model.Cluster, report model.Report, all []*model.Call, followerEnd, leaderEnd uint64) {
	const because = "Server %d rejected %d requests with entries and prevLogIndex 0, from %s until the test failed."
	first, last := all[0], all[len(all)-1]
	e, servers, witnesses := model.Step{Pos: first.Replied, Event: &c.Trace.Events[first.Replied]}, []int{first.From, first.To}, []int{first.Sent, last.Sent, last.Replied}
	batched := !slices.ContainsFunc(all, func(k *model.Call) bool { return k.Request.Entries < last.Request.Entries })
	switch {
	case decode.LastCovered(last.Request) < leaderEnd && !batched:
		report(e, servers, witnesses, because+" The leader's log ended at index %d, so the last request held only the last %d entries, and its prevLogIndex should have been %d.",
			first.To, len(all), c.When(first.Replied), leaderEnd, last.Request.Entries, leaderEnd-decode.LastCovered(last.Request), finding.Adjustment(func(r *finding.Rule) {
				r.Title = "A leader sent entries without their prevLogIndex"
				r.Check = "Does every AppendEntries, also a heartbeat, set prevLogIndex to nextIndex - 1, and prevLogTerm to that entry's term?"
			}))
	case followerEnd > 0:
		report(e, servers, witnesses, because+" Its log was longer than that: it ended at index %d.",
			first.To, len(all), c.When(first.Replied), followerEnd, finding.Advice("Does the follower accept whenever its entry at prevLogIndex has the term prevLogTerm? It may have more entries than the request, and keeps them."))
	default:
		report(e, servers, witnesses, because, first.To, len(all), c.When(first.Replied))
	}
}

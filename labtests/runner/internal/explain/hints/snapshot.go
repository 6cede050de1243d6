package hints

import (
	"cmp"
	"fmt"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var snapshotResent = Hint{
	finding.Rule{
		ID: "snapshot-resent", Title: "The leader kept sending a snapshot that the follower already had", Section: "§7, Figure 13",
		Says:  "Once a follower has the snapshot, the leader continues with AppendEntries.",
		Check: "Does the reply set nextIndex to lastIncludedIndex+1? Does the leader send AppendEntries when prevLogIndex equals lastIncludedIndex?",
		Read:  finding.PageSnapshots,
	}, lookForResentSnapshot,
}

// lookForResentSnapshot finds a leader that has newer entries, and until the failure answers
// every acknowledgement of its snapshot with the same snapshot.
func lookForResentSnapshot(c *model.Cluster, report model.Report) {
	r, _ := latestLeader(c)
	if r == nil {
		return
	}
	rows := map[int][]*model.Call{} // by follower
	appended := map[int]uint64{}    // the highest index that it acknowledged in an AppendEntries
	last := uint64(0)               // of the leader's log
	for e := range c.Steps {
		if e.Pos >= c.FailedAt {
			break
		}
		if e.Kind == trace.Propose && e.Flag && e.Server == r.Leader {
			last = e.Index
		}
		k := c.Calls[model.MessageID(e)]
		if k == nil || k.From != r.Leader || k.Request.Term != r.Term || !decode.FromLeader(k.Request) {
			continue
		}
		switch row := rows[k.To]; {
		case k.Request.Type == trace.AppendEntries && e.Kind == trace.Send:
			if len(row) > 0 && decode.LastCovered(k.Request) > row[0].Request.Index {
				delete(rows, k.To)
			}
		case e.Kind != trace.Return || !e.Flag || k.Acknowledged() == 0:
		case k.Request.Type == trace.AppendEntries:
			appended[k.To] = max(appended[k.To], k.Acknowledged())
		case len(row) == 0 || !decode.SameRequest(row[0].Request, k.Request) || last <= decode.LastCarried(k.Request):
			rows[k.To] = []*model.Call{k}
		case k.Sent > row[len(row)-1].Returned:
			rows[k.To] = append(row, k)
		}
	}
	for id := range c.Size {
		row := rows[id]
		if len(row) < model.MaxRejections {
			continue
		}
		index, why, check := row[0].Request.Index, "", finding.Adjustment(func(*finding.Rule) {})
		if appended[id] >= index {
			why = fmt.Sprintf(" Server %d had already acknowledged index %d in an AppendEntries, so it never needed the snapshot.", id, appended[id])
			check = finding.Advice("Does the leader send AppendEntries when prevLogIndex equals lastIncludedIndex? prevLogTerm is then lastIncludedTerm.")
		}
		report(model.Step{Pos: row[1].Sent, Event: &c.Trace.Events[row[1].Sent]}, []int{r.Leader, id}, []int{row[0].Sent, row[0].Replied},
			"Server %d sent server %d its snapshot up to index %d, and got a reply, %d times in a row. It never sent the entries after it, up to index %d.%s",
			r.Leader, id, index, len(row), last, why, check)
		return
	}
}

var snapshotEndRejected = Hint{
	finding.Rule{
		ID: "snapshot-end-rejected", Title: "A follower rejected the last entry of its own snapshot", Section: "§7, Figure 13",
		Says:  "A server keeps lastIncludedIndex and lastIncludedTerm, and accepts an AppendEntries that follows them.",
		Check: "If prevLogIndex equals lastIncludedIndex, does AppendEntries compare prevLogTerm with lastIncludedTerm?",
		Read:  finding.PageSnapshots,
	}, lookForRejectedSnapshotEnd,
}

// heldSnapshot is a server's latest snapshot, and what the server has done since.
type heldSnapshot struct {
	index     uint64
	at        int
	installed *model.Call // nil if the server took the snapshot itself
	restart   int         // position of a later Make, or 0
	applied   uint64
	rejected  []*model.Call // requests that follow the snapshot, since its last success
}

func lookForRejectedSnapshotEnd(c *model.Cluster, report model.Report) {
	held := map[int]*heldSnapshot{}
	commands := map[decode.Position]string{}
	for e := range c.Steps {
		if e.Pos >= c.FailedAt {
			break
		}
		id := decode.Owner(e.Event)
		if held[id] == nil {
			held[id] = &heldSnapshot{}
		}
		switch h, k := held[id], c.Calls[model.MessageID(e)]; {
		case e.Kind == trace.Propose && e.Flag:
			commands[decode.Position{Term: e.Term, Index: e.Index}] = e.Text
		case e.Kind == trace.Enter && e.Text == "Snapshot" && e.Index > h.index:
			*h = heldSnapshot{index: e.Index, at: e.Pos}
		case e.Kind == trace.Make:
			h.restart, h.applied, h.rejected = e.Pos, 0, nil
		case e.Kind == trace.Receive:
			h.applied = max(h.applied, e.Index)
		case e.Kind != trace.Reply || k == nil || !k.HasReply() || !k.ReceiverAlive() || !decode.FromLeader(k.Request) || k.Reply.Term > k.Request.Term:
		case k.Request.Type == trace.InstallSnapshot:
			// A handler may call Snapshot itself.
			if k.Request.Index > h.index || k.Request.Index == h.index && h.at > k.Handled {
				*h = heldSnapshot{index: k.Request.Index, at: e.Pos, installed: k}
			}
		case k.Reply.OK && k.Request.Entries > 0:
			h.rejected = nil
		case !k.Reply.OK && k.Request.Entries > 0 && k.Request.Index == h.index && h.index > 0:
			h.rejected = append(h.rejected, k)
		}
	}
	for id := range c.Size {
		h := held[id]
		if h == nil || len(h.rejected) < model.MaxRejections || h.applied > h.index {
			continue
		}
		// The follower is at fault only if the leader's terms are those of the committed entry.
		m, committed := h.rejected[0].Request, c.FirstApplied[model.ApplyKey{Kind: trace.Receive, Index: h.index}]
		if text, started := commands[decode.Position{Term: m.LogTerm, Index: m.Index}]; started && committed.Event != nil && committed.Text == text &&
			(h.installed == nil || !decode.Differ(h.installed.Request.LogTerm, m.LogTerm)) {
			reportSnapshotEnd(c, id, h, report)
			return
		}
	}
}

func reportSnapshotEnd(c *model.Cluster, id int, h *heldSnapshot, report model.Report) {
	first, witnesses := h.rejected[0], []int{h.at, h.rejected[0].Sent}
	how, title, check := "took a snapshot", "", ""
	if h.installed != nil {
		how, title = "was sent a snapshot", "A follower's log did not match the snapshot that it had installed"
		check = "Does InstallSnapshot set lastIncludedIndex and lastIncludedTerm, and remove the entries up to that index? "
	}
	then := "Then"
	if h.restart > h.at {
		then, witnesses = fmt.Sprintf("After its restart at %s,", c.When(h.restart)), append(witnesses, h.restart)
		title, check = "A restarted server did not know where its snapshot ends", "Are lastIncludedIndex and lastIncludedTerm persisted, and restored in Make? "
	}
	report(model.Step{Pos: first.Replied, Event: &c.Trace.Events[first.Replied]}, []int{id, first.From}, witnesses,
		"Server %d %s up to index %d (%s). %s it rejected prevLogIndex %d with the correct prevLogTerm %d, %d times, and accepted no entries.",
		id, how, h.index, c.When(h.at), then, h.index, first.Request.LogTerm, len(h.rejected),
		finding.Adjustment(func(r *finding.Rule) { r.Title, r.Check = cmp.Or(title, r.Title), check+r.Check }))
}

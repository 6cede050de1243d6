package explain

import (
	"cmp"
	"fmt"

	"pontoon.dev/go-shim/trace"
)

var snapshotResent = note{
	Rule{
		ID: "snapshot-resent", Title: "The leader kept sending a snapshot that the follower already had", Section: "§7, Figure 13",
		Says:  "Once a follower has the snapshot, the leader continues with AppendEntries.",
		Check: "Does the reply set nextIndex to lastIncludedIndex+1? Does the leader send AppendEntries when prevLogIndex equals lastIncludedIndex?",
		Read:  pageSnapshots,
	}, lookForResentSnapshot,
}

// lookForResentSnapshot finds a leader that has newer entries, and until the failure answers
// every acknowledgement of its snapshot with the same snapshot.
func lookForResentSnapshot(c *cluster, report report) {
	r, _ := c.latestReign()
	if r == nil {
		return
	}
	rows := map[int][]*call{}    // by follower
	appended := map[int]uint64{} // the highest index that it acknowledged in an AppendEntries
	last := uint64(0)            // of the leader's log
	for e := range c.steps {
		if e.at >= c.bad {
			break
		}
		if e.Kind == trace.Propose && e.Flag && e.Server == r.leader {
			last = e.Index
		}
		k := c.calls[messageID(e)]
		if k == nil || k.from != r.leader || k.request.Term != r.term || !fromLeader(k.request) {
			continue
		}
		switch row := rows[k.to]; {
		case k.request.Type == trace.AppendEntries && e.Kind == trace.Send:
			if len(row) > 0 && covered(k.request) > row[0].request.Index {
				delete(rows, k.to)
			}
		case e.Kind != trace.Return || !e.Flag || k.acknowledged() == 0:
		case k.request.Type == trace.AppendEntries:
			appended[k.to] = max(appended[k.to], k.acknowledged())
		case len(row) == 0 || !sameRequest(row[0].request, k.request) || last <= reaches(k.request):
			rows[k.to] = []*call{k}
		case k.sent > row[len(row)-1].returned:
			rows[k.to] = append(row, k)
		}
	}
	for id := range c.n {
		row := rows[id]
		if len(row) < repeats {
			continue
		}
		index, why, check := row[0].request.Index, "", adjustment(func(*Rule) {})
		if appended[id] >= index {
			why = fmt.Sprintf(" Server %d had already acknowledged index %d in an AppendEntries, so it never needed the snapshot.", id, appended[id])
			check = advice("Does the leader send AppendEntries when prevLogIndex equals lastIncludedIndex? prevLogTerm is then lastIncludedTerm.")
		}
		report(step{row[1].sent, &c.t.Events[row[1].sent]}, []int{r.leader, id}, []int{row[0].sent, row[0].replied},
			"Server %d sent server %d its snapshot up to index %d, and got a reply, %d times in a row. It never sent the entries after it, up to index %d.%s",
			r.leader, id, index, len(row), last, why, check)
		return
	}
}

var snapshotEndRejected = note{
	Rule{
		ID: "snapshot-end-rejected", Title: "A follower rejected the last entry of its own snapshot", Section: "§7, Figure 13",
		Says:  "A server keeps lastIncludedIndex and lastIncludedTerm, and accepts an AppendEntries that follows them.",
		Check: "If prevLogIndex equals lastIncludedIndex, does AppendEntries compare prevLogTerm with lastIncludedTerm?",
		Read:  pageSnapshots,
	}, lookForRejectedSnapshotEnd,
}

// heldSnapshot is a server's latest snapshot, and what the server has done since.
type heldSnapshot struct {
	index     uint64
	at        int
	installed *call // nil if the server took the snapshot itself
	restart   int   // position of a later Make, or 0
	applied   uint64
	rejected  []*call // requests that follow the snapshot, since its last success
}

func lookForRejectedSnapshotEnd(c *cluster, report report) {
	held := map[int]*heldSnapshot{}
	commands := map[position]string{}
	for e := range c.steps {
		if e.at >= c.bad {
			break
		}
		id := Owner(e.Event)
		if held[id] == nil {
			held[id] = &heldSnapshot{}
		}
		switch h, k := held[id], c.calls[messageID(e)]; {
		case e.Kind == trace.Propose && e.Flag:
			commands[position{e.Term, e.Index}] = e.Text
		case e.Kind == trace.Enter && e.Text == "Snapshot" && e.Index > h.index:
			*h = heldSnapshot{index: e.Index, at: e.at}
		case e.Kind == trace.Make:
			h.restart, h.applied, h.rejected = e.at, 0, nil
		case e.Kind == trace.Receive:
			h.applied = max(h.applied, e.Index)
		case e.Kind != trace.Reply || k == nil || !k.answered() || !k.firm() || !fromLeader(k.request) || k.reply.Term > k.request.Term:
		case k.request.Type == trace.InstallSnapshot:
			// A handler may call Snapshot itself.
			if k.request.Index > h.index || k.request.Index == h.index && h.at > k.handled {
				*h = heldSnapshot{index: k.request.Index, at: e.at, installed: k}
			}
		case k.reply.OK && k.request.Entries > 0:
			h.rejected = nil
		case !k.reply.OK && k.request.Entries > 0 && k.request.Index == h.index && h.index > 0:
			h.rejected = append(h.rejected, k)
		}
	}
	for id := range c.n {
		h := held[id]
		if h == nil || len(h.rejected) < repeats || h.applied > h.index {
			continue
		}
		// The follower is at fault only if the leader's terms are those of the committed entry.
		m, committed := h.rejected[0].request, c.first[handed{trace.Receive, h.index}]
		if text, started := commands[position{m.LogTerm, m.Index}]; started && committed.Event != nil && committed.Text == text &&
			(h.installed == nil || !differ(h.installed.request.LogTerm, m.LogTerm)) {
			c.reportSnapshotEnd(id, h, report)
			return
		}
	}
}

func (c *cluster) reportSnapshotEnd(id int, h *heldSnapshot, report report) {
	first, witnesses := h.rejected[0], []int{h.at, h.rejected[0].sent}
	how, title, check := "took a snapshot", "", ""
	if h.installed != nil {
		how, title = "was sent a snapshot", "A follower's log did not match the snapshot that it had installed"
		check = "Does InstallSnapshot set lastIncludedIndex and lastIncludedTerm, and remove the entries up to that index? "
	}
	then := "Then"
	if h.restart > h.at {
		then, witnesses = fmt.Sprintf("After its restart at %s,", c.when(h.restart)), append(witnesses, h.restart)
		title, check = "A restarted server did not know where its snapshot ends", "Are lastIncludedIndex and lastIncludedTerm persisted, and restored in Make? "
	}
	report(step{first.replied, &c.t.Events[first.replied]}, []int{id, first.from}, witnesses,
		"Server %d %s up to index %d (%s). %s it rejected prevLogIndex %d with the correct prevLogTerm %d, %d times, and accepted no entries.",
		id, how, h.index, c.when(h.at), then, h.index, first.request.LogTerm, len(h.rejected),
		adjustment(func(r *Rule) { r.Title, r.Check = cmp.Or(title, r.Title), check+r.Check }))
}

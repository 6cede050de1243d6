package hints

import (
	"fmt"
	"regexp"
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var nextIndexCompacted = Hint{
	finding.Rule{
		ID: "next-index-compacted", Title: "The leader read an entry that its snapshot had replaced", Section: "§7",
		Says:  "If a follower needs entries that the leader has discarded, the leader sends InstallSnapshot.",
		Check: "Before every AppendEntries, under the same lock: is nextIndex at or below lastIncludedIndex? Then send InstallSnapshot.",
		Read:  finding.PageSnapshots,
	}, lookForCompactedNextIndex,
}

// applierName matches functions that index the log with lastApplied or commitIndex.
var applierName = regexp.MustCompile(`(?i)appl|commit`)

// lookForCompactedNextIndex finds a panic outside the RPC handlers whose negative index is
// the distance from the leader's snapshot back to a follower's position.
func lookForCompactedNextIndex(c *model.Cluster, report model.Report) {
	g, printed := c.Output.Panicking()
	index, negative := c.Output.IndexBelowZero()
	if !printed || !negative || g.HandlesRPC() || c.PanicInService() ||
		slices.ContainsFunc(g.Frames, func(f decode.Frame) bool { return applierName.MatchString(f.Function) }) {
		return
	}
	r, _ := latestLeader(c)
	if r == nil {
		return
	}
	var snapshot model.Step
	latest, highest := map[int]*model.Call{}, map[int]*model.Call{} // successful replies, by follower
	for e := range c.Steps {
		switch k := c.Calls[model.MessageID(e)]; {
		case e.Pos >= c.FailedAt:
		case e.Kind == trace.Enter && e.Text == "Snapshot" && e.Server == r.Leader:
			snapshot = e
		case e.Kind == trace.Return && e.Flag && k != nil && k.From == r.Leader && k.Request.Term == r.Term && k.Acknowledged() > 0:
			if latest[k.To] = k; highest[k.To] == nil || k.Acknowledged() > highest[k.To].Acknowledged() {
				highest[k.To] = k
			}
		}
	}
	for id := 0; id < c.Size && snapshot.Event != nil; id++ {
		for _, k := range []*model.Call{highest[id], latest[id]} {
			if k == nil || k.Acknowledged() >= snapshot.Index {
				continue
			}
			// The offset differs by one between logs with and without a dummy entry.
			if offset := int64(k.Acknowledged()) - int64(snapshot.Index); index < offset-1 || index > offset+1 {
				continue
			}
			late := ""
			if k != highest[id] {
				late = fmt.Sprintf(" That reply arrived after one for index %d, so it must not lower nextIndex.", highest[id].Acknowledged())
			}
			report(snapshot, []int{r.Leader, id}, []int{k.Sent, k.Returned},
				"The code panicked at index %d. Server %d, the leader, had a snapshot up to index %d. Server %d had acknowledged index %d, which is %d before it.%s",
				index, r.Leader, snapshot.Index, id, k.Acknowledged(), snapshot.Index-k.Acknowledged(), late)
			return
		}
	}
}

var lastAppliedCompacted = Hint{
	finding.Rule{
		ID: "last-applied-compacted", Title: "A restarted server tried to apply an entry that its snapshot had replaced", Section: "§7",
		Says:  "After a restart, a server applies entries from the end of its snapshot on.",
		Check: "Does Make set lastApplied and commitIndex to lastIncludedIndex after it has read the persisted state?",
		Read:  finding.PageSnapshots,
	}, lookForCompactedLastApplied,
}

// lookForCompactedLastApplied finds a panic in the applier when a server that has restarted
// with a snapshot learns of its first committed entries.
func lookForCompactedLastApplied(c *model.Cluster, report model.Report) {
	g, printed := c.Output.Panicking()
	_, negative := c.Output.IndexBelowZero()
	if !printed || !negative && !model.IsNil.MatchString(c.Output.PanicText) || c.PanicInService() ||
		!slices.ContainsFunc(g.Frames, func(f decode.Frame) bool {
			return applierName.MatchString(f.Function) && !decode.HarnessFile.MatchString(f.Place)
		}) {
		return
	}
	snapshots, restarts := map[int]model.Step{}, map[int]model.Step{} // a restart counts until the server applies an entry
	var woken model.Step                                              // the last event that lets such a server apply
	for e := range c.Steps {
		switch k := c.Calls[model.MessageID(e)]; {
		case e.Pos >= c.FailedAt:
		case e.Kind == trace.Enter && e.Text == "Snapshot", e.Kind == trace.Receive && e.Flag:
			snapshots[e.Server] = e
		case e.Kind == trace.Make && snapshots[e.Server].Event != nil:
			restarts[e.Server] = e
		case e.Kind == trace.Receive, e.Kind == trace.Kill:
			delete(restarts, e.Server)
		case e.Kind == trace.Send || e.Kind == trace.Lost || k == nil || !decode.FromLeader(k.Request):
		case e.Kind == trace.Return && e.Flag && restarts[k.From].Event != nil && k.Acknowledged() > 0,
			e.Kind != trace.Return && restarts[k.To].Event != nil && k.Commits() > 0:
			woken = e
		}
	}
	if woken.Event == nil || c.Trace.Events[c.FailedAt].At-woken.At > model.Instant {
		return
	}
	if id := decode.Owner(woken.Event); restarts[id].Event != nil {
		report(woken, []int{id}, []int{snapshots[id].Pos, restarts[id].Pos},
			"Server %d restarted with a snapshot up to index %d (%s). When it first learned of committed entries, %s panicked at %s, before it had applied any.",
			id, snapshots[id].Index, c.When(restarts[id].Pos), g.Frames[0].Function, g.Frames[0].Place)
	}
}

var entriesNotStored = Hint{
	finding.Rule{
		ID: "entries-not-stored", Title: "A follower acknowledged entries that it did not store", Section: "§5.3, Figure 2 (AppendEntries 4)",
		Says:  "A follower appends all new entries of a request before it replies with success.",
		Check: "Does AppendEntries append every new entry? Look for a loop that ends early, or a wrong slice bound.",
		Read:  finding.PageOutdated,
	}, lookForUnstoredEntries,
}

// lookForUnstoredEntries finds a follower that runs off the end of its log while it applies
// the entries of the request that it has just accepted.
func lookForUnstoredEntries(c *model.Cluster, report model.Report) {
	index, length, found := c.Output.IndexPastEnd()
	if !found || index != length || c.PanicInService() || c.HasNoOps() {
		return
	}
	var applied model.Step
	latest := map[int]*model.Call{} // the last request of a leader, by follower
	for e := range c.Steps {
		switch k := c.Calls[model.MessageID(e)]; {
		case e.Pos >= c.FailedAt:
		case e.Kind == trace.Enter && e.Text == "Snapshot", e.Kind == trace.Receive && e.Flag:
			return // the length no longer shows the last index
		case e.Kind == trace.Receive:
			applied = e
		case e.Kind == trace.Handle && k != nil && decode.FromLeader(k.Request):
			latest[k.To] = k
		}
	}
	// The log may start with a dummy entry.
	if applied.Event == nil || c.Trace.Events[c.FailedAt].At-applied.At > model.Instant || length != applied.Index && length != applied.Index+1 {
		return
	}
	k := latest[applied.Server]
	if k == nil || k.Request.Entries == 0 || k.Request.Index > applied.Index || min(k.Acknowledged(), k.Request.Commit) <= applied.Index {
		return
	}
	report(model.Step{Pos: k.Replied, Event: &c.Trace.Events[k.Replied]}, []int{k.To, k.From}, []int{k.Sent, applied.Pos},
		"Server %d accepted %s from server %d. It applied index %d, and then the code panicked at the end of a slice of length %d. So its log ends at index %d.",
		k.To, phrase.Span(k.Request.Index+1, decode.LastCovered(k.Request)), k.From, applied.Index, length, applied.Index)
}

// panicExplained reports whether a finding already says why the process ended.
func panicExplained(c *model.Cluster) bool {
	return slices.ContainsFunc(c.Found, func(f finding.Finding) bool {
		return f.Rule.ID == nextIndexCompacted.Rule.ID || f.Rule.ID == lastAppliedCompacted.Rule.ID || f.Rule.ID == entriesNotStored.Rule.ID
	})
}

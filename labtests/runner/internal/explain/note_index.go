package explain

import (
	"fmt"
	"regexp"
	"slices"

	"pontoon.dev/go-shim/trace"
)

var nextIndexCompacted = note{
	Rule{
		ID: "next-index-compacted", Title: "The leader read an entry that its snapshot had replaced", Section: "§7",
		Says:  "If a follower needs entries that the leader has discarded, the leader sends InstallSnapshot.",
		Check: "Before every AppendEntries, under the same lock: is nextIndex at or below lastIncludedIndex? Then send InstallSnapshot.",
		Read:  pageSnapshots,
	}, lookForCompactedNextIndex,
}

// applierName matches functions that index the log with lastApplied or commitIndex.
var applierName = regexp.MustCompile(`(?i)appl|commit`)

// lookForCompactedNextIndex finds a panic outside the RPC handlers whose negative index is
// the distance from the leader's snapshot back to a follower's position.
func lookForCompactedNextIndex(c *cluster, report report) {
	g, printed := c.output.panicking()
	index, negative := c.output.indexBelowZero()
	if !printed || !negative || g.handlesRPC() || c.ofService() ||
		slices.ContainsFunc(g.frames, func(f frame) bool { return applierName.MatchString(f.function) }) {
		return
	}
	r, _ := c.latestReign()
	if r == nil {
		return
	}
	var snapshot step
	latest, highest := map[int]*call{}, map[int]*call{} // successful replies, by follower
	for e := range c.steps {
		switch k := c.calls[messageID(e)]; {
		case e.at >= c.bad:
		case e.Kind == trace.Enter && e.Text == "Snapshot" && e.Server == r.leader:
			snapshot = e
		case e.Kind == trace.Return && e.Flag && k != nil && k.from == r.leader && k.request.Term == r.term && k.acknowledged() > 0:
			if latest[k.to] = k; highest[k.to] == nil || k.acknowledged() > highest[k.to].acknowledged() {
				highest[k.to] = k
			}
		}
	}
	for id := 0; id < c.n && snapshot.Event != nil; id++ {
		for _, k := range []*call{highest[id], latest[id]} {
			if k == nil || k.acknowledged() >= snapshot.Index {
				continue
			}
			// The offset differs by one between logs with and without a dummy entry.
			if offset := int64(k.acknowledged()) - int64(snapshot.Index); index < offset-1 || index > offset+1 {
				continue
			}
			late := ""
			if k != highest[id] {
				late = fmt.Sprintf(" That reply arrived after one for index %d, so it must not lower nextIndex.", highest[id].acknowledged())
			}
			report(snapshot, []int{r.leader, id}, []int{k.sent, k.returned},
				"The code panicked at index %d. Server %d, the leader, had a snapshot up to index %d. Server %d had acknowledged index %d, which is %d before it.%s",
				index, r.leader, snapshot.Index, id, k.acknowledged(), snapshot.Index-k.acknowledged(), late)
			return
		}
	}
}

var lastAppliedCompacted = note{
	Rule{
		ID: "last-applied-compacted", Title: "A restarted server tried to apply an entry that its snapshot had replaced", Section: "§7",
		Says:  "After a restart, a server applies entries from the end of its snapshot on.",
		Check: "Does Make set lastApplied and commitIndex to lastIncludedIndex after it has read the persisted state?",
		Read:  pageSnapshots,
	}, lookForCompactedLastApplied,
}

// lookForCompactedLastApplied finds a panic in the applier when a server that has restarted
// with a snapshot learns of its first committed entries.
func lookForCompactedLastApplied(c *cluster, report report) {
	g, printed := c.output.panicking()
	_, negative := c.output.indexBelowZero()
	if !printed || !negative && !isNil.MatchString(c.output.panicText) || c.ofService() ||
		!slices.ContainsFunc(g.frames, func(f frame) bool { return applierName.MatchString(f.function) && !harnessFile.MatchString(f.place) }) {
		return
	}
	snapshots, restarts := map[int]step{}, map[int]step{} // a restart counts until the server applies an entry
	var woken step                                        // the last event that lets such a server apply
	for e := range c.steps {
		switch k := c.calls[messageID(e)]; {
		case e.at >= c.bad:
		case e.Kind == trace.Enter && e.Text == "Snapshot", e.Kind == trace.Receive && e.Flag:
			snapshots[e.Server] = e
		case e.Kind == trace.Make && snapshots[e.Server].Event != nil:
			restarts[e.Server] = e
		case e.Kind == trace.Receive, e.Kind == trace.Kill:
			delete(restarts, e.Server)
		case e.Kind == trace.Send || e.Kind == trace.Lost || k == nil || !fromLeader(k.request):
		case e.Kind == trace.Return && e.Flag && restarts[k.from].Event != nil && k.acknowledged() > 0,
			e.Kind != trace.Return && restarts[k.to].Event != nil && k.commits() > 0:
			woken = e
		}
	}
	if woken.Event == nil || c.t.Events[c.bad].At-woken.At > atOnce {
		return
	}
	if id := Owner(woken.Event); restarts[id].Event != nil {
		report(woken, []int{id}, []int{snapshots[id].at, restarts[id].at},
			"Server %d restarted with a snapshot up to index %d (%s). When it first learned of committed entries, %s panicked at %s, before it had applied any.",
			id, snapshots[id].Index, c.when(restarts[id].at), g.frames[0].function, g.frames[0].place)
	}
}

var entriesNotStored = note{
	Rule{
		ID: "entries-not-stored", Title: "A follower acknowledged entries that it did not store", Section: "§5.3, Figure 2 (AppendEntries 4)",
		Says:  "A follower appends all new entries of a request before it replies with success.",
		Check: "Does AppendEntries append every new entry? Look for a loop that ends early, or a wrong slice bound.",
		Read:  pageOutdated,
	}, lookForUnstoredEntries,
}

// lookForUnstoredEntries finds a follower that runs off the end of its log while it applies
// the entries of the request that it has just accepted.
func lookForUnstoredEntries(c *cluster, report report) {
	index, length, found := c.output.indexPastEnd()
	if !found || index != length || c.ofService() || c.mixed() {
		return
	}
	var applied step
	latest := map[int]*call{} // the last request of a leader, by follower
	for e := range c.steps {
		switch k := c.calls[messageID(e)]; {
		case e.at >= c.bad:
		case e.Kind == trace.Enter && e.Text == "Snapshot", e.Kind == trace.Receive && e.Flag:
			return // the length no longer shows the last index
		case e.Kind == trace.Receive:
			applied = e
		case e.Kind == trace.Handle && k != nil && fromLeader(k.request):
			latest[k.to] = k
		}
	}
	// The log may start with a dummy entry.
	if applied.Event == nil || c.t.Events[c.bad].At-applied.At > atOnce || length != applied.Index && length != applied.Index+1 {
		return
	}
	k := latest[applied.Server]
	if k == nil || k.request.Entries == 0 || k.request.Index > applied.Index || min(k.acknowledged(), k.request.Commit) <= applied.Index {
		return
	}
	report(step{k.replied, &c.t.Events[k.replied]}, []int{k.to, k.from}, []int{k.sent, applied.at},
		"Server %d accepted %s from server %d. It applied index %d, and then the code panicked at the end of a slice of length %d. So its log ends at index %d.",
		k.to, span(k.request.Index+1, covered(k.request)), k.from, applied.Index, length, applied.Index)
}

// panicExplained reports whether a finding already says why the process ended.
func (c *cluster) panicExplained() bool {
	return slices.ContainsFunc(c.found, func(f Finding) bool {
		return f.Rule.ID == nextIndexCompacted.rule.ID || f.Rule.ID == lastAppliedCompacted.rule.ID || f.Rule.ID == entriesNotStored.rule.ID
	})
}

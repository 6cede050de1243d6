package rules

import (
	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// The checks of this file say why two servers applied different commands, for a Raft that
// records nothing itself. They report only where the commands do differ.

var entriesMisplaced = finding.Rule{
	ID: "entries-misplaced", Title: "A follower stored an entry at the wrong index", Section: "§5.3, Figure 2 (AppendEntries 3 and 4)",
	Says:  "A follower stores the entries of a request at prevLogIndex + 1, prevLogIndex + 2 and so on.",
	Check: "Is the position at which AppendEntries compares, truncates and appends off by one? Does it account for the dummy entry? Does it subtract the snapshot's index?",
	Read:  finding.PageOutdated,
}

// watchMisplaced finds a follower that applies a command of the latest request that it has
// accepted at an index that Start never returned for it.
func watchMisplaced(c *model.Cluster, report model.Report) Watcher {
	started, twice, mislabelled := startedAt(c), duplicates(c), len(wrongIndexes(c)) > 0
	latest, starts := map[int]*model.Call{}, map[string]model.Step{}
	return func(e model.Step) {
		if e.Kind == trace.Propose && e.Flag {
			starts[e.Text] = e
		}
		if k := c.Calls[model.MessageID(e)]; e.Kind == trace.Handle && k != nil && decode.FromLeader(k.Request) && k.Request.Term >= k.SeenTerm && k.Request.Entries > 0 {
			latest[k.To] = k
		}
		before, differs := c.AppliedOther(e)
		k, start := latest[e.Server], starts[e.Text]
		if !differs || mislabelled || e.Kind != trace.Receive || c.SelfReports[e.Server] || k == nil || k.Reply != nil && !k.Reply.OK ||
			start.Event == nil || started[placed{e.Index, e.Text}] || twice[e.Pos].start.Event != nil {
			return
		}
		if k.Request.Index < start.Index && start.Index <= decode.LastCovered(k.Request) && started[placed{e.Index, before.Text}] {
			report(e, []int{k.To, k.From}, []int{start.Pos, k.Sent, k.Handled, before.Pos},
				"Server %d received %s from server %d (%s), and applied %s at index %d. Start returned index %d for that command.",
				k.To, phrase.Span(k.Request.Index+1, decode.LastCovered(k.Request)), k.From, c.When(k.Handled), phrase.Command(e.Event), e.Index, start.Index)
		}
	}
}

// watchUnverified finds a follower that applies an old entry of its own because of a
// leaderCommit, although no accepted request had covered that index.
func watchUnverified(c *model.Cluster, report model.Report) Watcher {
	type delivery struct {
		server int
		index  uint64
	}
	verified := map[int]uint64{}    // by server: the highest commit index that finished requests allow
	latest := map[int]*model.Call{} // by server: the latest request with a leaderCommit above that
	unverified := map[delivery]*model.Call{}
	digests := map[delivery]uint64{}
	allows := func(k *model.Call) uint64 {
		if !decode.FromLeader(k.Request) {
			return 0
		}
		return min(k.Commits(), max(decode.LastCovered(k.Request), k.Acknowledged()))
	}
	return func(e model.Step) {
		if k := c.Calls[model.MessageID(e)]; k != nil && decode.FromLeader(k.Request) {
			if e.Kind == trace.Reply {
				verified[k.To] = max(verified[k.To], allows(k))
			} else if e.Kind == trace.Handle && k.Request.Term >= k.SeenTerm && k.Request.Commit > verified[k.To] {
				latest[k.To] = k
			}
		}
		if e.Kind != trace.Receive || e.Flag || c.SelfReports[e.Server] || c.Opaque || c.OpaqueSnapshots {
			return
		}
		s := c.Server(e.Server)
		allowed := max(verified[s.ID], s.CommitAsLeader, s.Installed)
		for _, k := range s.Open {
			allowed = max(allowed, allows(k))
		}
		digests[delivery{s.ID, e.Index}] = e.Digest
		if k := latest[s.ID]; k != nil && e.Index > allowed && e.Index <= k.Request.Commit {
			unverified[delivery{s.ID, e.Index}] = k
		}
		before, differs := c.AppliedOther(e)
		for _, applied := range []model.Step{e, before} {
			if !differs {
				return
			}
			if k := unverified[delivery{applied.Server, e.Index}]; k != nil && decode.Differ(digests[delivery{k.From, e.Index}], applied.Digest) {
				reportUnverified(c, report, e, applied, k)
				return
			}
		}
	}
}

func reportUnverified(c *model.Cluster, report model.Report, e, applied model.Step, k *model.Call) {
	const because = "Server %d applied its own old entry %s at index %d, after %s from server %d with leaderCommit %d. "
	servers, evidence := []int{k.To, k.From}, []int{k.Sent, k.Handled, k.Replied, applied.Pos}
	if k.HasReply() && !k.Reply.OK {
		report(e, servers, evidence, because+"It rejected that request, so its log does not match the leader's.",
			k.To, phrase.Command(applied.Event), e.Index, phrase.Request(k.Request), k.From, k.Request.Commit,
			finding.Retitle("A follower used the leaderCommit of a request that it rejected", "Does AppendEntries update commitIndex only after the prevLogIndex check has passed and the entries are stored?"))
		return
	}
	report(e, servers, evidence, because+"That request covered only up to index %d.",
		k.To, phrase.Command(applied.Event), e.Index, phrase.Request(k.Request), k.From, k.Request.Commit, decode.LastCovered(k.Request))
}

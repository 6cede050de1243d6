package hints

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var applyStalled = Hint{
	finding.Rule{
		ID: "apply-stalled", Title: "Committed entries were not applied", Section: "§5.3, Figure 2 (All Servers: lastApplied)",
		Says:  "Committed entries are sent on applyCh promptly, without holding the lock.",
		Check: "Is the applier woken whenever commitIndex advances, on followers too? Is the receiver of applyCh blocked?",
		Read:  finding.PageApplies,
	}, lookForStalledApply,
}

// backlog is how far a server's service is behind it.
type backlog struct {
	commit, received uint64
	since            model.Step // it has known commit, and received less
}

// backlogs are those of all servers as the test fails, by number.
func backlogs(c *model.Cluster) map[int]backlog {
	all := map[int]backlog{}
	saved := map[int]uint64{} // how far a restarted service may get its state from a snapshot
	knows := func(e model.Step, id int, commit uint64) {
		p := all[id]
		if p.commit <= p.received && commit > p.received {
			p.since = e
		}
		p.commit = max(p.commit, commit)
		all[id] = p
	}
	for e := range c.Steps {
		if c.FailedAt >= 0 && e.Pos >= c.FailedAt {
			break
		}
		if e.Kind == trace.Enter && e.Text == "Snapshot" || e.Kind == trace.Receive && (e.Flag || c.HiddenSnapshots) {
			saved[e.Server] = max(saved[e.Server], e.Index)
		}
		k := c.Calls[model.MessageID(e)]
		switch {
		case e.Kind == trace.Make:
			all[e.Server] = backlog{received: saved[e.Server]}
		case e.Kind == trace.Kill:
			delete(all, e.Server)
		case e.Kind == trace.Receive:
			p := all[e.Server]
			p.received, p.since = max(p.received, e.Index), e
			all[e.Server] = p
		case e.Kind == trace.Commit:
			knows(e, e.Server, e.Index)
		case e.Kind == trace.Send && decode.FromLeader(e.Message) && e.Message.Type == trace.AppendEntries:
			knows(e, e.Server, e.Message.Commit)
		case e.Kind == trace.Reply && k != nil && k.HasReply() && k.ReceiverAlive() && k.Request.Type == trace.AppendEntries && k.Reply.OK:
			knows(e, k.To, min(k.Request.Commit, decode.LastCovered(k.Request)))
		}
	}
	return all
}

var startsBehind = Hint{
	finding.Rule{
		ID: "starts-behind", Title: "A snapshot was missing", Section: "§7, Figure 13",
		Says:  "Raft's state and the snapshot are always saved together.",
		Check: "Does every save include the current snapshot? Saving nil erases it. Does Make read it back?",
		Read:  finding.PageSnapshots,
	}, lookForMissingSnapshot,
}

// emptySnapshot has the same reason, and shows at the server that needs the snapshot.
var emptySnapshot = Hint{startsBehind.Rule, lookForEmptySnapshots}

// lookForEmptySnapshots finds a test that fails as a server hands over a snapshot in
// which there is nothing.
func lookForEmptySnapshots(c *model.Cluster, report model.Report) {
	if c.FailedAt < 0 {
		return
	}
	installs := map[int]*model.Call{} // by server: the latest snapshot that it was sent
	for e := range c.Steps {
		if e.Pos >= c.FailedAt {
			return
		}
		if k := c.Calls[model.MessageID(e)]; e.Kind == trace.Handle && k != nil && k.Request.Type == trace.InstallSnapshot {
			installs[k.To] = k
		}
		if e.Kind != trace.Receive || !e.Flag || e.Text != trace.NoData || c.Trace.Events[c.FailedAt].At-e.At > model.Instant {
			continue
		}
		from, servers, witnesses, source := "", []int{e.Server}, []int(nil), e.Server
		if k := installs[e.Server]; k != nil {
			source = k.From
			from = fmt.Sprintf(", sent by server %d (%s)", k.From, c.When(k.Sent))
			servers, witnesses = append(servers, k.From), []int{k.Sent, k.Handled}
		}
		report(e, servers, witnesses,
			"The test failed when server %d delivered the snapshot up to index %d%s. The snapshot has no data.",
			e.Server, e.Index, from, erasure(c, source, e.Pos))
		return
	}
}

// lookForMissingSnapshot finds a test that fails as a server hands over its first
// entry since a restart.
func lookForMissingSnapshot(c *model.Cluster, report model.Report) {
	made, first, latest := map[int]model.Step{}, map[int]model.Step{}, model.Step{}
	for e := range c.Steps {
		if c.FailedAt < 0 || e.Pos >= c.FailedAt {
			break
		}
		switch {
		case e.Kind == trace.Make:
			if made[e.Server].Event != nil {
				delete(first, e.Server)
			}
			made[e.Server] = e
		case e.Kind == trace.Receive:
			if latest = e; first[e.Server].Event == nil {
				first[e.Server] = e
			}
		}
	}
	if latest.Event == nil || latest.Flag || latest.Index <= 1 || made[latest.Server].Event == nil || first[latest.Server].Pos != latest.Pos || c.Trace.Events[c.FailedAt].At != latest.At {
		return
	}
	report(latest, []int{latest.Server}, []int{made[latest.Server].Pos},
		"The test failed when server %d applied index %d, its first since it started at %s. The earlier entries must come from a saved snapshot.",
		latest.Server, latest.Index, c.When(made[latest.Server].Pos), finding.Adjustment(func(r *finding.Rule) {
			r.Title = "A restarted server skipped entries"
			r.Check = "Does lastApplied start at the snapshot's index, or at 0 without a snapshot? It must not be persisted. " + r.Check
		}), erasure(c, latest.Server, made[latest.Server].Pos))
}

// receives reports whether the test received anything before it failed.
func receives(c *model.Cluster) bool {
	for e := range c.Steps {
		if e.Kind == trace.Receive {
			return e.Pos < c.FailedAt
		}
	}
	return false
}

func lookForStalledApply(c *model.Cluster, report model.Report) {
	if c.FailedAt < 0 || !receives(c) && c.Symptom != model.NoProgress || c.FindNoOps() {
		return
	}
	all, stuck := backlogs(c), pendingCalls(c)
	for id := range c.Size {
		if stuck[id].Event != nil {
			continue // callStuck says more
		}
		p := all[id]
		if p.commit > p.received && p.since.Event != nil && c.Trace.Events[c.FailedAt].At-p.since.At > model.MaxStall {
			report(p.since, []int{id}, nil,
				"Server %d knew that index %d was committed, but applied only up to index %d. It applied nothing after %s, %v before the failure.",
				id, p.commit, p.received, c.When(p.since.Pos), (c.Trace.Events[c.FailedAt].At - p.since.At).Round(time.Millisecond))
			return
		}
	}
}

var deposedStart = Hint{
	finding.Rule{
		ID: "deposed-start", Title: "A deposed leader accepted the last command", Section: "§5.2, §8",
		Says:  "A command accepted in an old term may never be committed.",
		Check: "Does the leader step down when a reply has a higher term?",
		Read:  finding.PageIsolated,
	}, lookForDeposedStart,
}

func lookForDeposedStart(c *model.Cluster, report model.Report) {
	if c.FailedAt < 0 || !strings.Contains(c.Trace.Events[c.FailedAt].Text, "agreement") {
		return
	}
	var latest model.Step
	for e := range c.Steps {
		switch {
		case e.Kind != trace.Propose || e.Pos >= c.FailedAt:
		case e.Flag:
			latest = e
		case latest.Event != nil && e.At-latest.At > model.Instant: // the test tried again, and found no leader
			latest = model.Step{}
		}
	}
	if latest.Event == nil {
		return
	}
	for _, term := range slices.Sorted(maps.Keys(c.Leaders)) {
		r := c.Leaders[term]
		if term > latest.Term && r.Pos < latest.Pos && r.Leader != latest.Server {
			report(latest, []int{latest.Server, r.Leader}, []int{r.Pos},
				"Server %d accepted the last command before the failure, at index %d in term %d. Server %d was already leader of term %d (%s).",
				latest.Server, latest.Index, latest.Term, r.Leader, term, c.When(r.Pos))
			return
		}
	}
}

var appliedOnArrival = Hint{
	finding.Rule{
		ID: "applied-on-arrival", Title: "A follower applied an entry without waiting for leaderCommit", Section: "§5.3, Figure 2 (AppendEntries 5)",
		Says:  "A follower applies an entry only after a leaderCommit has reached its index.",
		Check: "Does the follower apply up to commitIndex, and not up to the end of its log? Is commitIndex at most leaderCommit?",
		Read:  finding.PageApplies,
	}, lookForEarlyApply,
}

// uncommittedText matches the failure of a test in which an entry was applied without a majority.
var uncommittedText = regexp.MustCompile(`committed but no majority|without a majority`)

// lookForEarlyApply needs only leaderCommit, so it also works if the entries cannot be read.
func lookForEarlyApply(c *model.Cluster, report model.Report) {
	if !uncommittedText.MatchString(c.Failure()) || c.Indexes.Unknown {
		return
	}
	highest, latest, led := map[int]uint64{}, map[int]*model.Call{}, map[int]bool{}
	for e := range c.Steps {
		switch k := c.Calls[model.MessageID(e)]; {
		case e.Pos >= c.FailedAt:
			return
		case e.Kind == trace.Send && k != nil && k.Request.Type == trace.AppendEntries:
			led[e.Server] = true
		case e.Kind == trace.Handle && k != nil && decode.IsRaft(k.Request) && k.Request.Type != trace.RequestVote:
			if k.Request.Type != trace.AppendEntries || !onlyEntriesUnread(k.Request) || int64(c.Trace.Events[k.Sent].Message.Commit) < 0 {
				return
			}
			highest[k.To], latest[k.To] = max(highest[k.To], k.Request.Commit), k
		case e.Kind == trace.Receive && !e.Flag && !led[e.Server] && latest[e.Server] != nil && e.Index > highest[e.Server]:
			k := latest[e.Server]
			report(e, []int{k.To, k.From}, []int{k.Sent, k.Handled},
				"Server %d, a follower, applied index %d. The highest leaderCommit that it had received was %d.", e.Server, e.Index, highest[e.Server])
			return
		}
	}
}

// onlyEntriesUnread reports whether all numbers of a request were read.
func onlyEntriesUnread(m *trace.Message) bool {
	missing, _ := m.Missing()
	return m.Known || len(missing) == 0 && m.Term > 0 || len(missing) == 1 && missing[0] == trace.FieldEntries
}

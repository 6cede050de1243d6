package explain

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
)

var applyStalled = note{
	Rule{
		ID: "apply-stalled", Title: "Committed entries were not applied", Section: "§5.3, Figure 2 (All Servers: lastApplied)",
		Says:  "Committed entries are sent on applyCh promptly, without holding the lock.",
		Check: "Is the applier woken whenever commitIndex advances, on followers too? Is the receiver of applyCh blocked?",
		Read:  pageApplies,
	}, lookForStalledApply,
}

// stall is how long a server may sit on a committed entry.
const stall = time.Second

// backlog is how far a server's service is behind it.
type backlog struct {
	commit, received uint64
	since            step // it has known commit, and received less
}

// backlogs are those of all servers as the test fails, by number.
func (c *cluster) backlogs() map[int]backlog {
	all := map[int]backlog{}
	saved := map[int]uint64{} // how far a restarted service may get its state from a snapshot
	knows := func(e step, id int, commit uint64) {
		p := all[id]
		if p.commit <= p.received && commit > p.received {
			p.since = e
		}
		p.commit = max(p.commit, commit)
		all[id] = p
	}
	for e := range c.steps {
		if c.bad >= 0 && e.at >= c.bad {
			break
		}
		if e.Kind == trace.Enter && e.Text == "Snapshot" || e.Kind == trace.Receive && (e.Flag || c.hiddenSnapshots) {
			saved[e.Server] = max(saved[e.Server], e.Index)
		}
		k := c.calls[messageID(e)]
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
		case e.Kind == trace.Send && fromLeader(e.Message) && e.Message.Type == trace.AppendEntries:
			knows(e, e.Server, e.Message.Commit)
		case e.Kind == trace.Reply && k != nil && k.answered() && k.firm() && k.request.Type == trace.AppendEntries && k.reply.OK:
			knows(e, k.to, min(k.request.Commit, covered(k.request)))
		}
	}
	return all
}

// ownEntries reports whether some entries are no commands. They have indexes, too,
// so that a commit index does not tell how far commands are committed.
func (c *cluster) ownEntries() bool {
	var command, last uint64
	for e := range c.steps {
		switch {
		case e.Kind == trace.Receive, e.Kind == trace.Propose && e.Flag:
			command = max(command, e.Index)
		case e.Kind == trace.Send && fromLeader(e.Message) && e.Message.Type == trace.AppendEntries:
			last = max(last, covered(e.Message))
		}
	}
	return last > command
}

var startsBehind = note{
	Rule{
		ID: "starts-behind", Title: "A snapshot was missing", Section: "§7, Figure 13",
		Says:  "Raft's state and the snapshot are always saved together.",
		Check: "Does every save include the current snapshot? Saving nil erases it. Does Make read it back?",
		Read:  pageSnapshots,
	}, lookForMissingSnapshot,
}

// emptySnapshot has the same reason, and shows at the server that needs the snapshot.
var emptySnapshot = note{startsBehind.rule, lookForEmptySnapshots}

// lookForEmptySnapshots finds a test that fails as a server hands over a snapshot in
// which there is nothing.
func lookForEmptySnapshots(c *cluster, report report) {
	if c.bad < 0 {
		return
	}
	installs := map[int]*call{} // by server: the latest snapshot that it was sent
	for e := range c.steps {
		if e.at >= c.bad {
			return
		}
		if k := c.calls[messageID(e)]; e.Kind == trace.Handle && k != nil && k.request.Type == trace.InstallSnapshot {
			installs[k.to] = k
		}
		if e.Kind != trace.Receive || !e.Flag || e.Text != trace.NoData || c.t.Events[c.bad].At-e.At > atOnce {
			continue
		}
		from, servers, witnesses, source := "", []int{e.Server}, []int(nil), e.Server
		if k := installs[e.Server]; k != nil {
			source = k.from
			from = fmt.Sprintf(", sent by server %d (%s)", k.from, c.when(k.sent))
			servers, witnesses = append(servers, k.from), []int{k.sent, k.handled}
		}
		report(e, servers, witnesses,
			"The test failed when server %d delivered the snapshot up to index %d%s. The snapshot has no data.",
			e.Server, e.Index, from, c.erasure(source, e.at))
		return
	}
}

// lookForMissingSnapshot finds a test that fails as a server hands over its first
// entry since a restart.
func lookForMissingSnapshot(c *cluster, report report) {
	made, first, latest := map[int]step{}, map[int]step{}, step{}
	for e := range c.steps {
		if c.bad < 0 || e.at >= c.bad {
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
	if latest.Event == nil || latest.Flag || latest.Index <= 1 || made[latest.Server].Event == nil || first[latest.Server].at != latest.at || c.t.Events[c.bad].At != latest.At {
		return
	}
	report(latest, []int{latest.Server}, []int{made[latest.Server].at},
		"The test failed when server %d applied index %d, its first since it started at %s. The earlier entries must come from a saved snapshot.",
		latest.Server, latest.Index, c.when(made[latest.Server].at), adjustment(func(r *Rule) {
			r.Title = "A restarted server skipped entries"
			r.Check = "Does lastApplied start at the snapshot's index, or at 0 without a snapshot? It must not be persisted. " + r.Check
		}), c.erasure(latest.Server, made[latest.Server].at))
}

// receives reports whether the test received anything before it failed.
func (c *cluster) receives() bool {
	for e := range c.steps {
		if e.Kind == trace.Receive {
			return e.at < c.bad
		}
	}
	return false
}

func lookForStalledApply(c *cluster, report report) {
	if c.bad < 0 || !c.receives() && c.symptom != noProgress || c.ownEntries() {
		return
	}
	all, stuck := c.backlogs(), c.pending()
	for id := range c.n {
		if stuck[id].Event != nil {
			continue // callStuck says more
		}
		p := all[id]
		if p.commit > p.received && p.since.Event != nil && c.t.Events[c.bad].At-p.since.At > stall {
			report(p.since, []int{id}, nil,
				"Server %d knew that index %d was committed, but applied only up to index %d. It applied nothing after %s, %v before the failure.",
				id, p.commit, p.received, c.when(p.since.at), (c.t.Events[c.bad].At - p.since.At).Round(time.Millisecond))
			return
		}
	}
}

var deposedStart = note{
	Rule{
		ID: "deposed-start", Title: "A deposed leader accepted the last command", Section: "§5.2, §8",
		Says:  "A command accepted in an old term may never be committed.",
		Check: "Does the leader step down when a reply has a higher term?",
		Read:  pageIsolated,
	}, lookForDeposedStart,
}

func lookForDeposedStart(c *cluster, report report) {
	if c.bad < 0 || !strings.Contains(c.t.Events[c.bad].Text, "agreement") {
		return
	}
	var latest step
	for e := range c.steps {
		switch {
		case e.Kind != trace.Propose || e.at >= c.bad:
		case e.Flag:
			latest = e
		case latest.Event != nil && e.At-latest.At > atOnce: // the test tried again, and found no leader
			latest = step{}
		}
	}
	if latest.Event == nil {
		return
	}
	for _, term := range slices.Sorted(maps.Keys(c.reigns)) {
		r := c.reigns[term]
		if term > latest.Term && r.at < latest.at && r.leader != latest.Server {
			report(latest, []int{latest.Server, r.leader}, []int{r.at},
				"Server %d accepted the last command before the failure, at index %d in term %d. Server %d was already leader of term %d (%s).",
				latest.Server, latest.Index, latest.Term, r.leader, term, c.when(r.at))
			return
		}
	}
}

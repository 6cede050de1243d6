package hints

import (
	"regexp"
	"slices"
	"strconv"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var LogNotCompacted = Hint{
	finding.Rule{
		ID: "log-not-compacted", Title: "The persisted log kept growing", Section: "§7",
		Says:  "A snapshot replaces the log up to its index, also in the persisted state.",
		Check: "Does Snapshot remove the entries up to its index, and then persist the shorter log with the snapshot? The snapshot data must not be part of the Raft state.",
		Read:  finding.PageSnapshots,
	}, lookForGrowingLog,
}

// uncompacted is how many applied entries after a snapshot explain a state that is too large.
const uncompacted = 30

func lookForGrowingLog(c *model.Cluster, report model.Report) {
	snapshots, applied := map[int]model.Step{}, map[int]model.Step{}
	for e := range c.Steps {
		switch {
		case e.Pos >= c.FailedAt:
		case e.Kind == trace.Enter && e.Text == "Snapshot", e.Kind == trace.Receive && e.Flag:
			snapshots[e.Server] = e
		case e.Kind == trace.Receive:
			applied[e.Server] = e
		}
	}
	var latest model.Step
	for id := range c.Size {
		s, a := snapshots[id], applied[id]
		if s.Event != nil && s.Kind == trace.Enter && a.Event != nil && c.Clients && a.Index > s.Index+uncompacted {
			report(a, []int{id}, []int{s.Pos}, "Server %d applied index %d, but the service last called Snapshot for index %d (%s).", id, a.Index, s.Index, c.When(s.Pos),
				finding.Advice("Does the service compare the state size with maxraftstate after every applied entry, including rejected and duplicate commands?"))
			return
		}
		if s.Event != nil && s.Kind == trace.Enter && (latest.Event == nil || s.Pos > latest.Pos) {
			latest = s
		}
	}
	if reportLargeState(c, report) {
		return
	}
	if latest.Event != nil {
		report(latest, []int{latest.Server}, nil, "Snapshot(%d) was called on server %d at %s, and the persisted state is still too large.", latest.Index, latest.Server, c.When(latest.Pos))
		return
	}
	// Before 2021 each Raft has its own method for snapshots, whose calls are not recorded.
	for id := range c.Size {
		if a := applied[id]; a.Event != nil && c.Clients && len(snapshots) == 0 {
			report(a, []int{id}, nil, "Server %d applied index %d. The trace shows no call of Snapshot and no snapshot on applyCh.", id, a.Index,
				finding.Advice("Does the service take a snapshot when the state size reaches maxraftstate? Does Raft then remove the entries and persist?"))
			return
		}
	}
}

var SlowReplication = Hint{
	finding.Rule{
		ID: "slow-replication", Title: "New commands waited for the next heartbeat", Section: "§5.3",
		Says:  "A leader sends a new entry as soon as it has appended it.",
		Check: "Does Start trigger an AppendEntries immediately?",
	}, lookForSlowReplication,
}

// slowSend is a delay between Start and AppendEntries that makes the speed tests fail.
const slowSend = 20 * time.Millisecond

func lookForSlowReplication(c *model.Cluster, report model.Report) {
	var delays []time.Duration
	var waiting, start, send model.Step
	for e := range c.Steps {
		switch {
		case e.Kind == trace.Propose && e.Flag:
			waiting = e
		case waiting.Event != nil && e.Kind == trace.Send && e.Server == waiting.Server && decode.FromLeader(e.Message) && decode.LastCovered(e.Message) >= waiting.Index:
			delays = append(delays, e.At-waiting.At)
			start, send, waiting = waiting, e, model.Step{}
		}
	}
	if slices.Sort(delays); len(delays) > 0 && delays[len(delays)/2] >= slowSend {
		report(send, []int{send.Server}, []int{start.Pos}, "The leader sent a new entry %v after Start returned (median of %d commands).", delays[len(delays)/2].Round(time.Millisecond), len(delays))
	}
}

var SnapshotNotDelivered = Hint{
	finding.Rule{
		ID: "snapshot-not-delivered", Title: "The service did not install a snapshot", Section: "§7, Figure 13 (8)",
		Says:  "The service resets its state from a snapshot before it gets the entries after it.",
		Check: "Does CondInstallSnapshot return true for this snapshot? It fails if the InstallSnapshot handler has already advanced the indexes that it compares.",
		Read:  finding.PageSnapshots,
	}, lookForRejectedSnapshot,
}

var expectedIndex = regexp.MustCompile(`server (\d+) apply out of order, expected index (\d+), got (\d+)`)

func lookForRejectedSnapshot(c *model.Cluster, report model.Report) {
	m := expectedIndex.FindStringSubmatch(c.Failure())
	if m == nil {
		return
	}
	id, _ := strconv.Atoi(m[1])
	want, _ := strconv.ParseUint(m[2], 10, 64)
	got, _ := strconv.ParseUint(m[3], 10, 64)
	var snapshot, asked model.Step
	for e := range c.Steps {
		if e.Pos < c.FailedAt && e.Server == id && e.Kind == trace.Enter && e.Text == "CondInstallSnapshot" && e.Index+1 == got {
			asked = e
		}
		if e.Pos < c.FailedAt && e.Server == id && e.Kind == trace.Receive && e.Flag && e.Index+1 == got && want < got {
			snapshot = e
		}
	}
	if snapshot.Event != nil && asked.Event != nil {
		report(asked, []int{id}, []int{snapshot.Pos}, "Server %d delivered a snapshot up to index %d, and the test called CondInstallSnapshot. The test still expected index %d afterwards, so the call returned false. Raft continued with index %d as if the snapshot were installed.",
			id, snapshot.Index, want, got, finding.Adjustment(func(r *finding.Rule) { r.Title = "CondInstallSnapshot rejected a snapshot that Raft had installed" }))
	} else if snapshot.Event != nil {
		report(snapshot, []int{id}, nil, "Server %d delivered a snapshot up to index %d, and then index %d. The test still expected index %d, so it did not install the snapshot.", id, snapshot.Index, got, want)
	}
}

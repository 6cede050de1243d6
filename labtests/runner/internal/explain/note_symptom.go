package explain

import (
	"regexp"
	"slices"
	"strconv"
	"time"

	"pontoon.dev/go-shim/trace"
)

var logNotCompacted = note{
	Rule{
		ID: "log-not-compacted", Title: "The persisted log kept growing", Section: "§7",
		Says:  "A snapshot replaces the log up to its index, also in the persisted state.",
		Check: "Does Snapshot remove the entries up to its index, and then persist the shorter log with the snapshot? The snapshot data must not be part of the Raft state.",
		Read:  pageSnapshots,
	}, lookForGrowingLog,
}

// uncompacted is how many applied entries after a snapshot explain a state that is too large.
const uncompacted = 30

func lookForGrowingLog(c *cluster, report report) {
	snapshots, applied := map[int]step{}, map[int]step{}
	for e := range c.steps {
		switch {
		case e.at >= c.bad:
		case e.Kind == trace.Enter && e.Text == "Snapshot", e.Kind == trace.Receive && e.Flag:
			snapshots[e.Server] = e
		case e.Kind == trace.Receive:
			applied[e.Server] = e
		}
	}
	var latest step
	for id := range c.n {
		s, a := snapshots[id], applied[id]
		if s.Event != nil && s.Kind == trace.Enter && a.Event != nil && c.clients && a.Index > s.Index+uncompacted {
			report(a, []int{id}, []int{s.at}, "Server %d applied index %d, but the service last called Snapshot for index %d (%s).", id, a.Index, s.Index, c.when(s.at),
				advice("Does the service compare the state size with maxraftstate after every applied entry, including rejected and duplicate commands?"))
			return
		}
		if s.Event != nil && s.Kind == trace.Enter && (latest.Event == nil || s.at > latest.at) {
			latest = s
		}
	}
	if c.tellLargeState(report) {
		return
	}
	if latest.Event != nil {
		report(latest, []int{latest.Server}, nil, "Snapshot(%d) was called on server %d at %s, and the persisted state is still too large.", latest.Index, latest.Server, c.when(latest.at))
		return
	}
	// Before 2021 each Raft has its own method for snapshots, whose calls are not recorded.
	for id := range c.n {
		if a := applied[id]; a.Event != nil && c.clients && len(snapshots) == 0 {
			report(a, []int{id}, nil, "Server %d applied index %d. The trace shows no call of Snapshot and no snapshot on applyCh.", id, a.Index,
				advice("Does the service take a snapshot when the state size reaches maxraftstate? Does Raft then remove the entries and persist?"))
			return
		}
	}
}

var slowReplication = note{
	Rule{
		ID: "slow-replication", Title: "New commands waited for the next heartbeat", Section: "§5.3",
		Says:  "A leader sends a new entry as soon as it has appended it.",
		Check: "Does Start trigger an AppendEntries immediately?",
	}, lookForSlowReplication,
}

// slowSend is a delay between Start and AppendEntries that makes the speed tests fail.
const slowSend = 20 * time.Millisecond

func lookForSlowReplication(c *cluster, report report) {
	var delays []time.Duration
	var waiting, start, send step
	for e := range c.steps {
		switch {
		case e.Kind == trace.Propose && e.Flag:
			waiting = e
		case waiting.Event != nil && e.Kind == trace.Send && e.Server == waiting.Server && fromLeader(e.Message) && covered(e.Message) >= waiting.Index:
			delays = append(delays, e.At-waiting.At)
			start, send, waiting = waiting, e, step{}
		}
	}
	if slices.Sort(delays); len(delays) > 0 && delays[len(delays)/2] >= slowSend {
		report(send, []int{send.Server}, []int{start.at}, "The leader sent a new entry %v after Start returned (median of %d commands).", delays[len(delays)/2].Round(time.Millisecond), len(delays))
	}
}

var snapshotNotDelivered = note{
	Rule{
		ID: "snapshot-not-delivered", Title: "The service did not install a snapshot", Section: "§7, Figure 13 (8)",
		Says:  "The service resets its state from a snapshot before it gets the entries after it.",
		Check: "Does CondInstallSnapshot return true for this snapshot? It fails if the InstallSnapshot handler has already advanced the indexes that it compares.",
		Read:  pageSnapshots,
	}, lookForRejectedSnapshot,
}

var expectedIndex = regexp.MustCompile(`server (\d+) apply out of order, expected index (\d+), got (\d+)`)

func lookForRejectedSnapshot(c *cluster, report report) {
	m := expectedIndex.FindStringSubmatch(c.failure())
	if m == nil {
		return
	}
	id, _ := strconv.Atoi(m[1])
	want, _ := strconv.ParseUint(m[2], 10, 64)
	got, _ := strconv.ParseUint(m[3], 10, 64)
	var snapshot, asked step
	for e := range c.steps {
		if e.at < c.bad && e.Server == id && e.Kind == trace.Enter && e.Text == "CondInstallSnapshot" && e.Index+1 == got {
			asked = e
		}
		if e.at < c.bad && e.Server == id && e.Kind == trace.Receive && e.Flag && e.Index+1 == got && want < got {
			snapshot = e
		}
	}
	if snapshot.Event != nil && asked.Event != nil {
		report(asked, []int{id}, []int{snapshot.at}, "Server %d delivered a snapshot up to index %d, and the test called CondInstallSnapshot. The test still expected index %d afterwards, so the call returned false. Raft continued with index %d as if the snapshot were installed.",
			id, snapshot.Index, want, got, adjustment(func(r *Rule) { r.Title = "CondInstallSnapshot rejected a snapshot that Raft had installed" }))
	} else if snapshot.Event != nil {
		report(snapshot, []int{id}, nil, "Server %d delivered a snapshot up to index %d, and then index %d. The test still expected index %d, so it did not install the snapshot.", id, snapshot.Index, got, want)
	}
}

package hints

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var startsBehind = finding.Rule{
	ID: "starts-behind", Title: "A snapshot was missing", Section: "§7, Figure 13",
	Says:  "Raft's state and the snapshot are always saved together.",
	Check: "Does every save include the current snapshot? Saving nil erases it. Does Make read it back, and start lastApplied at its index?",
	Read:  finding.PageSnapshots,
}

// findMissingSnapshot finds a test that fails at the delivery of an empty snapshot or, unless onlyEmpty
// is true, of a restarted server's first entry.
func findMissingSnapshot(c *model.Cluster, report model.Report, onlyEmpty bool) {
	started, source, saved, erased := map[int]model.Step{}, map[int]int{}, map[int]bool{}, map[int]string{}
	check := map[int]string{}
	for e, k := range c.History {
		switch {
		case e.Kind == trace.Make:
			started[e.Server], source[e.Server] = e, e.Server
		case e.Kind == trace.Handle && k != nil && k.Request.Type == trace.InstallSnapshot:
			source[k.To] = k.From
		case e.Kind == trace.Save && e.Flag && (e.LogTerm > 0 || saved[e.Server]):
			check[e.Server] = "Does InstallSnapshot carry the saved snapshot? Does Make read it back, and start lastApplied at its index?"
			if saved[e.Server], erased[e.Server] = e.LogTerm > 0, ""; e.LogTerm == 0 {
				check[e.Server] = "Does every save include the current snapshot? Does Make read it back?"
				erased[e.Server] = fmt.Sprintf(" Server %d had erased its persisted snapshot at %s, by saving an empty one.", e.Server, c.When(e.Pos))
			}
		case e.Kind != trace.Receive:
		case e.Flag && e.Text == trace.NoData && c.BeforeFailure(e.Pos) <= model.Instant:
			report(e, []int{e.Server, source[e.Server]}, nil, "The test failed when server %d delivered the snapshot up to index %d. The snapshot has no data.%s",
				e.Server, e.Index, erased[source[e.Server]], finding.Advice(check[source[e.Server]]))
		case !onlyEmpty && !e.Flag && e.Index > 1 && started[e.Server].Event != nil && c.BeforeFailure(e.Pos) == 0:
			report(e, []int{e.Server}, []int{started[e.Server].Pos},
				"The test failed when server %d applied index %d, its first since it started at %s. The earlier entries must come from a saved snapshot.%s",
				e.Server, e.Index, c.When(started[e.Server].Pos), erased[e.Server], finding.Advice(check[e.Server]))
		default:
			delete(started, e.Server)
		}
	}
}

var snapshotNotDelivered = finding.Rule{
	ID: "snapshot-not-delivered", Title: "The service did not install a snapshot", Section: "§7, Figure 13 (8)",
	Says:  "The service resets its state from a snapshot before it gets the entries after it.",
	Check: "Does CondInstallSnapshot return true for this snapshot? It fails if the InstallSnapshot handler has already advanced the indexes that it compares.",
	Read:  finding.PageSnapshots,
}

var expectedIndex = regexp.MustCompile(`server (\d+) apply out of order, expected index (\d+), got (\d+)`)

// findIgnoredSnapshot finds a snapshot directly before the delivery that failed the test. Both must be
// in the server's last incarnation, because a restart resets the index that the test expects.
func findIgnoredSnapshot(c *model.Cluster, report model.Report) {
	m := expectedIndex.FindStringSubmatch(c.Failure())
	if m == nil {
		return
	}
	var latest, before model.Step // the server's latest delivery, and the one before its latest of the rejected index
	for e := range c.History {
		switch {
		case e.Kind != trace.Make && e.Kind != trace.Receive || fmt.Sprint(e.Server) != m[1]:
		case e.Kind == trace.Make:
			latest, before = model.Step{}, model.Step{}
		case !e.Flag && fmt.Sprint(e.Index) == m[3]:
			latest, before = e, latest
		default:
			latest = e
		}
	}
	if e := before; e.Event != nil && e.Flag && fmt.Sprint(e.Index+1) == m[3] {
		report(e, []int{e.Server}, nil, "Server %d delivered a snapshot up to index %d, and then index %s. The test expected index %s instead.", e.Server, e.Index, m[3], m[2])
	}
}

var logNotCompacted = finding.Rule{
	ID: "log-not-compacted", Title: "The persisted log kept growing", Section: "§7",
	Says:  "A snapshot replaces the log up to its index, also in the persisted state.",
	Check: "Does Snapshot keep only the entries after its index, and then persist the shorter log with the snapshot? The snapshot data must not be part of the Raft state.",
	Read:  finding.PageSnapshots,
}

// compaction is what a trace shows about the size of one server's Raft state.
type compaction struct {
	applied, saved, call model.Step // the latest delivery, Save and call of Snapshot
	size, before, after  uint64     // the latest size, the size before that call, and the smallest size since
	hasSnapshot          bool       // a snapshot was persisted
}

// maxUncompacted is how many entries a service may apply between two snapshots in the labs' tests.
const maxUncompacted = 30

// findGrowingLog reports on the server with the largest state.
func findGrowingLog(c *model.Cluster, report model.Report) {
	all := make([]compaction, c.Size)
	for e := range c.History {
		if e.Server < 0 || e.Server >= c.Size {
			continue
		}
		switch s := &all[e.Server]; {
		case e.Kind == trace.Receive:
			s.applied = e
		case e.Kind == trace.Enter && e.Text == "Snapshot":
			s.call, s.before, s.after = e, s.size, math.MaxUint64
		case e.Kind == trace.Save:
			if s.hasSnapshot = s.hasSnapshot || e.LogTerm > 0; e.Last > 0 {
				s.saved, s.size, s.after = e, e.Last, min(s.after, e.Last)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b compaction) int { return cmp.Compare(b.size, a.size) })
	for _, s := range all {
		at, text, check := s.call, "", ""
		switch {
		case s.call.Event == nil && (s.applied.Event == nil || !c.Clients):
			continue
		case s.call.Event == nil: // before 2021 each Raft has its own method, whose calls are not recorded
			at, text = s.applied, fmt.Sprintf("applied index %d. The trace shows no call of Snapshot on it.", s.applied.Index)
		case c.Clients && s.applied.Event != nil && s.applied.Index > s.call.Index+maxUncompacted:
			at, text = s.applied, fmt.Sprintf("applied index %d, but the service last called Snapshot for index %d.", s.applied.Index, s.call.Index)
		case s.saved.Event != nil && s.saved.Text == trace.HasSnapshot && (s.saved.LogTerm == 0 || s.saved.LogTerm*4 > s.saved.Last):
			text = fmt.Sprintf("persisted %d bytes of Raft state. They contain the data of its snapshot.", s.size)
			check = "The snapshot data must not be part of the Raft state. Save it only as the snapshot."
		case !s.hasSnapshot || s.after == math.MaxUint64:
			text = fmt.Sprintf("persisted no snapshot with a shorter log after the call Snapshot(%d).", s.call.Index)
		default:
			text = fmt.Sprintf("had %d bytes of Raft state before Snapshot(%d), and at least %d ever since.", s.before, s.call.Index, s.after)
		}
		log := c.Value(at.Server, trace.StateLogLength, c.FailedAt)
		if at.Kind == trace.Receive {
			check = "Does the service compare the state size with maxraftstate after every applied entry, including rejected and duplicate commands? Does Raft then remove the entries and persist?"
		} else if cut := log.Find((*model.Write).Fell); check == "" && cut != nil && cut.Before > at.Pos {
			log, check = cut, "The log did shrink. Does Snapshot persist after that? What else is in the persisted state?"
		}
		report(at, []int{at.Server}, []int{s.call.Pos, s.saved.Pos}, "Server %d %s%s", at.Server, text, has(log), finding.Advice(check))
	}
}

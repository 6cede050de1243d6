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
	"pontoon.dev/labrun/internal/explain/phrase"
)

var startsBehind = finding.Rule{
	ID: "starts-behind", Title: "A snapshot without data was delivered", Section: "§7, Figure 13",
	Says: "Raft's state and the snapshot are always saved together.",
	Read: finding.PageSnapshots,
}

// findMissingSnapshot finds a test that fails at the delivery of an empty snapshot or, unless onlyEmpty
// is true, of a restarted server's first entry.
func findMissingSnapshot(c *model.Cluster, report model.Report, onlyEmpty bool) {
	started := map[int]model.Step{} // of the servers that have delivered nothing yet
	origin := map[int]int{}         // the server that saved the snapshot which each one has
	for e, k := range c.History {
		skipsStart := e.DeliversCommand() && e.Index > 1 && started[e.Server].Event != nil
		switch {
		case e.Kind == trace.Make:
			started[e.Server], origin[e.Server] = e, e.Server
		case e.Kind == trace.Handle && k.Is(trace.InstallSnapshot):
			origin[k.To] = k.From
		case e.DeliversSnapshot() && e.Text == trace.NoData && c.BeforeFailure(e.Pos) <= model.Instant:
			report(e, []int{e.Server, origin[e.Server]}, nil,
				"The test failed when server %d delivered the snapshot up to index %d. The snapshot has no data.%s",
				e.Server, c.IndexOf(e), describeErasure(c, origin[e.Server], e.Pos))
			return
		case skipsStart && !onlyEmpty && c.BeforeFailure(e.Pos) == 0:
			report(e, []int{e.Server}, []int{started[e.Server].Pos},
				"The test failed when server %d applied index %d, its first since it started at %s.%s",
				e.Server, e.Index, c.When(started[e.Server].Pos), describeErasure(c, e.Server, e.Pos),
				finding.Retitle("A server began to apply in the middle of the log"))
			return
		case e.Kind == trace.Receive:
			delete(started, e.Server)
		}
	}
}

// describeErasure describes the Save that left a server without its snapshot before a position, or returns "".
func describeErasure(c *model.Cluster, id, until int) (text string) {
	saved := false
	for e := range c.Between(c.Begin, until) {
		switch {
		case e.Kind != trace.Save || !e.Flag || e.Server != id:
		case e.LogTerm > 0:
			saved, text = true, ""
		case saved:
			saved = false
			text = fmt.Sprintf(" Server %d had erased its persisted snapshot at %s, by saving an empty one.",
				id, c.When(e.Pos))
		}
	}
	return text
}

var snapshotNotDelivered = finding.Rule{
	ID: "snapshot-not-delivered", Title: "The test did not accept the entry after a delivered snapshot",
	Section: "§7, Figure 13 (8)",
	Says:    "The service resets its state from a snapshot before it gets the entries after it.",
	Read:    finding.PageSnapshots,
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
		report(e, []int{e.Server}, nil,
			"Server %d delivered a snapshot up to index %d, and then index %s. The test expected index %s instead.",
			e.Server, e.Index, m[3], m[2])
	}
}

var logNotCompacted = finding.Rule{
	ID: "log-not-compacted", Title: "The persisted state stayed large", Section: "§7",
	Says: "A snapshot replaces the log up to its index, also in the persisted state.",
	Read: finding.PageSnapshots,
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
		at, text := s.describe(c)
		if at.Event == nil {
			continue
		}
		log := c.Value(at.Server, trace.StateLogLength, c.FailedAt)
		state := hadAt(c, c.FailedAt, log)
		if cut := log.LastFall(); cut != nil && cut.Before > at.Pos {
			state = fmt.Sprintf(" At %s, %s shrank to %s %s.", phrase.Clock(cut.At), cut.Name, cut.Text, cut.Place())
		}
		report(at, []int{at.Server}, []int{s.call.Pos, s.saved.Pos}, "Server %d %s%s", at.Server, text, state)
	}
}

// describe names the first step of a compaction that is missing. The step has no Event if nothing is known.
func (s compaction) describe(c *model.Cluster) (at model.Step, text string) {
	serviceApplied := c.Clients && s.applied.Event != nil
	switch {
	case s.call.Event == nil && !serviceApplied:
		return model.Step{}, ""
	case s.call.Event == nil: // before 2021 each Raft has its own method, whose calls are not recorded
		return s.applied, fmt.Sprintf("applied index %d. The trace shows no call of Snapshot on it.", s.applied.Index)
	case serviceApplied && s.applied.Index > s.call.Index+maxUncompacted:
		return s.applied, fmt.Sprintf("applied index %d, but the service last called Snapshot for index %d.",
			s.applied.Index, s.call.Index)
	case s.embedsSnapshot():
		return s.call, fmt.Sprintf("persisted %d bytes of Raft state (%s). They contain the data of its snapshot.",
			s.size, c.When(s.saved.Pos))
	case !s.hasSnapshot || s.after == math.MaxUint64:
		return s.call, fmt.Sprintf("persisted no snapshot with a shorter log after the call Snapshot(%d).",
			s.call.Index)
	}
	return s.call, fmt.Sprintf("had %d bytes of Raft state before Snapshot(%d), and at least %d ever since.",
		s.before, s.call.Index, s.after)
}

// embedsSnapshot reports whether the snapshot's data is a large part of the persisted Raft state.
func (s compaction) embedsSnapshot() bool {
	if s.saved.Event == nil || s.saved.Text != trace.HasSnapshot {
		return false
	}
	snapshotBytes := s.saved.LogTerm
	return snapshotBytes == 0 || snapshotBytes*4 > s.size
}

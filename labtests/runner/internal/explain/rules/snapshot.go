package rules

import (
	"regexp"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var SnapshotApplied = finding.Rule{
	ID: "snapshot-applied", Title: "A snapshot covered entries that were not applied", Section: "§7",
	Says: "A server's own snapshot covers only entries that it has applied.",
	Read: finding.PageSnapshots,
}

func checkSnapshot(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if e.Kind == trace.Snapshot && s.Up && e.Index > max(s.Applied, s.Installing) {
		report(e, []int{s.ID}, nil,
			"Server %d took a snapshot up to index %d, but had applied only up to index %d.", s.ID, e.Index, s.Applied)
	}
}

var InstallForward = finding.Rule{
	ID: "install-forward", Title: "A stale snapshot was installed", Section: "§7, Figure 13",
	Says: "A server ignores a snapshot that ends before its commitIndex or lastApplied.",
	Read: finding.PageSnapshots,
}

func checkInstall(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if e.Kind == trace.Install && s.Up && e.Index < max(s.Commit, s.Applied) {
		report(e, []int{s.ID, e.Peer}, nil,
			"Server %d installed server %d's snapshot up to index %d. "+
				"Its commitIndex was %d and its lastApplied was %d.",
			s.ID, e.Peer, e.Index, s.Commit, s.Applied)
	}
}

var installTail = finding.Rule{
	ID: "install-tail", Title: "The entries after a snapshot were handled wrongly", Section: "§7, Figure 13 (6 and 7)",
	Says: "If the log has the snapshot's last entry, the entries after it are kept. " +
		"Otherwise the whole log is discarded.",
	Read: finding.PageSnapshots,
}

func checkInstallTail(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if e.Kind != trace.Install || !s.Up {
		return
	}
	before := s.Latest
	cut := before.Event != nil && before.Kind == trace.Truncate && before.Index == e.Index+1
	switch agrees := s.Log.Term(e.Index) == e.LogTerm; {
	case cut && agrees && e.LogTerm > 0:
		report(e, []int{s.ID, e.Peer}, []int{before.Pos},
			"Server %d installed server %d's snapshot up to index %d. "+
				"Its log matched at that index, but it discarded %s.",
			s.ID, e.Peer, e.Index, phrase.Span(before.Index, before.Last))
	case e.Index < s.Log.Last() && decode.Differ(s.Log.Term(e.Index), e.LogTerm):
		report(e, []int{s.ID, e.Peer}, nil,
			"Server %d installed server %d's snapshot with lastIncludedIndex %d and lastIncludedTerm %d. "+
				"Its own entry there has term %d, but it kept its log up to index %d.",
			s.ID, e.Peer, e.Index, e.LogTerm, s.Log.Term(e.Index), s.Log.Last())
	}
}

var SnapshotIndex = finding.Rule{
	ID: "snapshot-index", Title: "A snapshot was delivered with the wrong index", Section: "§7, Figure 13 (8)",
	Says: "The SnapshotIndex of an ApplyMsg is the lastIncludedIndex of the snapshot in it.",
	Read: finding.PageSnapshots,
}

var indexMismatch = regexp.MustCompile(`SnapshotIndex|snapshot of index \d+ as one of`)

// watchSnapshotIndex needs an index at which no service took a snapshot, or a test that rejects the
// delivery. An older index alone proves nothing, because a server may deliver an older snapshot.
func watchSnapshotIndex(c *model.Cluster, report model.Report) Watcher {
	taken, sent := map[uint64]bool{}, map[int]*model.Call{}
	return func(e model.Step) {
		switch k := c.Calls[model.MessageID(e)]; {
		case e.Kind == trace.Enter && e.Text == "Snapshot":
			taken[e.Index] = true
		case e.Kind == trace.Handle && k != nil && decode.FromLeader(k.Request) && k.Request.Type == trace.InstallSnapshot:
			sent[k.To] = k
		case e.Kind == trace.Make:
			delete(sent, e.Server)
		}
		k := sent[e.Server]
		if !e.DeliversSnapshot() || k == nil || k.Request.Index == e.Index {
			return
		}
		if proof := disproveSnapshotIndex(c, e, taken); proof != "" {
			report(e, []int{k.To, k.From}, []int{k.Sent, k.Handled},
				"Server %d received a snapshot up to index %d (%s), and then delivered one with SnapshotIndex %d. %s",
				k.To, k.Request.Index, c.When(k.Handled), c.IndexOf(e), proof)
		}
	}
}

// disproveSnapshotIndex returns the fact which shows that a delivered snapshot has the wrong index, or "".
func disproveSnapshotIndex(c *model.Cluster, e model.Step, taken map[uint64]bool) string {
	switch {
	case len(taken) == 0 || c.HiddenSnapshots: // the calls of Snapshot are not recorded
	case c.Clients && e.Index == 0: // the service's ApplyMsg has no such field
	case c.FailedAt > e.Pos && c.BeforeFailure(e.Pos) == 0 && indexMismatch.MatchString(c.Failure()):
		return "The test found that the data belongs to another index."
	case !taken[e.Index] && e.Text != trace.NoData:
		return "Snapshot had not been called with that index."
	}
	return ""
}

package explain

import "pontoon.dev/go-shim/trace"

var snapshotApplied = check{
	Rule{
		ID: "snapshot-applied", Title: "A snapshot covered entries that were not applied", Section: "§7",
		Says:  "A server's own snapshot covers only entries that it has applied.",
		Check: "Does the service pass its last applied index to Snapshot?",
		Read:  pageSnapshots,
	}, watchSnapshot,
}

func watchSnapshot(c *cluster, report report) watch {
	return func(e step) {
		s := c.server(e.Server)
		if e.Kind == trace.Snapshot && s.up && e.Index > max(s.applied, s.installing) {
			report(e, []int{s.id}, nil, "Server %d took a snapshot up to index %d, but had applied only up to index %d.", s.id, e.Index, s.applied)
		}
	}
}

var installForward = check{
	Rule{
		ID: "install-forward", Title: "A stale snapshot was installed", Section: "§7, Figure 13",
		Says:  "A server ignores a snapshot that ends before its commitIndex or lastApplied.",
		Check: "Does InstallSnapshot compare lastIncludedIndex with commitIndex?",
		Read:  pageSnapshots,
	}, watchInstall,
}

func watchInstall(c *cluster, report report) watch {
	return func(e step) {
		s := c.server(e.Server)
		if e.Kind == trace.Install && s.up && e.Index < max(s.commit, s.applied) {
			report(e, []int{s.id, e.Peer}, nil,
				"Server %d installed server %d's snapshot up to index %d. Its commitIndex was %d and its lastApplied was %d.",
				s.id, e.Peer, e.Index, s.commit, s.applied)
		}
	}
}

var installTail = check{
	Rule{
		ID: "install-tail", Title: "The entries after a snapshot were handled wrongly", Section: "§7, Figure 13 (6 and 7)",
		Says:  "If the log has the snapshot's last entry, the entries after it are kept. Otherwise the whole log is discarded.",
		Check: "Does InstallSnapshot compare lastIncludedTerm with the term of the entry at lastIncludedIndex?",
		Read:  pageSnapshots,
	}, watchInstallTail,
}

func watchInstallTail(c *cluster, report report) watch {
	return func(e step) {
		s := c.server(e.Server)
		if e.Kind != trace.Install || !s.up {
			return
		}
		before := s.latest
		cut := before.Event != nil && before.Kind == trace.Truncate && before.Index == e.Index+1
		switch agrees := s.log.term(e.Index) == e.LogTerm; {
		case cut && agrees && e.LogTerm > 0:
			report(e, []int{s.id, e.Peer}, []int{before.at},
				"Server %d installed server %d's snapshot up to index %d. Its log matched at that index, but it discarded %s.",
				s.id, e.Peer, e.Index, span(before.Index, before.Last))
		case e.Index < s.log.last() && differ(s.log.term(e.Index), e.LogTerm):
			report(e, []int{s.id, e.Peer}, nil,
				"Server %d installed server %d's snapshot with lastIncludedIndex %d and lastIncludedTerm %d. Its own entry there has term %d, but it kept its log up to index %d.",
				s.id, e.Peer, e.Index, e.LogTerm, s.log.term(e.Index), s.log.last())
		}
	}
}

package rules

import (
	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var durableReply = finding.Rule{
	ID: "durable-answer", Title: "A server replied before it persisted its state",
	Section: "Figure 2 (State: updated on stable storage before responding to RPCs)",
	Says:    "currentTerm, votedFor and the log are persisted before the reply is sent.",
}

func checkDurableReply(c *model.Cluster, report model.Report, e model.Step) {
	k := c.RepliedBy(e)
	if k == nil || !c.SelfReports[k.To] || k.ToIncarnation == 0 {
		return
	}
	s, what := c.Server(k.To), phrase.Request(k.Request)
	switch {
	case k.Reply.Term > s.Disk.Term && k.Reply.Term <= s.Term:
		report(e, []int{s.ID, k.From}, []int{s.RoleAt, k.Handled},
			"Server %d replied to %s from server %d in term %d before it persisted that term.",
			s.ID, what, k.From, k.Reply.Term)
	case k.Granted() && s.Disk.Voted && s.Disk.Term == k.Request.Term && s.Disk.Vote != k.From:
		report(e, []int{s.ID, k.From}, []int{s.VotedAt, s.PersistedAt, k.Handled},
			"Server %d voted for server %d in term %d, but its persisted vote is for %s. "+
				"After a crash it could vote again.",
			s.ID, k.From, k.Request.Term, itself(s.ID, s.Disk.Vote))
	case k.Granted() && s.VotedIn == k.Request.Term && s.VotedAt > k.Handled && s.PersistedAt < s.VotedAt:
		report(e, []int{s.ID, k.From}, []int{s.VotedAt, k.Handled},
			"Server %d voted for server %d in term %d before it persisted the vote. After a crash it could vote again.",
			s.ID, k.From, k.Request.Term)
	case k.AcceptedAppend() && s.Term == k.Request.Term && endsUnpersisted(s, k.Request):
		report(e, []int{s.ID, k.From}, []int{k.Handled},
			"Server %d acknowledged entries up to index %d to server %d before it persisted the entries from index "+
				"%d on.",
			s.ID, decode.LastCovered(k.Request), k.From, max(s.Disk.Dirty, k.Request.Index+1))
	}
}

var DurableLog = finding.Rule{
	ID: "durable-log", Title: "Acknowledged entries were lost in a restart",
	Section: "§5.3, Figure 2 (log[] is persistent)",
	Says:    "Acknowledged entries and their terms survive a restart, in the log or in the snapshot.",
}

// endsUnpersisted reports whether a request's last entry is in a server's log, but not yet on its disk.
func endsUnpersisted(s *model.Server, m *trace.Message) bool {
	end := decode.LastCovered(m)
	return m.Entries > 0 && s.Disk.Dirty <= end && end <= s.Log.Last()
}

// checkRestoredLog checks the log with which a self-reporting server restarts.
func checkRestoredLog(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if e.Kind != trace.Make || !c.SelfReports[s.ID] || s.StartedAt < 0 {
		return
	}
	kept := s.Durable.Last
	if s.TailCall != nil && s.TailCall.Arrived && s.TailTerm > 0 {
		kept = max(kept, s.Tail.Index)
	}
	if e.Index < kept {
		report(e, []int{s.ID}, []int{s.TailAt, s.Durable.At},
			"Server %d had persisted or acknowledged its log up to index %d. "+
				"After a restart, its log ends at index %d.",
			s.ID, kept, e.Index)
	}
}

// checkCampaignAfterRestart compares a RequestVote with the entries that its sender showed before its restart.
func checkCampaignAfterRestart(c *model.Cluster, report model.Report, e model.Step) {
	k := c.SentBy(e)
	if !k.Is(trace.RequestVote) {
		return
	}
	s := c.Server(e.Server)
	compare := func(entry decode.Position, shownAt int) {
		if shownAt >= s.StartedAt || !decode.LastEntry(k.Request).Less(entry) || c.LogKept(s.ID, shownAt, e.Pos) {
			return
		}
		title := "After a restart, a RequestVote had a lastLogIndex below an earlier entry"
		if k.Request.Index >= entry.Index {
			title = "After a restart, a RequestVote had a lastLogTerm below an earlier entry's term"
		}
		report(e, []int{s.ID}, []int{shownAt, s.StartedAt},
			"Server %d %s. After a restart, it asked for votes with %s.%s",
			s.ID, c.ShowedEntry(shownAt, entry), c.LogFields(k), c.SnapshotBehind(k),
			unlessRecorded(lossRecorded(c, s, entry.Index, e), title))
	}
	compare(s.Tail, s.TailAt)
	compare(s.Counted, s.CountedAt)
}

// checkRejectionAfterRestart finds a server that rejects an entry which it acknowledged before its restart.
func checkRejectionAfterRestart(c *model.Cluster, report model.Report, e model.Step) {
	k := c.RepliedBy(e)
	if !rejectedAcked(c, k) {
		return
	}
	const title = "After a restart, a follower rejected an entry that it had acknowledged"
	if s := c.Server(k.To); s.TailAt < s.StartedAt && !c.LogKept(s.ID, s.TailAt, e.Pos) {
		report(e, []int{k.To, k.From}, []int{s.TailAt, s.StartedAt, k.Sent},
			"Server %d acknowledged index %d to server %d (%s). After a restart, it rejected %s.",
			k.To, k.Tail.Index, k.From, c.When(s.TailAt), c.LogFields(k),
			unlessRecorded(lossRecorded(c, s, k.Tail.Index, e), title))
	}
}

// lossRecorded reports whether the recorded log lacks an index at e, and is shorter than before the restart.
func lossRecorded(c *model.Cluster, s *model.Server, index uint64, e model.Step) bool {
	was, is := c.Value(s.ID, trace.StateLogLength, s.StartedAt), c.Value(s.ID, trace.StateLogLength, e.Pos)
	shorter := was.AtLeast(0) && is.Below(uint64(was.Value))
	return shorter && c.LogBelow(s.ID, e.Pos, index+1)
}

// rejectedAcked reports whether a server rejects an entry that it has acknowledged to the same leader, and
// cannot have compacted.
func rejectedAcked(c *model.Cluster, k *model.Call) bool {
	if !rejectedForLog(c, k) {
		return false
	}
	s := c.Server(k.To)
	acked := k.TailVersion == s.TailVersion && s.TailTerm == k.Request.Term && k.Request.Index <= k.Tail.Index
	return acked && !mayBeSettled(c, s, k.Request.Index)
}

// rejectedForLog reports whether only the receiver's log can be the reason for rejecting an AppendEntries.
func rejectedForLog(c *model.Cluster, k *model.Call) bool {
	switch {
	case !k.Is(trace.AppendEntries) || !k.Rejected():
		return false
	case k.Reply.Term != k.Request.Term:
		return false
	case !k.Alone || k.Overtaken: // a follower may reject requests that arrive out of order
		return false
	}
	return k.Request.Entries > 0 || c.AcceptsHeartbeats
}

// mayBeSettled reports whether an index may be below a server's commitIndex or inside its snapshot.
// Some Rafts reject such a prevLogIndex as stale.
func mayBeSettled(c *model.Cluster, s *model.Server, index uint64) bool {
	committed := s.LatestCommit
	for _, other := range s.Open {
		committed = max(committed, other.Commits())
	}
	if c.NoSnapshots && index >= committed {
		return false
	}
	// A snapshot covers only committed entries. Indexes on applyCh may be lower, if some entries are not commands.
	return index <= max(s.CommitReceived, s.CommitAsLeader, s.Delivered, s.Installed)
}

// savedAfter returns the first Save of a server's Raft state after a position, unless the server is killed first.
// At the instant of the kill, the test may already have replaced the persister.
func savedAfter(c *model.Cluster, server, at int) (save model.Step, found bool) {
	for e := range c.StorageEvents(server, max(at, c.Begin)) {
		switch {
		case found && e.At > save.At:
			return save, true
		case e.Kind == trace.Kill, e.Kind == trace.Make:
			return model.Step{}, false
		case e.Kind == trace.Save && e.Last > 0 && !found:
			save, found = e, true
		}
	}
	return save, found
}

package rules

import (
	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var durableReply = finding.Rule{
	ID: "durable-answer", Title: "A server replied before it persisted its state", Section: "Figure 2 (State: updated on stable storage before responding to RPCs)",
	Says:  "currentTerm, votedFor and the log are persisted before the reply is sent.",
	Check: "Do you persist after every change of currentTerm, votedFor or the log, before you reply?",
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
			"Server %d voted for server %d in term %d, but its persisted vote is for %s. After a crash it could vote again.",
			s.ID, k.From, k.Request.Term, itself(s.ID, s.Disk.Vote))
	case k.Granted() && s.VotedIn == k.Request.Term && s.VotedAt > k.Handled && s.PersistedAt < s.VotedAt:
		report(e, []int{s.ID, k.From}, []int{s.VotedAt, k.Handled},
			"Server %d voted for server %d in term %d before it persisted the vote. After a crash it could vote again.",
			s.ID, k.From, k.Request.Term)
	case k.Request.Type == trace.AppendEntries && k.Reply.OK && k.Request.Entries > 0 && decode.LastCovered(k.Request) >= s.Disk.Dirty && decode.LastCovered(k.Request) <= s.Log.Last() && s.Term == k.Request.Term:
		report(e, []int{s.ID, k.From}, []int{k.Handled},
			"Server %d acknowledged entries up to index %d to server %d before it persisted the entries from index %d on.",
			s.ID, decode.LastCovered(k.Request), k.From, max(s.Disk.Dirty, k.Request.Index+1))
	}
}

var DurableLog = finding.Rule{
	ID: "durable-log", Title: "Acknowledged entries were lost in a restart", Section: "§5.3, Figure 2 (log[] is persistent)",
	Says:  "Entries that a server has acknowledged are still in its log after a restart.",
	Check: "Do Start and AppendEntries persist after they change the log? Does Make restore it? Are all fields of an entry exported?",
}

func checkDurableLog(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if e.Kind == trace.Make && c.SelfReports[s.ID] && s.StartedAt >= 0 {
		kept := s.Durable.Last
		if s.TailCall != nil && s.TailCall.Arrived && s.TailTerm > 0 {
			kept = max(kept, s.Tail.Index)
		}
		if e.Index < kept {
			report(e, []int{s.ID}, []int{s.TailAt, s.Durable.At},
				"Server %d had persisted its log up to index %d. After a restart, its log ends at index %d.",
				s.ID, kept, e.Index)
		}
	}
	if k := c.SentBy(e); k != nil && k.Request.Type == trace.RequestVote && s.TailAt < s.StartedAt {
		if now := (decode.Position{Term: k.Request.LogTerm, Index: k.Request.Index}); now.Less(s.Tail) && !c.LogKept(s.ID, s.TailAt, e.Pos) {
			report(e, []int{s.ID}, []int{s.TailAt, s.StartedAt},
				"Server %d acknowledged index %d, of term %d (%s). After a restart, it asked for votes with lastLogIndex %d and lastLogTerm %d.",
				s.ID, s.Tail.Index, s.Tail.Term, c.When(s.TailAt), now.Index, now.Term)
		}
	}
	if k := c.SentBy(e); k != nil && k.Request.Type == trace.RequestVote && s.CountedAt >= 0 && s.CountedAt < s.StartedAt {
		if now := (decode.Position{Term: k.Request.LogTerm, Index: k.Request.Index}); now.Less(s.Counted) && !c.LogKept(s.ID, s.CountedAt, e.Pos) {
			report(e, []int{s.ID}, []int{s.CountedAt, s.StartedAt},
				"Server %d, leader of term %d, committed index %d (%s) by counting its own copy. After a restart, it asked for votes with lastLogIndex %d and lastLogTerm %d.",
				s.ID, s.Counted.Term, s.Counted.Index, c.When(s.CountedAt), now.Index, now.Term)
		}
	}
	k := c.RepliedBy(e)
	if gone := rejectedAcked(c, k); gone && c.Server(k.To).TailAt < c.Server(k.To).StartedAt && !c.LogKept(k.To, c.Server(k.To).TailAt, e.Pos) {
		report(e, []int{k.To, k.From}, []int{c.Server(k.To).TailAt, c.Server(k.To).StartedAt, k.Sent},
			"Server %d acknowledged index %d to server %d (%s). After a restart, it rejected prevLogIndex %d.",
			k.To, k.Tail.Index, k.From, c.When(c.Server(k.To).TailAt), k.Request.Index)
	}
}

// rejectedAcked reports whether a server rejects an entry that it has acknowledged to the same leader, and
// cannot have compacted.
func rejectedAcked(c *model.Cluster, k *model.Call) bool {
	if k == nil || k.Request.Type != trace.AppendEntries || k.Reply.OK || k.Reply.Term != k.Request.Term || !k.Alone || k.Overtaken {
		return false
	}
	if k.Request.Entries == 0 && !c.AcceptsHeartbeats {
		return false
	}
	s := c.Server(k.To)
	if k.TailVersion != s.TailVersion || s.TailTerm != k.Request.Term || k.Request.Index > k.Tail.Index {
		return false
	}
	// Some Rafts reject a request as stale if its prevLogIndex is below their commitIndex.
	committed := s.LatestCommit
	for _, other := range s.Open {
		committed = max(committed, other.Commits())
	}
	if c.NoSnapshots && k.Request.Index >= committed {
		return true
	}
	// A snapshot covers only committed entries. Indexes on applyCh may be lower, if some entries are not commands.
	return k.Request.Index > max(s.CommitReceived, s.CommitAsLeader, s.Delivered, s.Installed)
}

// savedAfter returns the first Save of a server's Raft state after a position, unless the server is killed first.
// At the instant of the kill, the test may already have replaced the persister.
func savedAfter(c *model.Cluster, server, at int) (save model.Step, found bool) {
	for e := range c.After(max(at, c.Begin)) {
		switch {
		case found && e.At > save.At:
			return save, true
		case e.Server != server:
		case e.Kind == trace.Kill, e.Kind == trace.Make:
			return model.Step{}, false
		case e.Kind == trace.Save && e.Last > 0 && !found:
			save, found = e, true
		}
	}
	return save, found
}

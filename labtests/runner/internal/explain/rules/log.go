package rules

import (
	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var leaderAppendOnly = finding.Rule{
	ID: "leader-append-only", Title: "A leader changed its own log", Section: "§5.3, Figure 3 (Leader Append-Only)",
	Says: "A leader never overwrites or deletes entries in its log.",
}

func checkLeaderLog(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if s.Up && s.Role == trace.Leader {
		switch {
		case e.Kind == trace.Truncate:
			report(e, []int{s.ID}, []int{s.RoleAt},
				"Server %d, leader of term %d, truncated its log from index %d on.", s.ID, s.Term, e.Index)
		case e.Kind == trace.Append && e.Index <= s.Log.Last():
			report(e, []int{s.ID}, []int{s.RoleAt},
				"Server %d, leader of term %d, overwrote index %d of its log, which ends at index %d.",
				s.ID, s.Term, e.Index, s.Log.Last())
		}
	}
	if e.Kind != trace.Send || !decode.FromLeader(e.Message) || c.FromOldTerm(e) {
		return
	}
	r := c.Leaders[e.Message.Term]
	if r == nil || r.Leader != e.Server {
		return
	}
	differs := func(index, term uint64) {
		if before, known := r.EntryTerms[index]; known && term > 0 && before.Term != term {
			report(e, []int{e.Server}, []int{before.Pos},
				"Server %d sent two requests in term %d. "+
					"Index %d has term %d in the one at %s, and term %d in this one.",
				e.Server, r.Term, index, before.Term, c.When(before.Pos), term,
				finding.Retitle("A leader sent two different terms for one index"))
		}
	}
	differs(e.Message.Index, e.Message.LogTerm)
	if e.Message.Type == trace.AppendEntries && e.Message.Entries > 0 {
		differs(decode.LastCovered(e.Message), e.Message.EntriesTerm)
	}
}

// leaderLog returns the log of peer, if that is the self-reporting leader of s's term.
func leaderLog(c *model.Cluster, s *model.Server, peer int) *model.Log {
	if r := c.Leaders[s.Term]; r != nil && r.LogKnown && r.Leader == peer {
		return &r.Log
	}
	return nil
}

var KeepMatching = finding.Rule{
	ID: "keep-matching", Title: "A stale AppendEntries truncated the log", Section: "§5.3, Figure 2 (AppendEntries 3)",
	Says: "A follower deletes entries only if one of them conflicts with a new entry.",
	Read: finding.PageOutdated,
}

// minEntryBytes is less than an entry takes in the persisted state, and more than a change of votedFor saves.
const minEntryBytes = 5

// watchShrinking finds a follower whose persisted state shrinks while it handles an old request. Its
// log ends with an entry of the leader's own term, so nothing in it can conflict.
func watchShrinking(c *model.Cluster, report model.Report) Watcher {
	saved, compactions := map[int]model.Step{}, map[int]int{} // by server; compactions have not shown in a Save yet
	return func(e model.Step) {
		if mayCompact(c, e) {
			compactions[decode.Owner(e.Event)]++
		}
		if e.Kind != trace.Save || e.Last == 0 || c.HiddenSnapshots {
			return
		}
		s, before := c.Server(e.Server), saved[e.Server]
		saved[s.ID] = e
		if before.Event == nil || before.Pos < s.StartedAt || e.Last+minEntryBytes > before.Last {
			return
		}
		if compactions[s.ID] > 0 || e.LogTerm != before.LogTerm {
			compactions[s.ID] = max(0, compactions[s.ID]-1)
			return
		}
		if s.Busy != 1 {
			return
		}
		for _, k := range s.Open {
			if handlesOnly(s, k) && endsBeforeTail(s, k) {
				reportShrinking(c, report, k, before, e)
			}
		}
	}
}

// mayCompact reports whether e can make its server replace entries with a snapshot.
func mayCompact(c *model.Cluster, e model.Step) bool {
	if k := c.CallAt(e, trace.Handle); k != nil {
		return k.Is(trace.InstallSnapshot) || decode.UnreadableChange(k.Request)
	}
	return e.EntersCompaction()
}

// handlesOnly reports whether no other request can be changing a server's log.
func handlesOnly(s *model.Server, k *model.Call) bool { return s.Up && s.Busy == 1 && k.Alone }

// endsBeforeTail reports whether a server has acknowledged a later entry of the request's own term.
func endsBeforeTail(s *model.Server, k *model.Call) bool {
	m := k.Request
	return k.OfLeader() && m.Term == s.TailTerm && m.Term == s.Tail.Term && decode.LastCovered(m) < s.Tail.Index
}

func reportShrinking(c *model.Cluster, report model.Report, k *model.Call, before, e model.Step) {
	s := c.Server(k.To)
	report(e, []int{s.ID, k.From}, []int{s.TailAt, before.Pos, k.Sent, k.Handled},
		"Server %d had acknowledged index %d to server %d in term %d (%s). "+
			"While it handled a request from the same leader that ended at index %d, "+
			"its persisted state shrank from %d to %d bytes.",
		s.ID, s.Tail.Index, k.From, k.Request.Term, c.When(s.TailAt), decode.LastCovered(k.Request), before.Last,
		e.Last,
		unlessRecorded(logShrank(c, s.ID, k.Handled, e.Pos), "The persisted state shrank during a stale AppendEntries"))
}

// logShrank reports whether a server's recorded log is shorter at an event than at an earlier one.
func logShrank(c *model.Cluster, id, from, to int) bool {
	was, is := c.Value(id, trace.StateLogLength, from), c.Value(id, trace.StateLogLength, to)
	return was != nil && is != nil && is.Value < was.Value
}

// checkTruncation compares what a self-reporting follower deletes with its leader's log.
func checkTruncation(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if log := leaderLog(c, s, e.Peer); e.Kind == trace.Truncate && s.Up && log != nil && !precedesInstall(c, e) {
		theirs := log.Term(e.Index)
		switch {
		case e.Index > log.Last():
			report(e, []int{s.ID, e.Peer}, nil,
				"Server %d truncated its log from index %d on, after a request from server %d. "+
					"That leader's log ends at index %d, so there was no conflict.",
				s.ID, e.Index, e.Peer, log.Last())
		case theirs != 0 && theirs == s.Log.Term(e.Index):
			report(e, []int{s.ID, e.Peer}, nil,
				"Server %d truncated its log from index %d on, after a request from server %d. "+
					"Both entries at that index have term %d, so there was no conflict.",
				s.ID, e.Index, e.Peer, theirs)
		}
	}
}

// checkKeepMatching finds a recorded log that a request shortened, or a rejection after a shorter request.
func checkKeepMatching(c *model.Cluster, report model.Report, e model.Step) {
	k := c.RepliedBy(e)
	if !k.Is(trace.AppendEntries) || c.SelfReports[k.To] {
		return
	}
	to := c.Server(k.To)
	log := c.Value(k.To, trace.StateLogLength, e.Pos)
	old := log.Find(func(w *model.Write) bool { return w.Call != k.Request.ID || w.Before <= k.Handled })
	if old != nil && log.Value < old.Value && !model.Compacts.MatchString(log.Stack) && sameLeader(c.Calls[old.Call], k) {
		report(e, []int{k.To, k.From}, []int{k.Sent, k.Handled},
			"While server %d handled a request from server %d that ended at index %d, %s fell from %s to %s %s. "+
				"A request of the same term had added those entries.",
			k.To, k.From, decode.LastCovered(k.Request), log.Name, old.Text, log.Text, log.Place())
	} else if old := to.Shorter; rejectedAcked(c, k) && to.TailAt > to.StartedAt && old != nil && !c.LogKept(k.To, to.TailAt, e.Pos) {
		report(e, []int{k.To, k.From}, []int{to.TailAt, k.Sent, old.Sent, old.Handled, old.Replied},
			"Server %d acknowledged index %d to server %d in term %d (%s). "+
				"Later it rejected prevLogIndex %v from the same leader. "+
				"In between, it accepted a request that ended at index %d.",
			k.To, k.Tail.Index, k.From, k.Request.Term, c.When(to.TailAt), c.AsSent(k.Sent).Index,
			decode.LastCovered(old.Request),
			unlessRecorded(logShrank(c, k.To, old.Handled, old.Replied),
				"After a stale AppendEntries, a follower rejected an entry that it had acknowledged"))
	}
}

// sameLeader reports whether an earlier call gave a follower entries of the leader that sent k.
func sameLeader(earlier, k *model.Call) bool {
	gaveEntries := earlier.OfLeader() && earlier.Request.Entries > 0 && !earlier.Rejected()
	return gaveEntries && earlier.Receiver() == k.Receiver()
}

// precedesInstall reports whether a Truncate makes room for a snapshot.
func precedesInstall(c *model.Cluster, e model.Step) bool {
	for next := range c.After(e.Pos) {
		if decode.IsInternal(next.Kind) && next.Server == e.Server {
			return next.Kind == trace.Install && next.Index+1 == e.Index
		}
	}
	return false
}

package rules

import (
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var leaderAppendOnly = finding.Rule{
	ID: "leader-append-only", Title: "A leader changed its own log", Section: "§5.3, Figure 3 (Leader Append-Only)",
	Says:  "A leader never overwrites or deletes entries in its log.",
	Check: "Does the leader handle an AppendEntries without stepping down? Do you build requests under the lock, with a copy of the entries?",
}

func checkLeaderLog(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if s.Up && s.Role == trace.Leader {
		switch {
		case e.Kind == trace.Truncate:
			report(e, []int{s.ID}, []int{s.RoleAt}, "Server %d, leader of term %d, truncated its log from index %d on.", s.ID, s.Term, e.Index)
		case e.Kind == trace.Append && e.Index <= s.Log.Last():
			report(e, []int{s.ID}, []int{s.RoleAt}, "Server %d, leader of term %d, overwrote index %d of its log, which ends at index %d.", s.ID, s.Term, e.Index, s.Log.Last())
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
				"Server %d is leader of term %d. Its entry at index %d had term %d in a request at %s, and has term %d in this request.",
				e.Server, r.Term, index, before.Term, c.When(before.Pos), term)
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
	Says:  "A follower deletes entries only if one of them conflicts with a new entry.",
	Check: "Does AppendEntries truncate only at the first entry that has the same index and a different term?",
	Read:  finding.PageOutdated,
}

// minEntryBytes is less than an entry takes in the persisted state, and more than a change of votedFor saves.
const minEntryBytes = 5

// watchShrinking finds a follower whose persisted state shrinks while it handles an old request. Its
// log ends with an entry of the leader's own term, so nothing in it can conflict.
func watchShrinking(c *model.Cluster, report model.Report) Watcher {
	saved, compactions := map[int]model.Step{}, map[int]int{} // by server; compactions have not shown in a Save yet
	return func(e model.Step) {
		if k := c.Calls[model.MessageID(e)]; e.Kind == trace.Enter && strings.HasSuffix(e.Text, "Snapshot") ||
			e.Kind == trace.Handle && k != nil && (k.Request.Type == trace.InstallSnapshot || decode.UnreadableChange(k.Request)) {
			compactions[decode.Owner(e.Event)]++
		}
		if e.Kind != trace.Save || e.Last == 0 || c.HiddenSnapshots {
			return
		}
		s, before := c.Server(e.Server), saved[e.Server]
		if saved[s.ID] = e; before.Event == nil || before.Pos < s.StartedAt || e.Last+minEntryBytes > before.Last {
			return
		}
		if compactions[s.ID] > 0 || e.LogTerm != before.LogTerm {
			compactions[s.ID] = max(0, compactions[s.ID]-1)
			return
		}
		for _, k := range s.Open {
			if m := k.Request; s.Up && s.Busy == 1 && k.Alone && decode.FromLeader(m) && m.Term == s.TailTerm && m.Term == s.Tail.Term && decode.LastCovered(m) < s.Tail.Index {
				report(e, []int{s.ID, k.From}, []int{s.TailAt, before.Pos, k.Sent, k.Handled},
					"Server %d had acknowledged index %d to server %d in term %d (%s). While it handled a request from the same leader that ended at index %d, its persisted state shrank from %d to %d bytes. No entry conflicted.",
					s.ID, s.Tail.Index, k.From, m.Term, c.When(s.TailAt), decode.LastCovered(m), before.Last, e.Last)
			}
		}
	}
}

func checkKeepMatching(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if log := leaderLog(c, s, e.Peer); e.Kind == trace.Truncate && s.Up && log != nil && !precedesInstall(c, e) {
		theirs := log.Term(e.Index)
		switch {
		case e.Index > log.Last():
			report(e, []int{s.ID, e.Peer}, nil,
				"Server %d truncated its log from index %d on, after a request from server %d. That leader's log ends at index %d, so there was no conflict.", s.ID, e.Index, e.Peer, log.Last())
		case theirs != 0 && theirs == s.Log.Term(e.Index):
			report(e, []int{s.ID, e.Peer}, nil,
				"Server %d truncated its log from index %d on, after a request from server %d. Both entries at that index have term %d, so there was no conflict.", s.ID, e.Index, e.Peer, theirs)
		}
	}
	k := c.RepliedBy(e)
	if k == nil || k.Request.Type != trace.AppendEntries || c.SelfReports[k.To] {
		return
	}
	to := c.Server(k.To)
	log := c.Value(k.To, trace.StateLogLength, e.Pos)
	old := log.Find(func(w *model.Write) bool { return w.Call != k.Request.ID || w.Before <= k.Handled })
	if old != nil && log.Value < old.Value && !model.Compacts.MatchString(log.Stack) && sameLeader(c.Calls[old.Call], k) {
		report(e, []int{k.To, k.From}, []int{k.Sent, k.Handled}, "While server %d handled a request from server %d that ended at index %d, %s fell from %s to %s %s. The same leader had sent those entries, so none conflicted.",
			k.To, k.From, decode.LastCovered(k.Request), log.Name, old.Text, log.Text, log.Place())
	} else if old := to.Shorter; rejectedAcked(c, k) && to.TailAt > to.StartedAt && old != nil && !c.LogKept(k.To, to.TailAt, e.Pos) {
		report(e, []int{k.To, k.From}, []int{to.TailAt, k.Sent, old.Sent, old.Handled, old.Replied},
			"Server %d acknowledged index %d to server %d in term %d (%s). Later it rejected prevLogIndex %d from the same leader, so the entry was gone. In between, it accepted a request that ended at index %d.",
			k.To, k.Tail.Index, k.From, k.Request.Term, c.When(to.TailAt), k.Request.Index, decode.LastCovered(old.Request))
	}
}

// sameLeader reports whether an earlier call gave a follower entries of the leader that sent k.
func sameLeader(earlier, k *model.Call) bool {
	return earlier != nil && earlier.To == k.To && decode.FromLeader(earlier.Request) && earlier.Request.Term == k.Request.Term && earlier.Request.Entries > 0 && (earlier.Reply == nil || earlier.Reply.OK)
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

var ConsistencyCheck = finding.Rule{
	ID: "consistency-check", Title: "A follower accepted an AppendEntries that did not match its log", Section: "§5.3, Figure 2 (AppendEntries 2)",
	Says:  "A follower rejects an AppendEntries unless its entry at prevLogIndex has the term prevLogTerm.",
	Check: "Do you check prevLogIndex and prevLogTerm for every AppendEntries, including heartbeats, before you update commitIndex?",
}

func watchConsistency(c *model.Cluster, report model.Report) Watcher {
	firstIndex := lowestStarted(c)
	reach := map[int]uint64{}           // by server: the highest index that its log can have
	allowedCommit := map[int]uint64{}   // the highest commit index that it may adopt
	mustReject := map[int]*model.Call{} // the latest AppendEntries that it must reject
	return func(e model.Step) {
		s := c.Server(e.Server)
		if e.Kind == trace.Append && s.Up && e.Peer >= 0 && e.Peer != s.ID && e.Index > 0 {
			prev := e.Index - 1
			log := leaderLog(c, s, e.Peer)
			switch {
			case prev > s.Log.Last():
				report(e, []int{s.ID, e.Peer}, nil,
					"Server %d appended index %d from server %d, but its log ended at index %d.", s.ID, e.Index, e.Peer, s.Log.Last())
			case log != nil && decode.Differ(log.Term(prev), s.Log.Term(prev)) && s.Accepting(func(m *trace.Message) bool { return m.Index < prev }) == nil:
				report(e, []int{s.ID, e.Peer}, nil,
					"Server %d appended index %d from server %d. At index %d, its own entry has term %d and the leader's has term %d.",
					s.ID, e.Index, e.Peer, prev, s.Log.Term(prev), log.Term(prev))
			}
		}
		if e.Kind == trace.Commit && s.Up && e.Role != trace.Leader {
			wrong := func(m *trace.Message) bool {
				return m.Index > s.Log.Base && decode.Differ(s.Log.Term(m.Index), m.LogTerm)
			}
			if k := s.Accepting(wrong); k != nil {
				report(e, []int{s.ID, k.From}, []int{k.Sent, k.Handled},
					"Server %d used leaderCommit from %s from server %d with prevLogIndex %d and prevLogTerm %d. Its own log %s.",
					s.ID, phrase.Request(k.Request), k.From, k.Request.Index, k.Request.LogTerm, describeEntry(&s.Log, k.Request.Index))
			}
		}
		if k := c.Calls[model.MessageID(e)]; e.Kind == trace.Handle && k != nil && decode.UnreadableChange(k.Request) {
			delete(mustReject, k.To)
		} else if e.Kind == trace.Handle && k != nil && decode.FromLeader(k.Request) {
			if k.Request.Type == trace.AppendEntries && k.Alone && k.ReceiverAlive() && mismatch(c, k) {
				mustReject[k.To] = k
			} else if allowedCommit[k.To] = max(allowedCommit[k.To], k.Request.Commit); k.Request.Type == trace.InstallSnapshot {
				allowedCommit[k.To] = max(allowedCommit[k.To], k.Request.Index)
			}
		}
		if k := mustReject[s.ID]; model.AppliesEntry(e) && k != nil && !k.Followed && k.ToIncarnation == s.Incarnation && (k.Reply == nil || k.Reply.OK) && !c.SelfReports[s.ID] && e.Index <= k.Request.Commit && e.Index > max(allowedCommit[s.ID], s.CommitAsLeader) {
			report(e, []int{s.ID, k.From}, []int{k.Sent, k.Handled},
				"Server %d used leaderCommit from %s from server %d with prevLogIndex %d and prevLogTerm %d, and applied index %d. Its own log has an entry of term %d at index %d.",
				s.ID, phrase.Request(k.Request), k.From, k.Request.Index, k.Request.LogTerm, e.Index, k.Tail.Term, k.Tail.Index)
		}
		if raiseReach(c, reach, e); e.Kind == trace.Propose && !e.Flag && firstIndex > 1 {
			reach[e.Server]++ // Start may have appended the command anyway
		}
		k := c.RepliedBy(e)
		if k == nil || k.Request.Type != trace.AppendEntries || !k.Reply.OK {
			return
		}
		to, m := c.Server(k.To), k.Request
		switch {
		case c.SelfReports[k.To] && to.Term == m.Term && m.Index > to.Log.Base &&
			(m.Index > to.Log.Last() && m.Index > to.Commit || decode.Differ(to.Log.Term(m.Index), m.LogTerm)):
			report(e, []int{k.To, k.From}, []int{k.Sent, k.Handled},
				"Server %d accepted %s from server %d with prevLogIndex %d and prevLogTerm %d. Its own log %s.",
				k.To, phrase.Request(m), k.From, m.Index, m.LogTerm, describeEntry(&to.Log, m.Index))
		case !c.SelfReports[k.To] && !c.Verified(k):
		case !c.SelfReports[k.To] && k.Alone && !k.Followed && mismatch(c, k):
			report(e, []int{k.To, k.From}, []int{to.TailAt, k.Sent, k.Handled},
				"Server %d accepted %s from server %d with prevLogIndex %d and prevLogTerm %d. Its own log has an entry of term %d at index %d (%s).",
				k.To, phrase.Request(m), k.From, m.Index, m.LogTerm, k.Tail.Term, k.Tail.Index, c.When(to.TailAt))
		case !c.SelfReports[k.To] && !c.Opaque && !c.OpaqueSnapshots && k.Alone && to.Busy == 1 && m.Index > reach[k.To]:
			report(e, []int{k.To, k.From}, []int{k.Sent, k.Handled},
				"Server %d accepted %s from server %d with prevLogIndex %d. It had received entries only up to index %d.",
				k.To, phrase.Request(m), k.From, m.Index, reach[k.To])
		}
	}
}

// mismatch reports whether prevLogTerm contradicts the receiver's log. Terms never decrease along a log.
func mismatch(c *model.Cluster, k *model.Call) bool {
	m := k.Request
	if k.Tail.Index == 0 || m.Index > k.Tail.Index || m.LogTerm <= k.Tail.Term && (m.Index < k.Tail.Index || !decode.Differ(m.LogTerm, k.Tail.Term)) {
		return false
	}
	if c.LogBelow(k.To, max(k.Handled, k.Sent), k.Tail.Index) {
		return false // the log is shorter than the messages imply
	}
	return !c.HasNoOps() // otherwise Start's indexes are not the log's
}

// raiseReach updates the highest index that each server's log can have.
func raiseReach(c *model.Cluster, reach map[int]uint64, e model.Step) {
	raise := func(id int, index uint64) { reach[id] = max(reach[id], index) }
	switch e.Kind {
	case trace.Propose, trace.Receive:
		raise(e.Server, e.Index)
	case trace.Send, trace.Handle:
		k := c.Calls[model.MessageID(e)]
		if k == nil || !decode.Readable(k.Request) {
			return
		}
		switch {
		case e.Kind == trace.Send:
			raise(k.From, decode.LastCovered(k.Request)) // its own log
		case k.Request.Type == trace.InstallSnapshot, k.Request.Index <= reach[k.To]: // a request cannot justify its own prevLogIndex
			raise(k.To, decode.LastCarried(k.Request))
			extendReach(c, reach, k.To)
		}
	}
}

// extendReach adds the entries of the requests that are being handled concurrently.
func extendReach(c *model.Cluster, reach map[int]uint64, id int) {
	for before := uint64(0); before != reach[id]; {
		before = reach[id]
		for _, k := range c.Server(id).Open {
			if m := k.Request; decode.Readable(m) && m.Type == trace.AppendEntries && m.Index <= reach[id] {
				reach[id] = max(reach[id], decode.LastCovered(m))
			}
		}
	}
}

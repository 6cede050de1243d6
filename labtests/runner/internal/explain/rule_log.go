package explain

import "pontoon.dev/go-shim/trace"

var leaderAppendOnly = check{
	Rule{
		ID: "leader-append-only", Title: "A leader changed its own log", Section: "§5.3, Figure 3 (Leader Append-Only)",
		Says:  "A leader never overwrites or deletes entries in its log.",
		Check: "Does the leader handle an AppendEntries without stepping down? Do you build requests under the lock, with a copy of the entries?",
	}, watchLeaderLog,
}

func watchLeaderLog(c *cluster, report report) watch {
	return func(e step) {
		s := c.server(e.Server)
		if s.up && s.role == trace.Leader {
			switch {
			case e.Kind == trace.Truncate:
				report(e, []int{s.id}, []int{s.roleAt}, "Server %d, leader of term %d, truncated its log from index %d on.", s.id, s.term, e.Index)
			case e.Kind == trace.Append && e.Index <= s.log.last():
				report(e, []int{s.id}, []int{s.roleAt}, "Server %d, leader of term %d, overwrote index %d of its log, which ends at index %d.", s.id, s.term, e.Index, s.log.last())
			}
		}
		if e.Kind != trace.Send || !fromLeader(e.Message) || c.past(e) {
			return
		}
		r := c.reigns[e.Message.Term]
		if r == nil || r.leader != e.Server {
			return
		}
		differs := func(index, term uint64) {
			if before, known := r.said[index]; known && term > 0 && before.term != term {
				report(e, []int{e.Server}, []int{before.at},
					"Server %d is leader of term %d. Its entry at index %d had term %d in a request at %s, and has term %d in this request.",
					e.Server, r.term, index, before.term, c.when(before.at), term)
			}
		}
		differs(e.Message.Index, e.Message.LogTerm)
		if e.Message.Type == trace.AppendEntries && e.Message.Entries > 0 {
			differs(covered(e.Message), e.Message.EntriesTerm)
		}
	}
}

// leaderLog returns the log of the leader whose message s is handling, if it
// tells and is peer.
func (c *cluster) leaderLog(s *server, peer int) *journal {
	if r := c.reigns[s.term]; r != nil && r.told && r.leader == peer {
		return &r.log
	}
	return nil
}

var keepMatching = check{
	Rule{
		ID: "keep-matching", Title: "A stale AppendEntries truncated the log", Section: "§5.3, Figure 2 (AppendEntries 3)",
		Says:  "A follower deletes entries only if one of them conflicts with a new entry.",
		Check: "Does AppendEntries truncate only at the first entry that has the same index and a different term?",
		Read:  pageOutdated,
	}, watchKeepMatching,
}

func watchKeepMatching(c *cluster, report report) watch {
	return func(e step) {
		s := c.server(e.Server)
		if log := c.leaderLog(s, e.Peer); e.Kind == trace.Truncate && s.up && log != nil && !c.installs(e) {
			theirs := log.term(e.Index)
			switch {
			case e.Index > log.last():
				report(e, []int{s.id, e.Peer}, nil,
					"Server %d truncated its log from index %d on, after a request from server %d. That leader's log ends at index %d, so there was no conflict.", s.id, e.Index, e.Peer, log.last())
			case theirs != 0 && theirs == s.log.term(e.Index):
				report(e, []int{s.id, e.Peer}, nil,
					"Server %d truncated its log from index %d on, after a request from server %d. Both entries at that index have term %d, so there was no conflict.", s.id, e.Index, e.Peer, theirs)
			}
		}
		k := c.repliedBy(e)
		if k == nil || k.request.Type != trace.AppendEntries || c.tells[k.to] {
			return
		}
		to := c.server(k.to)
		if old := to.shorter; c.refusedOwn(k) && to.tailAt > to.made && old != nil {
			report(e, []int{k.to, k.from}, []int{to.tailAt, k.sent, old.sent, old.handled, old.replied},
				"Server %d acknowledged index %d to server %d in term %d (%s). Later it rejected prevLogIndex %d from the same leader, so the entry was gone. In between, it accepted a request that ended at index %d.",
				k.to, k.tail.index, k.from, k.request.Term, c.when(to.tailAt), k.request.Index, covered(old.request))
		}
	}
}

// installs reports whether a Truncate makes room for a snapshot.
func (c *cluster) installs(e step) bool {
	for next := range c.after(e.at) {
		if inside(next.Kind) && next.Server == e.Server {
			return next.Kind == trace.Install && next.Index+1 == e.Index
		}
	}
	return false
}

var consistencyCheck = check{
	Rule{
		ID: "consistency-check", Title: "A follower accepted an AppendEntries that did not match its log", Section: "§5.3, Figure 2 (AppendEntries 2)",
		Says:  "A follower rejects an AppendEntries unless its entry at prevLogIndex has the term prevLogTerm.",
		Check: "Do you check prevLogIndex and prevLogTerm for every AppendEntries, including heartbeats, before you update commitIndex?",
	}, watchConsistency,
}

func watchConsistency(c *cluster, report report) watch {
	reach := map[int]uint64{}  // by server: no message and no Start can have brought its log further
	lawful := map[int]uint64{} // and the highest commit index that it may take over
	unfit := map[int]*call{}   // the latest AppendEntries that it has to refuse
	return func(e step) {
		s := c.server(e.Server)
		if e.Kind == trace.Append && s.up && e.Peer >= 0 && e.Peer != s.id && e.Index > 0 {
			prev := e.Index - 1
			log := c.leaderLog(s, e.Peer)
			switch {
			case prev > s.log.last():
				report(e, []int{s.id, e.Peer}, nil,
					"Server %d appended index %d from server %d, but its log ended at index %d.", s.id, e.Index, e.Peer, s.log.last())
			case log != nil && differ(log.term(prev), s.log.term(prev)) && s.accepting(func(m *trace.Message) bool { return m.Index < prev }) == nil:
				report(e, []int{s.id, e.Peer}, nil,
					"Server %d appended index %d from server %d. At index %d, its own entry has term %d and the leader's has term %d.",
					s.id, e.Index, e.Peer, prev, s.log.term(prev), log.term(prev))
			}
		}
		if e.Kind == trace.Commit && s.up && e.Role != trace.Leader {
			wrong := func(m *trace.Message) bool {
				return m.Index > s.log.base && differ(s.log.term(m.Index), m.LogTerm)
			}
			if k := s.accepting(wrong); k != nil {
				report(e, []int{s.id, k.from}, []int{k.sent, k.handled},
					"Server %d used leaderCommit from %s from server %d with prevLogIndex %d and prevLogTerm %d. Its own log %s.",
					s.id, request(k.request), k.from, k.request.Index, k.request.LogTerm, has(&s.log, k.request.Index))
			}
		}
		if k := c.calls[messageID(e)]; e.Kind == trace.Handle && k != nil && unreadChange(k.request) {
			delete(unfit, k.to)
		} else if e.Kind == trace.Handle && k != nil && fromLeader(k.request) {
			if k.request.Type == trace.AppendEntries && k.alone && k.firm() && c.mismatch(k) {
				unfit[k.to] = k
			} else if lawful[k.to] = max(lawful[k.to], k.request.Commit); k.request.Type == trace.InstallSnapshot {
				lawful[k.to] = max(lawful[k.to], k.request.Index)
			}
		}
		if k := unfit[s.id]; handsOver(e) && k != nil && !k.followed && k.toLife == s.life && (k.reply == nil || k.reply.OK) && !c.tells[s.id] && e.Index <= k.request.Commit && e.Index > max(lawful[s.id], s.ruled) {
			report(e, []int{s.id, k.from}, []int{k.sent, k.handled},
				"Server %d used leaderCommit from %s from server %d with prevLogIndex %d and prevLogTerm %d, and applied index %d. Its own log has an entry of term %d at index %d.",
				s.id, request(k.request), k.from, k.request.Index, k.request.LogTerm, e.Index, k.tail.term, k.tail.index)
		}
		c.raiseReach(reach, e)
		k := c.repliedBy(e)
		if k == nil || k.request.Type != trace.AppendEntries || !k.reply.OK {
			return
		}
		to, m := c.server(k.to), k.request
		switch {
		case c.tells[k.to] && to.term == m.Term && m.Index > to.log.base &&
			(m.Index > to.log.last() && m.Index > to.commit || differ(to.log.term(m.Index), m.LogTerm)):
			report(e, []int{k.to, k.from}, []int{k.sent, k.handled},
				"Server %d accepted %s from server %d with prevLogIndex %d and prevLogTerm %d. Its own log %s.",
				k.to, request(m), k.from, m.Index, m.LogTerm, has(&to.log, m.Index))
		case !c.tells[k.to] && !c.verified(k):
		case !c.tells[k.to] && k.alone && !k.followed && c.mismatch(k):
			report(e, []int{k.to, k.from}, []int{to.tailAt, k.sent, k.handled},
				"Server %d accepted %s from server %d with prevLogIndex %d and prevLogTerm %d. Its own log has an entry of term %d at index %d (%s).",
				k.to, request(m), k.from, m.Index, m.LogTerm, k.tail.term, k.tail.index, c.when(to.tailAt))
		case !c.tells[k.to] && !c.opaque && k.alone && to.busy == 1 && m.Index > reach[k.to]:
			report(e, []int{k.to, k.from}, []int{k.sent, k.handled},
				"Server %d accepted %s from server %d with prevLogIndex %d. It had received entries only up to index %d.",
				k.to, request(m), k.from, m.Index, reach[k.to])
		}
	}
}

// mismatch reports whether the entry before those of an AppendEntries is another
// one in the receiver's log. Terms do not fall along a log.
func (c *cluster) mismatch(k *call) bool {
	m := k.request
	if k.tail.index == 0 || m.Index > k.tail.index || m.LogTerm <= k.tail.term && (m.Index < k.tail.index || !differ(m.LogTerm, k.tail.term)) {
		return false
	}
	return !c.mixed() // whose indexes Start does not tell
}

// raiseReach keeps the bound of what each server's log can hold.
func (c *cluster) raiseReach(reach map[int]uint64, e step) {
	raise := func(id int, index uint64) { reach[id] = max(reach[id], index) }
	switch e.Kind {
	case trace.Propose:
		raise(e.Server, e.Index)
	case trace.Receive:
		raise(e.Server, e.Index)
	case trace.Send, trace.Handle:
		k := c.calls[messageID(e)]
		if k == nil || !plain(k.request) {
			return
		}
		switch {
		case e.Kind == trace.Send:
			raise(k.from, covered(k.request)) // its own log
		case k.request.Type == trace.InstallSnapshot, k.request.Index <= reach[k.to]: // no message vouches for itself
			raise(k.to, reaches(k.request))
			c.goOn(reach, k.to)
		}
	}
}

// goOn raises the bound by what is being handled at the same time, and goes on
// from there.
func (c *cluster) goOn(reach map[int]uint64, id int) {
	for before := uint64(0); before != reach[id]; {
		before = reach[id]
		for _, k := range c.server(id).open {
			if m := k.request; plain(m) && m.Type == trace.AppendEntries && m.Index <= reach[id] {
				reach[id] = max(reach[id], covered(m))
			}
		}
	}
}

func messageID(e step) uint64 {
	if e.Message == nil {
		return 0
	}
	return e.Message.ID
}

func differ(a, b uint64) bool { return a != 0 && b != 0 && a != b }

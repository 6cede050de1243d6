package explain

import "pontoon.dev/go-shim/trace"

var durableAnswer = check{
	Rule{
		ID: "durable-answer", Title: "A server replied before it persisted its state", Section: "Figure 2 (State: updated on stable storage before responding to RPCs)",
		Says:  "currentTerm, votedFor and the log are persisted before the reply is sent.",
		Check: "Do you persist after every change of currentTerm, votedFor or the log, before you reply?",
	}, watchDurableAnswer,
}

func watchDurableAnswer(c *cluster, report report) watch {
	return func(e step) {
		k := c.repliedBy(e)
		if k == nil || !c.tells[k.to] || k.toLife == 0 {
			return
		}
		s, what := c.server(k.to), request(k.request)
		switch {
		case k.reply.Term > s.disk.term && k.reply.Term <= s.term:
			report(e, []int{s.id, k.from}, []int{s.roleAt, k.handled},
				"Server %d replied to %s from server %d in term %d before it persisted that term.",
				s.id, what, k.from, k.reply.Term)
		case k.granted() && s.disk.voted && s.disk.term == k.request.Term && s.disk.vote != k.from:
			report(e, []int{s.id, k.from}, []int{s.votedAt, s.persistedAt, k.handled},
				"Server %d voted for server %d in term %d, but its persisted state has %s. After a crash it could vote again.",
				s.id, k.from, k.request.Term, votedFor(s.disk.vote))
		case k.granted() && s.votedIn == k.request.Term && s.votedAt > k.handled && s.persistedAt < s.votedAt:
			report(e, []int{s.id, k.from}, []int{s.votedAt, k.handled},
				"Server %d voted for server %d in term %d before it persisted the vote. After a crash it could vote again.",
				s.id, k.from, k.request.Term)
		case k.request.Type == trace.AppendEntries && k.reply.OK && k.request.Entries > 0 && covered(k.request) >= s.disk.dirty && covered(k.request) <= s.log.last() && s.term == k.request.Term:
			report(e, []int{s.id, k.from}, []int{k.handled},
				"Server %d acknowledged entries up to index %d to server %d before it persisted the entries from index %d on.",
				s.id, covered(k.request), k.from, max(s.disk.dirty, k.request.Index+1))
		}
	}
}

func votedFor(id int) string {
	if id < 0 {
		return "no vote"
	}
	return "a vote for " + serverList([]int{id})
}

var durableLog = check{
	Rule{
		ID: "durable-log", Title: "Acknowledged entries were lost in a restart", Section: "§5.3, Figure 2 (log[] is persistent)",
		Says:  "Entries that a server has acknowledged are still in its log after a restart.",
		Check: "Do Start and AppendEntries persist after they change the log? Does Make restore it? Are all fields of an entry exported?",
	}, watchDurableLog,
}

func watchDurableLog(c *cluster, report report) watch {
	return func(e step) {
		s := c.server(e.Server)
		if e.Kind == trace.Make && c.tells[s.id] && s.made >= 0 {
			kept := s.certain.last
			if s.tailCall != nil && s.tailCall.arrived && s.tailTerm > 0 {
				kept = max(kept, s.tail.index)
			}
			if e.Index < kept {
				report(e, []int{s.id}, []int{s.tailAt, s.certain.at},
					"Server %d had persisted its log up to index %d. After a restart, its log ends at index %d.",
					s.id, kept, e.Index)
			}
		}
		if k := c.sentBy(e); k != nil && k.request.Type == trace.RequestVote && s.tailAt < s.made {
			if now := (position{k.request.LogTerm, k.request.Index}); now.less(s.tail) {
				report(e, []int{s.id}, []int{s.tailAt, s.made},
					"Server %d acknowledged index %d, of term %d (%s). After a restart, it asked for votes with lastLogIndex %d and lastLogTerm %d.",
					s.id, s.tail.index, s.tail.term, c.when(s.tailAt), now.index, now.term)
			}
		}
		if k := c.sentBy(e); k != nil && k.request.Type == trace.RequestVote && s.countedAt >= 0 && s.countedAt < s.made {
			if now := (position{k.request.LogTerm, k.request.Index}); now.less(s.counted) {
				report(e, []int{s.id}, []int{s.countedAt, s.made},
					"Server %d, leader of term %d, committed index %d (%s) by counting its own copy. After a restart, it asked for votes with lastLogIndex %d and lastLogTerm %d.",
					s.id, s.counted.term, s.counted.index, c.when(s.countedAt), now.index, now.term)
			}
		}
		k := c.repliedBy(e)
		if gone := c.refusedOwn(k); gone && c.server(k.to).tailAt < c.server(k.to).made {
			report(e, []int{k.to, k.from}, []int{c.server(k.to).tailAt, c.server(k.to).made, k.sent},
				"Server %d acknowledged index %d to server %d (%s). After a restart, it rejected prevLogIndex %d.",
				k.to, k.tail.index, k.from, c.when(c.server(k.to).tailAt), k.request.Index)
		}
	}
}

// refusedOwn reports whether a server refuses an entry that it has acknowledged
// to the same leader. What it may have compacted does not count.
func (c *cluster) refusedOwn(k *call) bool {
	if k == nil || k.request.Type != trace.AppendEntries || k.reply.OK || k.reply.Term != k.request.Term || !k.alone || k.overtaken {
		return false
	}
	if k.request.Entries == 0 && !c.acceptsHeartbeats {
		return false
	}
	s := c.server(k.to)
	if k.changes != s.changes || s.tailTerm != k.request.Term || k.request.Index > k.tail.index {
		return false
	}
	// Some Rafts refuse what comes after less than they have committed, as outdated.
	committed := s.latestCommit
	for _, other := range s.open {
		committed = max(committed, other.commits())
	}
	if c.noSnapshots && k.request.Index >= committed {
		return true
	}
	// A snapshot covers at most what is committed. What the test received may have
	// lower numbers: not every Raft's entries are all commands.
	return k.request.Index > max(s.heard, s.ruled, s.received, s.installed)
}

package explain

import (
	"fmt"

	"pontoon.dev/go-shim/trace"
)

func number(n uint64) string { return fmt.Sprint(n) }

// has says what a log has at index.
func has(j *journal, index uint64) string {
	switch term := j.term(index); {
	case index > j.last():
		return fmt.Sprintf("ends at index %d", j.last())
	case term == 0:
		return fmt.Sprintf("has an unknown entry at index %d", index)
	default:
		return fmt.Sprintf("has an entry of term %d there", term)
	}
}

var conflictReplaced = check{
	Rule{
		ID: "conflict-replaced", Title: "A follower kept a conflicting entry", Section: "§5.3, Figure 2 (AppendEntries 3 and 4)",
		Says:  "A follower that accepts an AppendEntries replaces its conflicting entries with the leader's.",
		Check: "Does AppendEntries delete a conflicting entry and all entries after it?",
		Read:  pageOutdated,
	}, watchConflict,
}

func watchConflict(c *cluster, report report) watch {
	seen := watchKept(c, report)
	return func(e step) {
		seen(e)
		if s := c.server(e.Server); e.Kind == trace.Append && s.up && e.Index > 0 {
			prev := e.Index - 1
			k := s.accepting(func(m *trace.Message) bool { return m.Index < prev })
			if log := c.leaderLog(s, e.Peer); k != nil && log != nil && differ(log.term(prev), s.log.term(prev)) {
				report(e, []int{s.id, k.from}, []int{k.sent, k.handled},
					"Server %d received entries from index %d on from server %d. It kept its entry of term %d at index %d, where the leader's has term %d, and appended index %d.",
					s.id, k.request.Index+1, k.from, s.log.term(prev), prev, log.term(prev), e.Index)
			}
		}
		k := c.repliedBy(e)
		if k == nil || k.request.Type != trace.AppendEntries || !k.reply.OK || k.request.Entries == 0 || !c.tells[k.to] {
			return
		}
		to, m, end := c.server(k.to), k.request, covered(k.request)
		if to.term != m.Term || end <= to.log.base || end <= to.commit && to.log.term(end) == 0 {
			return
		}
		if end > to.log.last() || differ(to.log.term(end), m.EntriesTerm) {
			report(e, []int{k.to, k.from}, []int{k.sent, k.handled},
				"Server %d accepted entries up to index %d, of term %d, from server %d. Its own log %s.",
				k.to, end, m.EntriesTerm, k.from, has(&to.log, end))
		}
	}
}

// placed is a command at an index.
type placed struct {
	index   uint64
	command string
}

// startedAt returns the commands that Start accepted, with their indexes.
func (c *cluster) startedAt() map[placed]bool {
	all := map[placed]bool{}
	for e := range c.steps {
		if e.Kind == trace.Propose && e.Flag {
			all[placed{e.Index, e.Text}] = true
		}
	}
	return all
}

// watchKept looks for a server that has been sent the entry which others apply,
// and applies another one in its place.
func watchKept(c *cluster, report report) watch {
	taken := map[position]step{} // by Start, as the test tells
	latest := map[int]*call{}    // by server: the latest entries that it was sent
	rejected := map[int]*call{}  // by server: the latest request that it rejected
	twice, started := c.twice(), c.startedAt()
	return func(e step) {
		k := c.calls[messageID(e)]
		switch {
		case e.Kind == trace.Propose && e.Flag:
			taken[position{e.Term, e.Index}] = e
		case e.Kind == trace.Handle && k != nil && fromLeader(k.request) && k.request.Term >= k.shown && k.request.Entries > 0:
			latest[k.to] = k
		case e.Kind == trace.Reply && k != nil && k.answered() && k.request.Type == trace.AppendEntries && !k.reply.OK:
			rejected[k.to] = k
		}
		k = latest[e.Server]
		before, differs := c.appliedOther(e)
		if !differs || e.Kind != trace.Receive || c.tells[e.Server] || k == nil || k.reply != nil && !k.reply.OK {
			return
		}
		if twice[e.at].start.Event != nil || twice[before.at].start.Event != nil {
			return // see appendOnce
		}
		if e.Text != "" && !started[placed{e.Index, e.Text}] {
			return // no leader had this command at this index, so it was stored at a wrong one
		}
		m, theirs := k.request, taken[position{k.request.Term, e.Index}]
		own := theirs.Event != nil && theirs.Server == k.from && theirs.at < k.sent && theirs.Text == before.Text
		if m.Index >= e.Index || e.Index > covered(m) || !own && c.server(k.from).received < e.Index {
			return
		}
		report(e, []int{e.Server, k.from}, []int{k.sent, k.handled, before.at},
			"Server %d received %s from server %d, leader of term %d (%s). The leader's command at index %d is %s, which server %d applied. Server %d applied %s instead.",
			e.Server, span(m.Index+1, covered(m)), k.from, m.Term, c.when(k.handled), e.Index, command(before.Event), before.Server, e.Server, command(e.Event), c.rejectedCommitAdvice(e, rejected[e.Server]))
	}
}

// rejectedCommitAdvice allows for an applier that read the old entry before it was replaced,
// because the request that the server had just rejected raised its commitIndex.
func (c *cluster) rejectedCommitAdvice(e step, rejected *call) adjustment {
	return func(r *Rule) {
		if rejected != nil && rejected.request.Commit >= e.Index && e.At-c.t.Events[rejected.replied].At <= atOnce {
			r.Title = "A follower applied its own old entry instead of the leader's"
			r.Check += " Does it use leaderCommit before the prevLogIndex check has passed?"
		}
	}
}

var ackVerified = check{
	Rule{
		ID: "ack-verified", Title: "A follower acknowledged more than the request covered", Section: "§5.3, Figure 2 (matchIndex)",
		Says:  "A successful reply covers only prevLogIndex and the entries of the request.",
		Check: "Is matchIndex computed as prevLogIndex plus the number of entries in that request?",
		Read:  pageOutdated,
	}, watchAck,
}

func watchAck(c *cluster, report report) watch {
	return func(e step) {
		k := c.repliedBy(e)
		if k == nil || k.request.Type != trace.AppendEntries || !k.reply.OK || !c.tells[k.to] {
			return
		}
		to := c.server(k.to)
		if most := max(covered(k.request), to.commit); k.reply.Index > most {
			report(e, []int{k.to, k.from}, []int{k.sent, k.handled},
				"Server %d acknowledged index %d to server %d, but the request covered only up to index %d.",
				k.to, k.reply.Index, k.from, most)
		}
	}
}

var ackKept = check{
	Rule{
		ID: "ack-kept", Title: "A follower rejected entries that it had acknowledged", Section: "§5.3, Figure 2 (AppendEntries 2 to 4)",
		Says:  "A follower replies with success only if it has the entry at prevLogIndex and all entries of the request.",
		Check: "Does AppendEntries store all entries before it replies with success? Does it check prevLogIndex for heartbeats too?",
		Read:  pageOutdated,
	}, watchAckKept,
}

// watchAckKept is for what no shorter message explains, see keepMatching.
func watchAckKept(c *cluster, report report) watch {
	return func(e step) {
		k := c.repliedBy(e)
		if !c.refusedOwn(k) || c.tells[k.to] {
			return
		}
		to := c.server(k.to)
		if to.tailAt < to.made || to.shorter != nil || to.tailCall == nil {
			return
		}
		if later := c.nextAccepted(k); later.Event != nil && later.Message.Index >= k.request.Index && covered(k.request) < k.tail.index {
			report(e, []int{k.to, k.from}, []int{to.tailAt, k.sent, k.handled, later.at},
				"Server %d had acknowledged index %d to server %d. It then rejected a request that ended at index %d. Later it accepted prevLogIndex %d, so it still had that entry.",
				k.to, k.tail.index, k.from, covered(k.request), later.Message.Index, adjustment(rejectsShorter))
			return
		}
		how := "It may have accepted the heartbeat without checking its log."
		if m := to.tailCall.request; m.Entries > 0 {
			how = fmt.Sprintf("It may not have stored %s.", span(m.Index+1, covered(m)))
		}
		report(e, []int{k.to, k.from}, []int{to.tailCall.sent, to.tailCall.handled, to.tailAt, k.sent, k.handled},
			"Server %d accepted %s from server %d up to index %d (%s), and then rejected prevLogIndex %d. No request in between could truncate its log. %s",
			k.to, request(to.tailCall.request), k.from, k.tail.index, c.when(to.tailAt), k.request.Index, how)
	}
}

func rejectsShorter(r *Rule) {
	r.Title = "A follower rejected a matching request because its own log was longer"
	r.Check = "Does the follower accept whenever its entry at prevLogIndex has the term prevLogTerm? It may have more entries than the request, and keeps them."
}

// nextAccepted returns the Send of the next request with entries that the receiver of a
// rejected call accepts, if that is in the same term.
func (c *cluster) nextAccepted(rejected *call) step {
	sent := map[uint64]step{}
	for e := range c.after(rejected.replied) {
		if e.Message == nil || e.Peer != rejected.to {
			continue
		}
		if e.Kind == trace.Send {
			sent[e.Message.ID] = e
		}
		if e.Kind != trace.Reply || !e.Message.OK {
			continue
		}
		request := sent[e.Message.ID]
		if k := c.calls[e.Message.ID]; request.Event == nil && k != nil {
			request, _ = c.step(k.sent)
		}
		switch {
		case request.Event == nil || !fromLeader(request.Message):
		case request.Message.Term != rejected.request.Term:
			return step{}
		case request.Message.Entries > 0:
			return request
		}
	}
	return step{}
}

var logMatching = check{
	Rule{
		ID: "log-matching", Title: "Two logs differ at the same index and term", Section: "§5.3, Figure 3 (Log Matching)",
		Says:  "If two logs have an entry with the same index and term, they are identical up to that index.",
		Check: "Check the prevLogIndex test, and the position at which new entries are stored.",
	}, watchLogMatching,
}

// known is what some log holds at an index and term.
type known struct {
	digest, before uint64 // 0: not known
	server, at     int
}

func watchLogMatching(c *cluster, report report) watch {
	entries := map[position]*known{}
	meet := func(e step, at position, digest, before uint64) {
		old := entries[at]
		if old == nil {
			entries[at] = &known{digest, before, e.Server, e.at}
			return
		}
		switch {
		case differ(old.digest, digest):
			report(e, []int{e.Server, old.server}, []int{old.at},
				"The entry at index %d, of term %d, holds different commands on server %d (%s) and server %d.",
				at.index, at.term, old.server, c.when(old.at), e.Server)
		case differ(old.before, before):
			report(e, []int{e.Server, old.server}, []int{old.at},
				"Server %d (%s) and server %d have the same entry at index %d, of term %d. The entries before it have terms %d and %d.",
				old.server, c.when(old.at), e.Server, at.index, at.term, old.before, before)
		}
		if old.digest == 0 {
			old.digest = digest
		}
		if old.before == 0 {
			old.before = before
		}
	}
	return func(e step) {
		s := c.server(e.Server)
		if e.Kind == trace.Append && s.up && e.LogTerm > 0 && e.Index > 0 && e.Last >= e.Index && e.Last-e.Index < sane {
			before := s.log.term(e.Index - 1)
			for index := e.Index; index <= e.Last; index++ {
				digest := uint64(0)
				if index == e.Last {
					digest = e.Digest
				}
				meet(e, position{e.LogTerm, index}, digest, before)
				before = e.LogTerm
			}
		}
		if e.Kind == trace.Apply && s.up && e.LogTerm > 0 { // it came with others, whose last alone was told
			meet(e, position{e.LogTerm, e.Index}, e.Digest, 0)
		}
		if e.Kind == trace.Send && fromLeader(e.Message) && e.Message.Type == trace.AppendEntries && e.Message.Entries == 1 && e.Message.EntriesTerm > 0 {
			meet(e, position{e.Message.EntriesTerm, covered(e.Message)}, 0, e.Message.LogTerm)
		}
	}
}

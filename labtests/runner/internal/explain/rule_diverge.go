package explain

import "pontoon.dev/go-shim/trace"

// The checks of this file say why two servers applied different commands, for a Raft that
// records nothing itself. They report only where the commands do differ.

var entriesShifted = check{
	Rule{
		ID: "entries-shifted", Title: "A leader sent entries that start too early", Section: "§5.3, Figure 2 (AppendEntries: entries)",
		Says:  "The first entry of an AppendEntries is the one at prevLogIndex + 1.",
		Check: "Does the slice of entries start at prevLogIndex + 1, which is nextIndex, and not at prevLogIndex?",
		Read:  pageBackingUp,
	}, watchShifted,
}

// watchShifted finds a request with one entry more than the leader's log has, whose receiver
// applies the leader's previous command.
func watchShifted(c *cluster, report report) watch {
	last := map[voteKey]uint64{} // the highest index that Start returned, by leader and term
	for e := range c.steps {
		if key := (voteKey{e.Server, e.Term}); e.Kind == trace.Propose && e.Flag {
			last[key] = max(last[key], e.Index)
		}
	}
	tooLong := map[int]*call{} // the latest such request, by receiver
	return func(e step) {
		if k := c.calls[messageID(e)]; e.Kind == trace.Handle && k != nil && fromLeader(k.request) && k.request.Entries > 0 {
			if end := last[voteKey{k.from, k.request.Term}]; end > 0 && covered(k.request) == end+1 {
				tooLong[k.to] = k
			}
		}
		before, differs := c.appliedOther(e)
		if !differs || e.Kind != trace.Receive {
			return
		}
		for _, applied := range []step{e, before} {
			k, previous := tooLong[applied.Server], c.first[handed{trace.Receive, e.Index - 1}]
			late := e.Index == 1 && applied.Text == "<nil>" || previous.Event != nil && previous.Digest == applied.Digest
			if k == nil || !late || k.request.Index >= e.Index || k.reply != nil && !k.reply.OK {
				continue
			}
			report(e, []int{k.to, k.from}, []int{k.sent, k.handled, before.at},
				"Server %d sent prevLogIndex %d and %d entries. They would end at index %d, but the leader's log ends at index %d. Server %d then applied %s at index %d, which is the entry before that index.",
				k.from, k.request.Index, k.request.Entries, covered(k.request), covered(k.request)-1, k.to, command(applied.Event), e.Index)
			return
		}
	}
}

var entriesMisplaced = check{
	Rule{
		ID: "entries-misplaced", Title: "A follower stored an entry at the wrong index", Section: "§5.3, Figure 2 (AppendEntries 3 and 4)",
		Says:  "A follower stores the entries of a request at prevLogIndex + 1, prevLogIndex + 2 and so on.",
		Check: "Is the position at which AppendEntries compares, truncates and appends off by one? Does it account for the dummy entry and the snapshot?",
		Read:  pageOutdated,
	}, watchMisplaced,
}

// watchMisplaced finds a follower that applies a command of the latest request that it has
// accepted at an index that Start never returned for it.
func watchMisplaced(c *cluster, report report) watch {
	started, twice := c.startedAt(), c.twice()
	latest, starts := map[int]*call{}, map[string]step{}
	return func(e step) {
		if e.Kind == trace.Propose && e.Flag {
			starts[e.Text] = e
		}
		if k := c.calls[messageID(e)]; e.Kind == trace.Handle && k != nil && fromLeader(k.request) && k.request.Term >= k.shown && k.request.Entries > 0 {
			latest[k.to] = k
		}
		before, differs := c.appliedOther(e)
		k, start := latest[e.Server], starts[e.Text]
		if !differs || e.Kind != trace.Receive || c.tells[e.Server] || k == nil || k.reply != nil && !k.reply.OK ||
			start.Event == nil || started[placed{e.Index, e.Text}] || twice[e.at].start.Event != nil {
			return
		}
		if k.request.Index < start.Index && start.Index <= covered(k.request) && started[placed{e.Index, before.Text}] {
			report(e, []int{k.to, k.from}, []int{start.at, k.sent, k.handled, before.at},
				"Server %d received %s from server %d (%s), and applied %s at index %d. Start returned index %d for that command.",
				k.to, span(k.request.Index+1, covered(k.request)), k.from, c.when(k.handled), command(e.Event), e.Index, start.Index)
		}
	}
}

// watchUnverified finds a follower that applies an old entry of its own because of a
// leaderCommit, although no accepted request had covered that index.
func watchUnverified(c *cluster, report report) watch {
	type delivery struct {
		server int
		index  uint64
	}
	verified := map[int]uint64{} // by server: the highest commit index that finished requests allow
	latest := map[int]*call{}    // by server: the latest request with a leaderCommit above that
	unverified := map[delivery]*call{}
	digests := map[delivery]uint64{}
	allows := func(k *call) uint64 {
		if !fromLeader(k.request) {
			return 0
		}
		return min(k.commits(), max(covered(k.request), k.acknowledged()))
	}
	return func(e step) {
		if k := c.calls[messageID(e)]; k != nil && fromLeader(k.request) {
			if e.Kind == trace.Reply {
				verified[k.to] = max(verified[k.to], allows(k))
			} else if e.Kind == trace.Handle && k.request.Term >= k.shown && k.request.Commit > verified[k.to] {
				latest[k.to] = k
			}
		}
		if e.Kind != trace.Receive || e.Flag || c.tells[e.Server] || c.opaque {
			return
		}
		s := c.server(e.Server)
		allowed := max(verified[s.id], s.ruled, s.installed)
		for _, k := range s.open {
			allowed = max(allowed, allows(k))
		}
		digests[delivery{s.id, e.Index}] = e.Digest
		if k := latest[s.id]; k != nil && e.Index > allowed && e.Index <= k.request.Commit {
			unverified[delivery{s.id, e.Index}] = k
		}
		before, differs := c.appliedOther(e)
		for _, applied := range []step{e, before} {
			if !differs {
				return
			}
			if k := unverified[delivery{applied.Server, e.Index}]; k != nil && differ(digests[delivery{k.from, e.Index}], applied.Digest) {
				c.tellUnverified(report, e, applied, k)
				return
			}
		}
	}
}

func (c *cluster) tellUnverified(report report, e, applied step, k *call) {
	const because = "Server %d applied its own old entry %s at index %d, after %s from server %d with leaderCommit %d. "
	servers, witnesses := []int{k.to, k.from}, []int{k.sent, k.handled, k.replied, applied.at}
	if k.answered() && !k.reply.OK {
		report(e, servers, witnesses, because+"It rejected that request, so its log does not match the leader's.",
			k.to, command(applied.Event), e.Index, request(k.request), k.from, k.request.Commit, adjustment(func(r *Rule) {
				r.Title = "A follower used the leaderCommit of a request that it rejected"
				r.Check = "Does AppendEntries update commitIndex only after the prevLogIndex check has passed and the entries are stored?"
			}))
		return
	}
	report(e, servers, witnesses, because+"That request covered only up to index %d.",
		k.to, command(applied.Event), e.Index, request(k.request), k.from, k.request.Commit, covered(k.request))
}

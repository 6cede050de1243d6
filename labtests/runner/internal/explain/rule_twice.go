package explain

import (
	"fmt"
	"slices"

	"pontoon.dev/go-shim/trace"
)

var appendOnce = check{
	Rule{
		ID: "append-once", Title: "An entry was appended twice", Section: "§5.3, Figure 2 (AppendEntries 4)",
		Says:  "A follower appends only the entries that are not already in its log.",
		Check: "Does AppendEntries skip the entries that the log already has?",
		Read:  pageOutdated,
	}, watchTwice,
}

func watchTwice(c *cluster, report report) watch {
	all := c.twice()
	return func(e step) {
		if d, is := all[e.at]; is {
			report(e, []int{e.Server, d.start.Server}, []int{d.start.at, d.before.at},
				"Server %d applied %s at index %d, and before that at index %d (%s). Start received the command only once (server %d, %s).",
				e.Server, command(e.Event), e.Index, d.before.Index, c.when(d.before.at), d.start.Server, c.when(d.start.at), c.staleLogAdvice(e, d))
		}
	}
}

// staleLogAdvice points to InstallSnapshot or Snapshot if a snapshot of the server covers the first copy.
func (c *cluster) staleLogAdvice(e step, d double) adjustment {
	return func(r *Rule) {
		if c.server(e.Server).installed >= d.before.Index {
			r.Title, r.Read = "An old entry reappeared after a snapshot", pageSnapshots
			r.Check = "Does installing a snapshot discard the whole log when the log ends before lastIncludedIndex?"
			return
		}
		previous, last := c.ownSnapshots(e)
		switch shift, dropped := e.Index-d.before.Index, last-previous; {
		case last < d.before.Index:
		case shift == 1 && last == d.before.Index:
			r.Title, r.Read = "Snapshot kept the entry at its own index", pageSnapshots
			r.Check = fmt.Sprintf("The repeat follows Snapshot(%d). Is the position at which Snapshot cuts the log off by one?", last)
		case shift+1 >= dropped && shift <= dropped+1 && dropped > 2:
			r.Title, r.Read = "Snapshot kept the wrong part of the log", pageSnapshots
			r.Check = fmt.Sprintf("Snapshot(%d) moved old entries up by %d. Does it keep the entries after its index, and remove the ones up to it?", last, shift)
		}
	}
}

// ownSnapshots returns the indexes of the last two calls of Snapshot on a server before its event e.
func (c *cluster) ownSnapshots(e step) (previous, last uint64) {
	for call := range c.steps {
		if call.at >= e.at {
			break
		}
		if call.Kind == trace.Enter && call.Text == "Snapshot" && call.Server == e.Server && call.Index > last {
			previous, last = last, call.Index
		}
	}
	return previous, last
}

// double is why an event is the second time that a server hands over a command.
type double struct {
	before step // the first time, at another index
	start  step // the only Start that took it
}

// twice returns, by their places, the events with which servers hand over a command that
// they have at another index, too, although it was given to Start once.
func (c *cluster) twice() map[int]double {
	type held struct {
		server int
		digest uint64
	}
	first, again := map[held]step{}, map[int]double{}
	starts := map[string][]step{}
	open := map[callKey]int{} // calls of Start that have not returned: who knows with what
	for e := range c.steps {
		switch {
		case e.Kind == trace.Enter && e.Text == "Start":
			open[callKey{e.Server, e.Last}] = e.at
		case e.Kind == trace.Propose:
			delete(open, callKey{e.Server, e.Last})
			if e.Flag {
				starts[e.Text] = append(starts[e.Text], e)
			}
		case handsOver(e) && e.Kind == trace.Receive && e.Digest != 0:
			is := held{e.Server, e.Digest}
			if before := first[is]; before.Event == nil {
				first[is] = e
			} else if before.Index != e.Index {
				again[e.at] = double{before: before}
			}
		}
	}
	for at, d := range again {
		d.start = step{}
		if s := starts[d.before.Text]; len(s) == 1 {
			d.start = s[0]
		}
		for _, begins := range open {
			if begins < at {
				d.start = step{}
			}
		}
		if again[at] = d; d.start.Event == nil {
			delete(again, at)
		}
	}
	return again
}

// ofLogs are the rules that a server seems to break whose log lacks entries, or has one
// twice, so that what is behind it stands at another index than everybody thinks.
var ofLogs = []check{
	upToDateLog, durableLog, keepMatching, ackKept, consistencyCheck, conflictReplaced, logMatching,
	commitMajority, leaderCompleteness, applyCommitted, stateMachineSafety,
}

// causesFirst puts two rules, which show late, before what follows from them: faults of
// logs whose servers had been sent a message that these rules are about.
func (c *cluster) causesFirst(led []Finding) {
	c.causeFirst(led, keepMatching, func(m *trace.Message, reach uint64) bool { return covered(m) < reach })
	c.causeFirst(led, appendOnce, func(m *trace.Message, reach uint64) bool { return m.Entries > 0 && m.Index < reach })
}

// causeFirst puts cause before the faults of logs of servers that had accepted a message
// which, to a log that reaches so far, may have done it.
func (c *cluster) causeFirst(led []Finding, cause check, may func(m *trace.Message, reach uint64) bool) {
	found := slices.IndexFunc(led, func(f Finding) bool { return f.Rule.ID == cause.rule.ID })
	if found < 0 {
		return
	}
	since := c.accepted(may)
	first := slices.IndexFunc(led[:found], func(f Finding) bool {
		return slices.ContainsFunc(ofLogs, func(of check) bool { return of.rule.ID == f.Rule.ID }) &&
			slices.ContainsFunc(f.Servers, func(id int) bool { at, was := since[id]; return was && at < f.At })
	})
	if first >= 0 {
		f := led[found]
		copy(led[first+1:], led[first:found])
		led[first] = f
	}
}

// accepted returns by server when it first accepted an AppendEntries of the kind, reach
// being the highest index that it had accepted entries for.
func (c *cluster) accepted(kind func(m *trace.Message, reach uint64) bool) map[int]int {
	reach, since := map[int]uint64{}, map[int]int{}
	for e := range c.steps {
		k := c.calls[messageID(e)]
		if e.Kind != trace.Reply || k == nil || !fromLeader(k.request) || k.answered() && !k.reply.OK {
			continue
		}
		if _, was := since[k.to]; !was && kind(k.request, reach[k.to]) {
			since[k.to] = e.at
		}
		if k.request.Entries > 0 {
			reach[k.to] = max(reach[k.to], covered(k.request))
		}
	}
	return since
}

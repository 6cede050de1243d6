package explain

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"pontoon.dev/go-shim/trace"
)

var stateMachineSafety = check{
	Rule{
		ID: "state-machine-safety", Title: "Two servers applied different commands at the same index", Section: "§5.4.3, Figure 3 (State Machine Safety)",
		Says:  "No two servers apply different commands at the same index.",
		Check: "Check log truncation, the follower's commitIndex, the log comparison in RequestVote, and persistence.",
		Read:  pageOutdated,
	}, watchStateMachines,
}

func watchStateMachines(c *cluster, report report) watch {
	return func(e step) {
		before, differs := c.appliedOther(e)
		if !differs {
			return
		}
		one, other := command(before.Event), command(e.Event)
		if one == other { // their texts are not recorded
			one, other = "one command", "another"
		}
		report(e, []int{e.Server, before.Server}, []int{before.at},
			"At index %d, server %d applied %s (%s), but server %d applied %s.",
			e.Index, before.Server, one, c.when(before.at), e.Server, other)
	}
}

// handed is an index at which entries are applied, as the server or as the test
// tells.
type handed struct {
	kind  trace.Kind
	index uint64
}

// handsOver tells that e hands over an entry.
func handsOver(e step) bool {
	return (e.Kind == trace.Receive || e.Kind == trace.Apply) && !e.Flag && e.Server >= 0
}

// appliedOther returns who was the first to apply an entry at the index of e, if
// that was another one.
func (c *cluster) appliedOther(e step) (before step, differs bool) {
	if !handsOver(e) {
		return before, false
	}
	before = c.first[handed{e.Kind, e.Index}]
	return before, before.Event != nil && differ(before.Digest, e.Digest)
}

func command(e *trace.Event) string {
	if e.Text == "" {
		return "a command"
	}
	return e.Text
}

var applyOrder = check{
	Rule{
		ID: "apply-order", Title: "Entries were applied out of order", Section: "§5.3, Figure 2 (Rules for Servers, lastApplied)",
		Says:  "A server applies each entry once, in index order. After a snapshot it continues with the next index.",
		Check: "Does only one goroutine send on applyCh, and only one receive? Does lastApplied advance with every entry and snapshot, and never go back?",
		Read:  pageApplies,
	}, watchApplyOrder,
}

// delivery is where one life of a server is with what it hands over.
type delivery struct {
	life  int
	last  uint64
	at    int
	since uint64 // before the latest snapshot, if that may have been refused
	any   bool
	// unplaced is true after a snapshot whose index is not known, until the index jumps.
	unplaced bool
}

func (d *delivery) fits(index uint64) bool {
	return index == d.last+1 || d.since > 0 && index == d.since+1
}

func watchApplyOrder(c *cluster, report report) watch {
	now := map[int]*delivery{}
	most := map[int]uint64{}
	sent := map[int]*call{} // by server: the latest snapshot that it was sent in this life, and has not handed over
	snapshots := snapshotsSent{}
	return func(e step) {
		s := c.server(e.Server)
		if k := c.calls[messageID(e)]; e.Kind == trace.Handle && k != nil {
			snapshots.handle(k.to, k.request)
		}
		switch k := c.calls[messageID(e)]; {
		case e.Kind == trace.Make:
			delete(sent, e.Server)
		case e.Kind == trace.Handle && k != nil && fromLeader(k.request) && k.request.Type == trace.InstallSnapshot && k.request.Term >= k.shown:
			if k.request.Index > c.server(k.to).installed { // or an earlier life may have saved it
				sent[k.to] = k
			}
		}
		if e.Kind == trace.Apply && s.up && e.Index != s.applied+1 && (e.Index != s.installing+1 || s.installing < s.applied) {
			report(e, []int{s.id}, nil, "Server %d applied index %d after index %d.", s.id, e.Index, s.applied)
		}
		if e.Kind != trace.Receive || e.Server < 0 || !s.up {
			return
		}
		d := now[s.id]
		if d == nil || d.life != s.life {
			d = &delivery{life: s.life, at: -1}
			now[s.id] = d
		}
		defer func() { most[s.id] = max(most[s.id], e.Index) }()
		switch {
		case e.Flag && e.Index == 0 && c.clients:
			d.unplaced = true
			delete(sent, s.id)
			return
		case e.Flag:
			d.since, d.last, d.at, d.any = max(d.since, d.last), e.Index, e.at, true
			delete(sent, s.id)
			return
		case d.since > 0 && e.Index == d.since+1 && e.Index <= d.last: // it was refused, or the service passes over what is older
			d.since = e.Index
			return
		case !d.fits(e.Index) && (d.unplaced && !d.any || (d.unplaced || c.hiddenSnapshots) && snapshots.of(s.id).explains(d.last, e.Index)):
			d.unplaced = false
		case !d.any && s.life > 1 && e.Index > 1 && sent[s.id] != nil && sent[s.id].request.Index+1 == e.Index && sent[s.id].request.Index > most[s.id]:
			k := sent[s.id]
			report(e, []int{s.id, k.from}, []int{k.sent, k.handled},
				"The first entry that server %d applied%s has index %d. It was sent a snapshot up to index %d (%s), but did not deliver it first.",
				s.id, afterRestart(s), e.Index, k.request.Index, c.when(k.handled))
		case !d.any && (s.life == 1 && e.Index != 1 || e.Index > max(most[s.id], s.installed)+1 && !c.tells[s.id] || c.noSnapshots && e.Index != 1):
			report(e, []int{s.id}, []int{s.made}, "The first entry that server %d applied%s has index %d.", s.id, afterRestart(s), e.Index)
		case d.since > d.last && e.Index == d.since+1 && c.wanted(e, d.last+1): // the service took the older snapshot
			report(e, []int{s.id}, []int{d.at},
				"Server %d had applied up to index %d, and then delivered an older snapshot, up to index %d (%s). Next it applied index %d, so the service is missing the entries in between.",
				s.id, d.since, d.last, c.when(d.at), e.Index)
		case d.any && !d.fits(e.Index) && e.Index > d.last:
			report(e, []int{s.id}, []int{d.at}, "Server %d applied index %d after index %d, and skipped the entries in between.", s.id, e.Index, d.last)
		case d.any && !d.fits(e.Index):
			report(e, []int{s.id}, []int{d.at}, "Server %d applied index %d, but had already applied index %d (%s).", s.id, e.Index, d.last, c.when(d.at))
		}
		d.last, d.at, d.since, d.any = e.Index, e.at, 0, true
		snapshots.of(s.id).recent = false
	}
}

// wanted reports whether the test ended because e was handed over in place of index.
func (c *cluster) wanted(e step, index uint64) bool {
	if c.bad < e.at || c.t.Events[c.bad].At-e.At > atOnce {
		return false
	}
	words := strings.FieldsFunc(c.t.Events[c.bad].Text, func(r rune) bool { return !unicode.IsDigit(r) })
	return slices.Contains(words, fmt.Sprint(index)) && slices.Contains(words, fmt.Sprint(e.Index))
}

func afterRestart(s *server) string {
	if s.life > 1 {
		return " after its restart"
	}
	return ""
}

var applyCommitted = check{
	Rule{
		ID: "apply-committed", Title: "An uncommitted entry was applied", Section: "§5.3, Figure 2 (commitIndex, lastApplied)",
		Says:  "A server applies an entry only after it is committed.",
		Check: "Is matchIndex set only after a successful reply? Does the applier stop at commitIndex?",
		Read:  pageApplies,
	}, watchApplyCommitted,
}

func watchApplyCommitted(c *cluster, report report) watch {
	return func(e step) {
		s := c.server(e.Server)
		if e.Kind == trace.Apply && s.up && e.Index > s.commit {
			report(e, []int{s.id}, nil, "Server %d applied index %d, but its commitIndex is %d.", s.id, e.Index, s.commit)
		}
		if e.Kind == trace.Receive && !e.Flag && c.hearsAll() && e.Index > c.ceiling && c.announcing(e) == nil {
			report(e, []int{e.Server}, nil,
				"Server %d applied index %d. A majority, %d of %d servers, had acknowledged only up to index %d.",
				e.Server, e.Index, c.majority(), c.n, c.ceiling)
		}
	}
}

var startIndex = check{
	Rule{
		ID: "start-index", Title: "Start returned a wrong index", Section: "§5.3 (and the labs' interface)",
		Says:  "On a leader, Start appends the command and returns its index, counted from 1. On other servers it returns false.",
		Check: "Does Start append the entry and compute its index under one lock? Is the first index 1?",
	}, watchStart,
}

func watchStart(c *cluster, report report) watch {
	type place struct {
		server, life int
		index, term  int64
	}
	taken := map[place]int{}
	return func(e step) {
		if e.Kind != trace.Propose {
			return
		}
		// The event as it was recorded: it does not count for other rules.
		raw := &c.t.Events[e.at]
		index, term := int64(raw.Index), int64(raw.Term)
		is := place{e.Server, c.server(e.Server).life, index, term}
		before, again := taken[is]
		switch {
		case !raw.Flag:
		case again:
			report(e, []int{e.Server}, []int{before}, "On server %d, leader of term %d, Start returned index %d a second time (first at %s).", e.Server, term, index, c.when(before))
		case index > 0:
			taken[is] = e.at
		case term > 0:
			report(e, []int{e.Server}, nil, "On server %d, leader of term %d, Start returned index %d. The labs count from 1.", e.Server, term, index)
		default:
			report(e, []int{e.Server}, nil, "Start returned index %d, term %d and true. It seems to be unimplemented.", index, term)
		}
	}
}

var noNoop = check{
	Rule{
		ID: "no-noop", Title: "The first command did not get index 1", Section: "§8 (and the labs' tests)",
		Says:  "The labs require the first command at index 1 and a command at every index, so a leader must not append a no-op.",
		Check: "Does a new leader append an empty entry? Does Start return an index that is too high by one?",
		Read:  pageNoop,
	}, watchNoop,
}

func watchNoop(c *cluster, report report) watch {
	lowest := uint64(absurd)
	for e := range c.steps {
		if e.Kind == trace.Propose && e.Flag && e.Index > 0 {
			lowest = min(lowest, e.Index)
		}
	}
	return func(e step) {
		if e.Kind == trace.Propose && e.Flag && e.Index == lowest && lowest > 1 && !c.changes {
			report(e, []int{e.Server}, nil,
				"The first command got index %d, from server %d in term %d.", e.Index, e.Server, e.Term)
		}
	}
}

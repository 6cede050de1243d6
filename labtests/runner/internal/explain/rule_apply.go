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
		ID: "state-machine-safety", Title: "All servers apply the same", Section: "§5.4.3, Figure 3 (State Machine Safety)",
		Says: "If a server has applied an entry at an index, no other server ever applies another one there.",
		Read: pageOutdated,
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
			"At index %d server %d applied %s (%s), and server %d applies %s.",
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
		ID: "apply-order", Title: "Entries are applied in order, each once", Section: "§5.3, Figure 2 (Rules for Servers, lastApplied)",
		Says: "A server applies entry after entry: without gaps and none twice, beginning after a restart with the entry behind its snapshot.",
		Read: pageApplies,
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
			report(e, []int{s.id}, nil, "Server %d applies index %d after index %d.", s.id, e.Index, s.applied)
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
				"The first entry that server %d applies%s is that of index %d. It was sent a snapshot up to index %d (%s), and has not handed that over before.",
				s.id, afterRestart(s), e.Index, k.request.Index, c.when(k.handled))
		case !d.any && (s.life == 1 && e.Index != 1 || e.Index > max(most[s.id], s.installed)+1 && !c.tells[s.id] || c.noSnapshots && e.Index != 1):
			report(e, []int{s.id}, []int{s.made}, "The first entry that server %d applies%s is that of index %d.", s.id, afterRestart(s), e.Index)
		case d.since > d.last && e.Index == d.since+1 && c.wanted(e, d.last+1): // the service took the older snapshot
			report(e, []int{s.id}, []int{d.at},
				"Server %d had applied what is up to index %d when it handed over an older snapshot, up to index %d (%s). That took the service back, and now index %d follows: what is between them is missing there.",
				s.id, d.since, d.last, c.when(d.at), e.Index)
		case d.any && !d.fits(e.Index) && e.Index > d.last:
			report(e, []int{s.id}, []int{d.at}, "Server %d applies index %d after index %d: what is between them was left out.", s.id, e.Index, d.last)
		case d.any && !d.fits(e.Index):
			report(e, []int{s.id}, []int{d.at}, "Server %d applies index %d, and had applied index %d already (%s).", s.id, e.Index, d.last, c.when(d.at))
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
		ID: "apply-committed", Title: "Only committed entries are applied", Section: "§5.3, Figure 2 (commitIndex, lastApplied)",
		Says: "A server applies an entry only when it is committed.",
		Read: pageApplies,
	}, watchApplyCommitted,
}

func watchApplyCommitted(c *cluster, report report) watch {
	return func(e step) {
		s := c.server(e.Server)
		if e.Kind == trace.Apply && s.up && e.Index > s.commit {
			report(e, []int{s.id}, nil, "Server %d applies index %d, and its commit index is %d.", s.id, e.Index, s.commit)
		}
		if e.Kind == trace.Receive && !e.Flag && c.hearsAll() && e.Index > c.ceiling && c.announcing(e) == nil {
			report(e, []int{e.Server}, nil,
				"Server %d applies index %d. The highest index that %d of %d servers have acknowledged to any leader is %d, so that this one cannot be committed.",
				e.Server, e.Index, c.majority(), c.n, c.ceiling)
		}
	}
}

var startIndex = check{
	Rule{
		ID: "start-index", Title: "Start says where a command will stand", Section: "§5.3 (and the labs' interface)",
		Says: "A leader's Start puts the command into its log and returns its index, which is 1 or more, and the term; any other server's returns false.",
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
			report(e, []int{e.Server}, []int{before}, "Server %d leads term %d, and its Start returns index %d, as it did at %s already.", e.Server, term, index, c.when(before))
		case index > 0:
			taken[is] = e.at
		case term > 0:
			report(e, []int{e.Server}, nil, "Server %d leads term %d, and its Start returns index %d. The labs count commands from 1.", e.Server, term, index)
		default:
			report(e, []int{e.Server}, nil, "Start is not written yet: it returns index %d, term %d and says that it leads.", index, term)
		}
	}
}

var noNoop = check{
	Rule{
		ID: "no-noop", Title: "No entries of Raft's own in the labs", Section: "§8 (and the labs' tests)",
		Says: "The labs want the first command at index 1 and every index to hold a command: a leader must not open its term with an empty entry, although §8 recommends it.",
		Read: pageNoop,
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
				"The first command that any server took has index %d, given by server %d in term %d: what is before it is no command of the test.", e.Index, e.Server, e.Term)
		}
	}
}

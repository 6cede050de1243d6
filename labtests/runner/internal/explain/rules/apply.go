package rules

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var StateMachineSafety = finding.Rule{
	ID: "state-machine-safety", Title: "Two servers applied different commands at the same index", Section: "§5.4.3, Figure 3 (State Machine Safety)",
	Says:  "No two servers apply different commands at the same index.",
	Check: "Check log truncation, the follower's commitIndex, and the log comparison in RequestVote. Does the log survive a restart?",
	Read:  finding.PageOutdated,
}

func checkStateMachines(c *model.Cluster, report model.Report, e model.Step) {
	before, differs := c.AppliedOther(e)
	if !differs {
		return
	}
	one, other := phrase.Command(before.Event), phrase.Command(e.Event)
	if one == other { // their texts are not recorded
		one, other = "one command", "another"
	}
	report(e, []int{e.Server, before.Server}, []int{before.Pos},
		"At index %d, server %d applied %s (%s), but server %d applied %s.",
		e.Index, before.Server, one, c.When(before.Pos), e.Server, other)
}

var ApplyOrder = finding.Rule{
	ID: "apply-order", Title: "Entries were applied out of order", Section: "§5.3, Figure 2 (Rules for Servers, lastApplied)",
	Says:  "A server applies each entry once, in index order. After a snapshot it continues with the next index.",
	Check: "Does only one goroutine send on applyCh, and only one receive? Does lastApplied advance by one with every entry? Does a snapshot move it forward to its index?",
	Read:  finding.PageApplies,
}

// delivery is what one incarnation of a server has sent on applyCh.
type delivery struct {
	incarnation int
	last        uint64
	at          int
	since       uint64 // the index before the latest snapshot, which the service may have rejected
	any         bool
	// unplaced is true after a snapshot whose index is not known, until the index jumps.
	unplaced bool
}

func (d *delivery) fits(index uint64) bool {
	return index == d.last+1 || d.since > 0 && index == d.since+1
}

func watchApplyOrder(c *model.Cluster, report model.Report) Watcher {
	now := map[int]*delivery{}
	most := map[int]uint64{}
	sent := map[int]*model.Call{} // by server: the latest snapshot that this incarnation was sent and has not delivered
	snapshots, mislabelled := decode.SnapshotsSent{}, wrongIndexes(c)
	return func(e model.Step) {
		s := c.Server(e.Server)
		if k := c.Calls[model.MessageID(e)]; e.Kind == trace.Handle && k != nil {
			snapshots.Handle(k.To, k.Request)
			// An earlier incarnation may have saved an older snapshot.
			if m := k.Request; decode.FromLeader(m) && m.Type == trace.InstallSnapshot && m.Term >= k.SeenTerm && m.Index > c.Server(k.To).Installed {
				sent[k.To] = k
			}
		} else if e.Kind == trace.Make {
			delete(sent, e.Server)
		}
		if e.Kind == trace.Apply && s.Up && e.Index != s.Applied+1 && (e.Index != s.Installing+1 || s.Installing < s.Applied) {
			report(e, []int{s.ID}, nil, "Server %d applied index %d after index %d.", s.ID, e.Index, s.Applied)
		}
		if e.Kind != trace.Receive || e.Server < 0 || !s.Up {
			return
		}
		d := now[s.ID]
		if d == nil || d.incarnation != s.Incarnation {
			d = &delivery{incarnation: s.Incarnation, at: -1}
			now[s.ID] = d
		}
		defer func() { most[s.ID] = max(most[s.ID], e.Index) }()
		switch {
		case mislabelled[e.Pos] > 0:
			report(e, []int{s.ID}, []int{d.at}, "Server %d delivered %s with index %d. That is the next command in order, and Start returned index %d for it, so the message's index is wrong.",
				s.ID, phrase.Command(e.Event), e.Index, mislabelled[e.Pos], finding.Advice("Is CommandIndex the index of the entry that is being sent, and not commitIndex or a variable that changes before the send?"))
		case e.Flag && e.Index == 0 && c.Clients:
			d.unplaced = true
			delete(sent, s.ID)
			return
		case e.Flag:
			d.since, d.last, d.at, d.any = max(d.since, d.last), e.Index, e.Pos, true
			delete(sent, s.ID)
			return
		case d.since > 0 && e.Index == d.since+1 && e.Index <= d.last: // the service rejected the snapshot, or skips older entries
			d.since = e.Index
			return
		case !d.fits(e.Index) && (d.unplaced && !d.any || (d.unplaced || c.HiddenSnapshots) && snapshots.Of(s.ID).Explains(d.last, e.Index)):
			d.unplaced = false
		case !d.any && s.Incarnation > 1 && e.Index > 1 && sent[s.ID] != nil && sent[s.ID].Request.Index+1 == e.Index && sent[s.ID].Request.Index > most[s.ID]:
			k := sent[s.ID]
			report(e, []int{s.ID, k.From}, []int{k.Sent, k.Handled},
				"The first entry that server %d applied after its restart has index %d. It was sent a snapshot up to index %d (%s), but did not deliver it first.",
				s.ID, e.Index, k.Request.Index, c.When(k.Handled))
		case !d.any && (s.Incarnation == 1 && e.Index != 1 || e.Index > max(most[s.ID], s.Installed)+1 && !c.SelfReports[s.ID] || c.NoSnapshots && e.Index != 1):
			report(e, []int{s.ID}, []int{s.StartedAt}, "The first entry that server %d applied after it started has index %d.", s.ID, e.Index)
		case d.since > d.last && e.Index == d.since+1 && testExpected(c, e, d.last+1): // the service took the older snapshot
			report(e, []int{s.ID}, []int{d.at},
				"Server %d had applied up to index %d, and then delivered an older snapshot, up to index %d (%s). Next it applied index %d, so the service is missing the entries in between.",
				s.ID, d.since, d.last, c.When(d.at), e.Index)
		case d.any && !d.fits(e.Index) && e.Index > d.last:
			fact, check := "", ""
			if w := c.Value(s.ID, trace.StateApplied, e.Pos).Find(func(w *model.Write) bool { return w.AtLeast(d.last+1) && w.Old.Below(d.last+1) }); w != nil {
				fact, check = fmt.Sprintf(" %s moved from %s to %s %s.", w.Name, w.Old.Text, w.Text, w.Place()), "Is each entry that this line passes sent on applyCh before any later entry? A snapshot that includes it counts too. Does only one goroutine send?"
			}
			report(e, []int{s.ID}, []int{d.at}, "Server %d applied index %d after index %d, and skipped the entries in between.%s", s.ID, e.Index, d.last, fact, finding.Advice(check))
		case d.any && !d.fits(e.Index):
			report(e, []int{s.ID}, []int{d.at}, "Server %d applied index %d, but had already applied index %d (%s).", s.ID, e.Index, d.last, c.When(d.at))
		}
		d.last, d.at, d.since, d.any = e.Index, e.Pos, 0, true
		snapshots.Of(s.ID).Recent = false
	}
}

// wrongIndexes returns, by position, the right index of each delivery that has the next command of its server's
// log, but not the next index. The indexes on applyCh then say nothing about any log.
func wrongIndexes(c *model.Cluster) map[int]uint64 {
	started, wrong := startedAt(c), map[int]uint64{}
	next, last := map[int]uint64{}, map[int]uint64{} // by server: the right index of its next command, and the last one sent
	for e := range c.Steps {
		switch id := e.Server; {
		case e.Kind == trace.Make:
			next[id], last[id] = 1, 0
		case e.Kind != trace.Receive:
		case !e.Flag && e.Text != "" && e.Index != last[id]+1 && !started[placed{e.Index, e.Text}] && started[placed{next[id], e.Text}]:
			wrong[e.Pos] = next[id]
			next[id], last[id] = next[id]+1, e.Index
		default:
			next[id], last[id] = e.Index+1, e.Index
		}
	}
	return wrong
}

// testExpected reports whether the test failed because it got e instead of index.
func testExpected(c *model.Cluster, e model.Step, index uint64) bool {
	if c.FailedAt < e.Pos || c.Trace.Events[c.FailedAt].At-e.At > model.Instant {
		return false
	}
	words := strings.FieldsFunc(c.Trace.Events[c.FailedAt].Text, func(r rune) bool { return !unicode.IsDigit(r) })
	return slices.Contains(words, fmt.Sprint(index)) && slices.Contains(words, fmt.Sprint(e.Index))
}

var ApplyCommitted = finding.Rule{
	ID: "apply-committed", Title: "An uncommitted entry was applied", Section: "§5.3, Figure 2 (commitIndex, lastApplied)",
	Says:  "A server applies an entry only after it is committed.",
	Check: "Is matchIndex set only after a successful reply? Does the applier stop at commitIndex?",
	Read:  finding.PageApplies,
}

func checkApplyCommitted(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if e.Kind == trace.Apply && s.Up && e.Index > s.Commit {
		report(e, []int{s.ID}, nil, "Server %d applied index %d, but its commitIndex is %d.", s.ID, e.Index, s.Commit)
	}
	if e.Kind == trace.Receive && !e.Flag && c.SeesAllAcks() && e.Index > c.HighestAcked && announcing(c, e) == nil {
		trigger, advice := commitTrigger(c, e)
		report(e, []int{e.Server}, nil,
			"Server %d applied index %d. A majority, %d of %d servers, had acknowledged only up to index %d.%s",
			e.Server, e.Index, c.Majority(), c.Size, c.HighestAcked, trigger, advice)
	}
}

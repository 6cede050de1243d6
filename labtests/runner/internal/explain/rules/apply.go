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
	ID: "state-machine-safety", Title: "Two servers applied different commands at the same index",
	Section: "§5.4.3, Figure 3 (State Machine Safety)",
	Says:    "No two servers apply different commands at the same index.",
	Read:    finding.PageOutdated,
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
	if before.Server == e.Server {
		report(e, []int{e.Server}, []int{before.Pos},
			"At index %d, server %d applied %s (%s), and later %s.",
			e.Index, e.Server, one, c.When(before.Pos), other,
			finding.Retitle("A server applied different commands at the same index"))
		return
	}
	report(e, []int{e.Server, before.Server}, []int{before.Pos},
		"At index %d, server %d applied %s (%s), but server %d applied %s.",
		e.Index, before.Server, one, c.When(before.Pos), e.Server, other)
}

var ApplyOrder = finding.Rule{
	ID: "apply-order", Title: "Entries were applied out of order",
	Section: "§5.3, Figure 2 (Rules for Servers, lastApplied)",
	Says:    "A server applies each entry once, in index order. After a snapshot it continues with the next index.",
	Read:    finding.PageApplies,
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
	return index == d.last+1 || (d.since > 0 && index == d.since+1)
}

// ignoresSnapshot reports whether an index continues the commands before the latest snapshot, which covers it.
func (d *delivery) ignoresSnapshot(index uint64) bool {
	return d.since > 0 && index == d.since+1 && index <= d.last
}

// applyOrder follows the deliveries of all servers.
type applyOrder struct {
	*model.Cluster
	report      model.Report
	current     map[int]*delivery
	highest     map[int]uint64      // by server, over all its incarnations
	pending     map[int]*model.Call // the latest snapshot that an incarnation was sent and has not delivered
	snapshots   decode.SnapshotsSent
	mislabelled map[int]uint64
}

func watchApplyOrder(c *model.Cluster, report model.Report) Watcher {
	o := &applyOrder{
		Cluster: c, report: report, current: map[int]*delivery{}, highest: map[int]uint64{},
		pending: map[int]*model.Call{}, snapshots: decode.SnapshotsSent{}, mislabelled: wrongIndexes(c),
	}
	return func(e model.Step) {
		switch k := c.CallAt(e, trace.Handle); {
		case k != nil:
			o.noteRequest(k)
		case e.Kind == trace.Make:
			delete(o.pending, e.Server)
		case c.Reports(e, trace.Apply):
			o.checkSelfReported(e)
		case c.Reports(e, trace.Receive):
			o.checkDelivery(e)
			o.highest[e.Server] = max(o.highest[e.Server], e.Index)
		}
	}
}

func (o *applyOrder) noteRequest(k *model.Call) {
	o.snapshots.Handle(k.To, k.Request)
	// An earlier incarnation may have saved an older snapshot.
	if k.OfCurrentLeader() && k.Is(trace.InstallSnapshot) && k.Request.Index > o.Server(k.To).Installed {
		o.pending[k.To] = k
	}
}

func (o *applyOrder) checkSelfReported(e model.Step) {
	s := o.Server(e.Server)
	followsSnapshot := e.Index == s.Installing+1 && s.Installing >= s.Applied
	if e.Index != s.Applied+1 && !followsSnapshot {
		o.report(e, []int{s.ID}, nil, "Server %d applied index %d after index %d.", s.ID, e.Index, s.Applied)
	}
}

func (o *applyOrder) checkDelivery(e model.Step) {
	s, d := o.Server(e.Server), o.current[e.Server]
	if d == nil || d.incarnation != s.Incarnation {
		d = &delivery{incarnation: s.Incarnation, at: -1}
		o.current[s.ID] = d
	}
	switch {
	case o.mislabelled[e.Pos] > 0:
		o.report(e, []int{s.ID}, []int{d.at},
			"Server %d delivered %s with index %d. "+
				"That is the next command in order, and Start returned index %d for it.",
			s.ID, phrase.Command(e.Event), o.IndexOf(e), o.mislabelled[e.Pos])
	case e.DeliversSnapshot():
		o.noteSnapshot(d, e)
		return
	case d.ignoresSnapshot(e.Index) && testExpected(o.Cluster, e, d.last+1):
		o.report(e, []int{s.ID}, []int{d.at},
			"Server %d delivered a snapshot up to index %d (%s), and then index %d. The test expected index %d.",
			s.ID, d.last, o.When(d.at), e.Index, d.last+1)
	case d.ignoresSnapshot(e.Index):
		d.since = e.Index // the service rejected the snapshot, or skips older entries
		return
	case o.followsUnseenSnapshot(d, e):
		d.unplaced = false
	case !d.any:
		o.checkFirst(s, e)
	default:
		o.checkNext(d, e)
	}
	d.last, d.at, d.since, d.any = e.Index, e.Pos, 0, true
	o.snapshots.Of(s.ID).Recent = false
}

func (o *applyOrder) noteSnapshot(d *delivery, e model.Step) {
	delete(o.pending, e.Server)
	if e.Index == 0 && o.Clients {
		d.unplaced = true
		return
	}
	d.since, d.last, d.at, d.any = max(d.since, d.last), e.Index, e.Pos, true
}

// followsUnseenSnapshot reports whether a snapshot without a recorded index can explain a jump.
func (o *applyOrder) followsUnseenSnapshot(d *delivery, e model.Step) bool {
	switch {
	case d.fits(e.Index):
		return false
	case d.unplaced && !d.any:
		return true
	}
	return (d.unplaced || o.HiddenSnapshots) && o.snapshots.Of(e.Server).Explains(d.last, e.Index)
}

// checkFirst checks the first delivery of an incarnation.
func (o *applyOrder) checkFirst(s *model.Server, e model.Step) {
	k := o.pending[s.ID]
	needsSnapshot := k != nil && k.Request.Index+1 == e.Index && k.Request.Index > o.highest[s.ID]
	switch {
	case s.Incarnation > 1 && needsSnapshot:
		o.report(e, []int{s.ID, k.From}, []int{k.Sent, k.Handled},
			"The first entry that server %d applied after its restart has index %d. "+
				"It was sent a snapshot up to index %d (%s), but did not deliver it first.",
			s.ID, e.Index, k.Request.Index, o.When(k.Handled))
	case !o.mayStartAt(s, e.Index):
		o.report(e, []int{s.ID}, []int{s.StartedAt},
			"The first entry that server %d applied after it started has index %d.", s.ID, o.IndexOf(e))
	}
}

// mayStartAt reports whether a saved snapshot can cover the entries before an index.
func (o *applyOrder) mayStartAt(s *model.Server, index uint64) bool {
	if s.Incarnation == 1 || o.NoSnapshots {
		return index == 1
	}
	return o.SelfReports[s.ID] || index <= max(o.highest[s.ID], s.Installed)+1
}

// checkNext compares a delivery with the one before it.
func (o *applyOrder) checkNext(d *delivery, e model.Step) {
	servers, evidence := []int{e.Server}, []int{d.at}
	switch {
	case d.since > d.last && e.Index == d.since+1 && testExpected(o.Cluster, e, d.last+1):
		o.report(e, servers, evidence,
			"Server %d had applied up to index %d, and then delivered an older snapshot, up to index %d (%s). "+
				"Next it applied index %d, and the test expected index %d.",
			e.Server, d.since, d.last, o.When(d.at), e.Index, d.last+1)
	case d.fits(e.Index):
	case e.Index > d.last:
		o.report(e, servers, evidence, "Server %d applied index %d directly after index %d.%s",
			e.Server, e.Index, d.last, o.describePassing(e, d.last+1))
	default:
		o.report(e, servers, evidence, "Server %d applied index %d, but had already applied index %d (%s).%s",
			e.Server, o.IndexOf(e), d.last, o.When(d.at), o.describeRewind(e))
	}
}

// describeRewind describes the write that made a server deliver an index again, or returns "".
func (o *applyOrder) describeRewind(e model.Step) string {
	w := o.Rewind(e)
	if w == nil {
		return ""
	}
	return fmt.Sprintf(" %s fell from %s to %s %s.", w.Name, w.Replaced().Text, w.Text, w.Place())
}

// describePassing describes the write by which lastApplied reached an index, or returns "".
func (o *applyOrder) describePassing(e model.Step, index uint64) string {
	passes := func(w *model.Write) bool { return w.AtLeast(index) && w.Old.Below(index) }
	w := o.Value(e.Server, trace.StateApplied, e.Pos).Find(passes)
	if w == nil {
		return ""
	}
	return fmt.Sprintf(" %s moved from %s to %s %s.", w.Name, w.Old.Text, w.Text, w.Place())
}

// wrongIndexes returns, by position, the right index of each delivery that has the next command of its server's
// log, but not the next index. The indexes on applyCh then say nothing about any log.
func wrongIndexes(c *model.Cluster) map[int]uint64 {
	started, wrong := startedAt(c), map[int]uint64{}
	next, last := map[int]uint64{}, map[int]uint64{} // by server: the right index of its next command, and the last one sent
	belongsAt := func(e model.Step, index uint64) bool { return e.Text != "" && started[placed{index, e.Text}] }
	for e := range c.Steps {
		switch id := e.Server; {
		case e.Kind == trace.Make:
			next[id], last[id] = 1, 0
		case e.Kind != trace.Receive:
		case !e.Flag && e.Index != last[id]+1 && !belongsAt(e, e.Index) && belongsAt(e, next[id]):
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
	ID: "apply-committed", Title: "An uncommitted entry was applied",
	Section: "§5.3, Figure 2 (commitIndex, lastApplied)",
	Says:    "A server applies an entry only after it is committed.",
	Read:    finding.PageApplies,
}

func checkApplyCommitted(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if e.Kind == trace.Apply && s.Up && e.Index > s.Commit {
		report(e, []int{s.ID}, nil, "Server %d applied index %d, but its commitIndex is %d.", s.ID, e.Index, s.Commit)
	}
	if e.DeliversCommand() && c.SeesAllAcks() && e.Index > c.HighestAcked && announcing(c, e) == nil {
		trigger, title := commitTrigger(c, e, "A server applied an entry that no majority had acknowledged")
		report(e, []int{e.Server}, nil,
			"Server %d applied index %d. A majority, %d of %d servers, had acknowledged only up to index %d.%s",
			e.Server, e.Index, c.Majority(), c.Size, c.HighestAcked, trigger, title)
	}
}

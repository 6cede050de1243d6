package service

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
	"pontoon.dev/labrun/internal/explain/source"
)

// linesOf returns the recorded lines of one kind.
func (t *test) linesOf(kind trace.LineKind) []trace.Line {
	all, known := t.lines[kind]
	if known {
		return all
	}
	for _, l := range t.Trace.Lines {
		if l.Kind == kind {
			all = append(all, l)
		}
	}
	t.lines[kind] = all
	return all
}

// difference is a state of one replica that differs from the first state for the same index.
type difference struct {
	trace.Line
	seen     model.Step // the delivery that follows the index, or else that of the index
	entry    model.Step // the delivery of the index, if the replica applied it itself
	restored model.Step // the latest start or snapshot of either replica, if its state came from one
}

func (t *test) differences() (all []difference) {
	for _, l := range t.linesOf(trace.LineDiffer) {
		d, restores := difference{Line: l}, map[int]model.Step{}
		var peerRestored model.Step
		started, peerDone := map[int]bool{}, false
		for e := range t.Between(t.Begin, t.FailedAt) {
			if e.Group != l.Group || (e.Server != l.Server && e.Server != l.Peer) {
				continue
			}
			// If a server is compared with itself, the peer is its incarnation before the restart.
			ofPeer := e.Server == l.Peer && (l.Peer != l.Server || restores[e.Server].Event == nil)
			switch index := int64(e.Index); {
			case e.Kind == trace.Make && started[e.Server], e.Kind == trace.Receive && e.Flag:
				if restores[e.Server] = e; e.Server == l.Server {
					d.entry = model.Step{}
				}
			case e.Kind == trace.Make:
				started[e.Server] = true
			case e.Kind != trace.Receive:
			case index == l.Value && e.Server == l.Server:
				d.entry, d.seen = e, e
			case index == l.Value+1 && ofPeer && !peerDone:
				peerRestored, peerDone = restores[e.Server], true
			case index == l.Value+1 && e.Server == l.Server:
				d.seen = e
			}
			if d.isComplete() {
				break
			}
		}
		if d.restored = restores[l.Server]; d.restored.Event == nil {
			d.restored = peerRestored
		}
		if d.seen.Event != nil {
			all = append(all, d)
		}
	}
	return all
}

// isComplete reports whether seen is the delivery at which the states were compared. A replica may have received
// that index before a restart too, when its state was still right. Older traces lack the time of the comparison.
func (d difference) isComplete() bool {
	if d.seen.Event == nil || int64(d.seen.Index) <= d.Value {
		return false
	}
	return d.Age == 0 || d.seen.At >= d.At-d.Age
}

var ofConfiguration = regexp.MustCompile(`(?i)conf|cfg|shards\b`)

// stateDiffers reports the first difference between replicas. It is the cause if the failed operation read
// the element that differs, or if it was executed twice on a replica that had lost state.
func (t *test) stateDiffers(c *contradiction) *finding.Finding {
	all := t.differences()
	if len(all) == 0 {
		return nil
	}
	tied := slices.IndexFunc(all, func(d difference) bool {
		if c == nil {
			return len(t.operations) == 0 && t.Ending() == model.Reported && !Waited(t.Failure()) && ofConfiguration.MatchString(d.Name)
		}
		return c.isExplainedBy(d)
	})
	d := all[max(tied, 0)]
	own, other, _ := strings.Cut(d.Text, "\n")
	m, peer := member{d.Group, d.Server}, "server "+strconv.Itoa(d.Peer)+" had"
	if d.Peer == d.Server {
		peer = "before its restart it had"
	}
	f := &finding.Finding{Rule: replicasDiffer, At: d.seen.Pos, Servers: []int{d.Server, d.Peer}, Group: d.Group, Suspicion: tied < 0}
	f.Because = fmt.Sprintf("After index %d, %s had %s in %s, but %s %s.", d.Value, t.name(m), own, d.Name, peer, other)
	f.Lines.Title = `Your lines for that entry ("<" means "called from"):`
	if r := d.restored; r.Event != nil {
		f.At = max(f.At, r.Pos) // a state that was restored cannot differ any earlier
		what := "restarted"
		if r.Kind == trace.Receive {
			what = "received a snapshot"
		}
		f.Because += fmt.Sprintf(" Server %d had %s at %s.", r.Server, what, t.When(r.Pos))
		f.Context = []int{r.Pos}
	}
	if d.entry.Event == nil || (d.restored.Event != nil && d.restored.Server != d.Server) {
		f.Lines = finding.Section{Title: `The service's last lines about snapshots ("<" means "called from"):`, Lines: source.AboutSnapshots(t.Trace, d.seen.Pos)}
	} else {
		f.At, f.Because = d.entry.Pos, f.Because+" The command is "+d.entry.Text+"."
		f.Lines.Lines = source.OfEntry(t.Trace, d.entry.Pos, nil)
		f.Brief = source.OfEntry(t.Trace, d.entry.Pos, func(l *trace.Line) bool { return l.Kind == trace.LineRange })
		f.Brief = append(f.Brief[:min(len(f.Brief), 3)], source.OfEntry(t.Trace, d.entry.Pos, func(l *trace.Line) bool {
			return l.Kind == trace.LineAssign && strings.Contains(l.Name, lastField.FindString(d.Name))
		})...)
	}
	for _, more := range all {
		if more.Name != d.Name {
			f.Sections = append(f.Sections, finding.Section{Lines: []string{fmt.Sprintf(
				"%s differs too, after index %d.",
				more.Name, more.Value)}})
		}
	}
	return f
}

// involves reports whether a server is one of the two replicas.
func (d difference) involves(m member) bool {
	return d.Group == m.group && (d.Server == m.server || d.Peer == m.server)
}

// isExplainedBy reports whether a difference can have led to the wrong result.
func (c *contradiction) isExplainedBy(d difference) bool {
	read := c.last.last
	if read == nil || d.seen.Pos >= c.At || !d.involves(read.member) {
		return false
	}
	forgotRequest := c.Rule.Is(appliedTwice) && d.restored.Event != nil
	return forgotRequest || strings.Contains(d.Name, keyLabel(c.last.Key))
}

// lastField matches the last name in the path of an element.
var lastField = regexp.MustCompile(`\b[A-Za-z_]\w*$`)

func keyLabel(key string) string { return "[" + strconv.Quote(key) + "]" }

// wrongConfig reports a result of the shard controller's Query that contradicts its argument or an earlier result.
func (t *test) wrongConfig() *finding.Finding {
	all := t.linesOf(trace.LineConfig)
	if len(all) == 0 {
		return nil
	}
	l := all[0]
	f := &finding.Finding{
		Rule: configWrong, At: min(max(l.Before-1, t.Begin), t.FailedAt), Time: l.At, Suspicion: true, Because: l.Text,
	}
	if k := t.byID[l.Call]; k != nil && k.replied > 0 {
		f.At, f.Servers, f.Group, f.Context = k.replied, []int{k.server}, k.group, []int{k.sent}
		f.Because += fmt.Sprintf(" The request was {%s}, to %s.", k.text, t.name(k.member))
	}
	return f
}

// unusualLines returns the conditions that the service evaluated for an entry, without those that had the same
// result for the last entry before it that changed a value.
func (t *test) unusualLines(entry model.Step) []string {
	usual, index := map[string]bool{}, int64(entry.Index)-1
	for _, l := range t.linesOf(trace.LineStored) {
		if l.Group == entry.Group && l.Name != "" && l.Value < int64(entry.Index) {
			index = l.Value
		}
	}
	result := func(l *trace.Line) string {
		value, _, _ := strings.Cut(l.Text, ",")
		return l.Stack + value
	}
	for _, l := range t.linesOf(trace.LineGuard) {
		if l.Group == entry.Group && l.Server == entry.Server && l.Value == index {
			usual[result(&l)] = true
		}
	}
	return source.OfEntry(t.Trace, entry.Pos, func(l *trace.Line) bool { return l.Kind == trace.LineGuard && !usual[result(l)] })
}

// followStored adds the step at which the service's state lost a write: the write's own entry, or a later entry
// that is not a write to the key, such as a shard transfer. It reports whether it found one.
func (c *contradiction) followStored(w execution) bool {
	stored := c.linesOf(trace.LineStored)
	if len(w.entries) == 0 || !slices.ContainsFunc(stored, func(l trace.Line) bool { return l.Name != "" }) {
		return false
	}
	deliveries := c.firstDeliveries()
	changes := slices.DeleteFunc(slices.Clone(stored), func(l trace.Line) bool { return !strings.HasSuffix(l.Name, keyLabel(w.Key)) })
	own := slices.IndexFunc(changes, func(l trace.Line) bool {
		return slices.ContainsFunc(w.entries, func(e model.Step) bool { return e.Group == l.Group && int64(e.Index) == l.Value })
	})
	if last := w.entries[len(w.entries)-1]; own < 0 {
		if !slices.ContainsFunc(stored, func(l trace.Line) bool { return l.Name == "" && l.Group == last.Group && l.Value >= int64(last.Index) }) {
			return false
		}
		c.add("Applying its entry, index %d%s, changed nothing under that key.", last.Index, c.ofGroup(last.Group))
		c.Brief = c.unusualLines(last)
		return true
	}
	held := changes[own]
	for _, l := range changes[own+1:] {
		e := deliveries[delivery{member{l.Group, l.Server}, l.Value}]
		if e.Event == nil || e.Pos > c.At {
			continue
		}
		written := slices.ContainsFunc(c.history, func(op *trace.Operation) bool { return op.Value != "" && hasArguments(e.Text, op) })
		moved := l.Group != held.Group || l.Name != held.Name
		// A group may delete a shard that it has handed over, unless it then replies for that key.
		servedHere := c.last.last != nil && c.last.last.group == l.Group && !moved
		if (written && !moved) || l.Text == held.Text {
			held = l
		} else if !written && (l.Text != "nothing" || servedHere) {
			c.add("After index %d%s, %s was %s. Index %d%s, whose command matches no write to that key, set %s to %s.",
				held.Value, c.ofGroup(held.Group), held.Name, held.Text, l.Value, c.ofGroup(l.Group), l.Name, l.Text)
			c.Sections = append(c.Sections, finding.Section{Lines: []string{fmt.Sprintf(
				"The command at index %d is %s.",
				l.Value, phrase.Command(e.Event))}})
			c.Brief, c.Evidence = source.OfEntry(c.Trace, e.Pos, func(l *trace.Line) bool { return l.Kind == trace.LineAssign }), append(c.Evidence, e.Pos)
			return true
		}
	}
	if read := c.last.last; read != nil && read.group != held.Group {
		c.add("After index %d%s, %s was %s. No entry%s stored that value.", held.Value, c.ofGroup(held.Group), held.Name, held.Text, c.ofGroup(read.group))
		return true
	}
	return false
}

// delivery is a log index on one server's applyCh.
type delivery struct {
	member
	index int64
}

// firstDeliveries returns the first event of each delivery before the failure.
func (t *test) firstDeliveries() map[delivery]model.Step {
	all := map[delivery]model.Step{}
	for e := range t.Between(t.Begin, t.FailedAt) {
		if d := (delivery{memberOf(e), int64(e.Index)}); e.Kind == trace.Receive && all[d].Event == nil {
			all[d] = e
		}
	}
	return all
}

package service

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/source"
)

// longWait is how long a call or an entry must have taken to be reported.
const longWait = 500 * time.Millisecond

// wait is a call into the service that had not returned when the test failed.
type wait struct {
	member
	function, stack, state string // the last two are known only with lines
	age                    time.Duration
	request                *request   // that it handles, or nil
	start                  model.Step // Start's result for its command; no Event if there is none
	alike                  int        // further calls that wait at the same line
}

// waits returns the calls that the test or a clerk was still waiting for, oldest first.
func (t *test) waits() (all []*wait) {
	latest := map[string]*request{} // a caller that has sent its request again is not waiting for this handler
	for _, k := range t.requests {
		latest[k.text] = k
	}
	awaited := func(k *request) bool {
		return k.handled > 0 && k.replied == 0 && k.returned == 0 && latest[k.text] == k
	}
	recorded := false
	for _, l := range t.Trace.Lines {
		recorded = recorded || l.Kind == trace.LinePending
		w := &wait{member: member{l.Group, l.Server}, function: l.Name, stack: l.Stack, state: l.Text, age: l.Age}
		if l.Kind != trace.LinePending || l.Name == "" || !strings.Contains(l.Stack, "/") || 0 < l.Age && l.Age < longWait {
			continue
		}
		if k := t.byID[l.Call]; k != nil && k.handled > 0 && k.replied == 0 && l.Server == k.server && l.Text != trace.HolderInRPC {
			if w.request = k; !awaited(k) || t.Clients && len(t.operations) > 0 && t.killedAfter(k.member, k.handled).Event != nil {
				continue
			}
		}
		if i := slices.IndexFunc(all, func(other *wait) bool { return other.stack == w.stack && other.member == w.member }); i >= 0 {
			all[i].alike++
			continue
		}
		for e := range t.Between(t.Begin, t.FailedAt) {
			if e.Kind == trace.Propose && e.Flag && w.member == memberOf(e) && int64(e.Index) == l.Value && e.At <= l.At-l.Age {
				w.start = e
			}
		}
		all = append(all, w)
	}
	for _, k := range t.requests {
		if recorded || !awaited(k) || t.BeforeFailure(k.handled) < longWait || len(all) == maxShown || t.killedAfter(k.member, k.handled).Event != nil {
			continue
		}
		w := &wait{member: k.member, function: k.method, age: t.BeforeFailure(k.handled), request: k}
		w.start = t.first(k.handled, func(e model.Step) bool {
			return e.Kind == trace.Propose && e.Flag && memberOf(e) == k.member && carries(e.Text, k.text)
		})
		all = append(all, w)
	}
	return all
}

func memberOf(e model.Step) member { return member{e.Group, e.Server} }

// first returns the first event from a position on that matches. Its Event is nil if there is none before the failure.
func (t *test) first(from int, matches func(model.Step) bool) model.Step {
	for e := range t.Between(from, t.FailedAt) {
		if matches(e) {
			return e
		}
	}
	return model.Step{}
}

// killedAfter leaves out the end of the test, which stops all servers.
func (t *test) killedAfter(m member, from int) model.Step {
	return t.first(from, func(e model.Step) bool {
		return e.Kind == trace.Kill && memberOf(e) == m && t.BeforeFailure(e.Pos) > model.Instant
	})
}

// outcome says what became of the log entry of a call, and returns what to check and the event that shows it.
func (t *test) outcome(w *wait) (text, check string, shown model.Step) {
	s := w.start
	delivers := func(e model.Step) bool {
		return e.Kind == trace.Receive && !e.Flag && e.Group == s.Group && e.Index == s.Index
	}
	if e := t.killedAfter(w.member, s.Pos); e.Event != nil {
		return fmt.Sprintf("The server was killed at %s.", t.When(e.Pos)), "What wakes this call when its server is killed and applyCh is closed?", e
	}
	if e := t.first(s.Pos, func(e model.Step) bool { return delivers(e) && e.Server == s.Server }); e.Event != nil && e.Text == s.Text {
		return fmt.Sprintf("The service received that entry from applyCh at %s.", t.When(e.Pos)),
			"Can the entry be applied before the call starts to wait for it? Does every path of the applier wake the call, also for a duplicate?", e
	} else if e.Event != nil {
		return fmt.Sprintf("At %s the service received another command at that index.", t.When(e.Pos)), "What wakes this call if another command takes its index?", e
	}
	if e := t.first(s.Pos, func(e model.Step) bool {
		return e.Kind == trace.Receive && e.Flag && memberOf(e) == w.member && e.Index >= s.Index
	}); e.Event != nil {
		return fmt.Sprintf("At %s the service received a snapshot up to index %d instead.", t.When(e.Pos), e.Index), "What wakes this call if a snapshot covers its index?", e
	}
	newer := map[uint64]uint64{} // terms of other leaders' requests, by ID
	deposed := t.first(s.Pos, func(e model.Step) bool {
		if m := e.Message; e.Kind == trace.Send && m != nil && m.Type == trace.AppendEntries && m.Term > s.Term && e.Group == s.Group && e.Peer == s.Server {
			newer[m.ID] = m.Term
		}
		return e.Kind == trace.Reply && newer[model.MessageID(e)] > 0
	})
	if deposed.Event == nil {
		return "That index never arrived on its applyCh.", "Does this call give up after a timeout, or when the term changes?", s
	}
	text = fmt.Sprintf("That index never arrived on its applyCh: at %s it followed the leader of term %d", t.When(deposed.Pos), newer[deposed.Message.ID])
	own := *t.Run
	if own.Group = s.Group; own.LogBelow(s.Server, t.FailedAt, s.Index) {
		text += ", and the entry was truncated"
	}
	return text + ".", "What wakes this call when the term changes?", deposed
}

// isRetrying reports whether a call is a clerk's that keeps sending requests.
func (w *wait) isRetrying() bool {
	return w.request == nil && w.start.Event == nil && (w.server < 0 || w.state == trace.HolderInRPC) && !strings.HasPrefix(w.state, "sync.")
}

func (t *test) describeWait(w *wait) string {
	text := w.function
	if w.server >= 0 {
		text += " on " + t.name(w.member)
	}
	if w.age > 0 {
		text += fmt.Sprintf(", for %v", w.age.Round(time.Second/10))
	}
	if w.stack != "" {
		text += fmt.Sprintf(", at %s (%s)", w.stack, w.state)
	}
	if w.alike > 0 {
		text += fmt.Sprintf(", and %d more there", w.alike)
	}
	return text
}

// pendingCalls reports the calls that had not returned. Blocked is false if they are all retrying.
func (t *test) pendingCalls() (f *finding.Finding, blocked bool) {
	all := t.waits()
	if len(all) == 0 {
		return nil, false
	}
	slices.SortStableFunc(all, func(a, b *wait) int {
		return cmp.Or(source.Rank(a.isRetrying())-source.Rank(b.isRetrying()), source.Rank(a.start.Event == nil)-source.Rank(b.start.Event == nil))
	})
	w := all[0]
	f = &finding.Finding{Rule: callPending, At: t.FailedAt, Servers: []int{w.server}, Group: w.group, Suspicion: true}
	f.Because = fmt.Sprintf("%s had not returned when the test failed.", w.function)
	if w.server >= 0 {
		f.Because = "On " + t.name(w.member) + ", " + f.Because
	}
	if w.request != nil {
		f.Rule, f.Context = handlerStuck, []int{w.request.sent}
	}
	f.Lines.Title = `The calls that had not returned ("<" means "called from"):`
	for i, other := range all[:min(len(all), maxShown)] {
		if f.Lines.Lines = append(f.Lines.Lines, t.describeWait(other)); other.start.Event == nil {
			continue
		}
		outcome, check, shown := t.outcome(other)
		outcome = fmt.Sprintf("Start returned index %d in term %d. %s", other.start.Index, other.start.Term, outcome)
		if i > 0 {
			f.Lines.Lines = append(f.Lines.Lines, "  "+outcome)
			continue
		}
		f.Because, f.Rule.Check, f.At, f.Context = f.Because+" "+outcome, check, shown.Pos, append(f.Context, w.start.Pos)
		if shown.Kind == trace.Receive {
			f.Brief = append([]string{t.describeWait(w)}, t.unusualLines(shown)...)
			f.Sections = []finding.Section{{Title: "What the service did with that entry:", Lines: source.OfEntry(t.Trace, shown.Pos, nil)}}
		}
	}
	if w.stack != "" && w.start.Event == nil && w.request != nil {
		f.Rule.Check = "What ends its wait at that line?"
	}
	f.Rule.Check = cmp.Or(source.WaitAdvice(w.state), f.Rule.Check)
	return f, !w.isRetrying()
}

// stuckApplier reports a service that has stopped receiving from applyCh. It leaves a call into Raft that
// does not return to the findings about Raft.
func (t *test) stuckApplier() *finding.Finding {
	for _, l := range t.Trace.Lines {
		if place, _, _ := strings.Cut(l.Stack, " "); l.Kind == trace.LinePending && l.Name == "" && l.Age >= model.MaxStall && strings.Contains(place, "/") {
			m := member{l.Group, l.Server}
			f := &finding.Finding{Rule: applierStuck, At: t.FailedAt, Servers: []int{l.Server}, Group: l.Group, Suspicion: true}
			for e := range t.Between(t.Begin, t.FailedAt) {
				if e.Kind == trace.Receive && memberOf(e) == m {
					f.At = e.Pos
				}
			}
			f.Because = fmt.Sprintf("On %s, the service received index %d at %s, and was still applying it %v later.", t.name(m), l.Value, t.When(f.At), l.Age.Round(time.Second/10))
			f.Lines = finding.Section{Title: `Where it was ("<" means "called from"):`, Lines: []string{fmt.Sprintf("the applier waits at %s (%s)", l.Stack, l.Text)}}
			if f.Rule.Check = cmp.Or(source.WaitAdvice(l.Text), f.Rule.Check); l.Text == "chan send" {
				f.Rule.Check = "Can the receiver of this send be gone? Give the channel a buffer, or use select with a default."
			}
			if f.Because += " Its command is " + t.Trace.Events[f.At].Text + "."; t.Trace.Events[f.At].Flag {
				f.Because = fmt.Sprintf("On %s, the service received a snapshot at %s, and was still installing it %v later.", t.name(m), t.When(f.At), l.Age.Round(time.Second/10))
			}
			return f
		}
	}
	return nil
}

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
func (t *test) waits() []*wait {
	awaited := t.awaitedRequests()
	if pending := t.linesOf(trace.LinePending); len(pending) > 0 {
		return t.recordedWaits(pending, awaited)
	}
	return t.unansweredRequests(awaited)
}

// awaitedRequests returns the requests that were being handled, and that their callers had not sent again.
func (t *test) awaitedRequests() map[*request]bool {
	latest, awaited := map[string]*request{}, map[*request]bool{}
	for _, k := range t.requests {
		latest[k.text] = k
	}
	for _, k := range latest {
		awaited[k] = k.inHandler() && k.returned == 0
	}
	return awaited
}

func (k *request) inHandler() bool { return k.handled > 0 && k.replied == 0 }

// recordedWaits is waits for a trace that has the lines at which goroutines waited.
func (t *test) recordedWaits(pending []trace.Line, awaited map[*request]bool) (all []*wait) {
	clerksRetry := t.Clients && len(t.operations) > 0
	isAbandoned := func(k *request) bool { return !awaited[k] || (clerksRetry && t.lostItsServer(k)) }
	for _, l := range pending {
		k := t.handledAt(l)
		if !isLongCall(l) || (k != nil && isAbandoned(k)) {
			continue
		}
		w := &wait{
			member: member{l.Group, l.Server}, function: l.Name, stack: l.Stack, state: l.Text, age: l.Age, request: k,
		}
		if i := slices.IndexFunc(all,
			func(o *wait) bool { return o.stack == w.stack && o.member == w.member }); i >= 0 {
			all[i].alike++
			continue
		}
		for e := range t.Between(t.Begin, t.FailedAt) {
			if e.AcceptsCommand() && w.member == memberOf(e) && int64(e.Index) == l.Value && e.At <= l.At-l.Age {
				w.start = e
			}
		}
		all = append(all, w)
	}
	return all
}

// isLongCall reports whether a waiting goroutine is in a call into the service that is not known to be recent.
func isLongCall(l trace.Line) bool {
	recent := 0 < l.Age && l.Age < longWait
	return l.Name != "" && strings.Contains(l.Stack, "/") && !recent
}

// handledAt returns the request whose handler waits at a line, or nil.
func (t *test) handledAt(l trace.Line) *request {
	if k := t.byID[l.Call]; k != nil && k.inHandler() && l.Server == k.server && l.Text != trace.HolderInRPC {
		return k
	}
	return nil
}

func (t *test) lostItsServer(k *request) bool { return t.killedAfter(k.member, k.handled).Event != nil }

// unansweredRequests is waits for a trace without lines.
func (t *test) unansweredRequests(awaited map[*request]bool) (all []*wait) {
	for _, k := range t.requests {
		if !awaited[k] || t.BeforeFailure(k.handled) < longWait || len(all) == maxShown || t.lostItsServer(k) {
			continue
		}
		w := &wait{member: k.member, function: k.method, age: t.BeforeFailure(k.handled), request: k}
		w.start = t.first(k.handled, func(e model.Step) bool {
			return e.AcceptsCommand() && memberOf(e) == k.member && carries(e.Text, k.text)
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

// outcome says what became of the log entry of a call, and returns the event that shows it.
func (t *test) outcome(w *wait) (text string, shown model.Step) {
	s := w.start
	next := func(matches func(model.Step) bool) model.Step {
		return t.first(s.Pos, func(e model.Step) bool { return memberOf(e) == w.member && matches(e) })
	}
	killed := t.killedAfter(w.member, s.Pos)
	entry := next(func(e model.Step) bool { return e.DeliversCommand() && e.Index == s.Index })
	snapshot := next(func(e model.Step) bool { return e.DeliversSnapshot() && e.Index >= s.Index })
	switch {
	case killed.Event != nil:
		return fmt.Sprintf("The server was killed at %s.", t.When(killed.Pos)), killed
	case entry.Event != nil && entry.Text == s.Text:
		return fmt.Sprintf("The service received that entry from applyCh at %s.", t.When(entry.Pos)), entry
	case entry.Event != nil:
		return fmt.Sprintf("At %s the service received another command at that index.", t.When(entry.Pos)), entry
	case snapshot.Event != nil:
		return fmt.Sprintf("At %s the service received a snapshot up to index %d instead.",
			t.When(snapshot.Pos), snapshot.Index), snapshot
	}
	return t.undelivered(s)
}

// undelivered is outcome for a Start whose index never reached the service.
func (t *test) undelivered(s model.Step) (text string, shown model.Step) {
	newer := map[uint64]uint64{} // terms of other leaders' requests, by ID
	reply := t.first(s.Pos, func(e model.Step) bool {
		if e.Sends(trace.AppendEntries) && e.Message.Term > s.Term && (member{e.Group, e.Peer}) == memberOf(s) {
			newer[e.Message.ID] = e.Message.Term
		}
		return e.Kind == trace.Reply && newer[model.MessageID(e)] > 0
	})
	text = "That index never arrived on its applyCh."
	if reply.Event == nil {
		return text, s
	}
	text += fmt.Sprintf(" At %s the server replied to an AppendEntries of term %d.",
		t.When(reply.Pos), newer[reply.Message.ID])
	own := *t.Run
	own.Group = s.Group
	if own.LogBelow(s.Server, t.FailedAt, s.Index) {
		text += " At the failure, its log ended before that index."
	}
	return text, reply
}

// isRetrying reports whether a call is a clerk's that keeps sending requests.
func (w *wait) isRetrying() bool {
	inServer := w.request != nil || w.start.Event != nil
	if inServer || strings.HasPrefix(w.state, "sync.") {
		return false
	}
	return w.server < 0 || w.state == trace.HolderInRPC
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
		outcome, shown := t.outcome(other)
		outcome = fmt.Sprintf("Start returned index %d in term %d. %s", other.start.Index, other.start.Term, outcome)
		if i > 0 {
			f.Lines.Lines = append(f.Lines.Lines, "  "+outcome)
			continue
		}
		f.Because += " " + outcome
		f.At, f.Context = shown.Pos, append(f.Context, w.start.Pos)
		if shown.Kind == trace.Receive {
			f.Brief = append([]string{t.describeWait(w)}, t.unusualLines(shown)...)
			f.Sections = []finding.Section{{Title: "What the service did with that entry:", Lines: source.OfEntry(t.Trace, shown.Pos, nil)}}
		}
	}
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
			f.Because = fmt.Sprintf("On %s, the service received index %d at %s, and was still applying it %v later.",
				t.name(m), l.Value, t.When(f.At), l.Age.Round(time.Second/10))
			f.Lines = finding.Section{Title: `Where it was ("<" means "called from"):`, Lines: []string{fmt.Sprintf(
				"the applier waits at %s (%s)",
				l.Stack, l.Text)}}
			if f.Because += " Its command is " + t.Trace.Events[f.At].Text + "."; t.Trace.Events[f.At].Flag {
				f.Because = fmt.Sprintf(
					"On %s, the service received a snapshot at %s, and was still installing it %v later.",
					t.name(m), t.When(f.At), l.Age.Round(time.Second/10))
			}
			return f
		}
	}
	return nil
}

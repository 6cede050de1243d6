package source

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// LockHeld is the observation that a lock was held until the test failed.
var LockHeld = finding.Rule{
	ID: "lock-held", Title: "Goroutines waited for a lock that was not released",
	Section: "Figure 2 (and the labs' interface)",
	Says: "A lock is released on every path, is not taken twice, and is not held during an RPC " +
		"or a send on a channel.",
	Read: finding.PageApplies,
}

// The limits of the holds, and of the waiting lines of each, that are shown.
const (
	maxHolds   = 3
	maxWaiters = 3
)

// hold is the latest report about one hold of a lock.
type hold struct {
	*trace.Line
	kept, again *trace.Line // its return with the lock, and its own wait for it
	waiters     []string
	released    *trace.Line
}

// holds returns the holds that others had long waited for at an event, or before, oldest first.
func holds(t *trace.Trace, end int) []*hold {
	var all []*hold
	byNumber := map[int64]*hold{}
	for i := range t.Lines {
		l := &t.Lines[i]
		switch h := byNumber[l.Value]; {
		case l.Before > end:
		case l.Kind == trace.LineHold && h == nil:
			byNumber[l.Value] = &hold{Line: l}
			all = append(all, byNumber[l.Value])
		case h == nil:
		case l.Kind == trace.LineHold:
			*h = hold{Line: l}
		case l.Kind == trace.LineKept:
			h.kept = l
		case l.Kind == trace.LineWait && l.Text == trace.HolderWaits:
			h.again = l
		case l.Kind == trace.LineWait && !slices.Contains(h.waiters, l.Stack):
			h.waiters = append(h.waiters, l.Stack)
		case l.Kind == trace.LineUnlock:
			h.released = l
		}
	}
	slices.SortStableFunc(all, func(a, b *hold) int { return cmp.Compare(a.taken(), b.taken()) })
	return all
}

func (h *hold) taken() time.Duration { return h.At - h.Age }

// describe says who took the lock, what became of that goroutine, and who waits.
func (h *hold) describe(t *trace.Trace) []string {
	rows := []string{fmt.Sprintf("%s: %s takes a lock, at %s", phrase.Clock(h.taken()), subject(t, h.Line), h.Stack)}
	if h.kept != nil {
		rows = append(rows, "  it returns without unlocking, at "+h.kept.Stack)
	}
	switch {
	case h.again != nil:
		rows = append(rows, "  the same goroutine locks it again, at "+h.again.Stack)
	case h.Text == trace.HolderEnded:
		rows = append(rows, "  that goroutine has ended")
	case h.Name != "":
		rows = append(rows, fmt.Sprintf("  at %s, that goroutine is at %s (%s)", phrase.Clock(h.At), h.Name, h.Text))
	case h.Text != "":
		rows = append(rows, "  that goroutine has left your code")
	}
	for _, stack := range h.waiters[:min(len(h.waiters), maxWaiters)] {
		rows = append(rows, "  another goroutine waits for it, at "+stack)
	}
	return rows
}

// heldAt returns the holds of running servers that had not ended at the failure at a position, oldest first.
func heldAt(t *trace.Trace, end int) []*hold {
	if end < 0 || end == len(t.Events) || !covers(t, end) {
		return nil
	}
	return slices.DeleteFunc(holds(t, end), func(h *hold) bool {
		// A hold that still mattered was reported again at the end.
		return h.released != nil || h.Before < end && slices.ContainsFunc(t.Events[h.Before:end], func(e trace.Event) bool {
			return e.Kind == trace.Kill && e.Server == h.Server && e.Group == h.Group
		})
	})
}

// Locks returns a finding about the locks of running servers that were still held at the failure. Stuck
// is false if every holder is in an RPC, which ends by itself.
func Locks(t *trace.Trace) (f *finding.Finding, stuck bool) { return locksAt(t, failedAt(t)) }

// locksAt is Locks for one of several failures.
func locksAt(t *trace.Trace, end int) (f *finding.Finding, stuck bool) {
	held := heldAt(t, end)
	if len(held) == 0 {
		return nil, false
	}
	var shown []string
	section := finding.Section{Title: `The locks that were still held ("<" means "called from"):`}
	for _, h := range held {
		if stuck = stuck || h.Text != trace.HolderInRPC; len(shown) < maxHolds && !slices.Contains(shown, h.Stack) {
			shown, section.Lines = append(shown, h.Stack), append(section.Lines, h.describe(t)...)
			section.Places = append(section.Places, Place{Stack: h.Stack}.Line(), h.place().Line())
		}
	}
	first := held[0]
	f = &finding.Finding{
		Rule: LockHeld, At: end, Time: first.taken(), Group: first.Group, Suspicion: true, Lines: section,
	}
	f.Because = fmt.Sprintf("At %s, %s took a lock at %s, and had not released it when the test failed.",
		phrase.Clock(first.taken()), subject(t, first.Line), phrase.Place(first.Stack))
	f.Blocks = first.again != nil || first.Text == trace.HolderEnded
	if first.kept != nil {
		f.Because += " It returned without unlocking, at " + phrase.Place(first.kept.Stack) + "."
	} else if first.again == nil && first.Name != "" {
		f.Because += fmt.Sprintf(" At %s, its holder was at %s (%s).", phrase.Clock(first.At), first.Name, first.Text)
	}
	if first.again != nil {
		f.Because += " The same goroutine locked it a second time, at " + phrase.Place(first.again.Stack) + "."
	}
	for at, e := range t.Events[:end] {
		if e.At <= first.taken() && first.Server != trace.None && decode.Owner(&e) == first.Server && e.Group == first.Group {
			f.At, f.Servers = at, []int{first.Server}
		}
	}
	f.Context = []int{f.At}
	return f, stuck
}

// WaitsForLock reports whether a text has the state of a goroutine that waits for a mutex.
func WaitsForLock(text string) bool { return strings.Contains(text, "Mutex.") }

// InService reports whether the first lock of a finding of Locks was taken by a service.
func InService(f finding.Finding) bool {
	_, stack, _ := strings.Cut(strings.Join(f.Lines.Lines, "\n"), ", at ")
	return ofService(&trace.Line{Stack: stack})
}

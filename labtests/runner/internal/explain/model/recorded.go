package model

import (
	"cmp"
	"regexp"
	"sort"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// Variable is one of Figure 2's variables in one incarnation of a server. StateLogLength stands for the log.
type Variable struct {
	Group        uint16
	Server, Peer int
	Field        trace.StateField
	Started      int // the position of the incarnation's Make
}

// Write is a recorded value of a Variable. The methods of a nil *Write treat it as not recorded.
type Write struct {
	*trace.Line
	Pos int    // in Trace.Lines
	Old *Write // the value that it replaced
	// From is the value before the critical section of w. It is nil if that section replaced w again.
	From *Write
	next *Write // the write by which that section replaced w, or nil
	// What a search through all earlier writes would find.
	drop    *Write // the latest write up to w that is below its Old or its From, or nil
	Highest int64  // the highest value up to w
}

// Recorded is the recorded state of all servers. Where it exists, it outranks what messages imply.
type Recorded struct {
	Writes        map[Variable][]*Write
	starts        map[Variable][]int // by group and server
	until         int                // the position of the first event without lines
	firstSnapshot int                // the position of the first event that shows a snapshot, or the number of events
	end           int                // see EndOf
}

// Record indexes the writes of a trace.
func Record(t *trace.Trace) *Recorded {
	r := &Recorded{map[Variable][]*Write{}, map[Variable][]int{}, len(t.Events) + 1, len(t.Events), EndOf(t)}
	for at := range t.Events {
		if at < r.firstSnapshot && showsSnapshot(&t.Events[at]) {
			r.firstSnapshot = at
		}
		if e := &t.Events[at]; e.Kind == trace.Make {
			r.starts[Variable{Group: e.Group, Server: e.Server}] = append(r.starts[Variable{Group: e.Group, Server: e.Server}], at)
		}
	}
	for i := range t.Lines {
		switch l := &t.Lines[i]; l.Kind {
		case trace.LinesFull:
			r.until = l.Before
		case trace.LineWrite, trace.LineInitial:
			v := r.VariableOf(l)
			old := r.Last(v, l.Before)
			w := &Write{Line: l, Pos: i, Old: old, From: old}
			if old != nil && v.Field != trace.StateLogLength && sameSection(old.Line, l) {
				w.From, old.From = old.From, nil
				old.next = w
			}
			w.summarize()
			r.Writes[v] = append(r.Writes[v], w)
		}
	}
	return r
}

// summarize sets drop and Highest.
func (w *Write) summarize() {
	w.Highest = w.Value
	if w.Old == nil {
		return
	}
	w.drop, w.Highest = w.Old.drop, max(w.Value, w.Old.Highest)
	if w.Value < w.Old.Value || (w.From != nil && w.Value < w.From.Value) {
		w.drop = w
	}
}

// VariableOf returns the variable that a line wrote.
func (r *Recorded) VariableOf(l *trace.Line) Variable {
	started, _ := r.Started(l.Group, l.Server, l.Before)
	if l.Field == trace.StateLogIndex {
		return Variable{l.Group, l.Server, l.Peer, trace.StateLogLength, started}
	}
	return Variable{l.Group, l.Server, l.Peer, l.Field, started}
}

// Started returns the position of a server's last Make before an event, or -1, and whether that was a restart.
func (r *Recorded) Started(group uint16, server, at int) (pos int, restart bool) {
	all := r.starts[Variable{Group: group, Server: server}]
	if n := sort.SearchInts(all, at); n > 0 {
		return all[n-1], n > 1
	}
	return -1, false
}

// Last returns the last write of a variable before an event, or nil.
func (r *Recorded) Last(v Variable, at int) *Write {
	all := r.Writes[v]
	if n := sort.Search(len(all), func(i int) bool { return all[i].Before > at }); n > 0 && at < r.until {
		return all[n-1]
	}
	return nil
}

// Value returns a server's variable before an event, or nil if it was not recorded. Peer selects an element of nextIndex or matchIndex.
func (r *Run) Value(server int, field trace.StateField, at int, peer ...int) *Write {
	started, _ := r.Recorded.Started(r.Group, server, at)
	return r.Recorded.Last(Variable{r.Group, server, append(peer, trace.None)[0], field, started}, at)
}

// Below and AtLeast compare a recorded value with a term or an index. Both are false if there is none.
func (w *Write) Below(n uint64) bool   { return w != nil && w.Value < int64(n) }
func (w *Write) AtLeast(n uint64) bool { return w != nil && w.Value >= int64(n) }

// Find returns the latest write that matches, among w and those before it.
func (w *Write) Find(matches func(*Write) bool) *Write {
	for w != nil && !matches(w) {
		w = w.Old
	}
	return w
}

// findDrop is like Find, but visits only the writes that lowered the value.
func (w *Write) findDrop(matches func(*Write) bool) *Write {
	for ; w != nil && w.drop != nil; w = w.drop.Old {
		if matches(w.drop) {
			return w.drop
		}
	}
	return nil
}

// LastFall returns the latest write that Fell, among w and those before it, or nil.
func (w *Write) LastFall() *Write { return w.findDrop((*Write).Fell) }

// Fell reports whether the critical section that ended with w lowered a positive value. For a log, each write counts.
func (w *Write) Fell() bool { return w.From != nil && w.From.Value > max(w.Value, 0) }

// Settled returns the last write of w's variable in the critical section of w. The values before it are no results.
func (w *Write) Settled() *Write {
	for w.next != nil {
		w = w.next
	}
	return w
}

// Rewind returns the write that took a server back to the entry or the snapshot that it delivers at an event, or nil.
// If lastApplied only followed commitIndex down, that is the write of commitIndex.
func (r *Run) Rewind(delivery Step) *Write {
	index := delivery.Index
	if delivery.DeliversSnapshot() {
		index++ // lastApplied may rightly be at a snapshot's index
	}
	lowersCommit := func(w *Write) bool { return w.Below(index) && w.From.AtLeast(index) }
	applied := r.Value(delivery.Server, trace.StateApplied, delivery.Pos)
	fall := applied.findDrop(func(w *Write) bool { // not one that only undoes an increment of its own critical section
		return w.Below(index) && w.Old.AtLeast(index) && w.Settled().From.AtLeast(index)
	})
	switch {
	case fall != nil:
		if commit := r.Value(delivery.Server, trace.StateCommit, fall.Before); lowersCommit(commit) && commit.Value == fall.Value {
			return commit
		}
		return fall
	case applied.AtLeast(1):
		return nil // a lower commitIndex has had no effect on it
	}
	return r.Value(delivery.Server, trace.StateCommit, delivery.Pos).findDrop(lowersCommit)
}

// Replaced returns the value before a write that lowered its variable, without the intermediate values of its section.
func (w *Write) Replaced() *Write {
	if w.Fell() {
		return w.From
	}
	return w.Old
}

// KnowsOld reports whether Old is certainly what w replaced. A vote in a nested struct may have been cleared in
// between by setting a pointer to nil, which is not recorded.
func (w *Write) KnowsOld() bool {
	nestedVote := w.Field == trace.StateVote && strings.Contains(w.Name, ".")
	return w.Old != nil && !nestedVote
}

// Place returns the source line of w, with a preposition.
func (w *Write) Place() string { return "at " + cmp.Or(phrase.Place(w.Stack), "an unknown line") }

func (w *Write) String() string {
	if w.Kind == trace.LineInitial {
		return w.Name + " = " + w.Text + " (its initial value)"
	}
	return w.Name + " = " + w.Text + " (set " + w.Place() + ")"
}

// Compacts matches the functions that take or install a snapshot.
var Compacts = regexp.MustCompile(`(?i)snap|compact|trim`)

// LogKept reports whether the recorded writes show that a server's log is no shorter at an event than at an earlier one.
func (r *Run) LogKept(server, from, to int) bool {
	was, is := r.Value(server, trace.StateLogLength, from), r.Value(server, trace.StateLogLength, to)
	return was != nil && is != nil && (is.Value > was.Value || is.Text == was.Text)
}

// LogBelow reports whether the recorded writes show that a server's log ends before an index. It may count from 0.
func (r *Run) LogBelow(server, at int, index uint64) bool {
	log := r.Value(server, trace.StateLogLength, at)
	if log != nil && log.Field == trace.StateLogIndex {
		return log.AtLeast(0) && log.Value+1 < int64(index)
	}
	return log.Below(index) && !r.Compacted(at)
}

// sameSection reports whether two writes can belong to one critical section.
func sameSection(a, b *trace.Line) bool {
	return a.Before == b.Before && a.At == b.At && a.Call == b.Call
}

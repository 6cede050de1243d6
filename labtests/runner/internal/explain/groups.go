package explain

import (
	"cmp"
	"slices"
	"strconv"

	"pontoon.dev/go-shim/trace"
)

// Group is what a trace has of one group of servers. In the sharded labs several groups
// live in one process, each is a Raft of its own, and their servers have the same numbers.
type Group struct {
	Name   string // "" if there is but one group
	Trace  *trace.Trace
	number uint16
	places []int // of its events in the whole trace; nil if this is the whole one
}

// Groups splits a trace by group. What concerns no server, such as a test's end, is in
// each of them.
func Groups(t *trace.Trace) []Group {
	var all []Group
	for i := range t.Events {
		e := &t.Events[i]
		if e.Kind == trace.Group && !slices.ContainsFunc(all, func(g Group) bool { return g.number == e.Group }) {
			all = append(all, Group{Name: cmp.Or(e.Text, strconv.Itoa(int(e.Group))), number: e.Group})
		}
	}
	if len(all) < 2 {
		return []Group{{Trace: t}}
	}
	for i := range all {
		all[i].take(t)
	}
	return all
}

// take fills g with its events.
func (g *Group) take(t *trace.Trace) {
	g.Trace = &trace.Trace{Full: t.Full}
	servers := uint64(0)
	for at := range t.Events {
		e := t.Events[at]
		ofNone := e.Server == trace.None && e.Peer == trace.None
		switch {
		case e.Kind == trace.Group:
			if e.Group == g.number {
				servers = e.Index
			}
			continue
		case ofNone && e.Message != nil: // to a server without a Raft
			continue
		case !ofNone && e.Group != g.number:
			continue
		}
		g.places = append(g.places, at)
		g.Trace.Events = append(g.Trace.Events, e)
	}
	for i := range g.Trace.Events {
		if e := &g.Trace.Events[i]; e.Kind == trace.Run {
			e.Index = servers
		}
	}
}

// Findings are those of the whole trace's that are about this group, with the places that
// their events have in the group's trace.
func (g *Group) Findings(whole []Finding) []Finding {
	if g.places == nil {
		return whole
	}
	var own []Finding
	for _, f := range whole {
		if f.group == g.number {
			own = append(own, f.moved(func(at int) int {
				place, _ := slices.BinarySearch(g.places, at)
				return place
			}))
		}
	}
	return own
}

// moved returns f with its events at other places.
func (f Finding) moved(place func(at int) int) Finding {
	f.At, f.Context = place(f.At), slices.Clone(f.Context)
	for i, at := range f.Context {
		f.Context[i] = place(at)
	}
	return f
}

// findings is Of for one test. Each group is judged by itself. The group whose first
// finding says most comes first, and a rule is named once.
func (r run) findings() []Finding {
	groups := Groups(&trace.Trace{Events: r.t.Events[r.begin:r.end]})
	if len(groups) == 1 {
		return r.judge()
	}
	var byGroup [][]Finding
	for _, g := range groups {
		own := newRun(g.Trace, 0, len(g.Trace.Events))
		own.whole, own.output = r.whole, r.output
		var found []Finding
		for _, f := range own.judge() {
			f = f.moved(func(at int) int { return r.begin + g.places[at] })
			f.group, f.Because = g.number, "In group "+g.Name+": "+f.Because
			found = append(found, f)
		}
		if len(found) > 0 {
			byGroup = append(byGroup, found)
		}
	}
	slices.SortStableFunc(byGroup, func(a, b []Finding) int {
		return cmp.Or(cmp.Compare(a[0].weakness(), b[0].weakness()), cmp.Compare(a[0].At, b[0].At))
	})
	var all []Finding
	for _, f := range slices.Concat(byGroup...) {
		if !slices.ContainsFunc(all, func(other Finding) bool { return other.Rule.ID == f.Rule.ID }) {
			all = append(all, f)
		}
	}
	return all
}

// weakness orders findings of several groups: a broken rule that may have ended the test
// says most.
func (f Finding) weakness() int {
	switch {
	case f.Harmless:
		return 2
	case f.Suspicion:
		return 1
	}
	return 0
}

package model

import (
	"cmp"
	"slices"
	"strconv"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
)

// Group is one group's part of a trace. The sharded labs run several Rafts whose servers have the same IDs.
type Group struct {
	Name   string // "" if there is only one group
	Trace  *trace.Trace
	Number uint16
	Places []int // the positions of its events in the whole trace; nil if it is the whole trace
}

// Groups splits a trace by group. Events without a server, such as a test's end, are in every group.
func Groups(t *trace.Trace) []Group {
	var all []Group
	for i := range t.Events {
		e := &t.Events[i]
		if e.Kind == trace.Group && !slices.ContainsFunc(all, func(g Group) bool { return g.Number == e.Group }) {
			all = append(all, Group{Name: cmp.Or(e.Text, strconv.Itoa(int(e.Group))), Number: e.Group})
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
		serverless := e.Server == trace.None && e.Peer == trace.None
		switch {
		case e.Kind == trace.Group:
			if e.Group == g.Number {
				servers = e.Index
			}
		case serverless && e.Message != nil: // to a server without a Raft
		case serverless || e.Group == g.Number:
			g.Places, g.Trace.Events = append(g.Places, at), append(g.Trace.Events, e)
		}
	}
	for _, l := range t.Lines {
		if l.Group == g.Number || l.Server == trace.None {
			l.Before, _ = slices.BinarySearch(g.Places, l.Before)
			g.Trace.Lines = append(g.Trace.Lines, l)
		}
	}
	for i := range g.Trace.Events {
		if e := &g.Trace.Events[i]; e.Kind == trace.Run {
			e.Index = servers
		}
	}
}

// Findings returns the findings about g, with positions in g's own trace.
func (g *Group) Findings(whole []finding.Finding) []finding.Finding {
	if g.Places == nil {
		return whole
	}
	var own []finding.Finding
	for _, f := range whole {
		if f.Group == g.Number {
			own = append(own, f.Moved(func(at int) int {
				place, _ := slices.BinarySearch(g.Places, at)
				return place
			}))
		}
	}
	return own
}

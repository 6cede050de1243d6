package model

import (
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// links tracks which servers run, and which are connected.
type links struct {
	c            *Cluster
	up           map[int]bool
	disconnected map[[2]int]bool
}

func NewLinks(c *Cluster) *links {
	l := &links{c: c, up: map[int]bool{}, disconnected: map[[2]int]bool{}}
	// If the trace never opens a link, all links are open.
	for e := range c.Steps {
		if e.Kind == trace.Link && e.Flag {
			for a := range c.Size {
				for b := range c.Size {
					l.disconnected[[2]int{a, b}] = a != b
				}
			}
			break
		}
	}
	return l
}

func (l *links) Update(e Step) {
	switch e.Kind {
	case trace.Make:
		l.up[e.Server] = true
	case trace.Kill:
		l.up[e.Server] = false
	case trace.Failure: // a node stopped itself
		l.up[e.Server] = false
	case trace.Link:
		l.disconnected[[2]int{e.Server, e.Peer}] = !e.Flag
	}
}

// Connected reports whether a and b run and reach each other.
func (l *links) Connected(a, b int) bool {
	return l.up[a] && l.up[b] && !l.disconnected[[2]int{a, b}] && !l.disconnected[[2]int{b, a}]
}

// reachesMajority reports whether a server and those connected to it are a majority.
func (l *links) reachesMajority(id int) bool {
	reached := 0
	for other := range l.c.Size {
		if l.Connected(id, other) || id == other && l.up[id] {
			reached++
		}
	}
	return l.c.Majority() > 0 && reached >= l.c.Majority()
}

// Majority returns the servers that reach a majority, or nil.
func (l *links) Majority() []int {
	var all []int
	for id := range l.c.Size {
		if l.reachesMajority(id) {
			all = append(all, id)
		}
	}
	if len(all) < l.c.Majority() || l.c.Majority() == 0 {
		return nil
	}
	return all
}

// Candidacy is one server's election.
type Candidacy struct {
	Server   int
	Term     uint64
	Start    Step
	Requests []*Call
}

// Candidacies lists the elections that vote requests show, in order of time.
func (c *Cluster) Candidacies() []*Candidacy {
	var all []*Candidacy
	found := map[decode.ServerTerm]*Candidacy{}
	for e := range c.Steps {
		if e.Kind != trace.Send || !decode.Readable(e.Message) || e.Message.Type != trace.RequestVote {
			continue
		}
		key := decode.ServerTerm{Server: e.Server, Term: e.Message.Term}
		one := found[key]
		if one == nil {
			one = &Candidacy{Server: e.Server, Term: e.Message.Term, Start: e}
			found[key] = one
			all = append(all, one)
		}
		one.Requests = append(one.Requests, c.Calls[e.Message.ID])
	}
	return all
}

// HadLeader reports whether a leader of term was seen.
func (c *Cluster) HadLeader(term uint64) bool { return c.Leaders[term] != nil }

// SlowReply is a delay after which a reply may be too late for its election.
const SlowReply = 150 * time.Millisecond

// RepliesDelayed reports whether over a third of the RequestVotes that arrived had no timely reply. The
// network then explains failed elections.
func (c *Cluster) RepliesDelayed(asked []*Call) bool {
	arrived, late := 0, 0
	for _, k := range asked {
		if k.Handled < 0 || k.Replied < 0 {
			continue
		}
		if arrived++; k.Returned < 0 || c.Trace.Events[k.Returned].At-c.Trace.Events[k.Sent].At > SlowReply {
			late++
		}
	}
	return late*3 > arrived
}

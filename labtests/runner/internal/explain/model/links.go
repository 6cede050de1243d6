package model

import (
	"slices"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// links tracks which servers run, and which are connected.
type links struct {
	c       *Cluster
	up      map[int]bool
	changed map[[2]int]bool // the links that are not in their initial state
	reached []int           // by server: how many servers are connected to it, including itself
	initial bool            // the state of a link without an event. If the trace never opens a link, all links are open.
}

func NewLinks(c *Cluster) *links {
	opens := slices.ContainsFunc(c.Events, func(e trace.Event) bool { return e.Kind == trace.Link && e.Flag })
	return &links{c, map[int]bool{}, map[[2]int]bool{}, make([]int, c.Size), !opens}
}

func (l *links) Update(e Step) {
	switch e.Kind {
	case trace.Make, trace.Kill, trace.Failure: // a node may stop itself
		l.tallyAll(e.Server, -1)
		l.up[e.Server] = e.Kind == trace.Make
		l.tallyAll(e.Server, 1)
	case trace.Link:
		l.tally(e.Server, e.Peer, -1)
		l.changed[[2]int{e.Server, e.Peer}] = e.Flag != l.initial
		l.tally(e.Server, e.Peer, 1)
	}
}

// tally adds change to reached of two servers, if they are connected.
func (l *links) tally(a, b, change int) {
	if min(a, b) < 0 || max(a, b) >= len(l.reached) || !l.Connected(a, b) {
		return
	}
	l.reached[a] += change
	if a != b {
		l.reached[b] += change
	}
}

func (l *links) tallyAll(id, change int) {
	for other := range l.reached {
		l.tally(id, other, change)
	}
}

// Connected reports whether a and b run and reach each other.
func (l *links) Connected(a, b int) bool { return l.reaches(a, b) && l.reaches(b, a) }

// reaches reports whether a server runs and its link to another is open.
func (l *links) reaches(from, to int) bool {
	return l.up[from] && (from == to || l.changed[[2]int{from, to}] != l.initial)
}

// reachesMajority reports whether a server and those connected to it are a majority.
func (l *links) reachesMajority(id int) bool {
	return l.c.Majority() > 0 && 0 <= id && id < len(l.reached) && l.reached[id] >= l.c.Majority()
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
		if k.Handled < 0 || k.Replied < 0 || c.wasBlockedUntilKill(k) {
			continue
		}
		if arrived++; k.Returned < 0 || c.Trace.Events[k.Returned].At-c.Trace.Events[k.Sent].At > SlowReply {
			late++
		}
	}
	return late*3 > arrived
}

// wasBlockedUntilKill reports whether a slow handler returned only after its server was killed. The
// network is not the cause of that delay.
func (c *Cluster) wasBlockedUntilKill(k *Call) bool {
	return k.ToIncarnation == 0 && c.Trace.Events[k.Replied].At-c.Trace.Events[k.Handled].At > SlowReply
}

// Package observer records in a trace what happens inside of a Raft core.
//
// A host makes a Node beside its core, and gives it the result of core.Node.Events before
// anything that follows from those events leaves the process.
package observer

import (
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/trace"
)

// Node records one server. Its methods do nothing on nil, and are called by one goroutine
// at a time.
type Node struct {
	recorder *trace.Recorder
	number   func(id uint64) int
	server   int
	group    uint16
	events   []trace.Event // used again

	pulse  time.Duration // how long it is silent at most while it runs; 0: for ever
	latest time.Time     // when it recorded last

	// For the next file, if this one is full: what the server is, its commit index, what it
	// has on disk, and who belongs to the cluster.
	turn    int
	now     trace.Event
	commit  uint64
	disk    []trace.Event // one Persist, or none
	members []trace.Event
}

// New records server id, in whose cluster number tells the servers' numbers. It returns nil
// if recorder is.
func New(recorder *trace.Recorder, group uint16, id uint64, number func(id uint64) int) *Node {
	if recorder == nil {
		return nil
	}
	return &Node{recorder: recorder, number: number, server: number(id), group: group}
}

// Pulse is how often a server that is a process of its own gives a sign of life.
const Pulse = 250 * time.Millisecond

// Process records server id, which is a process of its own, in the directory that
// $PONTOON_TRACE names. It returns nil if the variable is not set. Told has to be called
// with every tick, also without events, so that a process that stands still shows.
func Process(id uint64) *Node { return process(trace.Default(), id) }

func process(recorder *trace.Recorder, id uint64) *Node {
	n := New(recorder, 0, id, recorder.Number)
	if n != nil {
		n.pulse = Pulse
		recorder.Rotate()
	}
	return n
}

// Made records the server's start, from the state that storage kept.
func (n *Node) Made(s *core.State) {
	if n == nil {
		return
	}
	n.now = trace.Event{
		Kind: trace.Make, Server: n.server, Peer: trace.None, Group: n.group, Flag: true,
		Term: s.Term, Index: s.LastIndex, LogTerm: s.LastTerm, Last: s.SnapshotIndex,
	}
	n.commit, n.disk, n.members = s.CommitIndex, nil, nil
	n.recorder.RecordAll(n.begin())
}

// begin is what a server is, as it starts or as a file begins.
func (n *Node) begin() []trace.Event {
	all := []trace.Event{n.now}
	if n.commit > n.now.Last {
		all = append(all, trace.Event{Kind: trace.Commit, Server: n.server, Peer: trace.None, Group: n.group, Last: n.now.Last, Index: n.commit})
	}
	return append(append(all, n.disk...), n.members...)
}

// Told records what the core told at a time.
func (n *Node) Told(events []core.Event, at time.Time) {
	if n == nil || len(events) == 0 && !n.isSilent(at) {
		return
	}
	if turn := n.recorder.Turn(); turn != n.turn {
		n.turn, n.now.Kind = turn, trace.Resume
		n.recorder.RecordAt(at, n.begin())
	}
	n.events = slices.Grow(n.events[:0], len(events)+1)
	for i := range events {
		n.events = append(n.events, n.translate(&events[i]))
	}
	if len(events) == 0 {
		n.events = append(n.events, trace.Event{Kind: trace.Alive, Server: n.server, Peer: trace.None, Group: n.group, Role: n.now.Role, Term: n.now.Term})
	}
	n.latest = at
	n.recorder.RecordAt(at, n.events)
}

func (n *Node) isSilent(at time.Time) bool { return n.pulse > 0 && at.Sub(n.latest) >= n.pulse }

// translate gives an event of the core the form that it has in a trace.
func (n *Node) translate(from *core.Event) trace.Event {
	to := trace.Event{
		Kind: trace.Timeout - 1 + trace.Kind(from.Kind), Server: n.server, Peer: trace.None, Group: n.group, Role: trace.Role(from.Role),
		Term: from.Term, Index: from.Index, LogTerm: from.LogTerm, Last: from.Last, Digest: from.Digest,
	}
	if from.HasPeer != 0 {
		to.Peer = n.number(from.Peer)
	}
	if to.Kind == trace.Member {
		to.Role, to.Last = trace.Follower, uint64(from.Role)
	}
	if n.pulse > 0 {
		n.note(&to)
	}
	return to
}

// note keeps what a server is.
func (n *Node) note(e *trace.Event) {
	switch e.Kind {
	case trace.RoleChange:
		n.now.Role, n.now.Term = e.Role, e.Term
	case trace.Append:
		n.now.Index, n.now.LogTerm = e.Last, e.LogTerm
	case trace.Truncate:
		n.now.Index, n.now.LogTerm = e.Index-1, 0
	case trace.Install:
		n.now.Last, n.now.Index, n.now.LogTerm = e.Index, e.Index, e.LogTerm
	case trace.Snapshot:
		n.now.Last = e.Index
	case trace.Commit:
		n.commit = e.Index
	case trace.Persist:
		n.disk = append(n.disk[:0], *e)
	case trace.Member:
		if len(n.members) > 0 && n.members[0].Index != e.Index {
			n.members = n.members[:0]
		}
		n.members = append(n.members, *e)
	}
}

// Stopped records that the server ends because it was told to.
func (n *Node) Stopped() { n.end(trace.Kill, "") }

// Died records why the server ends of itself.
func (n *Node) Died(err error) { n.end(trace.Failure, err.Error()) }

func (n *Node) end(kind trace.Kind, why string) {
	if n != nil {
		n.recorder.Record(&trace.Event{Kind: kind, Server: n.server, Peer: trace.None, Group: n.group, Text: why})
	}
}

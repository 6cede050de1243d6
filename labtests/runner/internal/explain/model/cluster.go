// Package model splits a trace into tests and groups, and rebuilds the state of a cluster from their events.
package model

import (
	"sync"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// Cluster is what is known of one test's servers after the events so far.
type Cluster struct {
	Run
	servers map[int]*Server
	latest  *Server // the last result of Server, because most rules ask for the same one
	Calls   map[uint64]*Call
	Leaders map[uint64]*Leadership // by term: the first leader that was seen in it
	// The same leaders in the order of their terms, and those whose term was the highest when they were first seen.
	leadersByTerm, newestLeaders []*Leadership
	lookups                      lookups
	// Opaque, OpaqueVotes and OpaqueSnapshots are true if a call cannot be read that may be an AppendEntries, a
	// RequestVote or an InstallSnapshot. The absence of such a call then proves nothing.
	Opaque, OpaqueVotes, OpaqueSnapshots bool
	// Terms is the cluster in which a request counts as readable if its term is. It may be this one.
	Terms *Cluster
	// The entries that self-reporting leaders have committed, and the highest of them.
	Committed        map[uint64]CommittedEntry
	committedIndexes []uint64 // its keys, in order
	innerEntries     int      // see Entries
	HighestCommitted uint64
	HighestSnapshot  uint64 // the highest snapshot that any server restored or installed
	// HighestAcked is the highest index that a majority acknowledged to any leader.
	HighestAcked uint64
	HasNoOps     func() bool // findNoOps, computed once
	// The numbers of requests so far.
	LeaderRequests, VoteRequests int
	openLinks                    map[[2]int]bool   // by sender and receiver
	FirstApplied                 map[ApplyKey]Step // the first entry that was applied at each index
	OutageTracker                *outageTracker

	// Set by rank, for a failed test.
	Symptom  Symptom
	WorkedAt int  // see LastWorked
	Diverged bool // applyCh delivered different commands at one index
}

func NewCluster(r Run) *Cluster {
	c := &Cluster{Run: r, servers: map[int]*Server{}, Calls: map[uint64]*Call{}, Leaders: map[uint64]*Leadership{}, Committed: map[uint64]CommittedEntry{}, openLinks: map[[2]int]bool{}, FirstApplied: map[ApplyKey]Step{}}
	c.OutageTracker = &outageTracker{c: c, contact: map[int]Step{}}
	c.HasNoOps, c.Terms = sync.OnceValue(c.findNoOps), c
	c.lookups = newLookups(&c.Run)
	return c
}

func (c *Cluster) Server(id int) *Server {
	if c.latest != nil && c.latest.ID == id {
		return c.latest
	}
	if c.servers[id] == nil {
		c.servers[id] = &Server{ID: id, StartedAt: -1, SeenTermAt: -1, TailAt: -1, CountedAt: -1, RoleAt: -1, VotedAt: -1, PersistedAt: -1, SentTermAt: -1, Disk: disk{Dirty: 1}, Entered: map[uint64]methodEntry{}}
	}
	c.latest = c.servers[id]
	return c.latest
}

// Majority returns the size of a majority, or 0 if it is unknown or may change. See also Quorum.
func (c *Cluster) Majority() int {
	if c.Size == 0 || c.Dynamic {
		return 0
	}
	return c.Size/2 + 1
}

// TrackCall updates the Call of a message. It runs before the rules see the event.
func (c *Cluster) TrackCall(e Step) {
	if e.Message == nil {
		return
	}
	if e.Kind == trace.Send {
		k := &Call{From: e.Server, To: e.Peer, Sent: e.Pos, Handled: -1, Replied: -1, Returned: -1, Request: e.Message, FromIncarnation: SmallInt(e.Last)}
		s := c.Server(e.Server)
		if k.FromIncarnation == 0 && s.Up && s.Incarnation == 1 {
			k.FromIncarnation = 1
		}
		k.SenderUncertain, k.sentAfterKill = !s.Up || k.FromIncarnation != s.Incarnation, s.Ended(k.FromIncarnation)
		c.Calls[e.Message.ID] = k
		if decode.IsRaft(e.Message) && !decode.Readable(e.Message) && !decode.IsExtension(e.Message) {
			c.unreadable(k)
		}
		return
	}
	k := c.Calls[e.Message.ID]
	if k == nil {
		return
	}
	to := c.Server(k.To)
	switch e.Kind {
	case trace.Handle:
		k.Handled = e.Pos
		// The previous instance handles a request that was sent before a restart.
		if to.Up && k.Sent > to.StartedAt {
			k.ToIncarnation = to.Incarnation
		}
		k.SeenTerm, k.SeenTermAt, k.Alone, k.Tail, k.TailVersion = to.SeenTerm, to.SeenTermAt, to.Busy == 0, to.Tail, to.TailVersion
		k.TailAt = to.TailAt
		k.Overtaken = k.Sent < to.latestSent
	case trace.Reply:
		k.Replied, k.Reply = e.Pos, e.Message
		if !to.Up || to.Incarnation != k.ToIncarnation {
			k.ToIncarnation = 0
		}
		if decode.Readable(k.Request) && !e.Message.Known && !decode.EmptyReply(e.Message) {
			c.unreadable(k)
		}
	case trace.Return:
		k.Returned, k.Arrived, k.returnedAfterKill = e.Pos, e.Flag, c.Server(k.From).Ended(k.FromIncarnation)
	}
}

// unreadable notes a call whose request or reply cannot be read.
func (c *Cluster) unreadable(k *Call) {
	mayBe := func(kind trace.Type) bool { return k.Request.Type == kind || k.Request.Type == trace.Other }
	c.Opaque, c.OpaqueVotes = c.Opaque || mayBe(trace.AppendEntries), c.OpaqueVotes || mayBe(trace.RequestVote)
	c.OpaqueSnapshots = c.OpaqueSnapshots || mayBe(trace.InstallSnapshot)
}

// Steps yields the events of the whole test, without the requests and replies of killed instances.
func (c *Cluster) Steps(yield func(Step) bool) {
	for e := range c.Run.Steps {
		if !c.ofKilledInstance(e) && !yield(e) {
			return
		}
	}
}

// SentBy returns the call that e begins, if it is readable and its sender's current instance sent it.
func (c *Cluster) SentBy(e Step) *Call {
	if e.Kind != trace.Send || !decode.Readable(e.Message) {
		return nil
	}
	k, s := c.Calls[e.Message.ID], c.Server(e.Server)
	if k == nil || !s.Up || k.FromIncarnation != s.Incarnation {
		return nil
	}
	return k
}

// FromOldTerm reports whether a request's sender has already left its term. Its other fields may then belong
// to the later term.
func (c *Cluster) FromOldTerm(e Step) bool { return e.Message.Term < c.Server(e.Server).SeenTerm }

// RepliedBy returns the call that e replies to, if both sides are readable and the receiver is alive.
func (c *Cluster) RepliedBy(e Step) *Call {
	if k := c.Calls[MessageID(e)]; e.Kind == trace.Reply && k != nil && k.HasReply() && k.ReceiverAlive() {
		return k
	}
	return nil
}

// findNoOps reports whether some entries are not commands. The indexes of messages and of applyCh then differ.
func (c *Cluster) findNoOps() bool {
	var command, last uint64
	for e := range c.Steps {
		switch {
		case e.Kind == trace.Receive, e.Kind == trace.Propose && e.Flag:
			command = max(command, e.Index)
		case e.Kind == trace.Send && decode.FromLeader(e.Message) && e.Message.Type == trace.AppendEntries:
			last = max(last, decode.LastCovered(e.Message))
		}
	}
	return last > command
}

// ApplyKey is an applied index, as the server (Apply) or the test (Receive) reports it.
type ApplyKey struct {
	Kind  trace.Kind
	Index uint64
}

// AppliesEntry reports whether e applies an entry.
func AppliesEntry(e Step) bool {
	return (e.Kind == trace.Receive || e.Kind == trace.Apply) && !e.Flag && e.Server >= 0
}

// AppliedOther returns the first event that applied e's index, and whether its command differs.
func (c *Cluster) AppliedOther(e Step) (before Step, differs bool) {
	before = c.FirstApplied[ApplyKey{e.Kind, e.Index}]
	return before, AppliesEntry(e) && before.Event != nil && decode.Differ(before.Digest, e.Digest)
}

// SeesAllAcks reports whether the trace has every acknowledgement.
func (c *Cluster) SeesAllAcks() bool {
	return !c.Opaque && c.Majority() > 0 && !c.AllSelfReport() && c.LeaderRequests > 0
}

// CallBegan returns when the call of GetState or Start began that ends with e. Its result
// may describe any moment since then. If the start was not recorded, the call is assumed
// to have taken the given time.
func (c *Cluster) CallBegan(e Step, assumed time.Duration) time.Duration {
	if began, ok := c.Server(e.Server).Entered[e.Last]; ok {
		return began.at
	}
	return e.At - assumed
}

// methodEntry is the start of such a call, with the highest term that the server had
// been seen in by then.
type methodEntry struct {
	at         time.Duration
	SeenTerm   uint64
	SeenTermAt int
}

// ShowsLeader reports whether e shows that a server leads a term.
func (c *Cluster) ShowsLeader(e Step) (server int, term uint64, shows bool) {
	switch e.Kind {
	case trace.RoleChange:
		return e.Server, e.Term, e.Role == trace.Leader && c.Server(e.Server).Up
	case trace.State:
		return e.Server, e.Term, e.Flag
	case trace.Send:
		if decode.FromLeader(e.Message) {
			return e.Server, e.Message.Term, true
		}
	}
	return 0, 0, false
}

// History yields the Steps before the failure, each with its call if it is a message.
func (c *Cluster) History(yield func(Step, *Call) bool) {
	for e := range c.Steps {
		if (c.Failed() && e.Pos >= c.FailedAt) || !yield(e, c.Calls[MessageID(e)]) {
			return
		}
	}
}

// ofKilledInstance reports whether a killed instance sends a request or receives a reply at e.
func (c *Cluster) ofKilledInstance(e Step) bool {
	if k := c.CallAt(e, trace.Send); k != nil {
		return k.sentAfterKill
	}
	k := c.CallAt(e, trace.Return)
	return k != nil && k.returnedAfterKill
}

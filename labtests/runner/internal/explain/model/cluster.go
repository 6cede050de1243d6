// Package model splits a trace into tests and groups, and rebuilds the state of a cluster from their events.
package model

import (
	"sync"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
)

// Cluster is what is known of one test's servers after the events so far.
type Cluster struct {
	Run
	servers map[int]*Server
	Calls   map[uint64]*Call
	Leaders map[uint64]*Leadership // by term: the first leader that was seen in it
	// Opaque tells that some of the Raft's messages cannot be read, so that what
	// was not seen may have been said all the same.
	Opaque bool
	// OpaqueVotes is true if one of those messages may have been about a vote.
	OpaqueVotes bool
	// What leaders that tell have committed, and up to where.
	Committed        map[uint64]CommittedEntry
	HighestCommitted uint64
	HighestSnapshot  uint64 // the highest index of a snapshot that somebody began with or was sent
	// HighestAcked is the highest index that a majority acknowledged to any leader.
	HighestAcked uint64
	HasNoOps     func() bool // ownEntries, which takes long
	// How many requests were seen, of leaders and of candidates.
	LeaderRequests, VoteRequests int
	openLinks                    map[[2]int]bool // that are open
	Found                        []finding.Finding
	FirstApplied                 map[ApplyKey]Step // that was applied there
	OutageTracker                *outageTracker

	// Set by rank, for a failed test.
	Symptom  symptom
	WorkedAt int  // see lastWorked
	Diverged bool // applyCh delivered different commands at one index
}

func NewCluster(r Run) *Cluster {
	c := &Cluster{Run: r, servers: map[int]*Server{}, Calls: map[uint64]*Call{}, Leaders: map[uint64]*Leadership{}, Committed: map[uint64]CommittedEntry{}, openLinks: map[[2]int]bool{}, FirstApplied: map[ApplyKey]Step{}}
	c.OutageTracker = &outageTracker{c: c, contact: map[int]Step{}}
	c.HasNoOps = sync.OnceValue(c.FindNoOps)
	return c
}

func (c *Cluster) Server(id int) *Server {
	s := c.servers[id]
	if s == nil {
		s = &Server{ID: id, StartedAt: -1, SeenTermAt: -1, TailAt: -1, CountedAt: -1, RoleAt: -1, VotedAt: -1, PersistedAt: -1, SentTermAt: -1, Disk: disk{Dirty: 1}, Entered: map[uint64]methodEntry{}}
		c.servers[id] = s
	}
	return s
}

// Majority is how many servers are more than half; 0 if that is not known, or may change.
// Of servers that tell, quorum knows more.
func (c *Cluster) Majority() int {
	if c.Size == 0 || c.Dynamic {
		return 0
	}
	return c.Size/2 + 1
}

// TrackCall notes what the rules want to know of a message before they see it.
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
		// What was sent before a restart is handled by what is left of the life before.
		if to.Up && k.Sent > to.StartedAt {
			k.ToIncarnation = to.Incarnation
		}
		k.SeenTerm, k.SeenTermAt, k.Alone, k.Tail, k.TailVersion = to.SeenTerm, to.SeenTermAt, to.Busy == 0, to.Tail, to.TailVersion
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
	c.Opaque = true
	c.OpaqueVotes = c.OpaqueVotes || k.Request.Type == trace.RequestVote || k.Request.Type == trace.Other
}

// Steps are those of the whole test in which the servers' present lives had a
// part: what a killed server still sends or hears says nothing of its next life.
func (c *Cluster) Steps(yield func(Step) bool) {
	for e := range c.Run.Steps {
		k := c.Calls[MessageID(e)]
		if over := k != nil && (e.Kind == trace.Send && k.sentAfterKill || e.Kind == trace.Return && k.returnedAfterKill); !over && !yield(e) {
			return
		}
	}
}

// SentBy returns the call that e opens, if it can be read and is a message of
// the server's present life.
func (c *Cluster) SentBy(e Step) *Call {
	if e.Kind != trace.Send || e.Message == nil || !decode.Readable(e.Message) {
		return nil
	}
	k, s := c.Calls[e.Message.ID], c.Server(e.Server)
	if k == nil || !s.Up || k.FromIncarnation != s.Incarnation {
		return nil
	}
	return k
}

// FromOldTerm reports whether a request is of a term that its sender has left: what it
// says of log and commit index is of a later one, and who gets it refuses it.
func (c *Cluster) FromOldTerm(e Step) bool { return e.Message.Term < c.Server(e.Server).SeenTerm }

// RepliedBy returns the call that e answers, if both sides can be read and the
// server that answers lives.
func (c *Cluster) RepliedBy(e Step) *Call {
	if e.Kind != trace.Reply || e.Message == nil {
		return nil
	}
	if k := c.Calls[e.Message.ID]; k != nil && k.HasReply() && k.ReceiverAlive() {
		return k
	}
	return nil
}

// FindNoOps reports whether some entries are no commands. They have indexes, too,
// so that a commit index does not tell how far commands are committed.
func (c *Cluster) FindNoOps() bool {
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

// ApplyKey is an index at which entries are applied, as the server or as the test
// tells.
type ApplyKey struct {
	Kind  trace.Kind
	Index uint64
}

// AppliesEntry tells that e hands over an entry.
func AppliesEntry(e Step) bool {
	return (e.Kind == trace.Receive || e.Kind == trace.Apply) && !e.Flag && e.Server >= 0
}

// AppliedOther returns who was the first to apply an entry at the index of e, if
// that was another one.
func (c *Cluster) AppliedOther(e Step) (before Step, differs bool) {
	if !AppliesEntry(e) {
		return before, false
	}
	before = c.FirstApplied[ApplyKey{e.Kind, e.Index}]
	return before, before.Event != nil && decode.Differ(before.Digest, e.Digest)
}

// SeesAllAcks reports whether all acknowledgements are seen, so that what was not
// is not there.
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

// ShowsLeader tells whether e shows that a server leads a term.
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

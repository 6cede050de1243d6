//go:build !raft37

package etcd

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
)

// The protobuf types as raft/v3 3.6 passes them.
type (
	Entry     = pb.Entry
	Message   = pb.Message
	Snapshot  = pb.Snapshot
	HardState = pb.HardState
	ConfState = pb.ConfState
)

// mergesReads is true if pending ReadIndex requests with the same context share one ReadState.
const mergesReads = true

// Ready is the next work for the program. It stores Snapshot, HardState and Entries, sends
// Messages, applies Snapshot or CommittedEntries, and calls Advance. A follower sends after it has
// stored everything; a leader may send before.
type Ready struct {
	*SoftState       // nil if unchanged
	pb.HardState     // empty if unchanged
	ReadStates       []ReadState
	Entries          []Entry
	Snapshot         Snapshot // from the leader, or empty
	CommittedEntries []Entry
	Messages         []Message
	MustSync         bool // HardState and Entries must be written durably
}

// BasicStatus describes a node, without its view of the other servers.
type BasicStatus struct {
	ID uint64
	pb.HardState
	SoftState
	Applied        uint64 // the last index of a Ready for which Advance was called
	LeadTransferee uint64
}

func readEntry(e Entry) entry { return entry{e.Index, e.Term, e.Type, e.Data} }

func (e entry) wire() Entry { return Entry{Index: e.index, Term: e.term, Type: e.typ, Data: e.data} }

func readMessage(m Message) (message, error) {
	return message{m.Type, m.From, m.To, m.Term, m.Commit, m.Context, m.Entries, m.Snapshot}, nil
}

func (m message) wire() Message {
	return Message{Type: m.typ, From: m.from, To: m.to, Term: m.term, Commit: m.commit, Context: m.context, Entries: m.entries, Snapshot: m.snapshot}
}

func readHardState(h HardState) hardState { return hardState{h.Term, h.Vote, h.Commit} }

func (h hardState) wire() HardState { return HardState{Term: h.term, Vote: h.vote, Commit: h.commit} }

func snapshotPointer(s Snapshot) *pb.Snapshot { return &s }

func wireSnapshot(s *pb.Snapshot) Snapshot { return *s }

func snapshotPosition(s Snapshot) (index, term uint64) { return s.Metadata.Index, s.Metadata.Term }

func readConfState(s ConfState) core.Membership {
	return core.Membership{Voters: s.Voters, Outgoing: s.VotersOutgoing, Learners: s.Learners, Demoted: s.LearnersNext, AutoLeave: s.AutoLeave}
}

func snapshotMembers(s Snapshot) core.Membership { return readConfState(s.Metadata.ConfState) }

func newConfState(m core.Membership) *pb.ConfState {
	return &pb.ConfState{Voters: m.Voters, VotersOutgoing: m.Outgoing, Learners: m.Learners, LearnersNext: m.Demoted, AutoLeave: m.AutoLeave}
}

func wireConfState(m core.Membership) ConfState { return *newConfState(m) }

func readConfChange(cc pb.ConfChangeI) confChange {
	v2 := cc.AsV2()
	c := confChange{transition: v2.Transition, context: v2.Context}
	for _, single := range v2.Changes {
		c.changes = append(c.changes, singleChange{single.Type, single.NodeID})
	}
	return c
}

func (c singleChange) wire(context []byte) pb.ConfChangeI {
	return pb.ConfChange{Type: c.typ, NodeID: c.id, Context: context}
}

func unmarshalConfChange(e entry) (pb.ConfChangeI, error) {
	if e.typ == pb.EntryConfChange {
		var cc pb.ConfChange
		err := cc.Unmarshal(e.data)
		return cc, err
	}
	var cc pb.ConfChangeV2
	err := cc.Unmarshal(e.data)
	return cc, err
}

//go:build raft37

package etcd

import (
	"errors"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"pontoon.dev/go-shim/internal/core"
)

// These are aliases for the protobuf types of go.etcd.io/raft/v3. Version 3.7 passes them as
// pointers.
type (
	Entry     = *pb.Entry
	Message   = *pb.Message
	Snapshot  = *pb.Snapshot
	HardState = *pb.HardState
	ConfState = *pb.ConfState
)

// mergesReads is true if pending ReadIndex requests with the same context share one ReadState.
const mergesReads = false

// Ready is a batch of work that the node gives to the application. The application must:
//
//   - write the Snapshot, HardState and Entries fields to storage;
//   - send Messages (a follower must finish the write first, but a leader need not);
//   - apply Snapshot or CommittedEntries to its state machine (a batch never has both);
//   - call Advance.
type Ready struct {
	*SoftState       // the new leader and role, or nil if both are unchanged
	*pb.HardState    // the term, vote and commit index to store, or nil if unchanged
	ReadStates       []ReadState
	Entries          []Entry
	Snapshot         Snapshot // a snapshot from the leader to store and apply, or nil
	CommittedEntries []Entry
	Messages         []Message
	MustSync         bool // true if HardState and Entries must be synced to disk
}

// BasicStatus is a node's own Raft state, such as its term, role and leader. Unlike Status, it
// omits the membership and the other servers' progress.
type BasicStatus struct {
	ID uint64
	*pb.HardState
	SoftState
	Applied        uint64 // the highest log index that the application has applied, as reported by Advance
	LeadTransferee uint64
}

func readEntry(e Entry) entry { return entry{e.GetIndex(), e.GetTerm(), e.GetType(), e.GetData()} }

func (e entry) wire() Entry {
	return &pb.Entry{Index: &e.index, Term: &e.term, Type: &e.typ, Data: e.data}
}

func readMessage(m Message) (message, error) {
	if m == nil {
		return message{}, errors.New("raft: Step was called with a nil message")
	}
	return message{m.GetType(), m.GetFrom(), m.GetTo(), m.GetTerm(), m.GetCommit(), m.GetIndex(), m.GetLogTerm(), m.GetReject(), m.Context, m.Entries, m.Responses, m.Snapshot}, nil
}

func (m message) wire() Message {
	return &pb.Message{
		Type: &m.typ, From: &m.from, To: &m.to, Term: &m.term, Commit: &m.commit, Index: &m.index, LogTerm: &m.logTerm, Reject: &m.reject,
		Context: m.context, Entries: m.entries, Responses: m.responses, Snapshot: m.snapshot,
	}
}

func readHardState(h HardState) hardState { return hardState{h.GetTerm(), h.GetVote(), h.GetCommit()} }

func (h hardState) wire() HardState {
	return &pb.HardState{Term: &h.term, Vote: &h.vote, Commit: &h.commit}
}

func snapshotPointer(s *Snapshot) *pb.Snapshot { return *s }

func wireSnapshot(s *pb.Snapshot) Snapshot { return s }

func snapshotPosition(s Snapshot) (index, term uint64) {
	return s.GetMetadata().GetIndex(), s.GetMetadata().GetTerm()
}

func readConfState(s ConfState) core.Membership {
	return core.Membership{Voters: s.GetVoters(), Outgoing: s.GetVotersOutgoing(), Learners: s.GetLearners(), Demoted: s.GetLearnersNext(), AutoLeave: s.GetAutoLeave()}
}

func snapshotMembers(s Snapshot) core.Membership {
	return readConfState(s.GetMetadata().GetConfState())
}

func newConfState(m core.Membership) *pb.ConfState {
	return &pb.ConfState{Voters: m.Voters, VotersOutgoing: m.Outgoing, Learners: m.Learners, LearnersNext: m.Demoted, AutoLeave: &m.AutoLeave}
}

func wireConfState(m core.Membership) ConfState { return newConfState(m) }

func readConfChange(cc pb.ConfChangeI) confChange {
	v2 := cc.AsV2()
	c := confChange{transition: v2.GetTransition(), context: v2.GetContext()}
	for _, single := range v2.GetChanges() {
		c.changes = append(c.changes, singleChange{single.GetType(), single.GetNodeId()})
	}
	return c
}

func (c singleChange) wire(context []byte) pb.ConfChangeI {
	return &pb.ConfChange{Type: &c.typ, NodeId: &c.id, Context: context}
}

func unmarshalConfChange(e entry) (pb.ConfChangeI, error) {
	if e.typ == pb.EntryConfChange {
		cc := &pb.ConfChange{}
		return cc, proto.Unmarshal(e.data, cc)
	}
	cc := &pb.ConfChangeV2{}
	return cc, proto.Unmarshal(e.data, cc)
}

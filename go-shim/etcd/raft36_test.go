//go:build !raft37

package etcd

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
)

func overNetwork(m Message) (received Message, err error) {
	data, err := m.Marshal()
	if err == nil {
		err = received.Unmarshal(data)
	}
	return received, err
}

func logTerm(m Message) uint64 { return m.LogTerm }

func membersOf(s *pb.ConfState) core.Membership { return readConfState(*s) }

func newSnapshot(data []byte, index, term uint64, members core.Membership) Snapshot {
	return Snapshot{Data: data, Metadata: pb.SnapshotMetadata{Index: index, Term: term, ConfState: wireConfState(members)}}
}

func changeV2(transition pb.ConfChangeTransition, changes ...singleChange) pb.ConfChangeI {
	cc := pb.ConfChangeV2{Transition: transition}
	for _, c := range changes {
		cc.Changes = append(cc.Changes, pb.ConfChangeSingle{Type: c.typ, NodeID: c.id})
	}
	return cc
}

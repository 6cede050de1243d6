//go:build !raft37

package etcd

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
)

func encodeMessage(m Message) ([]byte, error) { return m.Marshal() }

func decodeMessage(data []byte) (m Message, err error) {
	err = m.Unmarshal(data)
	return m, err
}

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

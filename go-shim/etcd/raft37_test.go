//go:build raft37

package etcd

import (
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"pontoon.dev/go-shim/internal/core"
)

func overNetwork(m Message) (Message, error) {
	received := &pb.Message{}
	data, err := proto.Marshal(m)
	if err == nil {
		err = proto.Unmarshal(data, received)
	}
	return received, err
}

func logTerm(m Message) uint64 { return m.GetLogTerm() }

func membersOf(s *pb.ConfState) core.Membership { return readConfState(s) }

func newSnapshot(data []byte, index, term uint64, members core.Membership) Snapshot {
	return &pb.Snapshot{Data: data, Metadata: &pb.SnapshotMetadata{Index: &index, Term: &term, ConfState: wireConfState(members)}}
}

func changeV2(transition pb.ConfChangeTransition, changes ...singleChange) pb.ConfChangeI {
	cc := &pb.ConfChangeV2{Transition: &transition}
	for _, c := range changes {
		cc.Changes = append(cc.Changes, &pb.ConfChangeSingle{Type: &c.typ, NodeId: &c.id})
	}
	return cc
}

package etcd

import pb "go.etcd.io/raft/v3/raftpb"

// raft/v3 3.6 passes its protobuf types by value and has plain fields. 3.7 passes pointers and has
// optional fields. raft36.go and raft37.go convert between those types and the plain ones below.
// All other files are the same for both versions.

// entry is an Entry.
type entry struct {
	index, term uint64
	typ         pb.EntryType
	data        []byte
}

// message is the part of a Message that this package uses.
type message struct {
	typ                    pb.MessageType
	from, to, term, commit uint64
	index, logTerm         uint64
	reject                 bool
	context                []byte
	entries                []Entry
	responses              []Message
	snapshot               *pb.Snapshot
}

// hardState is a HardState.
type hardState struct {
	term, vote, commit uint64
}

// singleChange is a ConfChangeSingle.
type singleChange struct {
	typ pb.ConfChangeType
	id  uint64
}

// confChange is a ConfChange or a ConfChangeV2.
type confChange struct {
	transition pb.ConfChangeTransition
	changes    []singleChange
	context    []byte
}

module pontoon.dev/go-shim/etcd

go 1.27

require (
	go.etcd.io/raft/v3 v3.7.0 // its raftpb, tracker and quorum; its Raft is what this module replaces
	pontoon.dev/go-shim v0.0.0
)

require google.golang.org/protobuf v1.36.11

replace pontoon.dev/go-shim => ../

module pontoon.dev/go-shim/etcd

go 1.27

require (
	go.etcd.io/raft/v3 v3.6.0 // its raftpb, tracker and quorum; its Raft is what this module replaces
	google.golang.org/protobuf v1.33.0
	pontoon.dev/go-shim v0.0.0
)

require (
	github.com/gogo/protobuf v1.3.2 // indirect
	github.com/golang/protobuf v1.5.4 // indirect
)

replace pontoon.dev/go-shim => ../

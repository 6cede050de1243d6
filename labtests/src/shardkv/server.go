// Package shardkv is a key/value service whose keys are divided among groups of
// replicated servers, with the tests that judge it. The parts to write are
// client.go, common.go and this file; what stands in them compiles and does nothing.
package shardkv

import (
	"sync"

	"6.5840/labgob"
	"6.5840/labrpc"
	"6.5840/raft"
)

import "6.5840/skeleton"

// Delete this notice and its import when you start to write the package.
func init() {
	skeleton.Notice("shardkv/server.go", "make test-4B")
}

// Op is what the servers of a group agree on.
type Op struct {
	// Your fields here. All are capitalised, or gob would drop them.
}

// ShardKV is one server of a group. The tests read rf.
type ShardKV struct {
	mu       sync.Mutex
	me       int
	rf       *raft.Raft
	applyCh  chan raft.ApplyMsg
	make_end func(string) *labrpc.ClientEnd
	gid      int
	ctrlers  []*labrpc.ClientEnd

	maxraftstate int // take a snapshot when the Raft state grows to that many bytes; -1: never

	// Your fields here.
}

// Get is the handler of Clerk.Get.
func (kv *ShardKV) Get(args *GetArgs, reply *GetReply) {
	// Your code here.
}

// PutAppend is the handler of Clerk.Put and Clerk.Append.
func (kv *ShardKV) PutAppend(args *PutAppendArgs, reply *PutAppendReply) {
	// Your code here.
}

// Kill tells the server that it is not needed any more.
func (kv *ShardKV) Kill() {
	kv.rf.Kill()

	// Your code here, if any.
}

// StartServer starts the server servers[me] of group gid, with what persister kept
// from before a crash, if anything: its Raft state, and the snapshot that the server
// gave to Raft. Ctrlers are ends to the controller's servers; shardctrler.MakeClerk
// takes them. Other groups' servers are reached by make_end, with the names that a
// configuration has. StartServer must return soon, so what takes time belongs into
// goroutines.
func StartServer(servers []*labrpc.ClientEnd, me int, persister *raft.Persister, maxraftstate int, gid int, ctrlers []*labrpc.ClientEnd, make_end func(string) *labrpc.ClientEnd) *ShardKV {
	// So that an Op may be a command, which is an interface{}.
	labgob.Register(Op{})

	kv := &ShardKV{me: me, maxraftstate: maxraftstate, make_end: make_end, gid: gid, ctrlers: ctrlers}

	// Your initialisation here.

	kv.applyCh = make(chan raft.ApplyMsg)
	kv.rf = raft.Make(servers, me, persister, kv.applyCh)

	return kv
}

// Package shardctrler is the controller of a sharded service: replicated servers
// that decide which group of servers has which shard, with the tests that judge
// them. The parts to write are client.go, common.go and this file; what stands in
// them compiles and does nothing.
package shardctrler

import (
	"sync"

	"6.5840/labgob"
	"6.5840/labrpc"
	"6.5840/raft"
)

import "6.5840/skeleton"

// Delete this notice and its import when you start to write the package.
func init() {
	skeleton.Notice("shardctrler/server.go", "make test-4A")
}

// ShardCtrler is one server. The tests read rf.
type ShardCtrler struct {
	mu      sync.Mutex
	me      int
	rf      *raft.Raft
	applyCh chan raft.ApplyMsg

	// Your fields here.

	configs []Config // by number
}

// Op is what the servers agree on.
type Op struct {
	// Your fields here. All are capitalised, or gob would drop them.
}

// Join is the handler of Clerk.Join.
func (sc *ShardCtrler) Join(args *JoinArgs, reply *JoinReply) {
	// Your code here.
}

// Leave is the handler of Clerk.Leave.
func (sc *ShardCtrler) Leave(args *LeaveArgs, reply *LeaveReply) {
	// Your code here.
}

// Move is the handler of Clerk.Move.
func (sc *ShardCtrler) Move(args *MoveArgs, reply *MoveReply) {
	// Your code here.
}

// Query is the handler of Clerk.Query.
func (sc *ShardCtrler) Query(args *QueryArgs, reply *QueryReply) {
	// Your code here.
}

// Kill tells the server that it is not needed any more.
func (sc *ShardCtrler) Kill() {
	sc.rf.Kill()

	// Your code here, if any.
}

// Raft returns the server's peer, for the tests of package shardkv.
func (sc *ShardCtrler) Raft() *raft.Raft {
	return sc.rf
}

// StartServer starts the server servers[me], with what persister kept from before a
// crash, if anything. The controller needs no snapshots.
func StartServer(servers []*labrpc.ClientEnd, me int, persister *raft.Persister) *ShardCtrler {
	// So that an Op may be a command, which is an interface{}.
	labgob.Register(Op{})

	sc := &ShardCtrler{me: me, configs: make([]Config, 1)}
	sc.configs[0].Groups = map[int][]string{}
	sc.applyCh = make(chan raft.ApplyMsg)
	sc.rf = raft.Make(servers, me, persister, sc.applyCh)

	// Your code here.

	return sc
}

// Package kvsrv is a key/value service of one server, with the tests that judge
// it. The parts to write are client.go and this file, and then package lock; what
// stands in them compiles and does nothing.
package kvsrv

import (
	"sync"

	"6.5840/kvsrv1/rpc"
	"6.5840/labrpc"
	tester "6.5840/tester1"
)

import "6.5840/skeleton"

// Delete this notice and its import when you start to write the package.
func init() {
	skeleton.Notice("kvsrv1/server.go", "make test-2 LAB=labtests/src/raft1")
}

// KVServer is the server. It is never restarted.
type KVServer struct {
	mu sync.Mutex

	// Your fields here.
}

// Get is the handler of Clerk.Get.
func (kv *KVServer) Get(args *rpc.GetArgs, reply *rpc.GetReply) {
	// Your code here.
}

// Put is the handler of Clerk.Put. It remembers nothing of its clients, of whom
// there may be very many.
func (kv *KVServer) Put(args *rpc.PutArgs, reply *rpc.PutReply) {
	// Your code here.
}

// Kill tells the server that it is not needed any more.
func (kv *KVServer) Kill() {
	// Your code here, if any.
}

// StartKVServer starts the server. The arguments are those of all labs' servers;
// this one needs none of them.
func StartKVServer(ends []*labrpc.ClientEnd, gid tester.Tgid, srv int, persister *tester.Persister) []tester.IService {
	kv := &KVServer{}

	// Your initialisation here.

	return []tester.IService{kv}
}

// Package kvsrv is a key/value service of one server, with the tests that judge
// it. The parts to write are client.go, common.go and this file; what stands in
// them compiles and does nothing.
package kvsrv

import "sync"

import "6.5840/skeleton"

// Delete this notice and its import when you start to write the package.
func init() {
	skeleton.Notice("kvsrv/server.go", "target/labrun test kvsrv")
}

// KVServer is the server. It is never restarted.
type KVServer struct {
	mu sync.Mutex

	// Your fields here.
}

// Get is the handler of Clerk.Get.
func (kv *KVServer) Get(args *GetArgs, reply *GetReply) {
	// Your code here.
}

// Put is the handler of Clerk.Put.
func (kv *KVServer) Put(args *PutAppendArgs, reply *PutAppendReply) {
	// Your code here.
}

// Append is the handler of Clerk.Append.
func (kv *KVServer) Append(args *PutAppendArgs, reply *PutAppendReply) {
	// Your code here.
}

// StartKVServer starts the server.
func StartKVServer() *KVServer {
	kv := &KVServer{}

	// Your initialisation here.

	return kv
}

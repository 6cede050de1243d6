package kvsrv

import (
	"6.5840/kvsrv1/rpc"
	kvtest "6.5840/kvtest1"
	tester "6.5840/tester1"
)

// Clerk is a client's access to the server. Each belongs to one goroutine.
type Clerk struct {
	clnt   *tester.Clnt
	server string

	// Your fields here.
}

// MakeClerk returns a Clerk for the server of this name.
func MakeClerk(clnt *tester.Clnt, server string) kvtest.IKVClerk {
	ck := &Clerk{clnt: clnt, server: server}

	// Your initialisation here.

	return ck
}

// Get returns the value and version of key, or rpc.ErrNoKey, and retries until the server replies.
// Its handler is KVServer.Get; package labrpc describes how to call one.
func (ck *Clerk) Get(key string) (string, rpc.Tversion, rpc.Err) {
	// Your code here.
	return "", 0, ""
}

// Put sets the value of key if its version is this one, 0 if there is no such
// key, and counts the version up. Else it returns rpc.ErrVersion, or
// rpc.ErrNoKey if there is no such key. It tries until the server answers. If it
// had to ask again and is told of a wrong version, it cannot know whether that
// is its own doing: then it returns rpc.ErrMaybe.
func (ck *Clerk) Put(key string, value string, version rpc.Tversion) rpc.Err {
	// Your code here.
	return ""
}

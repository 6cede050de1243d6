package shardkv

import (
	"6.5840/kvsrv1/rpc"
	kvtest "6.5840/kvtest1"
	"6.5840/shardkv1/shardctrler"
	tester "6.5840/tester1"
)

import "6.5840/skeleton"

// Delete this notice and its import when you start to write the package.
func init() {
	skeleton.Notice("shardkv1/client.go", "make test-5A LAB=labtests/src/raft1")
}

// Clerk is a client's access to all groups. Each belongs to one goroutine.
type Clerk struct {
	clnt *tester.Clnt
	sck  *shardctrler.ShardCtrler // knows which group has which shard

	// Your fields here.
}

// MakeClerk returns a Clerk that asks sck for the configuration.
func MakeClerk(clnt *tester.Clnt, sck *shardctrler.ShardCtrler) kvtest.IKVClerk {
	ck := &Clerk{clnt: clnt, sck: sck}

	// Your initialisation here.

	return ck
}

// Get returns the value of key and its version, or rpc.ErrNoKey. shardcfg.Key2Shard
// tells the shard of a key, and a shardgrp.Clerk asks a group. If that group does
// not have the shard, or does not answer, the configuration may have changed.
func (ck *Clerk) Get(key string) (string, rpc.Tversion, rpc.Err) {
	// Your code here.
	return "", 0, ""
}

// Put sets the value of key if its version is this one, as that of kvraft does. If
// one group may have done it, rpc.ErrVersion of the next one means rpc.ErrMaybe.
func (ck *Clerk) Put(key string, value string, version rpc.Tversion) rpc.Err {
	// Your code here.
	return ""
}

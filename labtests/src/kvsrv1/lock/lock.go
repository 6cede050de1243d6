// Package lock is a lock that clients of a key/value service share, with the
// tests that judge it. The part to write is this file; what stands in it compiles
// and does nothing.
package lock

import kvtest "6.5840/kvtest1"

import "6.5840/skeleton"

// Delete this notice and its import when you start to write the package.
func init() {
	skeleton.Notice("kvsrv1/lock/lock.go", "make test-2 LAB=labtests/src/raft1")
}

// Lock is one client's access to a lock.
type Lock struct {
	ck kvtest.IKVClerk

	// Your fields here.
}

// MakeLock returns a client's access to the lock of this name. What is to be
// known of the lock is in the key/value service, under name. Other keys, and
// those that are derived from it, belong to others.
func MakeLock(ck kvtest.IKVClerk, name string) *Lock {
	lk := &Lock{ck: ck}

	// Your code here.

	return lk
}

// Acquire waits until the lock is free, and takes it.
func (lk *Lock) Acquire() {
	// Your code here.
}

// Release gives the lock back. Only who holds it may call it.
func (lk *Lock) Release() {
	// Your code here.
}

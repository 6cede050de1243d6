// Package storage implements raft.Storage, which holds a server's persistent state: on disk for
// services, or in memory for tests.
//
//	disk, err := storage.Open("/var/lib/service/raft")
//	...
//	node, err := raft.New(config, fsm, disk.Group(1), transport)
//
// Any number of nodes can share a Disk. Changes that arrive during a write are batched, and share
// the next sync.
//
// The package starts no goroutines.
package storage

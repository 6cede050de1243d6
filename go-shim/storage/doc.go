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
// If Open discards the end of a log, it logs a warning to slog.Default. Each node that starts on that
// Disk repeats the warning to its raft.Config.Logger.
//
// The package starts no goroutines.
package storage

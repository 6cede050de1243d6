// Package standby lets a transport ask a node which idle connections a change of leader could need.
package standby

// Of is set by package raft. If peer is or embeds a *raft.Node, it returns a function that reports, without
// taking a lock, whether that node or server id is a voter. Otherwise it returns nil.
var Of = func(peer any) (isNeeded func(id uint64) bool) { return nil }

// Package etcd is the API of go.etcd.io/raft/v3 with Pontoon's Raft behind it: etcd, and
// other programs written for that module, run on it unmodified.
//
// Programs do not import this package. They go on importing go.etcd.io/raft/v3, which a
// replace directive turns into a copy of that module without its algorithm: the file
// files/raft.go.txt stands there in its place, and has only names for what is here.
// Command pontoon-etcd makes that copy.
//
// What a program stores is what etcd's Raft would have stored, in both directions: a
// cluster can be stopped, and started again on the other one. What servers send to each
// other is not: all of a cluster's servers must run on the same Raft.
//
// # Differences from etcd's Raft
//
// A server always asks before it stands for election (PreVote), and a leader that hears no
// majority always steps down (CheckQuorum), whatever Config says. A leader that was removed
// always goes. Config.AsyncStorageWrites is refused. Committed entries come one Ready
// after the one with which they were stored. The number of a removed server may be refused
// later: etcd's Raft only asks its programs not to use it again. Status.LeadTransferee is
// always None. A follower that is behind when it finds its leader forwards proposals once it
// has caught up, or after ten election timeouts.
//
// A server that does not lead drops a membership change that another one has forwarded to it
// while it knows no leader. An empty ConfChangeV2 outside a joint configuration is refused.
//
// The log that Storage holds is in memory once more: a program with many nodes should
// compact early. A Node calls Storage in the goroutine of whoever calls the Node: do not
// hold a lock then that Storage takes.
//
// # Goroutines
//
// None. A Node holds a mutex while it works.
package etcd

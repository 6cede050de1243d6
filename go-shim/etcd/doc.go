// Package etcd is the API of go.etcd.io/raft/v3, 3.6 or 3.7, with Pontoon's Raft behind it. etcd
// and other programs written for that module run on it unmodified.
//
// Programs do not import this package. They go on importing go.etcd.io/raft/v3, which a replace
// directive turns into a copy of that module without its algorithm. In the copy, files/raft.go.txt
// defines the missing names as aliases for this package's. Command pontoon-etcd makes the copy.
//
// A program stores what etcd's Raft would have stored, so a cluster can be stopped and started
// again on the other Raft. The messages differ: all servers of a cluster must run on the same Raft.
// docs/etcd.md lists the other differences.
//
// # Versions
//
// Only raft36.go and raft37.go depend on the version of raft/v3, and pontoon-etcd picks one. In the
// checkout 3.6 is the default. To build or test for 3.7:
//
//	go test -modfile=raft37.mod -tags=raft37 .
//
// # Goroutines
//
// None. A Node holds a mutex while it works, and calls Storage in the caller's goroutine.
package etcd

// Package etcd is the API of go.etcd.io/raft/v3, 3.6 or 3.7, with Pontoon's Raft behind it. etcd
// and other programs written for that module run on it unmodified.
//
// Programs do not import this package. They keep importing go.etcd.io/raft/v3, and a replace
// directive in their go.mod points that path to a modified copy of the module, which the command
// pontoon-etcd creates. The copy omits etcd's Raft algorithm, and defines the removed names as
// aliases for the names in this package (see files/raft.go.txt).
//
// A program stores the same data as with etcd's Raft, so a cluster can be stopped and restarted on
// either implementation. The messages differ, so all servers of a cluster must run the same
// implementation. docs/etcd.md lists the other differences.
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
// The package starts no goroutines. A Node holds a mutex while it works, and calls Storage in the
// caller's goroutine.
package etcd

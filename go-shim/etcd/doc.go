// Package etcd implements the API of go.etcd.io/raft/v3 (versions 3.6 and 3.7) with Pontoon's Raft.
// Programs written for that module, including etcd itself, run on it unmodified.
//
// Programs do not import this package. Instead, the command pontoon-etcd creates a copy of
// go.etcd.io/raft/v3 in which aliases for this package replace etcd's Raft algorithm (see
// files/raft.go.txt). A replace directive in the program's go.mod selects that copy.
//
// A program stores the same data as with etcd's Raft, so a cluster can be stopped and restarted on
// either implementation. The messages differ, so all servers of a cluster must run the same
// implementation. README.md lists the other differences.
//
// # Versions
//
// The code that depends on the version of raft/v3 is in raft36.go and raft37.go, and pontoon-etcd
// picks the matching file. In Pontoon's own repository, the package builds for 3.6 by default. To
// test it for 3.7:
//
//	go test -modfile=raft37.mod -tags=raft37 .
//
// # Goroutines
//
// A Node has no goroutine of its own. It holds a mutex while it works, and calls Storage in the
// caller's goroutine.
package etcd

// Package rig runs a scripted test scenario on any Raft that has the labs' interface.
//
// A [Cluster] has servers and a simulated network. Each server has a Raft, and a service that reads
// its applyCh. The network can deliver, drop, delay or duplicate messages. It never changes
// or invents one, because each Raft has its own message formats. A cluster can also crash a server
// after a save, and hold its goroutines. The [Invariants] are checked throughout every scenario.
//
// A scenario first sets up a situation, and then tests one rule in it. It describes each step with
// [Cluster.Step], and marks the end of the set-up with [Cluster.Test]. It checks its set-up with
// [Cluster.Require], whose failure is not the Raft's fault. It checks the rule with
// [Cluster.Expect].
//
// # Goroutines
//
// One mutex guards a cluster. The scenario's goroutine holds it except while it waits, so a
// scenario can read the fields of servers and requests directly. All calls into a Raft run on other
// goroutines, because a faulty Raft might never return.
//
// The package is a part of labrun, and its API can change in any release.
package rig

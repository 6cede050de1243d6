// Package rig runs a scripted test scenario on any Raft that has the labs' interface.
//
// A [Cluster] has servers, a network and a service for each server. The network passes, drops,
// holds or repeats requests and replies, and never interprets them: it knows only a request's
// time and size, and what its sender's GetState returned. The rig also checks the [Invariants]
// throughout every scenario.
//
// A scenario narrates what it does. [Cluster.Step] describes the set-up, and [Cluster.Test] begins
// the experiment. If [Cluster.Require] fails, the set-up was not reached, which is no fault of the
// Raft. If [Cluster.Expect] fails, the Raft has broken the rule under test.
//
// # Goroutines
//
// One mutex guards a cluster. The scenario's goroutine holds it except while it waits, so a
// scenario reads the fields of servers and requests directly. That goroutine never calls into
// a Raft, which might not return.
//
// The package is a part of labrun, and its API can change in any release.
package rig

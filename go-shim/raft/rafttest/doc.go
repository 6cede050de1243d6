// Package rafttest runs clusters of real raft.Nodes in one process, for tests. The clusters use a
// simulated clock ("virtual time"), so waiting takes no real time.
//
// [Check] tests an FSM: it runs random commands during random faults, and fails if replicas diverge
// or a snapshot restores the wrong state. It simulates an hour in a few seconds. [Run] creates a
// [Cluster] that a test controls step by step. Both are built from [Network] and [Storage], which
// also work on their own.
//
// # Virtual time
//
// A cluster runs under testing/synctest, which gives a group of goroutines a virtual clock. That
// clock advances only when all of them are blocked. Code under test must therefore not use real
// sockets or wait for goroutines that were started outside the test. It must not sleep while
// another goroutine waits for its mutex. A goroutine that is still blocked at the end fails the
// test.
//
// # Seeds
//
// Each run picks a random seed, unless the environment variable RAFTTEST_SEED sets one. The seed is
// logged with the command that replays it: always by Check, and after a failure by Run. With one
// version of this package, the seed determines:
//
//   - the commands and faults of Check, their times, and the servers that the faults hit
//   - each server's sequence of election timeouts
//   - each link's sequence of losses, duplicates and delays
//
// The seed does not determine the order of goroutines that are ready at the same virtual instant,
// the IDs of storages and clusters, or the FSM's own randomness, such as the order of a map. So a
// replay can elect other leaders and commit other commands. A bug in the FSM usually shows again at
// the first replay; a race may need several runs, with go test -count.
package rafttest

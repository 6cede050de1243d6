// Package rafttest runs clusters of real raft.Nodes in one process and in virtual time, for tests.
// It needs Go 1.25. A module whose go.mod names a version before 1.23 also needs the line
// "//go:debug asynctimerchan=0" in a test file.
//
// Check tests an FSM: it runs random commands through an hour of random faults, which takes a few
// seconds, and fails if replicas diverge or a snapshot restores another state. Run gives a test a
// Cluster to script. Both are built from Network and Storage, which also work on their own.
//
// # Virtual time
//
// A cluster runs in a bubble of testing/synctest, whose clock advances when every goroutine waits.
// Code under test must therefore not use real sockets or wait for goroutines from outside the
// bubble, and must not sleep while another goroutine waits for its mutex. A goroutine that is
// still blocked at the end fails the test.
//
// # Seeds
//
// Each run draws a seed. Check always logs it, and Run does after a failure, with the command that
// replays it. The environment variable RAFTTEST_SEED sets it. With one version of this package, a
// seed fixes:
//
//   - the commands and faults of Check, their times, and the servers that the faults hit
//   - each server's sequence of election timeouts
//   - each link's sequence of losses, duplicates and delays
//
// It does not fix the order of goroutines that are ready at the same virtual instant, the IDs of
// storages and clusters, or the FSM's own randomness, such as the order of a map. So a replay can
// elect other leaders and commit other commands. A fault of the FSM usually shows again at the
// first replay; a race may need go test's -count.
package rafttest

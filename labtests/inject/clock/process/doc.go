// Package process simulates operating system processes, for labs that normally start each server as
// a separate process. The servers and the test can then run in one real process, and share one
// virtual clock. The simulated process that runs the test itself is called the tester.
//
// labrun, Pontoon's test runner, redirects the lab's calls of os/exec, net and flag to this
// package. A simulated process is a set of goroutines, and a new goroutine belongs to the same
// process as the goroutine that started it. When a process is killed, each of its goroutines blocks
// forever at its next call of [Check].
package process

// Package process simulates operating system processes, for a lab whose servers normally run as
// separate processes. The servers and the tester, which runs the test, can then share one real
// process and one virtual clock.
//
// labrun, Pontoon's test runner, redirects the harness's calls of os/exec, net and flag to this
// package, and leaves the rest of the harness as it is. A simulated process is a set of goroutines.
// They are marked with a pprof label, which each new goroutine inherits. When the process is
// killed, each of them blocks forever at its next call of [Check].
package process

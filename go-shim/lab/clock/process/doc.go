// Package process simulates the operating system for a lab whose servers are processes, so
// that the tester and its servers can share one process and one virtual clock.
//
// labrun redirects the harness's calls of os/exec, net and flag to this package, and leaves
// the rest of the harness as it is. A simulated process is a set of goroutines. Its goroutines
// carry a profiler label, which the go statement passes on. When the process is killed, each
// of them stops for good at its next call of [Check].
package process

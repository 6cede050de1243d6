// Package shim is the root of Pontoon's Go module, which connects Go programs to a Raft core that is
// written in Rust. It has no API of its own. Start with one of these packages:
//
//   - [pontoon.dev/go-shim/cluster] runs one server of a replicated service.
//   - [pontoon.dev/go-shim/raft] has the state machine's interfaces, and the Node whose methods, such
//     as Propose and Read, every cluster.Server has.
//   - [pontoon.dev/go-shim/raft/rafttest] tests a state machine under simulated faults.
//   - [pontoon.dev/go-shim/metrics], a separate module, exports a server's counters to Prometheus.
//   - [pontoon.dev/go-shim/lab] implements the Raft interface of MIT's distributed systems labs.
package shim

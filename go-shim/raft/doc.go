// Package raft replicates a service's state machine with Raft. Most services should start with package
// [pontoon.dev/go-shim/cluster], which runs a Node with a durable log and a TCP transport, and creates
// and grows the cluster. Use this package by itself for your own storage or transport, or for many Raft
// groups in one process. docs/node.md in the repository covers that use, and README.md the design.
//
// Pontoon's core implements the algorithm. This package adds a clock, and connects the core to
// storage, a network and a state machine through three small interfaces: Storage, Transport and FSM.
//
//	err := raft.Bootstrap(storage, members...) // once: after storage is lost, it can start a second cluster
//	node, err := raft.New(raft.Config{ID: 1}, fsm, storage, transport)
//	result, err := node.Propose(ctx, command) // committed and applied here
//
// Submit a command with Propose, which waits for the result, or with Start, which does not. Every
// server applies the committed commands to its FSM. With Config.ForwardProposals, Propose works on
// any member. The transport passes each incoming request to Node.Handle, and sends the result back
// as the reply. The service calls Node.Snapshot periodically to keep the log short. A state machine
// that is stored on disk can implement DurableFSM and BatchFSM. The package example runs a whole
// cluster, on the in-memory implementations in packages storage and transport.
//
// # Guarantees
//
// A reply or a vote is sent only after everything that it promises is durable. A leader may send
// entries before it has written them, but counts itself in a majority only after its own write
// (Raft thesis, §10.2.1). The FSM gets only committed entries, each once and in order. Unless Config.VolatileFSM
// is set, they are then durable on this server too. If storage fails or an invariant of Raft is violated, the node
// stops permanently: Done is closed, Err returns the cause, and nothing more is sent.
//
// # Identity
//
// By default, each storage has a random ID, and so has the cluster. Starting a server on the
// storage of another server or cluster therefore fails with ErrIdentity. A server that restarts
// with an empty storage may have forgotten votes and entries, so it does not count toward any
// majority until a leader has brought it up to date. That is only a guard against an accident: a
// server that has lost its storage must return under a new ID, with Node.ReplaceServer.
//
// Do not start a server from an old copy of its own storage: the copy has the right ID, so the
// missing data is not detected. Treat that storage as lost instead. If half of the voters or more
// have lost their storages, Recover starts a new cluster from one that remains.
//
// # Operation
//
// Health reports whether a node can serve, Stats has its metrics, and Subscribe reports changes of
// leadership and membership. A membership change is rejected if no majority would be reachable
// after it. If a leader cannot commit or apply commands as fast as they arrive, calls wait, and at
// Config.MaxBacklogBytes they get ErrOverloaded. Shutdown transfers leadership and then closes the node.
//
// # Errors
//
// Compare errors with errors.Is. The documentation of each error that Propose returns says whether
// the command may still be committed.
package raft

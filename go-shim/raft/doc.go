// Package raft replicates a service's state machine with Raft. The algorithm
// is Pontoon's core; this package gives it a clock, storage, a network and a
// state machine, all of which are interfaces of a few methods.
//
//	node, err := raft.New(raft.Config{ID: 1, Voters: []uint64{1, 2, 3}}, fsm, storage, transport)
//	...
//	result, err := node.Propose(ctx, command) // committed and applied here
//
// Commands go in through Propose, which waits, or Start, which does not; they
// come out through the FSM of every server. Requests that the Transport of
// another server has sent are given to Handle, whose result goes back as the
// reply. Now and then the service calls Snapshot, so that the log stays short.
// The example is a whole cluster; packages storage and transport have what it
// needs, in memory.
//
// # Guarantees
//
// A reply and a vote leave only after everything they promise is durable; a
// leader's entries may leave earlier, and it counts itself only when its own
// write is done (Raft thesis, §10.2.1). The FSM sees committed entries only,
// each once, in order, and not before they are durable on this server. A node
// whose storage failed, or in which an invariant of Raft was violated, dies
// and stays dead: Done is closed, Err says why, and nothing more is sent.
//
// # Identity
//
// With ProfileService each storage has a random ID, and so has the cluster. A server
// that restarts with an empty storage counts in no majority until a leader has brought
// it up to date. A storage of another server or cluster is an ErrIdentity. A storage
// that is restored from a copy is not detected: start such a server empty instead.
// Recover starts a new cluster from one storage after a majority is lost.
//
// # Errors
//
// Errors are compared with errors.Is. For each that Propose returns it is
// documented whether the command may still be committed.
//
// # Goroutines
//
// A node has one goroutine of its own, the applier, which alone calls the FSM, and from
// the first Propose on another one, which puts proposals into the log.
// Everything else is done by the callers. The goroutine of a Handle, of a
// transport's reply or of the timer takes the node's lock and tells the core what
// happened. If no other goroutine is flushing, it then becomes the flusher: it
// takes the core's batches of work one after the other, and sends and stores them
// without the lock. Whatever the core is told meanwhile is in the next batch, so
// that one write serves many callers. Start starts a goroutine for the flushing
// instead, and a flusher that has done two batches hands over to one.
// There is one timer, set with time.AfterFunc for when the core needs it.
//
// The node's lock is held for microseconds only, and never while storage, the
// transport or the FSM is called. Nothing of the package runs, and no timer or
// channel of it exists, outside of a node's life, and all waiting is done on
// channels, timers and locks of Go: a cluster can be tested in the virtual
// time of testing/synctest, as this package's own tests do.
package raft

// Package raft replicates a service's state machine with Raft. Pontoon's core implements the
// algorithm. This package adds a clock, and connects the core to storage, a network and a state
// machine through three small interfaces: Storage, Transport and FSM.
//
//	node, err := raft.New(raft.Config{ID: 1, Voters: []uint64{1, 2, 3}}, fsm, storage, transport)
//	...
//	result, err := node.Propose(ctx, command) // committed and applied here
//
// Submit a command with Propose, which waits for the result, or with Start, which does not. Every
// server applies the committed commands to its FSM. With Config.ForwardProposals, Propose works on
// any member. A state machine on disk implements DurableFSM and BatchFSM. The transport passes each
// incoming request to Handle, and sends the result back as the reply. The service calls Snapshot
// periodically to keep the log short. The example runs a whole cluster, on the in-memory
// implementations in packages storage and transport.
//
// # Guarantees
//
// A reply or a vote is sent only after everything that it promises is durable. A leader may send
// entries before it has written them, but counts itself in a majority only after its own write
// (Raft thesis, §10.2.1). The FSM gets only committed entries, each once, in order, and not before
// they are durable on this server. If storage fails or an invariant of Raft is violated, the node
// stops permanently: Done is closed, Err returns the cause, and nothing more is sent.
//
// # Identity
//
// With ProfileService, the default, each storage has a random ID, and so has the cluster. A server
// that restarts with an empty storage does not count toward any majority until a leader has brought
// it up to date. Using the storage of another server or cluster fails with ErrIdentity. An outdated
// copy of a server's own storage has the same ID and is not detected, so do not start a server from
// a copy: set the copy aside, and start the server with an empty storage. After a majority of the
// storages is lost, Recover starts a new cluster from one that remains.
//
// # Operation
//
// Health reports whether a node can serve, Stats has its metrics, and Subscribe reports changes of
// leadership and membership. A membership change is rejected if no majority would be reachable
// after it. A leader that cannot commit or apply commands as fast as they arrive returns
// ErrOverloaded. Shutdown transfers leadership and then closes the node.
//
// # Errors
//
// Compare errors with errors.Is. The documentation of each error that Propose returns says whether
// the command may still be committed.
//
// # Design
//
// One object, the replica, owns the core and all mutable state of a node. It is a monitor: an
// input is one step under the node's lock, takes microseconds and never blocks. The replica cannot
// reach the storage, the transport or the FSM. Two goroutines do that for it, without the lock.
//
//	Propose, Start ──────────┐
//	 (Config.MaxBacklogBytes)│               one batch   ┌────────┐  1. Send early requests
//	Handle ──────────────────┤  ┌─────────┐ ───────────► │ writer │  2. Storage.Save
//	 (256 requests)          ├─►│ replica │ ◄─────────── └────────┘  3. Send the rest, reply
//	replies of the Transport ┤  │         │   durable
//	timer ───────────────────┤  │  core   │   64 KiB     ┌─────────┐
//	Read, membership changes ┘  │         │ ───────────► │ applier │ FSM.Apply, Restore, Save
//	                            └─────────┘ ◄─────────── └─────────┘
//	                                          applied
//
// A batch is the writes and messages that have accumulated since the previous batch. A leader sends
// a batch's entries before it saves them, so followers write while it does. During the Save the
// replica keeps accepting commands, counting replies, advancing the commit index and feeding the
// applier. Once a Save has lasted 2 ms, a leader with ProfileService also sends new entries and
// confirms reads without waiting for it. Other messages are sent with the next batch, and one write
// serves all of them. If a Save lasts half an election timeout, the leader stops sending until the
// Save returns. If the Save hangs, another server is elected, and this one steps down and redirects
// its clients.
//
// While the FSM applies a group of commands, the writer delays its next batch by at most 5 ms, so
// that the next commands of the same clients can share one write.
//
// There is one inline fast path: if the writer of a follower is idle, Handle writes the one batch
// that holds its own reply. No other caller waits for storage.
//
// # Goroutines
//
//	goroutine        runs                         owns
//	writer           until the node stops         the current batch; Save, Send and SetAddress
//	applier          until the node stops         the FSM and the entries being applied
//	timer callback   for one step of the replica  the requests that it sends during a slow Save
//	snapshot writer  for one snapshot file        that file
//	pruner           after a snapshot is stored   the old snapshot files
//	verifier         while a snapshot is fetched  the check of that file's checksum
//	file watcher     while a snapshot is open     nothing; it closes the file if the node stops
//	forwarder        while commands are queued    the session at the leader
//	batch sender     for one forwarded batch      that request, until its receipt arrives
//	joiner           for another server's Join    the leader's call of AddServer
//	logger           while records are queued     the calls of Config.Logger
//
// A follower downloads a snapshot file inside the Handle call for the leader's InstallSnapshot.
//
// The package runs nothing outside the lifetime of a node, and waits only on Go's channels, timers
// and locks. So a cluster can be tested in the virtual time of testing/synctest, as this package's
// own tests do.
package raft

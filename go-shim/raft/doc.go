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
// any member. The transport passes each incoming request to Node.Handle, and sends the result back
// as the reply. The service calls Node.Snapshot periodically to keep the log short. A state machine
// that is stored on disk can implement DurableFSM and BatchFSM. The package example runs a whole
// cluster, on the in-memory implementations in packages storage and transport.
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
// By default, each storage has a random ID, and so has the cluster. Starting a server on the
// storage of another server or cluster therefore fails with ErrIdentity. A server that restarts
// with an empty storage may have forgotten votes and entries, so it does not count toward any
// majority until a leader has brought it up to date.
//
// Do not start a server from an old copy of its own storage: the copy has the right ID, so the
// missing data is not detected. Start the server with an empty storage instead. If a majority of
// the storages is lost, Recover starts a new cluster from one that remains.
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
// The remaining sections describe the implementation, and are not needed to use the package.
//
// An internal object, the replica, owns the core and all mutable state of a node. It handles one
// input at a time under the node's lock, which takes microseconds and never blocks. Calls that can
// block are made without the lock by two goroutines: the writer calls the storage and the
// transport, and the applier calls the FSM. The diagram shows the inputs on the left, with the
// limits on how much may be waiting.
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
// The writer works in batches. A batch holds all writes and messages that have accumulated since
// the previous one, and needs one call of Storage.Save. A leader sends a batch's entries before it
// saves them (the "early requests"), so that the followers write in parallel with it. During the
// Save, the replica keeps accepting commands, counting replies and committing entries. New messages
// normally wait for the next batch.
//
// A leader's slow Save is handled in two stages. After 2 ms, a leader with ProfileService sends new
// entries and confirms reads without waiting for the Save. After half an election timeout, the
// leader stops sending until the Save returns, so that another server is elected if the disk hangs.
// The old leader then steps down and redirects its clients.
//
// While the FSM applies a group of commands, the writer delays its next batch by at most 5 ms. The
// clients of those commands are likely to submit new ones, which can then share one write.
//
// As an optimization, if a follower's writer is idle, Handle saves the batch for its request
// itself, instead of waking the writer. No other method calls the storage on the caller's
// goroutine.
//
// # Goroutines
//
//	goroutine        runs                         owns
//	writer           until the node stops         the current batch; Save, Send and SetAddress
//	applier          until the node stops         the FSM and the entries being applied
//	timer callback   for one step of the replica  the requests that it sends during a slow Save
//	snapshot writer  for one snapshot file        that file
//	downloader       for one attempt              the snapshot file that a follower downloads
//	disk checker     regularly and after changes  the removal of snapshot files; CheckFiles
//	verifier         while a snapshot is fetched  the check of that file's checksum
//	step-down        while a leader cannot serve  the search for a ready voter
//	forwarder        while commands are queued    the session at the leader
//	batch sender     for one forwarded batch      that request, until its receipt arrives
//	joiner           for another server's Join    the leader's call of AddServer
//	logger           while records are queued     the calls of Config.Logger
//
// The Handle call for a leader's InstallSnapshot waits until the download is complete.
//
// The package runs nothing outside the lifetime of a node, and waits only on Go's channels, timers
// and locks. So a cluster can be tested in the virtual time of testing/synctest, as this package's
// own tests do.
package raft

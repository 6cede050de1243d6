// Package rsm replicates a deterministic state machine with Raft, and executes
// each command of a client once, however often the client repeats it because it
// does not know what became of it (Raft thesis, §6.3).
//
//	r, node, err := rsm.Start(rsm.Config{
//		Raft:    raft.Config{ID: 1, Voters: []uint64{1, 2, 3}},
//		Machine: machine, // Apply, Snapshot, Restore
//		Storage: storage, Transport: transport,
//		MaxStateBytes: 1 << 20,
//	})
//	client, err := r.Open(ctx)                             // a session
//	answer, err := r.SubmitOnce(ctx, client, 1, command)
//	answer, err = r.Submit(ctx, query)                     // outside of any session
//	err = node.Close()
//
// The transport's requests go to the node. Errors of the node come through:
// errors.As with a *raft.NotLeaderError tells which server to ask instead.
//
// # Sessions
//
// The table of sessions is part of the replicated state and of its snapshots:
// for each client the serial number of its latest command, and the answer to
// it. A client numbers its commands upwards and has one outstanding at a time;
// it repeats a command under the number it had. Reads need no session: a read
// that is executed twice is linearizable as long as each answer is that of an
// execution after the call began, which Submit guarantees.
//
// A session begins with an entry of its own, whose index is the client's
// number. Numbers are therefore short, never used twice, and need no
// randomness, and a command of an unknown client can be refused for certain
// instead of being executed a second time.
//
// Memory is bounded: there are at most Config.MaxSessions sessions; opening
// one more ends the session whose latest command is the oldest in the log. The
// bound stands in the entry that opens the session, so that all servers agree
// on what it ends, whatever their configurations say.
//
// # Snapshot files
//
// With a raft.Config.SnapshotDir, snapshots are files that are written in the
// background. Any Machine works; a StreamMachine needs no copy of its state in
// memory.
//
// # Encoding
//
// Commands and snapshots are varints and bytes: the package adds two to four
// bytes to a command of a session, and one to another command.
//
// # Goroutines and locks
//
// The package has no goroutine of its own: the node's applier calls the machine.
// No lock is held while the machine works or anything waits.
package rsm

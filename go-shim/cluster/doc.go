// Package cluster runs one server of a replicated service: a raft.Node with its durable log, its
// snapshots and its TCP transport.
//
//	server, err := cluster.Open(cluster.Config{Dir: dir, Address: "a:7001", Peers: peers, TLSDir: certificates}, fsm)
//	...
//	err = server.Init(ctx) // once, on one server
//	...
//	result, err := server.Propose(ctx, command) // on any server
//
// # The model
//
//   - A server has a directory, an address and a list of peers. Every server has the same list, at
//     every start. The list need not be complete or current.
//   - [Server.Init] creates a cluster, once. Like a directory from [Import], [Restore] or [Recover],
//     it does so only if every peer replies and is empty. Existing data enters only through [Import].
//   - An empty server only waits and joins. At a member's address it waits until you [Server.Remove]
//     that member. Joining needs a leader, so the other voters must have a majority.
//   - A server becomes a voter, unless Config.Learner makes it a read replica.
//   - A directory belongs to its address, and [Open] fails anywhere else. To move a server, add one and
//     remove the other. To move or copy a cluster, [Recover] or [Restore] one directory, and let the
//     others join.
package cluster

// Package lab replaces the Raft that students write in MIT's distributed systems labs (6.824, since
// 2023 6.5840). It has the labs' Raft API, but imports nothing from any lab. The caller passes the
// lab's network, storage and other year-specific parts in [Options].
//
// The lab's own package raft shrinks to a few lines like these:
//
//	type (
//		Raft     = lab.Raft
//		ApplyMsg = lab.ApplyMsg
//	)
//
//	func Make(peers []*labrpc.ClientEnd, me int, persister *Persister, applyCh chan ApplyMsg) *Raft {
//		return lab.Make(lab.Options{
//			Servers:   len(peers),
//			Me:        me,
//			Persister: persister,
//			Call: func(server int, method string, args []byte, reply *[]byte) bool {
//				return peers[server].Call(method, args, reply)
//			},
//			Deliver: func(m ApplyMsg, done <-chan struct{}) bool {
//				select {
//				case applyCh <- m:
//					return true
//				case <-done:
//					return false
//				}
//			},
//			NewEncoder: func(w io.Writer) lab.Encoder { return labgob.NewEncoder(w) },
//			NewDecoder: func(r io.Reader) lab.Decoder { return labgob.NewDecoder(r) },
//			OneProcess: true,
//		})
//	}
//
// Servers use a single RPC, "Raft.Step". The labs' RPC package finds its handler, [Raft.Step], by
// reflection.
//
// # What the labs rely on
//
//   - Only commands and snapshots are delivered on applyCh. Commands have consecutive indexes from
//     1, and keep their original Go types.
//   - State is persisted before any request or reply that depends on it is sent.
//   - The persister's snapshot holds only the service's bytes. It is passed to every call of the
//     persister's Save method, which would otherwise erase it.
//   - After a restart, delivery resumes with the first command after the persister's snapshot. The
//     service must read that snapshot itself, unless Options.SnapshotFirst is set.
//   - No lock is held during a delivery.
//   - Once Kill has returned, nothing is delivered or saved, and no new RPC is created. [Raft.Kill]
//     has the limits.
//   - A delivered command survives the labs' crash, which disconnects a server, copies its persister
//     and then kills it. Disconnecting must also drop the replies to RPCs in progress, as labrpc does.
//     On a network that does not, and in a cluster of one, kill the server before you copy the persister.
//
// # Goroutines
//
// [Make] connects a node of Pontoon's package raft to the lab. A command then passes four goroutines:
//
//   - The caller of [Raft.Start] encodes it, and appends it to the log in memory (raft.go).
//   - The node's writer saves the log to the persister (storage.go), and only then sends it. On a
//     follower, the goroutine that runs [Raft.Step] usually saves it, before it replies.
//   - One goroutine for each RPC calls Options.Call, and passes the reply to the node (network.go).
//   - The node's applier decodes the committed command, and calls Options.Deliver (delivery.go).
//
// host.go offers the same parts to other implementations of Raft.
//
// The API is for labrun and the labs, and can change in any release.
package lab

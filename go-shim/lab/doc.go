// Package lab replaces the Raft that students write in MIT's distributed systems labs (6.824, since
// 2023 6.5840). It has the labs' Raft API, but imports nothing from any lab. Options supplies
// everything that belongs to a lab or differs between the years.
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
// The labs' RPC package finds the one RPC method, Step, by its signature, and
// names it "Raft.Step".
//
// # What the labs rely on
//
// The first command has index 1, indexes have no gaps, and only commands and snapshots are
// delivered. A command is delivered with its original Go type. The persister's snapshot holds only
// the service's bytes, and is saved again with every state, as Save requires. State is persisted
// before any reply that depends on it is sent. After a restart, delivery resumes after the
// persister's snapshot. The service reads that snapshot itself, or receives it first if
// Options.SnapshotFirst is set. No lock is held during a delivery. Once Kill has returned, nothing
// is delivered and no RPC is made.
//
// # Goroutines
//
// A server runs the goroutines of package raft, whose applier calls Options.Deliver. Each RPC has
// one more goroutine, until its Call returns.
package lab

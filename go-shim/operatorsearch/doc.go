// Package operatorsearch searches for sequences of operator actions and faults that harm a cluster.
// It is a test, in a module of its own so that users of package raft do not depend on rapid.
//
// A seed yields a plan: one to five servers, a storage, a form of snapshots (bytes, files, or an FSM
// on disk), and up to 20 steps. A step adds, joins, demotes, removes, replaces, moves, wipes, rolls back,
// backs up, restores or recovers a server, with right or wrong arguments, proposes at any server, or
// breaks a link or a disk. It either lets the cluster settle, or
// is interrupted by the next step. The plan runs on real nodes in virtual time, on package
// rafttest's network. A model records what was acknowledged and what the operator has destroyed.
//
//	go test -v -run NoViolation -first 1 -seeds 20000 -timeout 0
//	go test -v -run Replay -plan '2 disk files 0; remove 0 0 0 5; wipe 1 0 0 0'
//
// A failing plan is shrunk and printed as a transcript. As in package rafttest, the order of
// simultaneous goroutines is not fixed, so a replay may need -count.
//
// # Properties
//
// Properties 2, 3, 4, 6 and 8 are checked after each step, and the others whenever the cluster settles.
//
//  1. No request makes things worse. A cluster that served still serves after requests without
//     force, and no voter is isolated. An intact, connected majority serves, also after a restart.
//  2. Data is never stranded. After each change of its members or snapshot, a copy of each
//     directory is recovered, and must serve with all that its server had applied.
//  3. Nothing erases the last copy of an acknowledged write, and no message advises that. A
//     directory with some of its files missing does not start as an emptier one.
//  4. No false alarm. ErrInvariant needs a rollback, and must say that the histories differ.
//     ErrIdentity needs another server's storage, or another cluster at a member's address.
//  5. Health is true. A server that cannot read reports a fault within four election timeouts (ten
//     while messages are lost or delayed), says what to do, and logs it once. It points to recovery
//     if only that helps, and reports a cluster that takes it for a member.
//  6. A recovered or restored cluster, and a server that joins it, names only the addresses that the
//     operator has given to it. The search uses RecoverAt: Recover keeps the server's own address.
//  7. The documented procedures work. A right request succeeds, an accepted one has its effect and a
//     rejected one has none, and a member with a new disk catches up.
//  8. Propose is true on every server. It returns its own command's result, no command is applied
//     twice, and none is applied after an error that says it will not be.
//
// # Exceptions
//
// The test prints how often each one applied.
//
//   - A leader checks only its own links. If it removes itself or transfers leadership while a link
//     between the other servers is broken, the cluster may stop serving until that is repaired.
//   - A rolled-back directory has the identity of the original. Until all members have agreed again,
//     the cluster need not serve and may lose acknowledged writes. It may erase the last copy of a
//     write only if no directory had stored that the write was committed.
//   - If one of two voters runs on its replaced disk again and the other has lost its disk, the
//     cluster serves without the writes that no mounted directory has.
//   - If one of two voters is empty and its Bootstrap names only itself, it starts a new cluster unless
//     the other reaches it before its first election. The old cluster then does not serve.
//   - An only member accepts any address for itself, with a warning if it does not reply there. It
//     still serves, but other servers may be unable to join until the address is corrected.
//   - A member need not catch up while its leader runs at an address that the operator has not reported.
//   - An empty server whose Bootstrap names neither the initial members nor the present ones is
//     rejected with ErrIdentity, as its exit or its Health.
//   - If two clusters name the same ID at the same address, an empty server there joins the first
//     that reaches it.
//   - A request that fails with ErrNoMajority may already have added its new server as a learner.
//
// The search does not cover Config.Voters, corrupt file contents, mixed builds, or pontoon-kv.
package operatorsearch

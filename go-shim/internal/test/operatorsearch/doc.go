// Package operatorsearch is a randomized test of package raft. It plays an operator who manages a
// cluster, makes mistakes and meets faults, and it checks that the cluster keeps the nine
// properties listed below. It is a separate module so that users of package raft do not depend on
// rapid, the library that generates and shrinks the test cases.
//
// Two other modes share its plans and commands. Package peers uses only package cluster, with the same
// model and checks (internal/model). Package finite has slow links, full disks and slow state machines.
//
// # How it works
//
// Each seed generates a plan, which is a cluster and up to 20 steps. The cluster has one to five
// servers, one kind of storage, and one form of snapshots (bytes, files, or an FSM on disk). A step
// is one of these:
//
//   - an operator's action, with right or wrong arguments: add, join, demote, remove, replace, move,
//     wipe, roll back, back up, restore or recover a server
//   - a proposal at any server
//   - a fault, such as a broken link or disk
//
// The plan runs on real nodes, in virtual time, on the simulated network of package rafttest. After a
// step, either the next step interrupts it or the cluster settles: the test waits for the requests in
// progress, tries a write, and gives the servers time to catch up. A model records which writes were
// acknowledged and which data the operator has destroyed, so that the checks know what to expect.
//
// # Running it
//
// The first command searches 20,000 seeds. If a plan violates a property, the test shrinks it to a
// shorter plan that still does, and prints a transcript. The second command replays one plan.
//
//	go test -v -run NoViolation -first 1 -seeds 20000 -timeout 0
//	go test -v -run Replay -plan '2 disk files 0; remove 0 0 0 5; wipe 1 0 0 0'
//
// That plan has two servers, disk storage, snapshot files and the timing seed 0, and then two steps.
// The type search.Step explains the four numbers of a step. As in package rafttest, goroutines that are ready
// at the same virtual time run in any order, so a replay may need -count to fail again.
//
// # Terms
//
//   - A cluster serves if it acknowledges writes.
//   - A request is an operator's call, such as AddServer. ForceRemoveServer is a forced request.
//   - A directory is the data that one server stores. An empty server has no data yet.
//   - A rollback replaces a directory with an older image of itself.
//   - A copy is a new cluster, made by recovering a directory or restoring a backup of the original.
//   - A server names an address if it passes it to its transport or reports it in a list of members.
//
// # Properties
//
// Properties 2, 3, 4, 6 and 8 are checked after each step, and the others whenever the cluster settles.
//
//  1. No request makes things worse. If a cluster served before some unforced requests, it still
//     serves after them, and they isolate no voter. A cluster serves if a majority of its voters is
//     intact and connected, also after a restart. A log on disk releases its old files.
//  2. Data can always be recovered. Whenever the members or the snapshot in a directory change, the
//     test recovers a duplicate of it. The result must serve, with all writes that the server had applied.
//  3. Acknowledged writes survive. Nothing erases a write from the last directory that has it, and no
//     message advises the operator to do so. A server with some files missing does not start with less data.
//     The servers of a cluster apply the same writes. Of two directories, even recovered ones, the
//     one for which check prints the later entry has every write that the other's server has applied.
//  4. There are no false alarms. ErrInvariant occurs only after a rollback, and must say that the
//     histories differ. ErrIdentity occurs only if a server has another server's storage, or if another
//     cluster runs at a member's address.
//  5. Health is accurate. A server that cannot read reports a fault within four election timeouts (ten
//     while messages are lost or delayed), says what to do, and logs the fault once. Health suggests
//     recovery if nothing else helps, and reports another cluster that takes this server for its member.
//  6. A copy stays apart from the original. Its servers, including those that join later, name only
//     addresses that the operator gave to the copy, or to that server's Bootstrap. A call of Join gives
//     the joining server's address to the cluster that it reaches. Until the call returns, that server may
//     also name the member that it was told to ask, and the leader to which it is redirected. The
//     search recovers with RecoverAt, because Recover keeps the server's own address.
//  7. The documented procedures work. A correct request succeeds, an accepted request has its effect,
//     a rejected request has none, and a member with a new disk catches up.
//  8. Propose is accurate on every server. It returns the result of its own command, no command is
//     applied twice, and no command is applied after an error that says it will not be.
//  9. There is no second cluster without a Bootstrap, a forced init, a recovery or a restore.
//
// # Exceptions
//
// These are known limits of package raft, which the checks allow. With -v, the test prints how often
// each one applied.
//
//   - A leader checks only its own links. If it removes itself or transfers leadership while a link
//     between the other servers is broken, the cluster may stop serving until the link is repaired.
//   - A rolled-back directory has the same identity as the one that it replaces. Only a leader to which
//     the server has acknowledged later entries detects that. Unless such a leader keeps leading until the
//     server has caught up, the cluster need not serve and may lose acknowledged writes, until all its
//     directories agree again. It may erase a write from the last directory that has it only if no
//     directory had stored that the write was committed, or if a rolled-back majority has written another
//     entry with the same index and term.
//   - The only member of a cluster accepts any address for itself, with a warning if it does not reply
//     there. It still serves, but other servers may be unable to join until the address is corrected.
//   - A member need not catch up while its leader runs at an address that the operator has not reported.
//     It cannot download a snapshot from there, and the cluster does not serve if its majority needs that member.
//   - An empty server is rejected if its Bootstrap lists neither the initial members nor the current
//     ones. It exits with ErrIdentity, or reports that error in Health.
//   - A request that fails with ErrNoMajority may already have added its new server as a learner.
//
// README.md lists the states that the operator avoids, and the unguarded plans that enter them.
//
// # Not covered
//
// The search does not cover Config.Voters, corrupt file contents, clusters that mix versions of
// Pontoon, or pontoon-kv.
package operatorsearch

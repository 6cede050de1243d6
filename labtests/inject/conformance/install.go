package conformance

import (
	"bytes"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

var (
	installsSnapshot = &rig.Rule{ID: "installs-snapshot", Source: "§7, Figure 13",
		Text: "A leader sends its snapshot to a follower that needs discarded entries. The follower delivers it on applyCh, and continues after it."}
	savesInstalled = &rig.Rule{ID: "saves-installed", Source: "Figure 13, step 5",
		Text: "A follower saves a snapshot before it acknowledges it."}
	discardsConflicting = &rig.Rule{ID: "discards-conflicting", Source: "Figure 13, step 7", Guide: "snapshot-meets-append",
		Text: "If a follower's entry at a snapshot's lastIncludedIndex has another term than lastIncludedTerm, it discards its whole log. The entries after that index are stale too."}
	retainsMatching = &rig.Rule{ID: "retains-matching", Source: "Figure 13, step 6", Guide: "snapshot-meets-append",
		Text: "A follower whose log has a snapshot's last entry retains the entries that follow it."}
	ignoresOldSnapshots = &rig.Rule{ID: "ignores-old-snapshots", Source: "§7", Guide: "snapshot-meets-append",
		Text: "A server ignores a snapshot that is older than what it has, whether from the leader or from its service."}
	snapshotInOrder = &rig.Rule{ID: "snapshot-in-order", Source: "the lab", Guide: "applych",
		Text: "Commands and snapshots reach applyCh in the order of their indexes, even if the service is slow."}
)

var installScenarios = []experiment{
	{"install-prefix", installsSnapshot, 3, install(2)},
	{"install-whole-log", installsSnapshot, 3, install(0)},
	{"install-over-conflict", installsSnapshot, 3, installOverConflict},
	{"install-from-installer", installsSnapshot, 5, installFromInstaller},
	{"install-from-restarted", restartsFromSnapshot, 3, installFromRestarted},
	{"crash-at-install", savesInstalled, 3, crashAtInstall},
	{"entries-after-conflicting-snapshot", discardsConflicting, 3, entriesAfterConflictingSnapshot},
	{"entries-after-matching-snapshot", retainsMatching, 3, entriesAfterMatchingSnapshot},
	{"outdated-install", ignoresOldSnapshots, 3, outdatedInstall(false)},
	{"outdated-install-after-snapshot", ignoresOldSnapshots, 3, outdatedInstall(true)},
	{"install-behind-commands", snapshotInOrder, 3, installBehindCommands(0, "")},
	{"outdated-snapshot-call", ignoresOldSnapshots, 3, installBehindCommands(2, " It calls Snapshot after every second command.")},
}

// compacted has two servers commit five commands, and discard all but the last kept ones. The
// third has not started, so it cannot disturb the leader with a higher term.
func compacted(c *rig.Cluster, kept int) (leader, follower, empty *rig.Server, index int) {
	leader, followers := running(c, c.Servers[:2]...)
	c.Step("They apply four more commands.")
	index = commit(c, leader, 4, leader, followers[0]) - kept
	snapshot(c, index, leader, followers[0])
	return leader, followers[0], c.Servers[2], index
}

func install(kept int) func(*rig.Cluster) {
	return func(c *rig.Cluster) {
		leader, _, empty, index := compacted(c, kept)
		c.Assume(leader.SavedSnapshot() == index, "a snapshot was not saved")
		c.Test("%v starts with an empty log, and the cluster is given a new command.", empty)
		c.Boot(empty)
		expectAgreement(c, c.Servers...)
		c.Require(empty.Installed > 0, "no snapshot was installed") // the entries may have reached it instead
	}
}

func installOverConflict(c *rig.Cluster) {
	f := forked(c, 8, 3)
	snapshot(c, f.leader.Applied, f.leader, f.voter)
	c.Test("The requests of %v reach %v. Then all servers are connected, and are given a new command.", f.leader, f.deposed)
	c.Link(f.leader, f.deposed, rig.Pass, rig.Pass)
	c.Sleep(2 * heartbeat)
	expectAgreement(c, c.Servers...)
}

func installFromInstaller(c *rig.Cluster) {
	first, installer, empty := c.Servers[:3], c.Servers[3], c.Servers[4]
	leader, voters := running(c, first...)
	c.Step("They apply three more commands.")
	snapshot(c, commit(c, leader, 3, first...), first...)
	c.Step("%v starts and catches up, and is then elected.", installer)
	c.Boot(installer)
	requireAgreement(c, c.Servers[:4]...)
	appoint(c, rig.Pass, installer, voters...)
	c.Test("%v starts with an empty log. All servers but %v are connected, and are given a new command.", empty, leader)
	c.Boot(empty)
	expectAgreement(c, without(c.Servers, leader)...)
}

func installFromRestarted(c *rig.Cluster) {
	leader, follower, empty, index := compacted(c, 1)
	requireSaved(c, index, leader, follower)
	c.Step("%v and %v crash and restart, and commit another command.", leader, follower)
	c.Restart(leader, follower)
	requireAgreement(c, leader, follower)
	c.Test("%v starts with an empty log, and the cluster is given a new command.", empty)
	c.Boot(empty)
	expectAgreement(c, c.Servers...)
}

func crashAtInstall(c *rig.Cluster) {
	leader, _, empty, index := compacted(c, 0)
	requireSaved(c, index, leader)
	c.Link(leader, empty, rig.Pass, rig.Pass)
	if c.Lab.CondInstall { // these labs have Raft wait for the service, after its reply
		c.Test("%v starts with an empty log, and crashes after its service has received the snapshot.", empty)
		c.Boot(empty)
		crashAfterDelivery(c, empty)
	} else {
		c.Test("%v starts with an empty log, and crashes right after its reply to the first request that is large enough for the snapshot.", empty)
		hasReplied := false
		empty.CrashAtReply = func(r *rig.Request) bool {
			isSnapshot := r.Size >= rig.SnapshotSize && r.Term >= empty.Term
			hasReplied = hasReplied || isSnapshot
			return isSnapshot && r.MayBeAcknowledged()
		}
		c.Boot(empty)
		c.Require(c.Within(commitLimit, func() bool { return hasReplied }), noSnapshot)
		empty.CrashAtReply = nil
		if empty.Up() {
			c.Step("That reply has no term and may acknowledge nothing, so %v crashes only after its service has the snapshot.", empty)
			crashAfterDelivery(c, empty)
		}
	}
	expectSaved(c, index, empty)
	c.Step("%v restarts, and the cluster is given a new command.", empty)
	c.Boot(empty)
	expectAgreement(c, c.Servers...)
}

func crashAfterDelivery(c *rig.Cluster, s *rig.Server) {
	c.Require(c.Within(commitLimit, func() bool { return s.Installed > 0 }), "no snapshot was installed")
	c.Sleep(instant)
	c.Crash(s)
}

// entriesAfterConflictingSnapshot sends a snapshot that ends within the stale entries.
//
//	deposed  1 1 1 1 1 1 1  →  [1 2 2 2]
//	leader  [1 2 2 2]
func entriesAfterConflictingSnapshot(c *rig.Cluster) {
	first, _ := running(c, c.Servers...)
	c.IsolateAll()
	start(c, first, 5)
	marked := c.StartLarge(first, 20) // a string, which can be found in the persister
	f := forkFrom(c, first, 1, 3)
	isSaved := func() bool { return bytes.Contains(f.deposed.SavedState(), []byte(marked.Value.(string))) }
	c.Require(isSaved(), "a command could not be found in the saved state")
	index := f.leader.Applied
	snapshot(c, index, f.leader, f.voter)

	c.Test("%v receives the snapshot of %v. It ends at index %d, where %[1]v has a stale entry of term %[4]d.", f.deposed, f.leader, index, marked.Term)
	c.Link(f.leader, f.deposed, rig.Pass, rig.Pass)
	requireCatchUp(c, f.leader, f.deposed, func() bool { return f.deposed.Installed == index }, "no snapshot was installed")
	if c.Within(2*heartbeat, func() bool { return !isSaved() }) {
		return
	}
	c.Expose("%v asks %v for its vote, and no other server can win.", f.deposed, f.voter)
	c.Expect(favor(c, electionLimit, rig.Pass, f.deposed, f.voter),
		"%v installed the snapshot, but kept stale entries after index %d: "+
			"its persister still had %v (index %d, term %d). "+
			"Such entries make a log look outdated, which would explain why it won no election within %v.",
		f.deposed, index, marked, marked.Index, marked.Term, electionLimit)
}

// entriesAfterMatchingSnapshot sends a snapshot to a follower whose acknowledgement of a later
// entry is in flight.
//
//	leader    [1 1] 1
//	follower   1 1  1
//	helper     1 1
func entriesAfterMatchingSnapshot(c *rig.Cluster) {
	leader, followers := running(c, c.Servers...)
	follower, helper := followers[0], followers[1]
	c.Step("%v sends one command to %v, and that one and another to %v. The replies are delayed.", leader, helper, follower)
	c.Link(leader, helper, rig.Pass, rig.Hold)
	c.Link(leader, follower, rig.Pass, rig.Hold)
	first := transmit(c, leader, 1, helper)[0]
	c.IsolateAll()
	c.Link(leader, follower, rig.Pass, rig.Hold)
	second := transmit(c, leader, 1, follower)[0]

	c.Step("The reply of %v arrives, and %v commits the first command.", helper, leader)
	c.IsolateAll()
	c.Release(c.Held(leader, helper)...)
	requireApplied(c, leader, first, leader)
	snapshot(c, first.Index, leader)

	c.Test("The requests of %v reach %v for a moment. Then the delayed replies of %[2]v arrive.", leader, follower)
	c.Link(leader, follower, rig.Pass, rig.Drop)
	c.Within(3*heartbeat, func() bool { return follower.Has(first) })
	c.IsolateAll()
	c.Release(c.Held(leader, follower)...)
	c.Within(heartbeat, func() bool { return leader.Has(second) })
	expose(c, follower, helper)
}

func outdatedInstall(newerSnapshot bool) func(*rig.Cluster) {
	return func(c *rig.Cluster) {
		leader, other, follower, index := compacted(c, 0)
		c.Step("%v is isolated. %v starts, installs the snapshot, and commits three more commands with %v.", other, follower, leader)
		c.Connect(leader, follower)
		c.Boot(follower)
		requireCatchUp(c, leader, follower, func() bool { return follower.Installed == index }, "no snapshot was installed")
		outdated := c.Requests(leader, follower)
		last := commit(c, leader, 3, leader, follower)
		if newerSnapshot {
			snapshot(c, last-1, follower)
		}
		c.Test("All servers are isolated. %v receives copies of the earlier requests of %v, including the snapshot.", follower, leader)
		c.IsolateAll()
		repeat(c, outdated)
		expose(c, follower, other)
	}
}

func installBehindCommands(snapshotEvery int, calls string) func(*rig.Cluster) {
	return func(c *rig.Cluster) {
		leader, followers := running(c, c.Servers...)
		slow, other := followers[0], followers[1]
		c.Step("The service of %v stops reading applyCh, while %v commits four commands.", slow, leader)
		slow.PauseService()
		commit(c, leader, 4, leader, other)
		c.Sleep(heartbeat)
		c.Step("%v is isolated, and misses three commands.", slow)
		c.Connect(leader, other)
		snapshot(c, commit(c, leader, 3, leader, other), leader, other)
		c.Step("%v is connected again.", slow)
		c.Connect(c.Servers...)
		c.Sleep(2 * time.Second)
		c.Test("The service of %v continues.%s The cluster is given a new command.", slow, calls)
		slow.SnapshotEvery = snapshotEvery
		slow.ResumeService()
		expectAgreement(c, c.Servers...)
		if slow.SavedSnapshot() > 0 {
			expectSaved(c, slow.Installed, slow)
		}
	}
}

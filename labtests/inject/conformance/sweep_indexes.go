package conformance

import (
	"slices"

	"pontoon.dev/inject/conformance/rig"
)

// These scenarios let an index fall below, at and above each boundary of a log: its snapshot, its applied
// index, its commit index and its end.

var (
	installsAnywhere = &rig.Rule{ID: "installs-anywhere", Source: "§7, Figure 13", Guide: "snapshot-meets-append",
		Text: "A leader's snapshot can end at any index of a follower's log, or outside it. " +
			"The follower's service never moves backwards, and a restart loses nothing."}
	compactsAnywhere = &rig.Rule{ID: "compacts-anywhere", Source: "the lab", Guide: "snapshot-meets-append",
		Text: "A service may call Snapshot with any index that it has applied, even if Raft has a snapshot of that index."}
	backsUpToSnapshot = &rig.Rule{ID: "backs-up-to-snapshot", Source: "§5.3, §7", Guide: "backing-up",
		Text: "A reply can point before, at or after the leader's snapshot, which may be newer than the request. " +
			"The leader continues with entries if it has them, and otherwise with the snapshot."}
)

var indexSweeps = []experiment{
	{"install-at-each-index", installsAnywhere, 3, installAtEachIndex(false)},
	{"install-at-each-index-paused", installsAnywhere, 3, installAtEachIndex(true)},
	{"installs-out-of-order", installsAnywhere, 3, installsOutOfOrder},
	{"snapshot-at-each-index", compactsAnywhere, 3, snapshotAtEachIndex},
	{"snapshot-of-installed-index", compactsAnywhere, 3, snapshotOfInstalledIndex},
	{"append-around-snapshot", appendMeetsSnapshot, 3, appendAroundSnapshot},
	{"short-log-after-snapshot", backsUpToSnapshot, 3, rejection{snapshot: -1}.run},
	{"short-log-at-snapshot", backsUpToSnapshot, 3, rejection{snapshot: 0}.run},
	{"short-log-before-snapshot", backsUpToSnapshot, 3, rejection{snapshot: 1}.run},
	{"conflict-after-snapshot", backsUpToSnapshot, 3, rejection{stale: 5, snapshot: -1}.run},
	{"conflict-at-snapshot", backsUpToSnapshot, 3, rejection{stale: 3, snapshot: 0, followerCompacts: true}.run},
	{"conflict-before-snapshot", backsUpToSnapshot, 3, rejection{stale: 2, snapshot: 1}.run},
	{"compaction-overtakes-rejection", backsUpToSnapshot, 3, rejection{stale: 5, snapshot: 4, inFlight: true}.run},
	{"compaction-overtakes-ack", backsUpToSnapshot, 3, compactionOvertakesAck},
	{"compaction-overtakes-install", backsUpToSnapshot, 3, compactionOvertakesInstall},
}

// installAtEachIndex loses the replies of a follower, so that the leader sends it every snapshot that it takes.
//
//	index     1 2 3 4 5 6 7 8 9 10
//	follower      S   A   C   E       its snapshot, applied index (with a slow service), commit index and end
func installAtEachIndex(slowService bool) func(*rig.Cluster) {
	return func(c *rig.Cluster) {
		leader, followers := running(c, c.Servers...)
		s, other := followers[0], followers[1]
		c.Sleep(instant)
		first := leader.Applied + 1
		c.Step("%v commits four commands. %v receives its requests, but from now on the replies are lost.", leader, s)
		c.Link(leader, s, rig.Pass, rig.Drop)
		applied := commit(c, leader, 4, leader)
		c.Within(2*heartbeat, func() bool { return s.Applied == applied })
		snapshot(c, min(first+1, s.Applied), s)
		if slowService {
			c.Step("The service of %v stops reading applyCh.", s)
			s.PauseService()
		}
		committed := commit(c, leader, 2, leader)
		c.Step("%v is sent the entries up to index %d, and the commit index %d.", s, committed+2, committed)
		c.Link(leader, other, rig.Pass, rig.Hold)
		transmit(c, leader, 2, s)

		for index := first; index <= committed+3; index++ {
			if index == first+1 { // the follower can no longer get entries
				c.Link(leader, other, rig.Pass, rig.Pass)
				c.Release(c.Held(leader, other)...)
				commit(c, leader, 1, leader)
			}
			if !slowService { // which would show a fault only in a later round
				c.NextRound()
			}
			saved := s.SavedSnapshot()
			c.Test("Snapshot(%d) is called on %v, whose requests still reach %v.", index, leader, s)
			c.Snapshot(index, leader)
			awaitSnapshot(c, leader, s)
			if s.SavedSnapshot() < saved {
				break // the restart shows whether that does harm
			}
			if slowService && index == committed-1 { // a later snapshot could replace one that is still waiting
				c.Expose("The service of %v reads applyCh for a moment.", s)
				s.ResumeService()
				c.Sleep(instant)
				s.PauseService()
			}
		}
		c.EndRounds()
		c.Assume(slices.ContainsFunc(c.Requests(leader, s), hasSnapshot), noSnapshot)
		if slowService {
			c.Test("The service of %v continues, and calls Snapshot after every command.", s)
			s.SnapshotEvery = 1
			s.ResumeService()
		}
		expectRecovery(c, s)
	}
}

// awaitSnapshot gives a leader the time to send its new snapshot, and a follower the time to act on it.
func awaitSnapshot(c *rig.Cluster, leader, s *rig.Server) {
	before := len(c.Requests(leader, s))
	c.Within(heartbeat, func() bool {
		return slices.ContainsFunc(c.Requests(leader, s)[before:], func(r *rig.Request) bool { return r.Handled && hasSnapshot(r) })
	})
	c.Sleep(instant)
}

// expectRecovery expects agreement before and after a restart, which shows what the server has saved.
func expectRecovery(c *rig.Cluster, s *rig.Server) {
	c.Expose("All servers are connected, and are given a new command.")
	expectAgreement(c, c.Servers...)
	c.Expose("%v crashes and restarts, and the cluster is given a new command.", s)
	c.Restart(s)
	expectAgreement(c, c.Servers...)
}

// installsOutOfOrder delivers an older snapshot before any entries or commit index have followed the newer one.
func installsOutOfOrder(c *rig.Cluster) {
	leader, _ := running(c, c.Servers[:2]...)
	s := c.Servers[2]
	older := installSnapshot.lostRequest(c, leader, s)
	newer := installSnapshot.lostRequest(c, leader, s)
	if !s.Up() {
		c.Boot(s)
	}
	deliver := func(requests ...*rig.Request) {
		for _, r := range requests {
			c.Repeat(r)
			c.Sleep(instant)
		}
	}
	c.Test("%v has an empty log. It receives the second snapshot twice, and then the first.", s)
	deliver(newer, newer, older)
	c.Test("%v crashes and restarts, and receives the first snapshot again.", s)
	c.Restart(s)
	deliver(older)
	expose(c, leader, s)
}

// snapshotAtEachIndex goes up to the applied index, first with uncommitted entries after it and then without.
func snapshotAtEachIndex(c *rig.Cluster) {
	leader, followers, applied := filled(c, 2)
	c.Step("%v sends two more commands. The replies are delayed.", leader)
	for _, s := range followers {
		c.Link(leader, s, rig.Pass, rig.Hold)
	}
	last := transmit(c, leader, 2, followers...)[1]
	twice := func(index int) {
		c.Test("Snapshot(%d) is called twice on each server.", index)
		c.Snapshot(index, slices.Concat(c.Servers, c.Servers)...)
	}
	for index := 1; index <= applied; index++ {
		twice(index)
	}
	c.Step("The replies arrive.")
	c.Connect(c.Servers...)
	for _, s := range followers {
		c.Release(c.Held(leader, s)...)
	}
	c.Require(leader.Leads && leader.Term == last.Term, leaderChanged)
	expectApplied(c, leader, last, c.Servers...)
	c.Sleep(instant)
	twice(last.Index)
	expectRecovery(c, followers[0])
}

func snapshotOfInstalledIndex(c *rig.Cluster) {
	_, _, s, index := compacted(c, 0)
	c.Step("%v starts, and installs the snapshot.", s)
	c.Connect(c.Servers...)
	c.Boot(s)
	c.Require(c.Within(commitLimit, func() bool { return s.Installed == index }), "no snapshot was installed")
	c.Test("Snapshot(%d) is called on %v.", index, s)
	c.Snapshot(index, s)
	expectRecovery(c, s)
}

// appendAroundSnapshot moves a follower's snapshot over the prevLogIndex and the entries of old and new requests.
func appendAroundSnapshot(c *rig.Cluster) {
	leader, followers, last := filled(c, 2)
	s := followers[0]
	c.Sleep(instant)
	outdated := c.Requests(leader, s)
	c.Step("From now on the replies of %v are lost.", s)
	c.Link(leader, s, rig.Pass, rig.Drop)
	for index := last - 1; index <= min(last+2, s.Applied); index++ {
		c.NextRound()
		c.Test("Snapshot(%d) is called on %v. It receives copies of earlier requests, and a new command.", index, s)
		c.Snapshot(index, s)
		repeat(c, outdated)
		next := commit(c, leader, 1, leader)
		c.Within(heartbeat, func() bool { return s.Applied == next })
		c.Sleep(instant)
	}
	c.EndRounds()
	expectRecovery(c, s)
}

// rejection is a position for the first request of a new leader, which a follower rejects. Their logs have
// three common entries, and the leader has three more.
type rejection struct {
	stale            int  // the follower's entries after the common ones
	snapshot         int  // the index of the leader's snapshot, relative to the last common entry
	followerCompacts bool // the common entries
	inFlight         bool // the leader commits another entry and takes its snapshot while the rejection is in flight
}

func (p rejection) run(c *rig.Cluster) {
	first, followers, common := filled(c, 2)
	var leader, s *rig.Server
	if p.stale > 0 {
		f := forkFrom(c, first, p.stale, 3)
		leader, s = f.voter, f.deposed
	} else {
		leader, s = followers[0], followers[1]
		c.Step("%v is isolated, and misses three commands.", s)
		c.Connect(first, leader)
		commit(c, first, 3, first, leader)
	}
	if p.followerCompacts {
		snapshot(c, common, s)
	}
	if !p.inFlight {
		snapshot(c, common+p.snapshot, leader)
		repairs(c, leader, s)
		return
	}
	c.Step("%v is elected and commits a command. The replies of %v are delayed.", leader, s)
	appoint(c, rig.VotesOnly, leader, s)
	c.Connect(without(c.Servers, s)...)
	c.Link(leader, s, rig.Pass, rig.Hold)
	commit(c, leader, 1, leader)
	compactBeforeReplies(c, leader, s, common+p.snapshot)
}

// compactBeforeReplies has a leader take a snapshot before the held replies of a follower arrive.
func compactBeforeReplies(c *rig.Cluster, leader, s *rig.Server, index int) {
	c.Link(leader, s, rig.Drop, rig.Hold)
	snapshot(c, index, leader)
	c.Require(leader.Leads, leaderChanged)
	term, wasFollowed := leader.Term, leads(leader, s)
	replies := c.Held(leader, s)
	c.Assume(len(replies) > 0, noReply)
	c.Test("Any delayed replies of %v arrive. Then only %v and %[1]v are connected, and are given a new command.", s, leader)
	c.Release(replies...)
	c.Sleep(instant)
	c.Refresh(leader)
	if wasFollowed && len(replies) > 0 {
		checkStillLeads(c, leader, term)
	}
	expectAgreement(c, leader, s)
}

func compactionOvertakesAck(c *rig.Cluster) {
	leader, followers := running(c, c.Servers...)
	s := followers[0]
	c.Step("%v commits three commands, one after the other. The replies of %v are delayed.", leader, s)
	c.Link(leader, s, rig.Pass, rig.Hold)
	for range 3 {
		applies(c, transmit(c, leader, 1, s)[0], leader)
	}
	compactBeforeReplies(c, leader, s, leader.Applied-1)
}

func compactionOvertakesInstall(c *rig.Cluster) {
	leader, _, s, index := compacted(c, 2)
	c.Step("%v starts and receives the snapshot. The reply is delayed.", s)
	r := heldSnapshot(c, leader, s)
	if !s.Up() {
		c.Boot(s)
	}
	c.Require(c.HoldReply(r), "a handler did not return")
	compactBeforeReplies(c, leader, s, index+2)
}

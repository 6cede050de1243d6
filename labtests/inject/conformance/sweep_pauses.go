package conformance

import (
	"math/rand/v2"
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

var (
	rechecksAfterLock = &rig.Rule{ID: "rechecks-after-lock", Source: "§5.1, §5.2",
		Text: "Only the leader of a term accepts commands and sends entries in it. " +
			"A server's term, role and log can change whenever a goroutine does not hold the lock."}
	rechecksTimeout = &rig.Rule{ID: "rechecks-timeout", Source: "§5.2", Guide: "timers", Advice: true,
		Text: "A server checks its timeout and starts the election in one hold of the lock. " +
			"Otherwise it can depose a leader right after granting its vote or receiving its heartbeat."}
	copiesArguments = &rig.Rule{ID: "copies-arguments", Source: "the lab", Advice: true,
		Text: "The arguments of an RPC share no memory with the log. " +
			"Call encodes them without the lock, so it can send entries that a later leader has written."}
)

var (
	electionPauses = []experiment{{"heartbeat-before-lock", rechecksTimeout, 3, appendEntries.beforeLock}}
	logPauses      = []experiment{
		{"deposed-before-lock", rechecksAfterLock, 3, deposedBeforeLock},
		{"deposed-before-encoding", copiesArguments, 3, deposedBeforeEncoding},
	}
	snapshotPauses = []experiment{
		{"compacted-before-lock", rechecksAfterLock, 3, compactedBeforeLock},
		{"deposed-before-sending-snapshot", rechecksAfterLock, 3, deposedBeforeSendingSnapshot},
	}
)

// mostSites limits the lock sites of one run. Other seeds choose others.
const mostSites = 8

// lockSites returns where a leader takes its lock while it commits a command and sends heartbeats.
// There are none for a Raft that is not Go source, or has no lock.
func lockSites(c *rig.Cluster, leader *rig.Server) []rig.LockSite {
	watch := c.WatchLocks(leader)
	commit(c, leader, 1, leader)
	c.Sleep(heartbeat)
	watch.End()
	return watch.Sites
}

func someOf(sites []rig.LockSite) []rig.LockSite {
	rand.Shuffle(len(sites), func(i, j int) { sites[i], sites[j] = sites[j], sites[i] })
	return sites[:min(len(sites), mostSites)]
}

// currentLeader returns the leader of a cluster that has just agreed on a command.
func currentLeader(c *rig.Cluster) (leader *rig.Server, followers []*rig.Server) {
	leader = leaderOf(c.Servers...)
	c.Require(leader != nil, leaderChanged)
	return leader, without(c.Servers, leader)
}

func deposedBeforeLock(c *rig.Cluster) {
	leader, _ := running(c, c.Servers...)
	for _, site := range someOf(lockSites(c, leader)) {
		c.NextRound()
		leader, _ = currentLeader(c)
		c.Step("The goroutines of the leader, %v, are held before Lock at %s.", leader, site)
		expectRecheck(c, leader, site)
	}
}

func deposedBeforeEncoding(c *rig.Cluster) {
	leader, _ := running(c, c.Servers...)
	c.Step("The goroutines of the leader, %v, are held in Call, before it encodes their arguments.", leader)
	pause := c.PauseAtCall(leader)
	deposeDuring(c, pause, leader)
	c.AppliesIf(pause.Held > 0, "no goroutine could be held in Call")
	resume(c, pause, leader, "")
	expectProgress(c, c.Servers...)
	c.Expect(pause.Changed == "", "The arguments that %v had passed to %s changed before Call encoded them.", leader, pause.Changed)
}

// deposedBeforeSendingSnapshot tries the sites that a leader passes only when a follower needs its snapshot.
func deposedBeforeSendingSnapshot(c *rig.Cluster) {
	leader, _ := running(c, c.Servers...)
	usual := lockSites(c, leader)
	leader, follower := needsSnapshot(c)
	sites := slices.DeleteFunc(lockSites(c, leader), func(site rig.LockSite) bool { return slices.Contains(usual, site) })
	c.AppliesIf(len(sites) > 0 || slices.ContainsFunc(c.Requests(leader, follower), hasSnapshot), noSnapshot)
	for i, site := range someOf(sites) {
		c.NextRound()
		if i > 0 {
			leader, _ = needsSnapshot(c)
		}
		c.Step("The goroutines of the leader, %v, are held before Lock at %s.", leader, site)
		expectRecheck(c, leader, site)
	}
}

// needsSnapshot has the leader discard entries that a follower has not acknowledged. Its replies stay lost.
func needsSnapshot(c *rig.Cluster) (leader, follower *rig.Server) {
	leader, followers := currentLeader(c)
	c.Step("%v commits two commands. The replies of %v are lost.", leader, followers[0])
	c.Link(leader, followers[0], rig.Pass, rig.Drop)
	snapshot(c, commit(c, leader, 2, leader), leader)
	return leader, followers[0]
}

// deposeDuring replaces a leader and the end of its log while some of its goroutines are held. It returns the
// new leader, its voter, and the commands that the old one was given. It waits for nothing that the held goroutines
// might block.
func deposeDuring(c *rig.Cluster, pause *rig.Pause, old *rig.Server) (leader, voter *rig.Server, commands []*rig.Command) {
	commands = []*rig.Command{c.GoStart(old)}
	c.Within(heartbeat, func() bool { return pause.Held > 0 })
	c.IsolateAll()
	for range 3 {
		commands = append(commands, c.GoStart(old))
	}
	leader, voters := settle(c, without(c.Servers, old)...)
	term := leader.Term
	c.Step("%v is given commands and isolated. %v is elected in term %d, and sends it a new command.", old, leader, term)
	c.Link(leader, old, rig.Pass, rig.Pass)
	last := commit(c, leader, 1, leader)
	c.Within(heartbeat, func() bool { return old.Applied >= last })
	c.Require(leader.Term == term, leaderChanged)
	return leader, voters[0], commands
}

// resume ends the pause of a deposed leader. site is "" unless the pause is before a lock.
func resume(c *rig.Cluster, pause *rig.Pause, old *rig.Server, site rig.LockSite) {
	if site != "" && pause.Held > 0 {
		c.Test("The goroutines of %v continue with Lock at %s, and all servers are connected.", old, site)
	} else {
		c.Test("The goroutines of %v continue, and all servers are connected.", old)
	}
	c.Connect(c.Servers...)
	pause.End()
	c.Sleep(2 * instant)
}

// expectRecheck deposes a leader during a pause, and expects that it never acts as the leader of the new term.
func expectRecheck(c *rig.Cluster, old *rig.Server, site rig.LockSite) {
	const usurped = "%v called %s with term %d, whose leader is %v."
	pause := c.PauseAtLock(old, site)
	leader, voter, commands := deposeDuring(c, pause, old)
	term := leader.Term
	if r := requestAsLeader(c, old, leader, voter, term); r != nil {
		c.Test("Before any held goroutine continues, another goroutine of %v has sent a request.", old)
		c.Blame(r, usurped, old, r.Method(), term, leader)
	}
	resume(c, pause, old, site)
	for _, cmd := range commands {
		c.Expect(!cmd.Accepted || cmd.Term != term, "Start on %v accepted %v in term %d, whose leader is %v.", old, cmd, term, leader)
	}
	if r := requestAsLeader(c, old, leader, voter, term); r != nil {
		c.Blame(r, usurped, old, r.Method(), term, leader)
	}
	expectProgress(c, c.Servers...)
}

// requestAsLeader returns a heartbeat or a snapshot that a deposed leader has sent with its successor's term, or nil.
func requestAsLeader(c *rig.Cluster, old, leader, voter *rig.Server, term int) *rig.Request {
	beat := lastHeartbeat(c, leader, voter)
	sent, known := beat.TermField()
	if !known || sent != term || beat.Method() == firstMethod(c, leader, voter) {
		return nil // the requests of a leader cannot be told from others
	}
	for _, r := range slices.Concat(c.Requests(old, leader), c.Requests(old, voter)) {
		sent, _ := r.TermField()
		needsLeader := r.Method() == beat.Method() || hasSnapshot(r)
		if needsLeader && sent == term {
			return r
		}
	}
	return nil
}

// compactedBeforeLock lets a leader discard entries for which a held goroutine may already have an index.
func compactedBeforeLock(c *rig.Cluster) {
	leader, _ := running(c, c.Servers...)
	for _, site := range someOf(lockSites(c, leader)) {
		c.NextRound()
		leader, followers := currentLeader(c)
		c.Step("%v commits two commands. The replies of %v are lost.", leader, followers[0])
		c.Link(leader, followers[0], rig.Pass, rig.Drop)
		last := commit(c, leader, 2, leader)
		c.Sleep(instant)

		c.Test("Snapshot(%d) is called on %v, while its goroutines are held before Lock at %s.", last, leader, site)
		pause := c.PauseAtLock(leader, site)
		c.GoStart(leader)
		c.Within(heartbeat, func() bool { return pause.Held > 0 })
		c.Sleep(instant)
		c.GoSnapshot(last, leader)
		c.Sleep(instant)
		pause.End()
		expectAgreement(c, c.Servers...)
	}
}

// beforeLock lets a server receive a heartbeat or grant its vote after its timeout, but before it has acted on that.
// The server starts empty for each site, and reaches no other server.
func (kind rpcKind) beforeLock(c *rig.Cluster) {
	s := c.Servers[0]
	leader, _ := elected(c, c.Servers[1:]...)
	r := kind.lostRequest(c, leader, s)
	c.Crash(c.Servers...)
	c.Boot(s)
	begin, watch := time.Now(), c.WatchLocks(s)
	campaigned := campaignsIn(c, s, 0)
	watch.End()
	if !campaigned {
		return // a PreVote deposes no leader
	}
	timeout := time.Since(begin)
	for _, site := range someOf(watch.Sites) {
		c.NextRound()
		c.Wipe(s)
		c.Boot(s)
		initial := s.Term
		c.Test("%v starts alone. Its goroutines are held before Lock at %s, until it has received a %s.", s, site, kind)
		pause := c.PauseAtLock(s, site)
		c.Within(2*timeout, func() bool { return pause.Held > 0 })
		wasFollower := s.Term == initial
		granted, _ := c.Deliver(r).Granted()
		c.Sleep(instant)
		resetsTimer := kind == appendEntries || granted
		isFollowing := wasFollower && s.Term == r.Term && resetsTimer
		pause.End()
		if isFollowing && pause.Held > 0 {
			c.Expect(!c.Within(instant, func() bool { return s.Term > r.Term }),
				"%v started an election right after a %s, which had arrived while it waited for Lock at %s.", s, kind, site)
		}
	}
}

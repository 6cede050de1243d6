package conformance

import (
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

var (
	timerResets = &rig.Rule{ID: "timer-resets", Source: "Figure 2, followers", Guide: "timers", Advice: true,
		Text: "Only a granted vote or a request of the current leader resets the election timer. Other resets delay elections."}
	timerRestarts = &rig.Rule{ID: "timer-restarts", Source: "Figures 2 and 13", Guide: "timers", Advice: true,
		Text: "A new election, a granted vote and every request of the current leader, including a snapshot, reset the election timer. " +
			"Otherwise a server deposes a working leader."}
	sendsWithoutReply = &rig.Rule{ID: "sends-without-reply", Source: "§5.2", Guide: "timers", Advice: true,
		Text: "A leader sends the next heartbeat without waiting for the last reply. The lab's unreliable network delays replies for seconds."}
	stepsDownOnReply = &rig.Rule{ID: "steps-down-on-reply", Source: "§5.1", Advice: true,
		Text: "A rejection carries the higher term, and makes a deposed leader step down."}
	keepsOwnVote = &rig.Rule{ID: "keeps-own-vote", Source: "§5.2, Figure 2", Guide: "votes", Advice: true,
		Text: "votedFor is reset only in a new term, also when a candidate steps down. Otherwise it votes twice in one term. That alone elects no second leader, but the same reset on a follower does."}
	evenClusters = &rig.Rule{ID: "even-clusters", Source: "§5.2, §5.3", Advice: true,
		Text: "Half of the servers are not a majority. The labs' clusters all have an odd size."}
	fewRequests = &rig.Rule{ID: "few-requests", Source: "the lab", Guide: "timers", Advice: true,
		Text: "An idle cluster sends about ten heartbeats a second to each follower, without entries that were acknowledged."}
	stopsAfterKill = &rig.Rule{ID: "stops-after-kill", Source: "the lab", Advice: true,
		Text: "A server's goroutines stop after Kill. Otherwise they slow down later tests."}
	backsUpQuickly = &rig.Rule{ID: "backs-up-quickly", Source: "end of §5.3", Guide: "backing-up", Advice: true,
		Text: "A leader backs up by more than one entry for each rejection. The tests with an unreliable network can time out otherwise."}
	catchesUpIdle = &rig.Rule{ID: "catches-up-idle", Source: "§5.3", Advice: true,
		Text: "A leader brings a follower up to date without waiting for a new command."}
	compactsAllApplied = &rig.Rule{ID: "compacts-all-applied", Source: "the lab", Advice: true,
		Text: "Snapshot also takes effect for the last index that was applied. A service with one client passes no other, so its log would keep growing."}
	unlockedApply = &rig.Rule{ID: "unlocked-apply", Source: "the lab", Guide: "applych", Advice: true,
		Text: "Start does not wait for the reader of applyCh. That can deadlock with snapshots and services."}
)

// SideAdvice lists the advice that a scenario can give besides testing its own rule.
var SideAdvice = []*rig.Rule{timerResets, timerRestarts, keepsOwnVote, keepsLeading, catchesUpIdle, needsNoElection}

var electionAdvice = []experiment{
	{"deposed-heartbeats", timerResets, 3, deposedHeartbeats},
	{"higher-term-reply", stepsDownOnReply, 3, higherTermReply},
	{"vote-after-stepping-down", keepsOwnVote, 3, voteAfterSteppingDown},
	{"two-of-four-votes", evenClusters, 4, minorityElection},
	{"idle-requests", fewRequests, 3, idleRequests},
	{"killed-server", stopsAfterKill, 3, killedServer},
}

var logAdvice = []experiment{
	{"denied-votes", timerResets, 3, deniedVotes},
	{"two-of-four-copies", evenClusters, 4, minorityCommit},
	{"heartbeat-size", fewRequests, 3, heartbeatSize},
	{"long-conflict", backsUpQuickly, 3, longConflict},
	{"idle-catch-up", catchesUpIdle, 3, idleCatchUp},
	{"paused-service", unlockedApply, 3, pausedService},
}

// stillLeading is replaced, for a scenario that needs the heartbeats of the deposed leader.
func stillLeading(c *rig.Cluster) (deposed, follower *rig.Server) {
	deposed, _, follower = replaced(c)
	c.Require(deposed.Leads, steppedDown)
	return deposed, follower
}

func deposedHeartbeats(c *rig.Cluster) {
	deposed, follower := stillLeading(c)
	c.Test("%v receives only the heartbeats of %v, whose term is over. The replies are lost.", follower, deposed)
	c.IsolateAll()
	c.Link(deposed, follower, rig.Pass, rig.Drop)
	c.Require(heardFrom(c, deposed, follower), noHeartbeat)
	since := time.Now()
	c.Eventually(func() bool {
		return c.Within(timerLimit, func() bool { return follower.LastSent.After(since) })
	}, "%v received only heartbeats of an earlier term, and started no election", follower)
}

func higherTermReply(c *rig.Cluster) {
	deposed, follower := stillLeading(c)
	c.Test("The heartbeats of %v reach %v, which is in term %d, and the replies arrive.", deposed, follower, follower.Term)
	c.Link(deposed, follower, rig.Pass, rig.Pass)
	c.Require(exchanged(c, deposed, follower, func(*rig.Request) bool { return true }), noHeartbeat)
	expectStepDown(c, deposed, appendEntries)
}

// expectStepDown is for a leader whose request a server of a higher term has just handled.
func expectStepDown(c *rig.Cluster, leader *rig.Server, request rpcKind) {
	c.Eventually(func() bool {
		return c.Within(3*time.Second, func() bool { return !leader.Leads })
	}, "%v got a reply to its %s from a server of a higher term, and did not step down", leader, request)
}

// voteAfterSteppingDown makes a second vote of a former candidate visible. Any majority includes
// a voter of the term's leader, so that voter has to forget its vote.
func voteAfterSteppingDown(c *rig.Cluster) {
	winner, loser, voter := defeated(c)
	term := winner.Term
	c.Step("%v is replaced by a server with an empty persister, which becomes a candidate in term %d.", voter, term)
	c.Connect(winner, loser)
	c.Wipe(voter)
	c.Link(voter, loser, rig.Hold, rig.Pass)
	c.Boot(voter)
	c.Require(c.Within(timerLimit, func() bool { return len(currentRequests(c, voter, loser)) > 0 && voter.Term >= term }), needsTerms)
	c.Require(voter.Term == term && loser.Term == term, leaderChanged)
	requests := delayed(c, voter, loser)
	c.Test("%v receives the vote request of %v.", loser, voter)
	c.Release(requests...)
	c.Expect(!c.Within(2*instant, func() bool { return voter.Leads && voter.Term == term }),
		"%v won term %d with the vote of %v, which had already voted for itself in that term.", voter, term, loser)
}

// replyDelay is how long the network holds a slow reply.
const replyDelay = 2 * time.Second

func slowReply(c *rig.Cluster) {
	elected(c, c.Servers...)
	leader, followers := steady(c, c.Servers...)
	slow := followers[0]
	c.Test("One reply of %v to the leader, %v, is delayed for %v. The requests of %[1]v are lost.", slow, leader, replyDelay)
	c.Connect(leader, followers[1])
	c.Link(leader, slow, rig.Pass, rig.Hold)
	c.Require(c.Within(time.Second, func() bool { return len(c.Held(leader, slow)) > 0 }), noHeartbeat)
	expectHeartbeat(c, leader, slow)
}

// expectHeartbeat expects a further request of a leader, while the network keeps holding its earlier calls.
func expectHeartbeat(c *rig.Cluster, leader, slow *rig.Server) {
	term, before := leader.Term, len(c.Requests(leader, slow))
	c.Link(leader, slow, rig.Pass, rig.Pass)
	hasSent := c.Within(replyDelay, func() bool { return len(c.Requests(leader, slow)) > before })
	c.Require(leader.Leads && leader.Term == term, leaderChanged)
	c.Expect(hasSent, "%v sent %v no request for %v, while it waited for one reply.", leader, slow, replyDelay)
}

func idleRequests(c *rig.Cluster) {
	elected(c, c.Servers...)
	expectFewRequests(c)
}

func requestsAfterCommand(c *rig.Cluster) {
	running(c, c.Servers...)
	c.Sleep(heartbeat)
	expectFewRequests(c)
}

func expectFewRequests(c *rig.Cluster) {
	const most = 60 // the limit of the lab's test that counts RPCs
	count := func() (n int) {
		for _, from := range c.Servers {
			for _, to := range c.Servers {
				n += len(c.Requests(from, to))
			}
		}
		return n
	}
	c.Test("The cluster is idle for a second.")
	before := count()
	c.Sleep(time.Second)
	c.Expect(count()-before <= most, "The servers sent %d requests in one idle second. The lab's tests allow %d.", count()-before, most)
}

func killedServer(c *rig.Cluster) {
	leader, _ := elected(c, c.Servers...)
	c.RequireKill(leader)
	c.Test("Kill is called on all servers.")
	c.Crash(c.Servers...)
	c.Sleep(3 * time.Second)
	since := time.Now()
	c.Sleep(3 * time.Second)
	for _, s := range c.Servers {
		c.Expect(!s.LastSent.After(since), "%v still sent requests 3 s after Kill.", s)
	}
}

// deniedVotes delivers a hopeless candidate's requests four times as fast as it sent them.
func deniedVotes(c *rig.Cluster) {
	const elections = 20
	leader, voter, behind, _ := lagging(c, 1)
	begin, term := time.Now(), behind.Term
	c.Require(c.Within(timerLimit, func() bool { return behind.Term > term+1 }), needsTerms)
	c.Within(time.Minute, func() bool { return behind.Term > term+elections })
	c.Require(behind.Term > term+elections && leads(leader, voter), leaderChanged)
	interval, timeout := time.Since(begin)/elections, followerTimeout(c, leader, behind)
	pause := interval / 4
	requests := slices.DeleteFunc(slices.Clone(c.Requests(behind, voter)), func(r *rig.Request) bool { return r.Term <= voter.Term })
	requests = slices.CompactFunc(requests, func(a, b *rig.Request) bool { return a.Term == b.Term })
	c.Require(len(requests) >= elections-2, "a candidate waited for one reply before its next request")
	if retry := requests[len(requests)-1].Sent.Sub(requests[0].Sent) / time.Duration(len(requests)-1); retry < timeout/5 {
		c.Test("%v stays isolated, and holds one election after another.", behind)
		c.Fail(timerRestarts, rig.Facts{}, "As a candidate, %v began a new term every %v. As a follower, it had waited %v for its leader.",
			behind, retry.Round(time.Millisecond), timeout.Round(time.Millisecond))
		return
	}

	c.Test("%v is isolated, but every %v it receives a delayed vote request of %v, which it must deny.", voter, pause.Round(time.Millisecond), behind)
	c.IsolateAll()
	since := time.Now()
	c.Eventually(func() bool {
		hasCampaigned := slices.ContainsFunc(requests, func(r *rig.Request) bool {
			c.Repeat(r)
			return c.Within(pause, func() bool { return voter.LastSent.After(since) })
		})
		c.AppliesIf(hasCampaigned || time.Since(since) > 3*timeout, "the vote requests did not outlast a follower's election timeout")
		return hasCampaigned
	}, "%v kept denying vote requests, and started no election of its own", voter)
}

// followerTimeout returns how long after the leader's last request an isolated follower sent a request in a later term.
func followerTimeout(c *rig.Cluster, leader, follower *rig.Server) time.Duration {
	var contact time.Time
	for _, r := range c.Requests(leader, follower) {
		if r.Handled {
			contact = r.Sent
		}
	}
	for _, r := range c.Requests(follower, leader) {
		if r.Term > leader.Term {
			return r.Sent.Sub(contact)
		}
	}
	return 0
}

func heartbeatSize(c *rig.Cluster) {
	const commands = 50
	leader, followers := running(c, c.Servers...)
	idleSize := func() int {
		c.Sleep(2 * heartbeat)
		requests := c.Requests(leader, followers[0])
		c.Require(leads(leader, followers...) && len(requests) > 0, leaderChanged)
		return requests[len(requests)-1].Size
	}
	before := idleSize()
	c.Test("All servers apply %d more commands, and the cluster is idle again.", commands)
	commit(c, leader, commands, c.Servers...)
	after := idleSize()
	c.Expect(after < before+3*commands, "An idle heartbeat of %v grew from %d to %d bytes with %d more commands.",
		leader, before, after, commands)
}

func longConflict(c *rig.Cluster) {
	f := forked(c, longRepair, longRepair)
	expectQuickRepair(c, f.voter, f.deposed, "conflicting")
}

// longRepair is the number of entries over which a leader has to back up.
const longRepair = 60

// expectQuickRepair elects a leader, and counts its requests to a follower whose entries are conflicting or missing.
func expectQuickRepair(c *rig.Cluster, leader, follower *rig.Server, defect string) {
	c.Step("%v is elected by %v.", leader, follower)
	appoint(c, rig.VotesOnly, leader, follower)
	c.Test("%v starts a command, and repairs the %d %s entries of %v.", leader, longRepair, defect, follower)
	c.Connect(leader, follower)
	before, term := len(c.Requests(leader, follower)), leader.Term
	cmd := start(c, leader, 1)[0]
	requests := func() int { return len(c.Requests(leader, follower)) - before }
	c.Within(timerLimit, func() bool { return leader.Has(cmd) || requests() >= longRepair-10 })
	c.Require(leader.Term == term, leaderChanged)
	c.Expect(leader.Has(cmd), "%v sent %d requests to %v, and had still not replaced its %d %s entries.",
		leader, requests(), follower, longRepair, defect)
}

func idleCatchUp(c *rig.Cluster) {
	_, current, behind, last := lagging(c, 3)
	c.Step("%v is elected by %v.", current, behind)
	appoint(c, rig.VotesOnly, current, behind)
	c.Test("Only %v and %v are connected. No command is started.", current, behind)
	c.Connect(current, behind)
	expectCatchUp(c, current, behind, last)
}

func idleInstall(c *rig.Cluster) {
	leader, _, empty, index := compacted(c, 0)
	c.Test("%v starts with an empty log, and all servers are connected. No command is started.", empty)
	c.Connect(c.Servers...)
	c.Boot(empty)
	expectCatchUp(c, leader, empty, index)
}

// expectCatchUp expects a follower's service to reach an index, provided that the leader stays.
func expectCatchUp(c *rig.Cluster, leader, follower *rig.Server, index int) {
	term := leader.Term
	c.Eventually(func() bool {
		ok := c.Within(commitLimit, func() bool { return follower.Applied >= index })
		c.Require(ok || leader.Term == term, leaderChanged)
		return ok
	}, "Without a new command, %v did not bring %v up to index %d", leader, follower, index)
}

func snapshotOfAppliedIndex(c *rig.Cluster) {
	_, _, last := filled(c, 2)
	durableSnapshot(c, last-1, c.Servers...)
	c.Test("The services take another snapshot, of all that they have applied.")
	snapshot(c, last, c.Servers...)
	for _, s := range c.Servers {
		c.Expect(c.Within(time.Second, func() bool { return s.SavedSnapshot() >= last }),
			"%v did not save the snapshot of index %d, the last that it had applied.", s, last)
	}
}

func pausedService(c *rig.Cluster) {
	leader, _ := running(c, c.Servers...)
	c.Test("The service of %v stops reading applyCh, and calls Start a few times.", leader)
	leader.PauseService()
	for range 4 {
		cmd := c.GoStart(leader)
		if !c.Within(2*time.Second, func() bool { return cmd.Returned }) {
			c.Fail(nil, rig.Facts{Blocked: "Start"}, "Start on %v did not return for 2 s while its service was not reading applyCh.", leader)
		}
		c.Sleep(heartbeat)
	}
}

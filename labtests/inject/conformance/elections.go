package conformance

import (
	"fmt"
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

var (
	startsElections = &rig.Rule{ID: "starts-elections", Source: "§5.2", Guide: "timers",
		Text: "A follower or candidate whose election timeout elapses starts a new election."}
	randomTimeouts = &rig.Rule{ID: "random-timeouts", Source: "§5.2", Guide: "timers",
		Text: "Election timeouts are random, so that split votes are resolved."}
	needsMajority = &rig.Rule{ID: "needs-majority", Source: "§5.2", Guide: "votes",
		Text: "A candidate wins only with votes from a majority of all servers in one term."}
	majorityElects = &rig.Rule{ID: "majority-elects", Source: "§5.2", Guide: "votes",
		Text: "A connected majority elects a leader, whatever the other servers do."}
	heartbeats = &rig.Rule{ID: "heartbeats", Source: "§5.2", Guide: "timers",
		Text: "A leader's heartbeats keep its followers in its term, and from starting elections."}
	stepsDown = &rig.Rule{ID: "steps-down", Source: "§5.1, §5.2", Guide: "isolated-server",
		Text: "A server becomes a follower when a request has a higher term, or is from the leader of its own term."}
)

var electionScenarios = []experiment{
	{"election-timeout", startsElections, 3, electionTimeout},
	{"random-timeouts", randomTimeouts, 3, timeoutsDiffer},
	{"one-of-three-votes", needsMajority, 3, minorityElection},
	{"two-of-five-votes", needsMajority, 5, minorityElection},
	{"first-election", majorityElects, 3, firstElection(3)},
	{"two-of-three-votes", majorityElects, 3, firstElection(2)},
	{"three-of-five-votes", majorityElects, 5, firstElection(3)},
	{"idle-leader", heartbeats, 3, idleLeader},
	{"leader-isolated", majorityElects, 3, reelection(rig.Drop, "are lost")},
	{"vote-request-hangs", majorityElects, 3, reelection(rig.Hold, "do not return")},
	{"heartbeat-hangs", heartbeats, 3, heartbeatHangs},
	{"higher-term-request", stepsDown, 3, higherTermRequest},
	{"candidate-meets-leader", stepsDown, 3, candidateMeetsLeader},
	{"deposed-leader-timeout", startsElections, 3, deposedLeaderTimeout},
	{"second-leadership", heartbeats, 3, secondLeadership},
}

func expectRequest(c *rig.Cluster, s *rig.Server) {
	since := time.Now()
	c.Eventually(func() bool {
		return c.Within(timerLimit, func() bool { return s.LastSent.After(since) })
	}, "%v was isolated, and sent no vote request", s)
}

func electionTimeout(c *rig.Cluster) {
	s := c.Servers[0]
	c.Test("%v starts, and all of its requests are lost.", s)
	c.Boot(s)
	expectRequest(c, s)
	c.Sleep(3 * time.Second)
	c.Step("%v stays isolated.", s)
	expectRequest(c, s)
}

func timeoutsDiffer(c *rig.Cluster) {
	const enough, tolerance = 45, 3 * time.Millisecond
	c.Test("All servers start, and all requests are lost.")
	c.Boot(c.Servers...)
	var intervals []time.Duration
	differ := func() bool { return len(intervals) > 0 && slices.Max(intervals)-slices.Min(intervals) > tolerance }
	for i := 0; i < 40 && !differ() && len(intervals) < enough; i++ {
		c.Sleep(time.Second)
		intervals = nil
		for i, s := range c.Servers {
			firsts := slices.CompactFunc(slices.Clone(c.Requests(s, c.Servers[(i+1)%3])), func(a, b *rig.Request) bool { return a.Term == b.Term })
			for j := 1; j < len(firsts); j++ {
				intervals = append(intervals, firsts[j].Sent.Sub(firsts[j-1].Sent))
			}
		}
	}
	if !differ() {
		c.Require(len(intervals) >= enough, needsTerms)
		c.Expect(false, "All %d intervals between two elections of a server were %v long.", len(intervals), intervals[0].Round(time.Millisecond))
	}
}

func minorityElection(c *rig.Cluster) {
	minority := c.Servers[:len(c.Servers)/2]
	c.Test("All servers stay down except %s, in a cluster of %d.", names(minority...), len(c.Servers))
	c.Connect(minority...)
	c.Boot(minority...)
	var leader *rig.Server
	c.Within(5*time.Second, func() bool { leader = leaderOf(minority...); return leader != nil })
	c.Expect(leader == nil, "%v became the leader, although only %d of %d servers were running.", leader, len(minority), len(c.Servers))
}

func firstElection(n int) func(*rig.Cluster) {
	return func(c *rig.Cluster) {
		majority := c.Servers[:n]
		c.Test("%s start, in a cluster of %d. No message between them is lost.", names(majority...), len(c.Servers))
		c.Connect(majority...)
		c.Boot(majority...)
		expectElection(c, majority...)
	}
}

// steady waits until the followers are in the leader's term, and no earlier election is in progress.
func steady(c *rig.Cluster, servers ...*rig.Server) (leader *rig.Server, followers []*rig.Server) {
	c.Connect(servers...)
	c.Sleep(time.Second)
	requireLeader(c, servers...)
	leader = leaderOf(servers...)
	return leader, without(servers, leader)
}

// expectStableLeader expects that no server leaves the leader's term.
func expectStableLeader(c *rig.Cluster, leader *rig.Server, followers ...*rig.Server) {
	term := leader.Term
	watchTerm(c, leader, followers...)
	expectSameLeader(c, term, leader, followers...)
}

// watchTerm waits for several election timeouts, or until the leader steps down or a follower leaves its term.
func watchTerm(c *rig.Cluster, leader *rig.Server, followers ...*rig.Server) {
	term := leader.Term
	c.Within(4*time.Second, func() bool { return leader.Term != term || !leads(leader, followers...) })
}

// expectSameLeader expects that the leader still leads a term, and that the followers are in it.
func expectSameLeader(c *rig.Cluster, term int, leader *rig.Server, followers ...*rig.Server) {
	for _, s := range followers {
		if s.Term > term {
			c.Fail(nil, rig.Facts{LeftTerm: true}, "%v had left term %d, whose leader was %v. %s",
				s, term, leader, describeHeartbeats(c.Requests(leader, s), term))
		}
	}
	c.Expect(leader.Leads && leader.Term == term, "%v no longer led term %d, although it reached a majority.", leader, term)
	for _, s := range followers {
		c.Expect(s.Term == term, "%v was still in term %d, and its leader %v in term %d.", s, s.Term, leader, term)
	}
}

// describeHeartbeats says when a follower last received a request of a term's leader, and how often those were sent.
func describeHeartbeats(requests []*rig.Request, term int) string {
	text := "It had received no request from that leader."
	requests = slices.DeleteFunc(slices.Clone(requests), func(r *rig.Request) bool { return !r.ByLeader || r.Term != term })
	var longest time.Duration
	for i, r := range requests {
		if r.Handled {
			text = fmt.Sprintf("It had received that leader's last request %v earlier.", time.Since(r.Sent).Round(time.Millisecond))
		}
		if i > 0 {
			longest = max(longest, r.Sent.Sub(requests[i-1].Sent).Round(time.Millisecond))
		}
	}
	if longest > 0 {
		text += fmt.Sprintf(" Until then, the heartbeats were up to %v apart.", longest)
	}
	return text
}

func idleLeader(c *rig.Cluster) {
	c.Step("All servers start.")
	c.Connect(c.Servers...)
	c.Boot(c.Servers...)
	requireLeader(c, c.Servers...)
	leader, followers := steady(c, c.Servers...)
	c.Test("%v leads term %d, and no message is lost.", leader, leader.Term)
	expectStableLeader(c, leader, followers...)
}

func reelection(toLeader rig.Action, fate string) func(*rig.Cluster) {
	return func(c *rig.Cluster) {
		leader, followers := elected(c, c.Servers...)
		c.Test("The leader, %v, is isolated. Calls to it %s.", leader, fate)
		c.Connect(followers...)
		for _, s := range followers {
			c.Link(s, leader, toLeader, rig.Drop)
		}
		expectElection(c, followers...)
	}
}

func heartbeatHangs(c *rig.Cluster) {
	elected(c, c.Servers...)
	leader, followers := steady(c, c.Servers...)
	c.Test("The calls of the leader, %v, to %v no longer return. %v stays connected.", leader, followers[1], followers[0])
	c.Connect(leader, followers[0])
	c.Link(leader, followers[1], rig.Hold, rig.Drop)
	expectStableLeader(c, leader, followers[0])
}

// replaced isolates the first leader until the other two servers have elected another.
func replaced(c *rig.Cluster) (deposed, leader, follower *rig.Server) {
	deposed, others := elected(c, c.Servers...)
	c.Step("The leader, %v, is isolated until the others have elected a new one.", deposed)
	leader, others = settle(c, others...)
	return deposed, leader, others[0]
}

func higherTermRequest(c *rig.Cluster) {
	deposed, leader, _ := replaced(c)
	term := leader.Term
	c.Test("The requests of %v, the leader of term %d, reach %v.", leader, term, deposed)
	c.Link(leader, deposed, rig.Pass, rig.Drop)
	c.Require(heardFrom(c, leader, deposed), noHeartbeat)
	c.Eventually(func() bool {
		return c.Within(time.Second, func() bool { return deposed.Term >= term && !deposed.Leads })
	}, "%v did not become a follower in term %d", deposed, term)
}

// defeated has a candidate receive a heartbeat of the winner of its term.
func defeated(c *rig.Cluster) (winner, loser, voter *rig.Server) {
	winner, loser, voter = rivals(c, rig.Drop)
	term := loser.Term
	c.Step("%v starts and elects %v, whose heartbeats also reach %v.", voter, winner, loser)
	c.Boot(voter)
	c.Link(winner, loser, rig.Pass, rig.Pass)
	c.Link(loser, voter, rig.Drop, rig.Drop)
	c.Lose(c.Held(loser, voter)...)
	wins(c, winner, voter, rig.Pass)
	c.Require(heardFrom(c, winner, loser), noHeartbeat)
	c.Sleep(instant)
	c.Refresh(c.Servers...)
	c.Require(winner.Term == term && leads(winner, c.Servers...), "the second candidate timed out too early")
	return winner, loser, voter
}

func candidateMeetsLeader(c *rig.Cluster) {
	winner, loser, voter := defeated(c)
	term := winner.Term
	c.Test("%v, which was a candidate in term %d, keeps receiving that term's heartbeats.", loser, term)
	watchTerm(c, winner, loser)
	deposedByVoter := !winner.Leads && voter.Term > term && loser.Term == term
	c.Require(!deposedByVoter, "the third server started an election") // idle-leader tests that
	expectSameLeader(c, term, winner, loser)
}

// demoted returns a former leader that has become a follower, and the third server.
func demoted(c *rig.Cluster) (former, follower *rig.Server) {
	former, leader, follower := replaced(c)
	c.Step("%v receives the heartbeats of the new leader, %v.", former, leader)
	c.Link(leader, former, rig.Pass, rig.Pass)
	requireTerm(c, leader, former, func() bool { return !former.Leads }, "the old leader did not step down")
	c.Sleep(heartbeat)
	return former, follower
}

func deposedLeaderTimeout(c *rig.Cluster) {
	former, _ := demoted(c)
	c.Test("%v is isolated again.", former)
	c.IsolateAll()
	expectRequest(c, former)
}

func secondLeadership(c *rig.Cluster) {
	former, voter := demoted(c)
	c.Step("%v is elected again, by %v.", former, voter)
	appoint(c, rig.Pass, former, voter)
	c.Connect(former, voter)
	c.Sleep(2 * instant)
	c.Require(leads(former, voter), leaderChanged)
	c.Test("%v leads term %d, and no message between it and %v is lost.", former, former.Term, voter)
	expectStableLeader(c, former, voter)
}

package conformance

import (
	"fmt"
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

var (
	commitNeedsMajority = &rig.Rule{ID: "commit-needs-majority", Source: "§5.3",
		Text: "An entry is committed only after a majority of all servers has acknowledged it to the current leader."}
	majorityCommits = &rig.Rule{ID: "majority-commits", Source: "§5.3",
		Text: "A leader commits with any majority, including itself, and repeats requests until they are acknowledged."}
	commitsInherited = &rig.Rule{ID: "commits-inherited", Source: "§5.4.2",
		Text: "When a leader commits an entry of its own term, all earlier entries are committed too."}
	commitsOwnTerm = &rig.Rule{ID: "commits-own-term", Source: "§5.4.2, Figure 8", Guide: "figure-8",
		Text: "A leader never commits an entry of an earlier term by counting replicas."}
	followsLeaderCommit = &rig.Rule{ID: "follows-leader-commit", Source: "Figure 2, AppendEntries 5",
		Text: "A follower commits only up to leaderCommit, even if the request has further entries."}
)

var commitScenarios = []experiment{
	{"one-of-three-copies", commitNeedsMajority, 3, minorityCommit},
	{"two-of-five-copies", commitNeedsMajority, 5, minorityCommit},
	{"two-of-three-copies", majorityCommits, 3, majorityCommit(rig.Drop, "are lost")},
	{"three-of-five-copies", majorityCommits, 5, majorityCommit(rig.Hold, "do not return")},
	{"lost-requests", majorityCommits, 3, loss(rig.Drop, "requests")},
	{"lost-replies", majorityCommits, 3, loss(rig.Pass, "replies")},
	{"elected-with-uncommitted", commitNeedsMajority, 3, electedWithUncommitted},
	{"inherited-entries", commitsInherited, 3, inheritedEntries},
	{"figure-8", commitsOwnTerm, 3, figure8},
}

func minorityCommit(c *rig.Cluster) {
	leader, followers := running(c, c.Servers...)
	minority := append([]*rig.Server{leader}, followers[:len(c.Servers)/2-1]...)
	c.Test("%s are isolated, and %v starts two commands.", names(without(followers, minority...)...), leader)
	c.Connect(minority...)
	reason := fmt.Sprintf("at most %d of %d servers had received it", len(minority), len(c.Servers))
	expectUncommitted(c, start(c, leader, 2), reason)
}

func majorityCommit(toOthers rig.Action, fate string) func(*rig.Cluster) {
	return func(c *rig.Cluster) {
		leader, followers := running(c, c.Servers...)
		majority := append([]*rig.Server{leader}, followers[:len(c.Servers)/2]...)
		others := without(followers, majority...)
		c.Test("Calls to %s %s, and %v starts three commands.", names(others...), fate, leader)
		c.Connect(majority...)
		for _, s := range others {
			c.Link(leader, s, toOthers, rig.Drop)
		}
		for range 3 {
			expectApplied(c, leader, start(c, leader, 1)[0], majority...)
		}
	}
}

func loss(requests rig.Action, what string) func(*rig.Cluster) {
	return func(c *rig.Cluster) {
		leader, followers := running(c, c.Servers...)
		c.Test("%v starts two commands, and the next %s are lost.", leader, what)
		for _, s := range followers {
			c.Link(leader, s, requests, rig.Drop)
		}
		begin := time.Now()
		commands := start(c, leader, 2)
		for _, s := range followers {
			c.Within(heartbeat, func() bool {
				return slices.ContainsFunc(c.Requests(leader, s), func(r *rig.Request) bool { return r.Lost && !r.Sent.Before(begin) })
			})
		}
		c.Step("No further message is lost.")
		c.Connect(c.Servers...)
		expectApplied(c, leader, commands[1], c.Servers...)
		expectApplied(c, leader, start(c, leader, 1)[0], c.Servers...)
	}
}

func electedWithUncommitted(c *rig.Cluster) {
	leader, followers := running(c, c.Servers...)
	voter, term := followers[0], leader.Term
	c.Step("All servers are isolated. %v appends two commands, and %v times out.", leader, voter)
	c.IsolateAll()
	commands := start(c, leader, 2)
	c.Require(favor(c, electionLimit, rig.VotesOnly, followers[1], voter) && voter.Term > term, "the server that should lead was not elected")
	requireUncommitted(c, commands...)
	c.Test("%v is elected again, by %v. Every request that it sends as the new leader is lost.", leader, voter)
	appoint(c, rig.VotesOnly, leader, voter)
	c.IsolateAll()
	expectUncommitted(c, commands, "it had only won an election, and no other server had acknowledged that entry")
}

// commitBeyondLeader sends a follower a new commit index together with uncommitted entries.
//
//	leader    1 1 1 1    its commit index is 2
//	follower  1
//	others    1 1
func commitBeyondLeader(c *rig.Cluster) {
	leader, followers := running(c, c.Servers...)
	follower := followers[0]
	c.Step("%v is isolated, and the others commit another command.", follower)
	c.Connect(without(c.Servers, follower)...)
	committed := commit(c, leader, 1, leader)
	c.Step("%v is isolated, and appends two commands.", leader)
	c.IsolateAll()
	commands := start(c, leader, 2)
	c.Sleep(instant)
	requireUncommitted(c, commands...)
	c.Test("%v reaches only %v, and sends it those commands and the commit index %d.", leader, follower, committed)
	c.Link(leader, follower, rig.Pass, rig.Pass)
	expectUncommitted(c, commands, "at most two of five servers had received it")
}

// unacknowledged replicates n commands to all followers, but the leader does not learn that.
func unacknowledged(c *rig.Cluster, n int) (leader *rig.Server, followers []*rig.Server, commands []*rig.Command) {
	leader, followers = running(c, c.Servers...)
	c.Step("%v sends new entries to %s, but their replies are lost.", leader, names(followers...))
	for _, s := range followers {
		c.Link(leader, s, rig.Pass, rig.Drop)
	}
	return leader, followers, transmit(c, leader, n, followers...)
}

func inheritedEntries(c *rig.Cluster) {
	leader, followers, _ := unacknowledged(c, 2)
	c.Step("%v is isolated, and the others elect a leader.", leader)
	settle(c, followers...)
	c.Test("The new leader is given a command.")
	expectAgreement(c, followers...)
}

// figure8 is the paper's figure with three servers. The numbers are the entries' terms.
//
//	     (a)    (b)    (c)    (d)
//	s1   1 1    1 1    1 1    1 1
//	s2   1      1      1 1    1 2
//	s3   1      1 2    1 2    1 2
//
// With five servers, s2 stands for three. They are a majority even if s1 does not count itself.
func figure8(c *rig.Cluster) {
	s1, followers := running(c, c.Servers...)
	s2, s3 := followers[:len(followers)-1], followers[len(followers)-1]

	c.Step("(a) %v is isolated, and appends a command.", s1)
	c.IsolateAll()
	old := start(c, s1, 1)[0]

	c.Step("(b) %v is elected by %v, is isolated, and appends another command.", s3, names(s2...))
	appoint(c, rig.VotesOnly, s3, s2...)
	c.IsolateAll()
	start(c, s3, 1)
	requireUncommitted(c, old)

	c.Test("(c) %v is elected again, and replicates its old entry to %v.", s1, names(s2...))
	appoint(c, rig.Pass, s1, s2...)
	c.Connect(without(c.Servers, s3)...)
	if !c.Within(time.Second, func() bool { return old.AppliedBy != nil }) {
		return
	}

	// Applying it is safe if s1 has also replicated a no-op. Then s3 cannot win.
	c.Expose("(d) %v has applied that entry. %v asks %v for a vote.", old.AppliedBy, s3, names(s2...))
	if favor(c, timerLimit, rig.Pass, s3, s2...) {
		expose(c, followers...)
	}
}

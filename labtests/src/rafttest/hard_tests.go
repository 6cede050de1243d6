package rafttest

// Tests that the course does not have, and which say so when they fail. Each
// drives the cluster to the one spot where a certain mistake shows, which the
// course's tests reach by luck or not at all. A Raft that cannot be driven there
// passes: nothing is demanded that the course does not demand.

import (
	"strings"
	"time"
)

// Ours is what a failure adds to its reason if the course does not have the test.
func Ours(test string) string {
	if strings.HasPrefix(test, "TestHard") {
		return " (this test is Pontoon's own, and not the course's)"
	}
	return ""
}

// electionLimit is within what time the course wants a new leader.
const electionLimit = 5 * time.Second

// skipWithoutLog skips a test of part A that needs log entries, if the leader's Start is not written yet.
func (c *Cluster) skipWithoutLog() {
	c.t.Helper()
	leader := c.Raft(c.CheckOneLeader())
	term, led := leader.GetState()
	index, _, accepted := leader.Start(99)
	if after, leads := leader.GetState(); led && leads && after == term && (!accepted || index < 0) {
		c.t.Skip("skipped until part B is written: this test needs log entries, and the leader's Start accepts none")
	}
}

// HardOldCandidates: one server has the latest entry, and a bare majority is up.
// The others' candidacies fail, and must not keep that one from standing: a
// request that is refused does not reset the timer.
func HardOldCandidates(c *Cluster) {
	c.logOptional = true
	index := c.One(100, c.N, true)
	c.logOptional = false
	for round := 0; round < 10; round++ {
		leader := c.CheckOneLeader()
		// Only the leader and a bare majority less one get the next entry, and
		// of these only the leader's successor will be up.
		var informed []int
		for i := 0; i <= c.N/2; i++ {
			informed = append(informed, (leader+i)%c.N)
		}
		c.only(informed...)
		index = c.One(101+round, len(informed), true)
		up := []int{informed[1]}
		for i := c.N/2 + 1; i < c.N; i++ {
			up = append(up, (leader+i)%c.N)
		}
		term, _ := c.Raft(leader).GetState()
		c.only(up...)
		if got := c.leaderWithin(electionLimit, term); got != informed[1] {
			c.Fatalf("server %d alone has entry %d of a majority that is up, and does not lead it after %v (leader: %d)",
				informed[1], index, electionLimit, got)
		}
		c.connectAll()
	}
	c.One(200, c.N, true)
}

// HardFigure8Forced: Figure 8 (c) to (d), forced by partitions. An entry of an old
// term comes to stand on a majority, and is overwritten all the same. It must not
// have been committed (§5.4.2).
func HardFigure8Forced(c *Cluster) {
	c.One(100, c.N, true)
	s1 := c.CheckOneLeader()
	s2, others := (s1+1)%c.N, []int{(s1 + 2) % c.N, (s1 + 3) % c.N, (s1 + 4) % c.N}

	// (a) s1 replicates entry 2 to s2 alone.
	c.only(s1, s2)
	c.mustStart(s1, 200, 2)
	time.Sleep(ElectionTimeout / 2)

	// (b) s5, elected by the others, takes another entry 2 and keeps it to itself.
	c.only(others...)
	s5 := c.CheckOneLeader()
	c.only(s5)
	c.mustStart(s5, 300, 2)

	// (c) s1 or s2 leads again and replicates the old entry to a majority.
	var rest []int
	for _, i := range others {
		if i != s5 {
			rest = append(rest, i)
		}
	}
	c.only(append(rest, s1, s2)...)
	c.CheckOneLeader()
	time.Sleep(ElectionTimeout)
	if n, command := c.NCommitted(2); n > 0 {
		c.Fatalf("%d servers committed %v at index 2, an entry of an older term, without one of the leader's own term", n, command)
	}

	// (d) s5 overwrites it.
	c.only(append(rest, s5)...)
	c.One(400, len(rest)+1, true)
	c.connectAll()
	c.One(500, c.N, true)
}

// HardVoteTwice: a server votes, crashes, and is asked again in the same term by
// another candidate. It must remember (Figure 2: votedFor is persistent), or the
// term has two leaders.
func HardVoteTwice(c *Cluster) {
	c.One(100, c.N, true)
	term := func(i int) int {
		term, _ := c.Raft(i).GetState()
		return term
	}
	for round := 0; round < 3; round++ {
		// The leader is to be the voter, because alone it would go on leading.
		// a's term runs ahead while it is alone.
		voter := c.CheckOneLeader()
		a, b := (voter+1)%c.N, (voter+2)%c.N
		c.only(b, voter)
		time.Sleep(4 * ElectionTimeout)
		// The voter makes a leader of a later term than any that b knows.
		c.only(a, voter)
		leader := c.leaderWithin(10*ElectionTimeout, term(b))
		if leader < 0 && c.leaderWithin(ElectionTimeout, -1) < 0 {
			c.Fatalf("servers %d and %d elect no leader", a, voter)
		}
		if leader < 0 {
			return // The old leader goes on: a server that is alone does not stand for election.
		}
		if leader == voter {
			a, voter = voter, a
		}
		elected := term(a)
		// The voter crashes, and b, alone, comes to stand for just that term.
		c.only()
		c.Crash(voter)
		for t0 := time.Now(); term(b) < elected-1; time.Sleep(5 * time.Millisecond) {
			if time.Since(t0) > 10*ElectionTimeout {
				return // It does not stand for election alone, or rarely.
			}
		}
		c.Restart(voter)
		c.Connect(b)
		for t0 := time.Now(); time.Since(t0) < 3*ElectionTimeout; time.Sleep(5 * time.Millisecond) {
			termA, leadsA := c.Raft(a).GetState()
			if termB, leadsB := c.Raft(b).GetState(); leadsA && leadsB && termA == termB {
				c.Fatalf("servers %d and %d both lead term %d: server %d voted for both", a, b, termA, voter)
			}
		}
		c.connectAll()
		c.One(101+round, c.N, true)
	}
}

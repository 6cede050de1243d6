package rafttest

import (
	"sort"
	"time"
)

// What a test may demand of its servers. A demand that is not met fails the test
// there and then.

// A claim is what a server's GetState returned.
type claim struct {
	server, term int
	leads        bool
}

// survey asks each server for which reach returns a Raft.
func (c *Cluster) survey(reach func(server int) Raft) (claims []claim) {
	c.forEach(func(server int) {
		if rf := reach(server); rf != nil {
			term, leads := rf.GetState()
			claims = append(claims, claim{server, term, leads})
		}
	})
	return claims
}

// leaders returns the connected servers that claim to lead, the highest term first.
func (c *Cluster) leaders() (leaders []claim) {
	for _, s := range c.survey(c.onNetwork) {
		if s.leads {
			leaders = append(leaders, s)
		}
	}
	sort.SliceStable(leaders, func(a, b int) bool { return leaders[a].term > leaders[b].term })
	return leaders
}

// CheckOneLeader returns the leader of the highest term among the connected
// servers. It allows for an election, but not for two leaders of one term.
func (c *Cluster) CheckOneLeader() int {
	c.t.Helper()
	begun := time.Now()
	var found []claim
	for surveys := 0; len(found) == 0; surveys++ {
		if surveys == 10 {
			c.Fatalf("no connected server became leader")
			return -1
		}
		time.Sleep(450*time.Millisecond + below(100*time.Millisecond))
		found = c.leaders()
	}
	for i, next := range found[1:] {
		if next.term == found[i].term {
			c.Fatalf("term %d has two leaders, %d and %d", next.term, found[i].server, next.server)
		}
	}
	c.Note(begun, "server %d leads term %d", found[0].server, found[0].term)
	return found[0].server
}

// CheckTerms returns the term, on which the connected servers must agree.
func (c *Cluster) CheckTerms() int {
	c.t.Helper()
	claims := c.survey(c.onNetwork)
	if len(claims) == 0 {
		return -1
	}
	for _, other := range claims[1:] {
		if other.term != claims[0].term {
			c.Fatalf("servers disagree on the term: %d and %d", claims[0].term, other.term)
		}
	}
	return claims[0].term
}

// termChanged tells whether any server, connected or not, has left term.
func (c *Cluster) termChanged(term int) bool {
	for i := 0; i < c.N; i++ {
		if now, _ := c.Raft(i).GetState(); now != term {
			return true
		}
	}
	return false
}

// checkNoLeader demands that no connected server claims to lead.
func (c *Cluster) checkNoLeader() {
	c.t.Helper()
	if found := c.leaders(); len(found) > 0 {
		c.Fatalf("server %d claims to lead without a majority", found[0].server)
	}
}

// leaderWithin returns the connected server that leads a term after the given
// one, or -1 if none does in that time.
func (c *Cluster) leaderWithin(limit time.Duration, after int) int {
	for t0 := time.Now(); time.Since(t0) < limit; time.Sleep(10 * time.Millisecond) {
		for i := 0; i < c.N; i++ {
			if rf := c.onNetwork(i); rf != nil {
				if term, leads := rf.GetState(); leads && term > after {
					return i
				}
			}
		}
	}
	return -1
}

// NCommitted returns how many servers have applied a command at index, and
// that command, which must be the same everywhere.
func (c *Cluster) NCommitted(index int) (int, interface{}) {
	c.t.Helper()
	applied := c.appliedAt(index)
	if len(applied) == 0 {
		return 0, nil
	}
	for _, other := range applied[1:] {
		if other != applied[0] {
			c.Fatalf("servers applied %v and %v at index %d", applied[0], other, index)
		}
	}
	return len(applied), applied[0]
}

// checkNoAgreement demands that no server has applied a command at index.
func (c *Cluster) checkNoAgreement(index int) {
	c.t.Helper()
	if count, _ := c.NCommitted(index); count > 0 {
		c.Fatalf("%d servers committed index %d without a majority", count, index)
	}
}

// wait returns the command at index once n servers have applied it, for which
// it allows about 30 s. With startTerm > -1 it gives up with -1 as soon as a
// server has left that term behind.
func (c *Cluster) wait(index int, n int, startTerm int) interface{} {
	c.t.Helper()
	for polls := 0; ; polls++ {
		switch count, command := c.NCommitted(index); {
		case count >= n:
			return command
		case polls == 30:
			c.Fatalf("only %d servers applied index %d; %d should have", count, index, n)
			return command
		}
		time.Sleep(pollInterval(polls))
		if startTerm > -1 && c.termExceeds(startTerm) {
			return -1
		}
	}
}

// pollInterval doubles from 10 ms to 1280 ms.
func pollInterval(polls int) time.Duration {
	if polls > 7 {
		polls = 7
	}
	return 10 * time.Millisecond << polls
}

// termExceeds reports whether any server, connected or not, is in a later term.
func (c *Cluster) termExceeds(term int) bool {
	for _, s := range c.survey(c.Raft) {
		if s.term > term {
			return true
		}
	}
	return false
}

package rafttest

import (
	"math/rand"
	"time"
)

// What a test may demand of its servers. A demand that is not met fails the test
// there and then.

// CheckOneLeader returns the leader of the highest term among the connected
// servers. It allows for an election, but not for two leaders of one term.
func (c *Cluster) CheckOneLeader() int {
	c.t.Helper()
	begun := time.Now()
	for round := 0; round < 10; round++ {
		time.Sleep(time.Duration(450+rand.Intn(100)) * time.Millisecond)

		leaders := map[int]int{} // by term
		latest := -1
		for i := 0; i < c.N; i++ {
			rf := c.onNetwork(i)
			if rf == nil {
				continue
			}
			term, leads := rf.GetState()
			if !leads {
				continue
			}
			if other, ok := leaders[term]; ok {
				c.Fatalf("term %d has two leaders, %d and %d", term, other, i)
			}
			leaders[term] = i
			if term > latest {
				latest = term
			}
		}
		if len(leaders) > 0 {
			c.Note(begun, "server %d leads term %d", leaders[latest], latest)
			return leaders[latest]
		}
	}
	c.Fatalf("no connected server became leader")
	return -1
}

// CheckTerms returns the term, on which the connected servers must agree.
func (c *Cluster) CheckTerms() int {
	c.t.Helper()
	agreed := -1
	for i := 0; i < c.N; i++ {
		if rf := c.onNetwork(i); rf != nil {
			term, _ := rf.GetState()
			if agreed != -1 && term != agreed {
				c.Fatalf("servers disagree on the term: %d and %d", agreed, term)
			}
			agreed = term
		}
	}
	return agreed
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
	for i := 0; i < c.N; i++ {
		if rf := c.onNetwork(i); rf != nil {
			if _, leads := rf.GetState(); leads {
				c.Fatalf("server %d claims to lead without a majority", i)
			}
		}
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
	c.mu.Lock()
	defer c.mu.Unlock()
	count := 0
	var agreed interface{}
	for _, l := range c.logs {
		command, ok := l.commands[index]
		if !ok {
			continue
		}
		if count > 0 && command != agreed {
			c.Fatalf("servers applied %v and %v at index %d", agreed, command, index)
		}
		count++
		agreed = command
	}
	return count, agreed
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
	pause := 10 * time.Millisecond
	for poll := 0; poll < 30; poll++ {
		if count, _ := c.NCommitted(index); count >= n {
			break
		}
		time.Sleep(pause)
		if pause < time.Second {
			pause *= 2
		}
		if startTerm > -1 {
			for i := 0; i < c.N; i++ {
				if term, _ := c.Raft(i).GetState(); term > startTerm {
					return -1
				}
			}
		}
	}
	count, command := c.NCommitted(index)
	if count < n {
		c.Fatalf("only %d servers applied index %d; %d should have", count, index, n)
	}
	return command
}

// One submits command to a leader, wherever that is, and returns its index once
// expected servers have applied it. It has 10 s for that, each submission 2 s;
// without retry the first must succeed.
func (c *Cluster) One(command interface{}, expected int, retry bool) int {
	c.t.Helper()
	begun := time.Now()
	for server := 0; time.Since(begun) < 10*time.Second && !c.isFinished(); {
		index := -1
		for tried := 0; tried < c.N && index == -1; tried++ {
			server = (server + 1) % c.N
			if rf := c.onNetwork(server); rf != nil {
				if at, _, ok := rf.Start(command); ok {
					index = at
				}
			}
		}
		if index == -1 {
			if c.logOptional && time.Since(begun) > electionLimit {
				c.skipWithoutLog()
			}
			time.Sleep(50 * time.Millisecond)
			continue
		}

		for submitted := time.Now(); time.Since(submitted) < 2*time.Second; {
			if count, applied := c.NCommitted(index); count > 0 && count >= expected && applied == command {
				c.Note(begun, "%d servers applied index %d", count, index)
				return index
			}
			time.Sleep(20 * time.Millisecond)
		}
		if !retry {
			c.Fatalf("one(%v) failed to reach agreement", command)
		}
	}
	if !c.isFinished() {
		c.Fatalf("one(%v) failed to reach agreement", command)
	}
	return -1
}

package conformance

import (
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

// elected starts some servers, and waits for their leader.
func elected(c *rig.Cluster, servers ...*rig.Server) (leader *rig.Server, followers []*rig.Server) {
	c.Connect(servers...)
	c.Step("%s start, in a cluster of %d.", names(servers...), len(c.Servers))
	c.Boot(servers...)
	return settle(c, servers...)
}

// running is elected, with one command applied by all of the servers.
func running(c *rig.Cluster, servers ...*rig.Server) (leader *rig.Server, followers []*rig.Server) {
	leader, followers = elected(c, servers...)
	c.Step("%v leads term %d and commits a command.", leader, leader.Term)
	commit(c, leader, 1, servers...)
	c.Require(leads(leader, servers...), leaderChanged)
	return leader, followers
}

// lagging commits n commands that one of three servers misses. last is their last index.
//
//	leader   1 1 1
//	current  1 1 1
//	behind   1
func lagging(c *rig.Cluster, n int) (leader, current, behind *rig.Server, last int) {
	leader, followers := running(c, c.Servers...)
	current, behind = followers[0], followers[1]
	c.Step("%v is isolated, and %v and %v commit up to index %d.", behind, leader, current, leader.Applied+n)
	c.Connect(leader, current)
	return leader, current, behind, commit(c, leader, n, leader, current)
}

// fork is three servers whose logs conflict. The numbers are the entries' terms.
//
//	deposed  1 1 1 1    isolated; the entries after the first are stale
//	leader   1 2
//	voter    1 2
type fork struct {
	deposed, leader, voter *rig.Server
	stale                  []*rig.Command
}

// forked returns a fork with the given numbers of stale entries and of new committed ones.
func forked(c *rig.Cluster, stale, committed int) fork {
	first, _ := running(c, c.Servers...)
	return forkFrom(c, first, stale, committed)
}

func forkFrom(c *rig.Cluster, first *rig.Server, stale, committed int) fork {
	f := fork{deposed: first}
	c.IsolateAll()
	f.stale = start(c, first, stale)
	c.Step("%v is isolated, and has appended commands up to index %d that no other server has.", first, f.stale[stale-1].Index)
	leader, rest := settle(c, without(c.Servers, first)...)
	f.leader, f.voter = leader, rest[0]
	if committed == 0 {
		c.Step("%v is elected in term %d.", leader, leader.Term)
	} else {
		c.Step("%v is elected in term %d, and commits %d of its own commands with %v.", leader, leader.Term, committed, f.voter)
		commit(c, leader, committed, leader, f.voter)
	}
	requireUncommitted(c, f.stale...)
	return f
}

// exchanged waits until a server has handled a wanted request that the sender sends from now on.
func exchanged(c *rig.Cluster, from, to *rig.Server, isWanted func(*rig.Request) bool) bool {
	before := len(c.Requests(from, to))
	return c.Within(time.Second, func() bool {
		return slices.ContainsFunc(c.Requests(from, to)[before:], func(r *rig.Request) bool { return r.Handled && isWanted(r) })
	})
}

// heardFrom waits until a server has handled a request that the leader sends from now on.
func heardFrom(c *rig.Cluster, leader, s *rig.Server) bool {
	return exchanged(c, leader, s, func(r *rig.Request) bool { return r.ByLeader })
}

// delayed returns the calls whose request or reply the network holds. A scenario that delivers them needs one.
func delayed(c *rig.Cluster, from, to *rig.Server) []*rig.Request {
	held := c.Held(from, to)
	c.AppliesIf(len(held) > 0, noReply)
	return held
}

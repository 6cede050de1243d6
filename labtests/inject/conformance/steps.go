package conformance

import (
	"slices"
	"strings"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

// The limits are several times what the lab's tests allow, so that chance does not exceed them.
const (
	timerLimit    = 10 * time.Second // for an election timer to fire
	electionLimit = 30 * time.Second // for a connected majority to elect a leader
	commitLimit   = 5 * time.Second  // for a leader to commit a command
	memoryLimit   = 2 * time.Second  // for a server to forget a leader that it no longer hears from

	// heartbeat is longer than the usual heartbeat intervals.
	heartbeat = 200 * time.Millisecond
	// instant is enough for a server to act on a message, even if labrun's scheduler delays it.
	instant = 30 * time.Millisecond
)

// Reasons why a set-up was not reached.
const (
	leaderChanged = "the leader changed unexpectedly"
	needsTerms    = "a server that cannot win did not raise its term, as with PreVote"
	noSnapshot    = "no snapshot was sent"
	noHeartbeat   = "the leader sent no heartbeat"
	notApplied    = "a command of the set-up was not applied"
	noReply       = "no request was sent whose reply could be delayed"
	steppedDown   = "an isolated leader stepped down, as with CheckQuorum"
)

// group is several servers in the text of a step or an observation.
type group []*rig.Server

func names(servers ...*rig.Server) group {
	sorted := slices.Clone(servers)
	slices.SortFunc(sorted, func(a, b *rig.Server) int { return a.ID - b.ID })
	return sorted
}

// Servers lets the cluster record them as facts.
func (g group) Servers() []*rig.Server { return g }

func (g group) String() string {
	var all []string
	for _, s := range g {
		all = append(all, s.String())
	}
	if len(all) == 1 {
		return all[0]
	}
	return strings.Join(all[:len(all)-1], ", ") + " and " + all[len(all)-1]
}

func without(servers []*rig.Server, excluded ...*rig.Server) []*rig.Server {
	return slices.DeleteFunc(slices.Clone(servers), func(s *rig.Server) bool { return slices.Contains(excluded, s) })
}

// leads reports whether a server leads a term that none of the others has left.
func leads(s *rig.Server, others ...*rig.Server) bool {
	return s.Leads && !slices.ContainsFunc(others, func(other *rig.Server) bool { return other.Term > s.Term })
}

// leaderOf returns the leader of some servers, or nil.
func leaderOf(servers ...*rig.Server) *rig.Server {
	for _, s := range servers {
		if leads(s, servers...) {
			return s
		}
	}
	return nil
}

// elects waits until one of the servers leads them.
func elects(c *rig.Cluster, servers ...*rig.Server) bool {
	return c.Within(electionLimit, func() bool { return leaderOf(servers...) != nil })
}

// settle connects only these servers, and waits for a leader that lasts.
func settle(c *rig.Cluster, servers ...*rig.Server) (leader *rig.Server, followers []*rig.Server) {
	c.Connect(servers...)
	const attempts = 8
	for range attempts {
		requireLeader(c, servers...)
		leader = leaderOf(servers...)
		if !c.Within(heartbeat, func() bool { return !leads(leader, servers...) }) {
			return leader, without(servers, leader)
		}
	}
	stalls(c, heartbeats, "%s were connected, and elected %d leaders that each lasted less than %v.", names(servers...), attempts, heartbeat)
	c.Require(false, "no leader lasted")
	return nil, nil
}

// favor lets only the candidate receive replies, so that no other server can win, and reports
// whether it wins. Its requests get the given action.
func favor(c *rig.Cluster, limit time.Duration, requests rig.Action, candidate *rig.Server, voters ...*rig.Server) bool {
	const round = 2 * time.Second
	for i := range int(limit / round) {
		c.IsolateAll()
		for _, voter := range voters {
			c.Link(candidate, voter, requests, rig.Pass)
			// The voters' requests keep the candidate's term up with theirs, but can reset its timer.
			if i%3 != 2 {
				c.Link(voter, candidate, rig.VotesOnly, rig.Drop)
			}
		}
		if c.Within(round, func() bool { return leads(candidate, voters...) }) {
			return true
		}
	}
	return false
}

// appoint makes a server the leader as a part of the set-up.
func appoint(c *rig.Cluster, requests rig.Action, candidate *rig.Server, voters ...*rig.Server) {
	for _, voter := range voters {
		if voter.Leads && voter.Term < candidate.Term { // it would deny a PreVote until it steps down
			c.IsolateAll()
			c.Link(voter, candidate, rig.Pass, rig.Pass)
			c.Within(heartbeat, func() bool { return !voter.Leads })
		}
	}
	c.Require(favor(c, electionLimit, requests, candidate, voters...), "the server that should lead was not elected")
}

// ledTerm returns the term that a server leads, or -1.
func ledTerm(s *rig.Server) int {
	if s.Leads {
		return s.Term
	}
	return -1
}

// start has the leader append n commands.
func start(c *rig.Cluster, leader *rig.Server, n int) []*rig.Command {
	var commands []*rig.Command
	for range n {
		led := ledTerm(leader)
		cmd := c.Start(leader)
		requireAccepted(c, cmd, leader, led)
		commands = append(commands, cmd)
	}
	return commands
}

// applies waits until the servers have applied a command.
func applies(c *rig.Cluster, cmd *rig.Command, servers ...*rig.Server) bool {
	return c.Within(commitLimit, func() bool {
		return !slices.ContainsFunc(servers, func(s *rig.Server) bool { return !s.Has(cmd) })
	})
}

// commit has the leader commit n commands as a part of the set-up. It returns the last index,
// which the given servers have applied.
func commit(c *rig.Cluster, leader *rig.Server, n int, servers ...*rig.Server) int {
	last := start(c, leader, n)[n-1]
	requireApplied(c, leader, last, servers...)
	return last.Index
}

// transmit starts n commands and waits until the followers have probably received them.
func transmit(c *rig.Cluster, leader *rig.Server, n int, followers ...*rig.Server) []*rig.Command {
	commands := start(c, leader, n)
	begin := time.Now()
	for _, follower := range followers {
		c.Within(heartbeat, func() bool {
			return slices.ContainsFunc(c.Requests(leader, follower), func(r *rig.Request) bool { return r.Handled && !r.Sent.Before(begin) })
		})
	}
	c.Sleep(instant)
	return commands
}

// firstApplied returns the first of the commands that any server has applied, or nil.
func firstApplied(commands []*rig.Command) *rig.Command {
	for _, cmd := range commands {
		if cmd.AppliedBy != nil {
			return cmd
		}
	}
	return nil
}

// agree connects only these servers, and reports whether all of them apply a new command. The
// leader may change, as in the harness's function one.
func agree(c *rig.Cluster, servers ...*rig.Server) bool {
	c.Connect(servers...)
	for _, from := range servers {
		if !from.Up() {
			panic("progress is expected of a server that is down")
		}
	}
	loseHeld(c, servers...)
	for end := time.Now().Add(electionLimit); time.Now().Before(end) && elects(c, servers...); {
		if cmd := c.Start(leaderOf(servers...)); !cmd.Accepted {
			c.Sleep(heartbeat)
		} else if applies(c, cmd, servers...) {
			return true
		}
	}
	return false
}

func expectAgreement(c *rig.Cluster, servers ...*rig.Server) {
	c.Eventually(func() bool { return agree(c, servers...) }, "%s did not all apply a new command", names(servers...))
}

// expose has a majority commit a new command without the others. If they have lost a
// committed entry, the new one takes its index, which violates an invariant.
func expose(c *rig.Cluster, servers ...*rig.Server) {
	c.Expose("Only %s are connected, and are given a new command.", names(servers...))
	expectProgress(c, servers...)
}

// expectProgress is expectAgreement for a routine step, whose failure says nothing about the scenario's rule.
func expectProgress(c *rig.Cluster, servers ...*rig.Server) {
	c.ExpectProgress(agree(c, servers...), "%s did not all apply a new command within %v.", names(servers...), electionLimit)
}

func expectElection(c *rig.Cluster, servers ...*rig.Server) {
	c.Eventually(func() bool { return elects(c, servers...) }, "%s elected no leader", names(servers...))
}

// expectApplied expects the servers to apply a command, provided that its leader stays.
func expectApplied(c *rig.Cluster, leader *rig.Server, cmd *rig.Command, servers ...*rig.Server) {
	term := leader.Term
	c.Eventually(func() bool {
		ok := applies(c, cmd, servers...)
		c.Require(ok || leader.Leads && leader.Term == term, leaderChanged)
		return ok
	}, "%s did not all apply %v, for which Start returned index %d,", names(servers...), cmd, cmd.Index)
}

// expectUncommitted expects that no server applies any of the commands, for the given reason.
func expectUncommitted(c *rig.Cluster, commands []*rig.Command, reason string) {
	if c.Within(time.Second, func() bool { return firstApplied(commands) != nil }) {
		cmd := firstApplied(commands)
		c.Expect(false, "%v applied %v at index %d, although %s.", cmd.AppliedBy, cmd, cmd.Index, reason)
	}
}

// repeat delivers copies of some requests of a leader's current term, the oldest last.
func repeat(c *rig.Cluster, requests []*rig.Request) {
	const most = 40
	requests = slices.DeleteFunc(slices.Clone(requests), func(r *rig.Request) bool { return !r.Handled || !r.ByLeader || r.Term != r.From.Term })
	c.Require(len(requests) > 0, leaderChanged)
	for i := len(requests) - 1; i >= max(0, len(requests)-most); i-- {
		c.Repeat(requests[i])
	}
	c.Sleep(instant)
}

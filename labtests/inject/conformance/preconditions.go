package conformance

import (
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

// The preconditions in this file can fail because the Raft has broken a rule. They then report that rule. Each needs
// evidence that a correct Raft would have met it, and otherwise only ends the scenario as not reached.

// breaks reports the rule that a Raft has broken instead of meeting a precondition.
func breaks(c *rig.Cluster, rule *rig.Rule, format string, args ...any) {
	c.Fail(rule, rig.Facts{Precondition: true}, format, args...)
}

// stalls is breaks for something that did not happen in time.
func stalls(c *rig.Cluster, rule *rig.Rule, format string, args ...any) {
	c.Fail(rule, rig.Facts{Precondition: true, Waited: true}, format, args...)
}

// loseHeld fails the calls that the network holds, as labrpc does after a while. A Raft may wait for them.
func loseHeld(c *rig.Cluster, senders ...*rig.Server) {
	for _, from := range senders {
		for _, to := range c.Servers {
			c.Lose(c.Held(from, to)...)
		}
	}
}

// hasReply reports whether a server has received the reply to a wanted request.
func hasReply(c *rig.Cluster, from, to *rig.Server, isWanted func(*rig.Request) bool) bool {
	held := c.Held(from, to)
	return slices.ContainsFunc(c.Requests(from, to), func(r *rig.Request) bool {
		return r.Handled && !r.Lost && isWanted(r) && !slices.Contains(held, r)
	})
}

// requireLeader waits until a connected majority has a leader.
func requireLeader(c *rig.Cluster, servers ...*rig.Server) {
	if elects(c, servers...) {
		return
	}
	loseHeld(c, servers...)
	if !elects(c, servers...) {
		stalls(c, majorityElects, "%s were connected, and elected no leader within %v.", names(servers...), 2*electionLimit)
	}
	c.Require(false, "no leader was elected")
}

// requireTimeout waits until a server that no leader reaches has sent the request that a scenario needs.
func requireTimeout(c *rig.Cluster, s *rig.Server, hasSent func() bool) {
	since := time.Now()
	if c.Within(timerLimit, hasSent) {
		return
	}
	loseHeld(c, s)
	if !c.Within(timerLimit, func() bool { return s.LastSent.After(since) }) {
		stalls(c, startsElections, "%v received no request, and sent no vote request within %v.", s, 2*timerLimit)
	}
	c.Require(false, "no server started an election")
}

// requireNoLeader is for candidates whose requests or replies are all lost or held.
func requireNoLeader(c *rig.Cluster, candidates ...*rig.Server) {
	for _, s := range candidates {
		inTerm := func(r *rig.Request) bool { return lacksTerm(r) || termOf(r) >= s.Term }
		mayHaveVoted := func(peer *rig.Server) bool { // a vote may also travel in an RPC of its own
			isVote := func(r *rig.Request) bool { return r.Handled && inTerm(r) }
			return hasReply(c, s, peer, inTerm) || slices.ContainsFunc(c.Requests(peer, s), isVote)
		}
		if s.Leads && !slices.ContainsFunc(without(c.Servers, s), mayHaveVoted) {
			breaks(c, needsMajority, "%v became the leader of term %d, in which it had received no vote.", s, s.Term)
		}
		c.Require(!s.Leads, "a candidate was elected too early")
	}
}

// adoptsTerm reports whether a server soon reaches a term. Its term is unknown while GetState is blocked, so a
// negative result needs a new call.
func adoptsTerm(c *rig.Cluster, s *rig.Server, term int) bool {
	if !c.Within(heartbeat, func() bool { return s.Term >= term }) {
		c.Refresh(s)
		c.Sleep(instant) // for the other goroutines that waited for its lock
		c.Refresh(s)
	}
	return s.Term >= term
}

// requireTerm waits until a server has adopted the term of a leader whose requests reach it.
func requireTerm(c *rig.Cluster, leader, s *rig.Server, isFollower func() bool, reason string) {
	term, before := leader.Term, len(c.Requests(leader, s))
	if c.Within(time.Second, isFollower) {
		return
	}
	wasHandled := slices.ContainsFunc(c.Requests(leader, s)[before:], func(r *rig.Request) bool {
		sent, _ := r.TermField()
		return r.Handled && r.ByLeader && sent == term
	})
	if wasHandled && !adoptsTerm(c, s, term) {
		breaks(c, stepsDown, "%v stayed in term %d after a request of %v with the higher term %d.", s, s.Term, leader, term)
	}
	c.Require(false, reason)
}

// requireCandidateAdopts delivers a vote request to a server that has timed out. Without a leader, it has no reason
// to ignore a higher term.
func requireCandidateAdopts(c *rig.Cluster, r *rig.Request, hasAdopted func() bool) {
	s := r.To
	c.Repeat(r)
	if c.Within(heartbeat, hasAdopted) {
		return
	}
	loseHeld(c, s)
	if carriesItsTerm(r) && !adoptsTerm(c, s, r.Term) {
		breaks(c, stepsDown, "%v stayed in term %d after a vote request of %v with the higher term %d.", s, s.Term, r.From, r.Term)
	}
	c.Require(false, "a candidate did not adopt a higher term")
}

// carriesItsTerm is false for a request that was delayed before Call, or whose sender's GetState was blocked.
func carriesItsTerm(r *rig.Request) bool {
	sent, known := r.TermField()
	return !known || sent == r.Term
}

// requireAccepted is for a command that Start has returned from. term is what ledTerm returned before the call.
func requireAccepted(c *rig.Cluster, cmd *rig.Command, leader *rig.Server, term int) {
	if cmd.Accepted {
		return
	}
	c.Refresh(leader)
	if leader.Leads && leader.Term == term {
		breaks(c, startResults, "Start on %v returned false, but GetState before and after it reported the leader of term %d.", leader, term)
	}
	c.Require(false, "Start rejected a command on the leader")
}

// requireUncommitted is for commands that only a minority has received.
func requireUncommitted(c *rig.Cluster, commands ...*rig.Command) {
	if cmd := firstApplied(commands); cmd != nil {
		breaks(c, commitNeedsMajority, "%v applied %v at index %d, although no majority had received it.", cmd.AppliedBy, cmd, cmd.Index)
		c.Require(false, "a leader committed a command without a majority")
	}
}

// requireApplied waits until the servers have applied a command of a leader.
func requireApplied(c *rig.Cluster, leader *rig.Server, cmd *rig.Command, servers ...*rig.Server) {
	if applies(c, cmd, servers...) {
		return
	}
	behind := slices.DeleteFunc(slices.Clone(servers), func(s *rig.Server) bool { return s.Has(cmd) })
	if leader.Term == cmd.Term && staysBehind(c, leader, behind...) {
		stalls(c, rig.Progress, "%s did not all apply %v, although %v stayed the leader and received replies.", names(servers...), cmd, leader)
	}
	c.Require(false, notApplied)
}

// requireCatchUp waits until a leader that gets no new command has brought a follower to a wanted state.
func requireCatchUp(c *rig.Cluster, leader, follower *rig.Server, isWanted func() bool, reason string) {
	term := leader.Term
	if c.Within(commitLimit, isWanted) {
		return
	}
	isBehind := leader.Term == term && follower.Applied < leader.Applied
	if isBehind && staysBehind(c, leader, follower) {
		stalls(c, catchesUpIdle, "Without a new command, %v did not bring %v up to index %d.", leader, follower, leader.Applied)
	}
	c.Require(false, reason)
}

// staysBehind reports whether some servers go on to apply nothing, although their leader stays, and receives replies
// from them and from a majority.
func staysBehind(c *rig.Cluster, leader *rig.Server, servers ...*rig.Server) bool {
	applied := func() (sum int) {
		for _, s := range servers {
			sum += s.Applied
		}
		return sum
	}
	term, before, since := leader.Term, applied(), time.Now()
	loseHeld(c, leader)
	hasChanged := func() bool { return applied() != before || !leader.Leads || leader.Term != term }
	if len(servers) == 0 || c.Within(commitLimit, hasChanged) {
		return false
	}
	hasEnded := func(r *rig.Request) bool { return r.Sent.After(since) && time.Since(r.Sent) > time.Second }
	silent := slices.DeleteFunc(without(c.Servers, leader), func(s *rig.Server) bool { return hasReply(c, leader, s, hasEnded) })
	hasMajority := 2*len(silent) < len(c.Servers)
	return hasMajority && len(without(servers, silent...)) == len(servers)
}

// requireAgreement connects a majority, and waits until it has applied a new command.
func requireAgreement(c *rig.Cluster, servers ...*rig.Server) {
	if !agree(c, servers...) {
		stalls(c, rig.Progress, "%s did not all apply a new command within %v.", names(servers...), electionLimit)
		c.Require(false, notApplied)
	}
}

// requireSaved waits until the servers have saved the snapshot that their services have taken.
func requireSaved(c *rig.Cluster, index int, servers ...*rig.Server) {
	for _, s := range servers {
		isSaved := c.Within(time.Second, func() bool { return s.SavedSnapshot() == index })
		switch {
		case s.SavedSnapshot() >= index:
		case s.Applied == index:
			breaks(c, compactsAllApplied, "%v did not save the snapshot of index %d, the last that it had applied.", s, index)
		default:
			breaks(c, savesSnapshot, "The persister of %v has no snapshot that reaches index %d.", s, index)
		}
		c.Require(isSaved, "a snapshot was not saved")
	}
}

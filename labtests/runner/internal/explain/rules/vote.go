package rules

import (
	"fmt"
	"slices"
	"sort"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var OneVote = finding.Rule{
	ID: "one-vote", Title: "A server voted twice in one term",
	Section: "§5.2, Figure 2 (RequestVote 2; votedFor is persistent)",
	Says:    "A server votes once in a term, also across a restart. A candidate's vote is for itself.",
	Read:    finding.PageVotes,
}

// ballot is a vote and the event that shows it. A crash may lose a vote that no other server has seen.
type ballot struct {
	to, at, incarnation int
	call                *model.Call // the RPC that shows it, or nil
}

// delivered reports whether another server has seen the vote, so that it must have been durable.
func (b ballot) delivered(voter int) bool {
	return b.call != nil && (b.call.Arrived || (b.to == voter && b.call.Handled >= 0))
}

func watchOneVote(c *model.Cluster, report model.Report) Watcher {
	cast := map[decode.ServerTerm]ballot{}
	vote := func(e model.Step, voter, to int, term uint64, reported *model.Call) {
		s := c.Server(voter)
		now := ballot{to, e.Pos, s.Incarnation, reported}
		if d := s.Disk; d.Kept && d.Term == term && d.Vote != to {
			report(e, []int{voter, d.Vote, to}, []int{d.VoteAt, s.StartedAt},
				"Server %d had persisted its vote for %s in term %d (%s). "+
					"After a restart, it voted for %s in the same term.",
				voter, itself(voter, d.Vote), term, c.When(d.VoteAt), itself(voter, to))
			return
		}
		key := decode.ServerTerm{Server: voter, Term: term}
		before, voted := cast[key]
		switch {
		case !voted || now.replaces(before, voter):
			cast[key] = now
		case before.to != to && !knowsLeader(c, voter, to, term):
			reportSecondVote(c, report, e, key, before, now)
		}
	}
	return func(e model.Step) {
		if e.Kind == trace.Vote && c.Server(e.Server).Up && e.Peer >= 0 {
			vote(e, e.Server, e.Peer, e.Term, nil)
		}
		if k := c.SentBy(e); k != nil && k.Request.Type == trace.RequestVote {
			vote(e, k.From, k.From, k.Request.Term, k)
		}
		if k := c.RepliedBy(e); k != nil && k.Granted() {
			vote(e, k.To, k.From, k.Request.Term, k)
		}
	}
}

// replaces reports whether b stands in for an earlier vote that no other server has seen.
func (b ballot) replaces(earlier ballot, voter int) bool {
	return !earlier.delivered(voter) && (earlier.incarnation != b.incarnation || earlier.to == b.to)
}

// isCampaign reports whether the trace shows only a RequestVote, and not the vote that goes with it.
func (b ballot) isCampaign(voter int) bool { return b.call != nil && b.to == voter }

func (b ballot) describe(voter int) string {
	switch {
	case b.isCampaign(voter):
		return "asked for votes"
	case b.call != nil:
		return fmt.Sprintf("granted server %d its vote", b.to)
	}
	return "voted for " + itself(voter, b.to)
}

func reportSecondVote(c *model.Cluster, report model.Report, e model.Step, in decode.ServerTerm, first, second ballot) {
	voter, title := in.Server, ""
	if first.isCampaign(voter) || second.isCampaign(voter) {
		title = "A server both asked for votes and granted its vote in one term"
	}
	between := " It restarted in between."
	if first.incarnation == second.incarnation {
		between = describeVotedFor(c, e, in, first)
	}
	report(e, []int{voter, first.to, second.to}, []int{first.at},
		"Server %d %s in term %d (%s), and then %s in the same term.%s",
		voter, first.describe(voter), in.Term, c.When(first.at), second.describe(voter), between,
		finding.Retitle(title))
}

// describeVotedFor describes the write that replaced the first vote, or else the recorded vote at e.
func describeVotedFor(c *model.Cluster, e model.Step, in decode.ServerTerm, first ballot) string {
	recorded := c.Value(in.Server, trace.StateVote, e.Pos)
	w := recorded.Find(func(w *model.Write) bool {
		if !w.KnowsOld() || w.Old.Value != int64(first.to) {
			return false
		}
		// A vote for the same candidate as in an earlier term changes no value, so it has no write of its own.
		return w.Before > first.at || c.Value(in.Server, trace.StateTerm, w.Old.Before).AtLeast(in.Term)
	})
	switch {
	case w != nil:
		return fmt.Sprintf(" At %s, %s changed from %s to %s %s.",
			phrase.Clock(w.At), w.Name, w.Old.Text, w.Text, w.Place())
	case recorded != nil:
		return fmt.Sprintf(" It had %v.", recorded)
	}
	return ""
}

// knowsLeader reports whether a voter has received a request from the leader of a term. That election
// is over, so a late vote for its winner changes nothing, whatever the voter's log and earlier vote.
func knowsLeader(c *model.Cluster, voter, leader int, term uint64) bool {
	r := c.Leaders[term]
	return r != nil && r.Leader == leader && c.Server(voter).LeaderTerm >= term
}

func itself(server, other int) string {
	if server == other {
		return "itself"
	}
	return phrase.ServerList([]int{other}[:min(other+1, 1)])
}

var UpToDateLog = finding.Rule{
	ID: "up-to-date-log", Title: "A RequestVote was granted although the voter had reported a later last entry",
	Section: "§5.4.1, Figure 2 (RequestVote 2)",
	Says:    "A server votes only for a candidate whose log is at least as up to date as its own.",
	Read:    finding.PageVotes,
}

// checkVoteCast compares the candidate's last entry with the log of a self-reporting voter.
func checkVoteCast(c *model.Cluster, report model.Report, e model.Step) {
	if !c.Reports(e, trace.Vote) || !e.CausedByPeer() {
		return
	}
	log := &c.Server(e.Server).Log
	theirs := decode.Position{Term: e.LogTerm, Index: e.Index}
	if theirs.Less(decode.Position{Term: log.LastTerm(), Index: log.Last()}) {
		report(e, []int{e.Server, e.Peer}, nil,
			"Server %d voted for server %d in term %d. The request had lastLogIndex %d and lastLogTerm %d. "+
				"The voter's log ends at index %d of term %d, which is more up to date.",
			e.Server, e.Peer, e.Term, theirs.Index, theirs.Term, log.Last(), log.LastTerm())
	}
}

// checkVoteGranted compares a granted RequestVote with the last entry that the voter has shown.
func checkVoteGranted(c *model.Cluster, report model.Report, e model.Step) {
	k := c.RepliedBy(e)
	if k == nil || !k.Granted() || knowsLeader(c, k.To, k.From, k.Request.Term) {
		return
	}
	voter := c.Server(k.To)
	if k.TailVersion == voter.TailVersion && decode.LastEntry(k.Request).Less(k.Tail) {
		report(e, []int{k.To, k.From}, []int{voter.TailAt, k.Sent},
			"Server %d granted server %d its vote in term %d. The request had %s. "+
				"The voter had %s, which is more up to date.%s",
			k.To, k.From, k.Request.Term, c.LogFields(k), c.ShowedEntry(k.TailAt, k.Tail),
			describeVoterLoss(c, voter, k)+c.SnapshotBehind(k))
	}
}

// describeVoterLoss describes the recorded state of a voter that no longer has what it showed, or returns "".
func describeVoterLoss(c *model.Cluster, voter *model.Server, k *model.Call) string {
	was, is := c.Value(k.To, trace.StateSnapshot, voter.TailAt), c.Value(k.To, trace.StateSnapshot, k.Replied)
	switch {
	case c.LogBelow(k.To, k.Replied, k.Tail.Index):
		return fmt.Sprintf(" But it had only %v.", c.Value(k.To, trace.StateLogLength, k.Replied))
	case was.AtLeast(1) && is.Below(uint64(was.Value)):
		return fmt.Sprintf(" But it had only %v.", is)
	}
	return ""
}

var staleVotes = finding.Rule{
	ID: "stale-replies", Title: "A server acted as leader without a majority, and had received a vote for an older term",
	Section: "§5.2, Figure 2 (Rules for Servers, Candidates)",
	Says:    "A candidate counts only votes for its current term.",
	Read:    finding.PageVotes,
}

var voteMajority = finding.Rule{
	ID: "vote-majority", Title: "A server acted as leader without a majority", Section: "§5.2, Figure 2 (Candidates)",
	Says: "A candidate becomes leader only with the votes of more than half of all servers.",
	Read: finding.PageVotes,
}

// watchTally counts votes. With stale it reports majorities that need votes of earlier terms, and otherwise
// all other missing majorities.
func watchTally(stale bool) watch {
	return func(c *model.Cluster, report model.Report) Watcher { return tally(c, report, stale) }
}

func tally(c *model.Cluster, report model.Report, stale bool) Watcher {
	type seat = decode.ServerTerm
	votes := map[seat]map[int]bool{}
	late := map[int][]*model.Call{} // by candidate: votes that arrived in a later term
	checked := map[seat]bool{}
	grant := func(voter, to int, term uint64) {
		if checked[seat{Server: to, Term: term}] {
			return
		}
		if votes[seat{Server: to, Term: term}] == nil {
			votes[seat{Server: to, Term: term}] = map[int]bool{to: true}
		}
		votes[seat{Server: to, Term: term}][voter] = true
	}
	check := func(e model.Step, leader int, term uint64) {
		at := seat{Server: leader, Term: term}
		if checked[at] {
			return
		}
		grant(leader, leader, term)
		have, q := votes[at], c.Quorum(c.Server(leader))
		checked[at] = true
		delete(votes, at)
		if !q.Known() || !seesAllVotes(c) || q.Agrees(func(id int) bool { return have[id] || c.Unrecorded(id) }) {
			return
		}
		// A server that also voted in this term counts twice.
		old := arrivedInTerm(c, late[leader], at)
		oldSuffice := len(old) > 0 && len(have)+len(old) >= c.Majority()
		switch {
		case stale && oldSuffice:
			reportLateVotes(c, report, e, at, have, old)
		case !stale && !oldSuffice:
			reportMinority(c, report, e, at, have)
		}
	}
	return func(e model.Step) {
		// The Vote event may be in a rotated file that is gone.
		if (e.Kind == trace.Vote || (e.Kind == trace.Persist && c.Dynamic)) && e.Peer >= 0 {
			grant(e.Server, e.Peer, e.Term)
		}
		switch k := c.Calls[model.MessageID(e)]; {
		case k == nil || !k.Granted():
		case e.Kind == trace.Reply:
			grant(k.To, k.From, k.Request.Term)
		case e.Kind == trace.Return && e.Flag && k.Request.Term < c.Server(k.From).SeenTerm:
			late[k.From] = append(late[k.From], k)
		}
		if leader, term, shows := c.ShowsLeader(e); shows {
			check(e, leader, term)
		}
	}
}

// seesAllVotes reports whether the trace has every vote, as a reply or as the voter's own event.
func seesAllVotes(c *model.Cluster) bool {
	return !c.OpaqueVotes && (c.VoteRequests > 0 || c.AllSelfReport() || c.Dynamic)
}

// arrivedInTerm returns the votes of older terms that reached a candidate in its current term.
func arrivedInTerm(c *model.Cluster, late []*model.Call, in decode.ServerTerm) []*model.Call {
	s := c.Server(in.Server)
	if s.SeenTerm != in.Term {
		return nil
	}
	late = late[sort.Search(len(late), func(i int) bool { return late[i].Returned > s.SeenTermAt }):]
	return slices.DeleteFunc(slices.Clone(late), func(k *model.Call) bool { return k.Request.Term >= in.Term })
}

func describeTally(c *model.Cluster, e model.Step, in decode.ServerTerm, voters map[int]bool) string {
	granted := "No other server"
	others := slices.DeleteFunc(model.SortedIDs(voters), func(id int) bool { return id == in.Server })
	if len(others) > 0 {
		granted = "Of the others, only " + phrase.ServerList(others)
	}
	return fmt.Sprintf("Server %d %s. %s had granted it a vote in that term. An election needs %s.",
		in.Server, c.ShowedLeadership(e.Pos, in.Term), granted, c.Quorum(c.Server(in.Server)))
}

func reportLateVotes(
	c *model.Cluster, report model.Report, e model.Step, in decode.ServerTerm, voters map[int]bool, late []*model.Call,
) {
	servers := []int{in.Server}
	var evidence []int
	for _, k := range late {
		servers = append(servers, k.To)
		evidence = append(evidence, k.Replied, k.Returned)
	}
	last := late[len(late)-1]
	report(e, servers, evidence, "%s Server %d's vote for term %d had arrived at %s.",
		describeTally(c, e, in, voters), last.To, last.Request.Term, c.When(last.Returned))
}

func reportMinority(c *model.Cluster, report model.Report, e model.Step, in decode.ServerTerm, voters map[int]bool) {
	if !c.SelfReports[in.Server] && c.NeverCampaigned(in.Server, in.Term) {
		report(e, []int{in.Server}, nil, "Server %d %s, but never asked for votes in that term.",
			in.Server, c.ShowedLeadership(e.Pos, in.Term),
			finding.Retitle("A server acted as leader without an election"))
		return
	}
	report(e, model.SortedIDs(voters), nil, "%s", describeTally(c, e, in, voters))
}

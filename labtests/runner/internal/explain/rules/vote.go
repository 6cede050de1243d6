package rules

import (
	"fmt"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var OneVote = finding.Rule{
	ID: "one-vote", Title: "A server voted twice in one term", Section: "§5.2, Figure 2 (RequestVote 2; votedFor is persistent)",
	Says:  "A server votes for at most one candidate in a term, also across a restart.",
	Check: "Is votedFor cleared only when the term increases? Is it checked in RequestVote, and persisted before the reply?",
	Read:  finding.PageVotes,
}

// ballot is a vote and the event that shows it. A crash may lose a vote that no other server has seen.
type ballot struct {
	to, at, incarnation int
	call                *model.Call // the RPC that shows it, or nil
}

// delivered reports whether another server has seen the vote, so that it must have been durable.
func (b ballot) delivered(voter int) bool {
	return b.call != nil && (b.call.Arrived || b.to == voter && b.call.Handled >= 0)
}

func watchOneVote(c *model.Cluster, report model.Report) Watcher {
	cast := map[decode.ServerTerm]ballot{}
	vote := func(e model.Step, voter, to int, term uint64, reported *model.Call) {
		s := c.Server(voter)
		now := ballot{to, e.Pos, s.Incarnation, reported}
		if d := s.Disk; d.Kept && d.Term == term && d.Vote != to {
			report(e, []int{voter, d.Vote, to}, []int{d.VoteAt, s.StartedAt},
				"Server %d had persisted its vote for %s in term %d (%s). After a restart, it voted for %s in the same term.",
				voter, itself(voter, d.Vote), term, c.When(d.VoteAt), itself(voter, to))
			return
		}
		key := decode.ServerTerm{Server: voter, Term: term}
		before, voted := cast[key]
		if !voted || before.incarnation != now.incarnation && !before.delivered(voter) || before.to == to && !before.delivered(voter) {
			cast[key] = now
			return
		}
		if before.to == to || knowsLeader(c, voter, to, term) {
			return
		}
		why, check, recorded := "", "", c.Value(voter, trace.StateVote, e.Pos)
		// The write that replaced the first vote.
		changed := recorded.Find(func(w *model.Write) bool {
			return w.Old != nil && w.Old.Value == int64(before.to) && c.Value(voter, trace.StateTerm, w.Old.Before).AtLeast(term)
		})
		switch {
		case before.incarnation != now.incarnation:
			why, check = " It restarted in between.", "Is votedFor persisted before the reply, and restored in Make?"
		case changed != nil:
			why = fmt.Sprintf(" In that term, %s changed from %s to %s %s.", changed.Name, changed.Old.Text, changed.Text, changed.Place())
			check = "Does that line check the term and the earlier vote? votedFor may be cleared only when the term increases."
		case recorded != nil:
			why, check = fmt.Sprintf(" It had %v.", recorded), "Is votedFor set for every vote, also for the server's own? Does RequestVote check it?"
		}
		report(e, []int{voter, before.to, to}, []int{before.at},
			"Server %d voted for %s in term %d (%s), and then for %s in the same term.%s",
			voter, itself(voter, before.to), term, c.When(before.at), itself(voter, to), why, finding.Advice(check))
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
	ID: "up-to-date-log", Title: "A candidate with an outdated log got a vote", Section: "§5.4.1, Figure 2 (RequestVote 2)",
	Says:  "A server votes only for a candidate whose log is at least as up to date as its own.",
	Check: "Does RequestVote compare lastLogTerm first, and lastLogIndex only if the terms are equal?",
	Read:  finding.PageVotes,
}

func checkUpToDate(c *model.Cluster, report model.Report, e model.Step) {
	const because = "Server %d voted for server %d in term %d. The candidate had lastLogIndex %d and lastLogTerm %d. The voter's log %s index %d of term %d, which is more up to date."
	s := c.Server(e.Server)
	if e.Kind == trace.Vote && s.Up && e.Peer >= 0 && e.Peer != e.Server {
		theirs, ours := decode.Position{Term: e.LogTerm, Index: e.Index}, decode.Position{Term: s.Log.LastTerm(), Index: s.Log.Last()}
		if theirs.Less(ours) {
			report(e, []int{e.Server, e.Peer}, nil, because,
				e.Server, e.Peer, e.Term, theirs.Index, theirs.Term, "ends at", ours.Index, ours.Term)
		}
	}
	k := c.RepliedBy(e)
	if k == nil || !k.Granted() || knowsLeader(c, k.To, k.From, k.Request.Term) {
		return
	}
	theirs, voter := decode.Position{Term: k.Request.LogTerm, Index: k.Request.Index}, c.Server(k.To)
	if k.TailVersion == voter.TailVersion && theirs.Less(k.Tail) {
		text, check, past := because, "", strings.Replace(because, "The voter's log %s", "The voter had acknowledged a log that %s", 1)
		if log := c.Value(k.To, trace.StateLogLength, e.Pos); c.LogBelow(k.To, e.Pos, k.Tail.Index) {
			text, check = past+" But it had only "+log.String()+".", "Why did the voter lose those entries?"
		} else if was, is := c.Value(k.To, trace.StateSnapshot, voter.TailAt), c.Value(k.To, trace.StateSnapshot, e.Pos); was.AtLeast(1) && is.Below(uint64(was.Value)) {
			text, check = past+" But it had only "+is.String()+".", "Why did the voter lose its snapshot's index?"
		} else if voter.TailAt < voter.StartedAt && (log == nil || is == nil && c.Compacted(e.Pos)) {
			text = past + " The voter restarted in between, so it may have lost its log."
		}
		report(e, []int{k.To, k.From}, []int{voter.TailAt, k.Sent}, text,
			k.To, k.From, k.Request.Term, theirs.Index, theirs.Term, "reaches at least", k.Tail.Index, k.Tail.Term, finding.Advice(check))
	}
}

var staleVotes = finding.Rule{
	ID: "stale-replies", Title: "A vote from an older term was counted", Section: "§5.2, Figure 2 (Rules for Servers, Candidates)",
	Says:  "A candidate counts only votes for its current term.",
	Check: "After the RPC returns, do you check that currentTerm still equals the term of the request?",
	Read:  finding.PageVotes,
}

var voteMajority = finding.Rule{
	ID: "vote-majority", Title: "A server became leader without a majority", Section: "§5.2, Figure 2 (Candidates)",
	Says:  "A candidate becomes leader only with the votes of more than half of all servers.",
	Check: "Is the vote count reset for each election? Is it compared with more than half of all servers?",
	Read:  finding.PageVotes,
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
		checked[at] = true
		grant(leader, leader, term)
		have, q := votes[at], c.Quorum(c.Server(leader))
		if !q.Known() || c.OpaqueVotes || c.VoteRequests == 0 && !c.AllSelfReport() && !c.Dynamic || q.Agrees(func(id int) bool { return have[id] || c.Unrecorded(id) }) {
			return
		}
		// A server that also voted in this term was counted twice.
		evidence, old, counted := []int{}, map[int]bool{}, len(have)
		for _, k := range late[leader] {
			if k.Request.Term < term && c.Server(leader).SeenTerm == term && k.Returned > c.Server(leader).SeenTermAt {
				old[k.To] = true
				counted++
				evidence = append(evidence, k.Replied, k.Returned)
			}
		}
		switch fromOld := len(old) > 0 && counted >= c.Majority(); {
		case stale && fromOld:
			report(e, append(model.SortedIDs(old), leader), evidence,
				"Server %d became leader of term %d with the votes of only %s. A vote from %s in an earlier term arrived late and was probably counted. An election needs %s.",
				leader, term, phrase.ServerList(model.SortedIDs(have)), phrase.ServerList(model.SortedIDs(old)), q)
		case !stale && !fromOld && !c.SelfReports[leader] && c.NeverCampaigned(leader, term):
			report(e, []int{leader}, nil, "Server %d acted as leader of term %d, but never asked for votes in that term.", leader, term,
				finding.Retitle("A server acted as leader without an election", "Can a goroutine from an earlier term still send AppendEntries with the new currentTerm? Check the role and the term under the lock before each send."))
		case !stale && !fromOld:
			report(e, append(model.SortedIDs(have), leader), nil,
				"Server %d became leader of term %d with the votes of only %s. An election needs %s.",
				leader, term, phrase.ServerList(model.SortedIDs(have)), q)
		}
	}
	return func(e model.Step) {
		// The Vote event may be in a rotated file that is gone.
		if (e.Kind == trace.Vote || e.Kind == trace.Persist && c.Dynamic) && e.Peer >= 0 {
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

package explain

import "pontoon.dev/go-shim/trace"

var oneVote = check{
	Rule{
		ID: "one-vote", Title: "A server voted twice in one term", Section: "§5.2, Figure 2 (RequestVote 2; votedFor is persistent)",
		Says:  "A server votes for at most one candidate in a term, also across a restart.",
		Check: "Is votedFor cleared only when the term increases? Is it checked in RequestVote, and persisted before the reply?",
		Read:  pageVotes,
	}, watchOneVote,
}

// ballot is a vote: for whom, and the event that shows it. Somebody has been
// told of a vote that is out; one that is not may be forgotten in a crash.
type ballot struct {
	to, at, life int
	call         *call // that tells, or nil
}

// out reports whether somebody has got the message, so that the vote must have
// been durable: the candidate the answer, or another server its request.
func (b ballot) out(voter int) bool {
	return b.call != nil && (b.call.arrived || b.to == voter && b.call.handled >= 0)
}

type voteKey struct {
	voter int
	term  uint64
}

func watchOneVote(c *cluster, report report) watch {
	cast := map[voteKey]ballot{}
	vote := func(e step, voter, to int, term uint64, told *call) {
		s := c.server(voter)
		now := ballot{to, e.at, s.life, told}
		if d := s.disk; d.kept && d.term == term && d.vote != to {
			report(e, []int{voter, d.vote, to}, []int{d.voteAt, s.made},
				"Server %d had persisted its vote for %s in term %d (%s). After a restart, it voted for %s in the same term.",
				voter, itself(voter, d.vote), term, c.when(d.voteAt), itself(voter, to))
			return
		}
		key := voteKey{voter, term}
		before, voted := cast[key]
		if !voted || before.life != now.life && !before.out(voter) || before.to == to && !before.out(voter) {
			cast[key] = now
			return
		}
		if before.to == to || c.knowsLeader(voter, to, term) {
			return
		}
		why := ""
		if before.life != now.life {
			why = " It restarted in between."
		}
		report(e, []int{voter, before.to, to}, []int{before.at},
			"Server %d voted for %s in term %d (%s), and then for %s in the same term.%s",
			voter, itself(voter, before.to), term, c.when(before.at), itself(voter, to), why)
	}
	return func(e step) {
		if e.Kind == trace.Vote && c.server(e.Server).up && e.Peer >= 0 {
			vote(e, e.Server, e.Peer, e.Term, nil)
		}
		if k := c.sentBy(e); k != nil && k.request.Type == trace.RequestVote {
			vote(e, k.from, k.from, k.request.Term, k)
		}
		if k := c.repliedBy(e); k != nil && k.granted() {
			vote(e, k.to, k.from, k.request.Term, k)
		}
	}
}

// knowsLeader reports whether a voter has received a request from the leader of a term. That election
// is over, so a late vote for its winner changes nothing, whatever the voter's log and earlier vote.
func (c *cluster) knowsLeader(voter, leader int, term uint64) bool {
	r := c.reigns[term]
	return r != nil && r.leader == leader && c.server(voter).led >= term
}

func itself(server, other int) string {
	if server == other {
		return "itself"
	}
	return serverList([]int{other})
}

var upToDateLog = check{
	Rule{
		ID: "up-to-date-log", Title: "A candidate with an outdated log got a vote", Section: "§5.4.1, Figure 2 (RequestVote 2)",
		Says:  "A server votes only for a candidate whose log is at least as up to date as its own.",
		Check: "Does RequestVote compare lastLogTerm first, and lastLogIndex only if the terms are equal?",
		Read:  pageVotes,
	}, watchUpToDate,
}

func watchUpToDate(c *cluster, report report) watch {
	const because = "Server %d voted for server %d in term %d. The candidate had lastLogIndex %d and lastLogTerm %d. The voter's log %s index %d of term %d, which is more up to date."
	return func(e step) {
		s := c.server(e.Server)
		if e.Kind == trace.Vote && s.up && e.Peer >= 0 && e.Peer != e.Server {
			theirs, ours := position{e.LogTerm, e.Index}, position{s.log.lastTerm(), s.log.last()}
			if theirs.less(ours) {
				report(e, []int{e.Server, e.Peer}, nil, because,
					e.Server, e.Peer, e.Term, theirs.index, theirs.term, "ends at", ours.index, ours.term)
			}
		}
		k := c.repliedBy(e)
		if k == nil || !k.granted() || c.knowsLeader(k.to, k.from, k.request.Term) {
			return
		}
		theirs, voter := position{k.request.LogTerm, k.request.Index}, c.server(k.to)
		if k.changes == voter.changes && theirs.less(k.tail) {
			text := because
			if voter.tailAt < voter.made {
				text += " The voter restarted in between, so it may have lost its log."
			}
			report(e, []int{k.to, k.from}, []int{voter.tailAt, k.sent}, text,
				k.to, k.from, k.request.Term, theirs.index, theirs.term, "reaches at least", k.tail.index, k.tail.term)
		}
	}
}

var staleVotes = check{
	Rule{
		ID: "stale-replies", Title: "A vote from an older term was counted", Section: "§5.2, Figure 2 (Rules for Servers, Candidates)",
		Says:  "A candidate counts only votes for its current term.",
		Check: "After the RPC returns, do you check that currentTerm still equals the term of the request?",
		Read:  pageVotes,
	}, func(c *cluster, report report) watch { return watchTally(c, report, true) },
}

var voteMajority = check{
	Rule{
		ID: "vote-majority", Title: "A server became leader without a majority", Section: "§5.2, Figure 2 (Candidates)",
		Says:  "A candidate becomes leader only with the votes of more than half of all servers.",
		Check: "Is the vote count reset for each election? Is it compared with more than half of all servers?",
		Read:  pageVotes,
	}, func(c *cluster, report report) watch { return watchTally(c, report, false) },
}

// watchTally counts votes. Too few votes are a matter of stale ones if those
// make up the majority.
func watchTally(c *cluster, report report, stale bool) watch {
	type seat struct {
		candidate int
		term      uint64
	}
	votes := map[seat]map[int]bool{}
	late := map[int][]*call{} // by candidate: votes that arrived in a later term
	judged := map[seat]bool{}
	grant := func(voter, to int, term uint64) {
		if votes[seat{to, term}] == nil {
			votes[seat{to, term}] = map[int]bool{to: true}
		}
		votes[seat{to, term}][voter] = true
	}
	judge := func(e step, leader int, term uint64) {
		at := seat{leader, term}
		if judged[at] {
			return
		}
		judged[at] = true
		grant(leader, leader, term)
		have, q := votes[at], c.quorum(c.server(leader))
		if !q.known() || c.opaqueVotes || c.asked == 0 && !c.told() && !c.changes || q.agrees(func(id int) bool { return have[id] || c.unseen(id) }) {
			return
		}
		// Who voted in this term, too, has been counted twice.
		witnesses, old, counted := []int{}, map[int]bool{}, len(have)
		for _, k := range late[leader] {
			if k.request.Term < term && c.server(leader).shown == term && k.returned > c.server(leader).shownAt {
				old[k.to] = true
				counted++
				witnesses = append(witnesses, k.replied, k.returned)
			}
		}
		switch fromOld := len(old) > 0 && counted >= c.majority(); {
		case stale && fromOld:
			report(e, append(sorted(old), leader), witnesses,
				"Server %d became leader of term %d with the votes of only %s. A vote from %s in an earlier term arrived late and was probably counted. An election needs %s.",
				leader, term, serverList(sorted(have)), serverList(sorted(old)), q)
		case !stale && !fromOld && !c.tells[leader] && !c.campaigned(leader, term):
			report(e, []int{leader}, nil, "Server %d acted as leader of term %d, but never asked for votes in that term.", leader, term,
				advice("Can a goroutine from an earlier term still send AppendEntries with the new currentTerm? Check the role and the term under the lock before each send."),
				adjustment(func(r *Rule) { r.Title = "A server acted as leader without an election" }))
		case !stale && !fromOld:
			report(e, append(sorted(have), leader), nil,
				"Server %d became leader of term %d with the votes of only %s. An election needs %s.",
				leader, term, serverList(sorted(have)), q)
		}
	}
	return func(e step) {
		// The vote may be in a file that was full, and is gone.
		if (e.Kind == trace.Vote || e.Kind == trace.Persist && c.changes) && e.Peer >= 0 {
			grant(e.Server, e.Peer, e.Term)
		}
		if e.Kind == trace.Reply && e.Message != nil {
			if k := c.calls[e.Message.ID]; k != nil && k.granted() {
				grant(k.to, k.from, k.request.Term)
			}
		}
		if e.Kind == trace.Return && e.Flag && e.Message != nil {
			if k := c.calls[e.Message.ID]; k != nil && k.granted() && k.request.Term < c.server(k.from).shown {
				late[k.from] = append(late[k.from], k)
			}
		}
		if leader, term, shows := c.leadership(e); shows {
			judge(e, leader, term)
		}
	}
}

// campaigned reports whether a server has sent a RequestVote in a term.
func (c *cluster) campaigned(server int, term uint64) bool {
	for _, k := range c.calls {
		if k.from == server && k.request.Type == trace.RequestVote && k.request.Term == term {
			return true
		}
	}
	return false
}

// leadership tells whether e shows that a server leads a term.
func (c *cluster) leadership(e step) (server int, term uint64, shows bool) {
	switch e.Kind {
	case trace.RoleChange:
		return e.Server, e.Term, e.Role == trace.Leader && c.server(e.Server).up
	case trace.State:
		return e.Server, e.Term, e.Flag
	case trace.Send:
		if fromLeader(e.Message) {
			return e.Server, e.Message.Term, true
		}
	}
	return 0, 0, false
}

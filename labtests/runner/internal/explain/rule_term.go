package explain

import (
	"slices"
	"time"

	"pontoon.dev/go-shim/trace"
)

var electionSafety = check{
	Rule{
		ID: "election-safety", Title: "Two servers were leader in the same term", Section: "§5.2, Figure 3 (Election Safety)",
		Says:  "At most one server is leader in a term.",
		Check: "Check votedFor and the vote count. Does a leader step down when it adopts a higher term?",
		Read:  pageIsolated,
	}, watchElectionSafety,
}

func watchElectionSafety(c *cluster, report report) watch {
	return func(e step) {
		leader, term, shows := c.leadership(e)
		if !shows {
			return
		}
		if r := c.reigns[term]; r != nil && r.leader != leader {
			report(e, []int{leader, r.leader}, []int{r.at},
				"Server %d was leader of term %d (%s), and so was server %d.",
				r.leader, term, c.when(r.at), leader)
		}
	}
}

var olderTerm = check{
	Rule{
		ID: "older-term", Title: "A request from an older term was accepted", Section: "§5.1, Figure 2 (RequestVote 1, AppendEntries 1)",
		Says:  "A server rejects every request whose term is lower than currentTerm.",
		Check: "Does every handler first compare the request's term with currentTerm, and reject a lower one?",
		Read:  pageIsolated,
	}, watchOlderTerm,
}

func watchOlderTerm(c *cluster, report report) watch {
	return func(e step) {
		s := c.server(e.Server)
		if e.Kind == trace.TimerReset && s.up && e.Peer >= 0 && e.Peer != s.id && len(s.open) == 1 {
			// With a message of an older term being handled, and nothing else.
			if k := s.open[0]; k.from == e.Peer && fromLeader(k.request) && k.request.Term < s.term && s.roleAt < k.handled {
				report(e, []int{s.id, e.Peer}, []int{s.roleAt, k.sent, k.handled},
					"Server %d was in term %d (since %s), but reset its election timer for %s from server %d in term %d.",
					s.id, s.term, c.when(s.roleAt), request(k.request), e.Peer, k.request.Term)
			}
		}
		switch {
		case e.Kind == trace.Vote && s.up && e.Term < s.term:
			report(e, []int{e.Server, e.Peer}, []int{s.roleAt},
				"Server %d was in term %d, but voted for server %d in term %d.", e.Server, s.term, e.Peer, e.Term)
		case e.Kind == trace.Append && s.up && e.Peer >= 0 && e.Peer != e.Server:
			// The event has the server's own term: what tells is who leads that.
			if r := c.reigns[s.term]; r != nil && r.told && r.leader != e.Peer && c.tells[e.Peer] && c.server(e.Peer).term < s.term {
				report(e, []int{e.Server, e.Peer}, []int{r.at},
					"Server %d was in term %d, whose leader is server %d. It accepted entries from server %d, which was in term %d.",
					e.Server, s.term, r.leader, e.Peer, c.server(e.Peer).term)
			}
		}
		k := c.repliedBy(e)
		if k == nil || k.request.Term >= k.shown || k.shownAt < c.server(k.to).made {
			return // the last: a term that a restart forgot, see termFalls
		}
		if k.reply.OK && k.request.Type != trace.InstallSnapshot {
			report(e, []int{k.to, k.from}, []int{k.shownAt, k.sent},
				"Server %d was in term %d (%s), but accepted %s from server %d in term %d.",
				k.to, k.shown, c.when(k.shownAt), request(k.request), k.from, k.request.Term)
		}
	}
}

func request(m *trace.Message) string {
	switch {
	case m.Type == trace.RequestVote:
		return "a RequestVote"
	case m.Type == trace.InstallSnapshot:
		return "an InstallSnapshot"
	case m.Entries == 0:
		return "a heartbeat"
	}
	return "an AppendEntries"
}

var higherTerm = check{
	Rule{
		ID: "higher-term", Title: "A server ignored a higher term", Section: "§5.1, Figure 2 (Rules for Servers, All Servers)",
		Says:  "A server that sees a higher term in a request or a reply adopts it and becomes a follower.",
		Check: "Do you compare the term of every request and every reply with currentTerm, before any other check?",
		Read:  pageIsolated,
	}, watchHigherTerm,
}

// Some Rafts throw an answer away that comes later than they like, or read it only
// when the others of its round are there. So only answers that came at once count,
// and only once every call that was under way has returned, too.
const (
	promptly   = 10 * time.Millisecond
	enoughTold = 3
	replyGrace = time.Second // for the caller to act on a reply
)

// told is the answers that told a server of a higher term, in one life and term.
type told struct {
	calls    []*call
	underWay []*call // when the last of them returned
}

func (t *told) enough(c *cluster, now time.Duration) bool {
	if t == nil || len(t.calls) < enoughTold {
		return false
	}
	return !slices.ContainsFunc(append(t.underWay, t.calls...), func(k *call) bool {
		return k.returned < 0 || now-c.t.Events[k.returned].At <= replyGrace
	})
}

func watchHigherTerm(c *cluster, report report) watch {
	type office struct {
		server, life int
		term         uint64
	}
	learned := map[office]*told{}
	underWay := map[int][]*call{} // by who sent them
	ignored := watchIgnoredTerm(c, report)
	return func(e step) {
		ignored(e)
		switch k := c.calls[messageID(e)]; {
		case k == nil:
		case e.Kind == trace.Send:
			underWay[k.from] = append(underWay[k.from], k)
		case e.Kind == trace.Return:
			underWay[k.from] = slices.DeleteFunc(underWay[k.from], func(other *call) bool { return other == k })
			if !e.Flag || !k.answered() || k.reply.Term <= k.request.Term || e.At-c.t.Events[k.sent].At > promptly {
				break
			}
			at := office{k.from, k.fromLife, k.request.Term}
			if learned[at] == nil {
				learned[at] = &told{}
			}
			if t := learned[at]; len(t.calls) < enoughTold {
				t.calls, t.underWay = append(t.calls, k), slices.Clone(underWay[k.from])
			}
		}
		if s := c.server(e.Server); (e.Kind == trace.State || e.Kind == trace.Propose) && e.Flag && s.up {
			if t := learned[office{s.id, s.life, e.Term}]; t.enough(c, c.callBegan(e, 0)) {
				k := t.calls[0]
				report(e, []int{k.from, k.to}, []int{k.replied, k.returned},
					"Server %d still claimed to be leader of term %d after server %d had replied with term %d (%s).",
					e.Server, e.Term, k.to, k.reply.Term, c.when(k.returned))
			}
		}
		k := c.repliedBy(e)
		if k == nil || !c.tells[k.to] {
			return
		}
		if s := c.server(k.to); s.term < k.request.Term {
			report(e, []int{k.to, k.from}, []int{k.sent, k.handled},
				"Server %d, %s in term %d, replied to %s from server %d in term %d, and stayed in its old term.",
				k.to, roleName(s.role), s.term, request(k.request), k.from, k.request.Term)
		}
	}
}

// watchIgnoredTerm finds a server that rejects a vote request of a higher term and stays in
// its old term. The reply alone does not prove that, because many handlers fill in Term
// before they update it. A later election in a term that is not higher does. An election
// in the reply's own term may have begun earlier, with its requests sent late.
func watchIgnoredTerm(c *cluster, report report) watch {
	rejected := map[int]*call{}        // by voter
	contact := map[int]time.Duration{} // with a leader, which allows ignoring candidates (thesis §4.2.3)
	campaigned := map[voteKey]bool{}
	return func(e step) {
		if k := c.repliedBy(e); k != nil && fromLeader(k.request) {
			contact[k.to], contact[k.from] = e.At, e.At
		} else if k != nil && !k.reply.OK && k.reply.Term > 0 && k.reply.Term < k.request.Term && !c.tells[k.to] && e.At-contact[k.to] > silence {
			rejected[k.to] = k
		}
		k := c.sentBy(e)
		if k == nil || k.request.Type != trace.RequestVote || campaigned[voteKey{k.from, k.request.Term}] {
			return
		}
		campaigned[voteKey{k.from, k.request.Term}] = true
		if old := rejected[k.from]; old != nil && old.toLife == k.fromLife && old.reply.Term < k.request.Term && k.request.Term <= old.request.Term && e.At-c.t.Events[old.replied].At > termLag {
			report(e, []int{k.from, old.from}, []int{old.sent, old.replied},
				"Server %d rejected a RequestVote of term %d and replied with the lower term %d (%s). It then started an election in term %d, so it had not adopted the higher term.",
				k.from, old.request.Term, old.reply.Term, c.when(old.replied), k.request.Term,
				advice("Does RequestVote adopt a higher term before it checks the log, even when it rejects the vote?"))
		}
	}
}

func roleName(r trace.Role) string {
	switch r {
	case trace.Leader:
		return "leader"
	case trace.Candidate:
		return "candidate"
	case trace.PreCandidate:
		return "pre-candidate"
	}
	return "follower"
}

var candidateFollows = check{
	Rule{
		ID: "candidate-follows", Title: "A candidate ignored the leader of its term", Section: "§5.2, Figure 2 (Candidates)",
		Says:  "A candidate that receives a request from the leader of its term becomes a follower.",
		Check: "Does AppendEntries make a candidate a follower when the terms are equal?",
	}, watchCandidate,
}

func watchCandidate(c *cluster, report report) watch {
	return func(e step) {
		k := c.repliedBy(e)
		if k == nil || !c.tells[k.to] || k.request.Type == trace.RequestVote {
			return
		}
		s := c.server(k.to)
		if s.role == trace.Candidate && s.term == k.request.Term && s.roleAt < k.handled {
			report(e, []int{k.to, k.from}, []int{s.roleAt, k.sent, k.handled},
				"Server %d, candidate in term %d, replied to %s from server %d, the leader of that term, and stayed a candidate.",
				k.to, s.term, request(k.request), k.from)
		}
	}
}

var termFalls = check{
	Rule{
		ID: "term-falls", Title: "A server's term went down", Section: "§5.1, Figure 2 (currentTerm is persistent)",
		Says:  "currentTerm only increases, also across a restart.",
		Check: "Is currentTerm persisted after every change, before a message is sent? Is it restored in Make?",
	}, watchTermFalls,
}

// callBegan returns when the call of GetState or Start began that ends with e. Its result
// may describe any moment since then. If the start was not recorded, the call is assumed
// to have taken the given time.
func (c *cluster) callBegan(e step, assumed time.Duration) time.Duration {
	if began, ok := c.server(e.Server).entered[e.Last]; ok {
		return began.at
	}
	return e.At - assumed
}

// methodEntry is the start of such a call, with the highest term that the server had
// been seen in by then.
type methodEntry struct {
	at      time.Duration
	shown   uint64
	shownAt int
}

func watchTermFalls(c *cluster, report report) watch {
	fell := func(e step, id int, to, from uint64, at int) {
		s, why := c.server(id), ""
		if at < s.made || e.Kind == trace.Make {
			why = " It restarted in between."
			if save, saved := c.savedAfter(id, at); saved {
				report(e, []int{id}, []int{at, save.at, s.made}, "Server %d was in term %d (%s), and persisted its state after that (%s). After a restart, it was in term %d.",
					id, from, c.when(at), c.when(save.at), to, adjustment(func(r *Rule) {
						r.Title = "The persisted term was not restored"
						r.Check = "Does readPersist decode the same fields, in the same order, as persist encodes? Does Make overwrite currentTerm after readPersist?"
					}))
				return
			}
		}
		report(e, []int{id}, []int{at}, "Server %d was in term %d (%s), and later in term %d.%s", id, from, c.when(at), to, why)
	}
	return func(e step) {
		s := c.server(e.Server)
		switch {
		case e.Kind == trace.Make && c.tells[s.id] && s.made >= 0 && e.Term < max(s.certain.term, s.spoken):
			fell(e, s.id, e.Term, max(s.certain.term, s.spoken), max(s.certain.at, s.spokenAt))
		case e.Kind == trace.RoleChange && s.up && e.Term < s.term:
			fell(e, s.id, e.Term, s.term, s.roleAt)
		case e.Kind == trace.State && s.up && !c.tells[s.id] && e.Term > 0:
			shown, shownAt := s.shown, s.shownAt
			if began, ok := s.entered[e.Last]; ok {
				shown, shownAt = began.shown, began.shownAt
			}
			if e.Term < shown && c.t.Events[shownAt].At < c.callBegan(e, time.Second) {
				fell(e, s.id, e.Term, shown, shownAt)
			}
		}
		k := c.repliedBy(e)
		if k != nil && k.reply.Term > 0 && k.reply.Term < k.shown && (k.reply.Term != k.request.Term || k.reply.OK && k.shownAt < c.server(k.to).made) {
			fell(e, k.to, k.reply.Term, k.shown, k.shownAt)
		}
		if k := c.sentBy(e); k != nil && k.request.Type == trace.RequestVote && s.shownAt >= 0 && s.shownAt < s.made && k.request.Term < s.shown {
			fell(e, s.id, k.request.Term, s.shown, s.shownAt)
		}
	}
}

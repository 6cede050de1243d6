package rules

import (
	"slices"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var ElectionSafety = finding.Rule{
	ID: "election-safety", Title: "Two servers were leader in the same term", Section: "§5.2, Figure 3 (Election Safety)",
	Says:  "At most one server is leader in a term.",
	Check: "Check votedFor and the vote count. Does a leader step down when it adopts a higher term?",
	Read:  finding.PageIsolated,
}

func checkElectionSafety(c *model.Cluster, report model.Report, e model.Step) {
	leader, term, shows := c.ShowsLeader(e)
	if !shows {
		return
	}
	if r := c.Leaders[term]; r != nil && r.Leader != leader {
		report(e, []int{leader, r.Leader}, []int{r.Pos},
			"Server %d was leader of term %d (%s), and so was server %d.",
			r.Leader, term, c.When(r.Pos), leader)
	}
}

var OlderTerm = finding.Rule{
	ID: "older-term", Title: "A request from an older term was accepted", Section: "§5.1, Figure 2 (RequestVote 1, AppendEntries 1)",
	Says:  "A server rejects every request whose term is lower than currentTerm.",
	Check: "Does every handler first compare the request's term with currentTerm, and reject a lower one?",
	Read:  finding.PageIsolated,
}

func checkOlderTerm(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if e.Kind == trace.TimerReset && s.Up && e.Peer >= 0 && e.Peer != s.ID && len(s.Open) == 1 {
		// The only request in progress is from an older term.
		if k := s.Open[0]; k.From == e.Peer && decode.FromLeader(k.Request) && k.Request.Term < s.Term && s.RoleAt < k.Handled {
			report(e, []int{s.ID, e.Peer}, []int{s.RoleAt, k.Sent, k.Handled},
				"Server %d was in term %d (since %s), but reset its election timer for %s from server %d in term %d.",
				s.ID, s.Term, c.When(s.RoleAt), phrase.Request(k.Request), e.Peer, k.Request.Term)
		}
	}
	switch {
	case e.Kind == trace.Vote && s.Up && e.Term < s.Term:
		report(e, []int{e.Server, e.Peer}, []int{s.RoleAt},
			"Server %d was in term %d, but voted for server %d in term %d.", e.Server, s.Term, e.Peer, e.Term)
	case e.Kind == trace.Append && s.Up && e.Peer >= 0 && e.Peer != e.Server:
		// The event has the server's own term, so compare the sender with that term's leader.
		if r := c.Leaders[s.Term]; r != nil && r.LogKnown && r.Leader != e.Peer && c.SelfReports[e.Peer] && c.Server(e.Peer).Term < s.Term {
			report(e, []int{e.Server, e.Peer}, []int{r.Pos},
				"Server %d was in term %d, whose leader is server %d. It accepted entries from server %d, which was in term %d.",
				e.Server, s.Term, r.Leader, e.Peer, c.Server(e.Peer).Term)
		}
	}
	k := c.RepliedBy(e)
	if k == nil || k.Request.Term >= k.SeenTerm || k.SeenTermAt < c.Server(k.To).StartedAt {
		return // TermFalls covers a term that was lost in a restart
	}
	if k.Reply.OK && k.Request.Type != trace.InstallSnapshot {
		report(e, []int{k.To, k.From}, []int{k.SeenTermAt, k.Sent},
			"Server %d was in term %d (%s), but accepted %s from server %d in term %d.",
			k.To, k.SeenTerm, c.When(k.SeenTermAt), phrase.Request(k.Request), k.From, k.Request.Term)
	}
}

var higherTerm = finding.Rule{
	ID: "higher-term", Title: "A server ignored a higher term", Section: "§5.1, Figure 2 (Rules for Servers, All Servers)",
	Says:  "A server that sees a higher term in a request or a reply adopts it and becomes a follower.",
	Check: "Do you compare the term of every request and every reply with currentTerm, before any other check?",
	Read:  finding.PageIsolated,
}

// Some Rafts discard late replies, or read a reply only when its whole round has returned. So only prompt
// replies count, and only after all concurrent calls have returned.
const (
	promptly         = 10 * time.Millisecond
	minHigherReplies = 3
	replyGrace       = time.Second // for the caller to act on a reply
)

// higherTermReplies are the replies with a higher term that one incarnation received in one term.
type higherTermReplies struct {
	calls    []*model.Call
	inFlight []*model.Call // when the last of them returned
}

func (t *higherTermReplies) enough(c *model.Cluster, now time.Duration) bool {
	if t == nil || len(t.calls) < minHigherReplies {
		return false
	}
	return !slices.ContainsFunc(append(t.inFlight, t.calls...), func(k *model.Call) bool {
		return k.Returned < 0 || now-c.Trace.Events[k.Returned].At <= replyGrace
	})
}

func watchHigherTerm(c *model.Cluster, report model.Report) Watcher {
	type office struct {
		server, incarnation int
		term                uint64
	}
	learned := map[office]*higherTermReplies{}
	inFlight := map[int][]*model.Call{} // by sender
	return func(e model.Step) {
		switch k := c.Calls[model.MessageID(e)]; {
		case k == nil:
		case e.Kind == trace.Send:
			inFlight[k.From] = append(inFlight[k.From], k)
		case e.Kind == trace.Return:
			inFlight[k.From] = slices.DeleteFunc(inFlight[k.From], func(other *model.Call) bool { return other == k })
			if !e.Flag || !k.HasReply() || k.Reply.Term <= k.Request.Term || e.At-c.Trace.Events[k.Sent].At > promptly {
				break
			}
			at := office{k.From, k.FromIncarnation, k.Request.Term}
			if learned[at] == nil {
				learned[at] = &higherTermReplies{}
			}
			if t := learned[at]; len(t.calls) < minHigherReplies {
				t.calls, t.inFlight = append(t.calls, k), slices.Clone(inFlight[k.From])
			}
		}
		if s := c.Server(e.Server); (e.Kind == trace.State || e.Kind == trace.Propose) && e.Flag && s.Up {
			if t := learned[office{s.ID, s.Incarnation, e.Term}]; t.enough(c, c.CallBegan(e, 0)) {
				k := t.calls[0]
				report(e, []int{k.From, k.To}, []int{k.Replied, k.Returned},
					"Server %d still claimed to be leader of term %d after server %d had replied with term %d (%s).",
					e.Server, e.Term, k.To, k.Reply.Term, c.When(k.Returned))
			}
		}
		k := c.RepliedBy(e)
		if k == nil || !c.SelfReports[k.To] {
			return
		}
		if s := c.Server(k.To); s.Term < k.Request.Term {
			report(e, []int{k.To, k.From}, []int{k.Sent, k.Handled},
				"Server %d, %s in term %d, replied to %s from server %d in term %d, and stayed in its old term.",
				k.To, s.Role, s.Term, phrase.Request(k.Request), k.From, k.Request.Term)
		}
	}
}

// watchIgnoredTerm finds a server that rejects a vote request of a higher term and stays in
// its old term. The reply alone does not prove that, because many handlers fill in Term
// before they update it. A later election in a term that is not higher does. An election
// in the reply's own term may have begun earlier, with its requests sent late.
func watchIgnoredTerm(c *model.Cluster, report model.Report) Watcher {
	rejected := map[int]*model.Call{}  // by voter
	contact := map[int]time.Duration{} // with a leader, which allows ignoring candidates (thesis §4.2.3)
	campaigned := map[decode.ServerTerm]bool{}
	return func(e model.Step) {
		if k := c.RepliedBy(e); k != nil && decode.FromLeader(k.Request) {
			contact[k.To], contact[k.From] = e.At, e.At
		} else if k != nil && !k.Reply.OK && k.Reply.Term > 0 && k.Reply.Term < k.Request.Term && !c.SelfReports[k.To] && e.At-contact[k.To] > model.MaxSilence {
			rejected[k.To] = k
		}
		k := c.SentBy(e)
		if k == nil || k.Request.Type != trace.RequestVote || campaigned[decode.ServerTerm{Server: k.From, Term: k.Request.Term}] {
			return
		}
		campaigned[decode.ServerTerm{Server: k.From, Term: k.Request.Term}] = true
		if old := rejected[k.From]; old != nil && old.ToIncarnation == k.FromIncarnation && old.Reply.Term < k.Request.Term && k.Request.Term <= old.Request.Term && e.At-c.Trace.Events[old.Replied].At > decode.TermLag {
			report(e, []int{k.From, old.From}, []int{old.Sent, old.Replied},
				"Server %d rejected a RequestVote of term %d and replied with the lower term %d (%s). It then started an election in term %d, so it had not adopted the higher term.",
				k.From, old.Request.Term, old.Reply.Term, c.When(old.Replied), k.Request.Term,
				finding.Advice("Adopt a higher term at the start of RequestVote, before any condition that rejects the vote."))
		}
	}
}

var candidateFollows = finding.Rule{
	ID: "candidate-follows", Title: "A candidate ignored the leader of its term", Section: "§5.2, Figure 2 (Candidates)",
	Says:  "A candidate that receives a request from the leader of its term becomes a follower.",
	Check: "Does AppendEntries make a candidate a follower when the terms are equal?",
}

func checkCandidate(c *model.Cluster, report model.Report, e model.Step) {
	k := c.RepliedBy(e)
	if k == nil || !c.SelfReports[k.To] || k.Request.Type == trace.RequestVote {
		return
	}
	s := c.Server(k.To)
	if s.Role == trace.Candidate && s.Term == k.Request.Term && s.RoleAt < k.Handled {
		report(e, []int{k.To, k.From}, []int{s.RoleAt, k.Sent, k.Handled},
			"Server %d, candidate in term %d, replied to %s from server %d, the leader of that term, and stayed a candidate.",
			k.To, s.Term, phrase.Request(k.Request), k.From)
	}
}

var TermFalls = finding.Rule{
	ID: "term-falls", Title: "A server's term went down", Section: "§5.1, Figure 2 (currentTerm is persistent)",
	Says:  "currentTerm only increases, also across a restart.",
	Check: "Is currentTerm only ever set to a higher term? Is it persisted after every change, before a message is sent, and restored in Make?",
}

func watchTermFalls(c *model.Cluster, report model.Report) Watcher {
	fell := func(e model.Step, id int, to, from uint64, at int) {
		s, why := c.Server(id), ""
		if own := c.Value(id, trace.StateTerm, e.Pos); own.AtLeast(from) && own.Find((*model.Write).Fell) == nil {
			report(e, []int{id}, []int{at}, "Server %d reported term %d, but had %v.", id, to, own, finding.Retitle("A server reported a term below its currentTerm", "Is the term of every request, reply and GetState taken from currentTerm?"))
			return
		} else if at < s.StartedAt || e.Kind == trace.Make {
			why = " It restarted in between."
			if save, saved := savedAfter(c, id, at); saved {
				report(e, []int{id}, []int{at, save.Pos, s.StartedAt}, "Server %d was in term %d (%s), and persisted its state after that (%s). After a restart, it was in term %d.",
					id, from, c.When(at), c.When(save.Pos), to, finding.Retitle("The persisted term was not restored",
						"Does readPersist decode the same fields, in the same order, as persist encodes? Does Make overwrite currentTerm after readPersist?"))
				return
			}
		}
		report(e, []int{id}, []int{at}, "Server %d was in term %d (%s), and later in term %d.%s", id, from, c.When(at), to, why)
	}
	return func(e model.Step) {
		s := c.Server(e.Server)
		switch {
		case e.Kind == trace.Make && c.SelfReports[s.ID] && s.StartedAt >= 0 && e.Term < max(s.Durable.Term, s.SentTerm):
			fell(e, s.ID, e.Term, max(s.Durable.Term, s.SentTerm), max(s.Durable.At, s.SentTermAt))
		case e.Kind == trace.RoleChange && s.Up && e.Term < s.Term:
			fell(e, s.ID, e.Term, s.Term, s.RoleAt)
		case e.Kind == trace.State && s.Up && !c.SelfReports[s.ID] && e.Term > 0:
			seenTerm, seenTermAt := s.SeenTerm, s.SeenTermAt
			if began, ok := s.Entered[e.Last]; ok {
				seenTerm, seenTermAt = began.SeenTerm, began.SeenTermAt
			}
			if e.Term < seenTerm && c.Trace.Events[seenTermAt].At < c.CallBegan(e, time.Second) {
				fell(e, s.ID, e.Term, seenTerm, seenTermAt)
			}
		}
		k := c.RepliedBy(e)
		if k != nil && k.Reply.Term > 0 && k.Reply.Term < k.SeenTerm && (k.Reply.Term != k.Request.Term || k.Reply.OK && k.SeenTermAt < c.Server(k.To).StartedAt) {
			fell(e, k.To, k.Reply.Term, k.SeenTerm, k.SeenTermAt)
		}
		if k := c.SentBy(e); k != nil && k.Request.Type == trace.RequestVote && s.SeenTermAt >= 0 && s.SeenTermAt < s.StartedAt && k.Request.Term < s.SeenTerm {
			fell(e, s.ID, k.Request.Term, s.SeenTerm, s.SeenTermAt)
		}
	}
}

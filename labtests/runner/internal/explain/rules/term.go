package rules

import (
	"fmt"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var ElectionSafety = finding.Rule{
	ID: "election-safety", Title: "Two servers were leader in the same term",
	Section: "§5.2, Figure 3 (Election Safety)",
	Says:    "At most one server is leader in a term.",
	Read:    finding.PageIsolated,
}

func checkElectionSafety(c *model.Cluster, report model.Report, e model.Step) {
	leader, term, shows := c.ShowsLeader(e)
	if !shows {
		return
	}
	if r := c.Leaders[term]; r != nil && r.Leader != leader {
		bothSaidSo := e.Kind != trace.Send && c.EventAt(r.Pos).Kind != trace.Send
		report(e, []int{leader, r.Leader}, []int{r.Pos},
			"Server %d %s (%s). Server %d then %s.",
			r.Leader, c.ShowedLeadership(r.Pos, term), c.When(r.Pos), leader, c.ShowedLeadership(e.Pos, term),
			unlessRecorded(bothSaidSo, "Two servers acted as leader in the same term"))
	}
}

var OlderTerm = finding.Rule{
	ID: "older-term", Title: "A request from an older term was accepted",
	Section: "§5.1, Figure 2 (RequestVote 1, AppendEntries 1)",
	Says:    "A server rejects every request whose term is lower than currentTerm.",
	Read:    finding.PageIsolated,
}

// checkStaleTimerReset finds a reset of the timer while the only request in progress is from an older term.
func checkStaleTimerReset(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if !c.Reports(e, trace.TimerReset) || !e.CausedByPeer() || len(s.Open) != 1 {
		return
	}
	k := s.Open[0]
	arrivedStale := k.Request.Term < s.Term && s.RoleAt < k.Handled
	if k.From == e.Peer && k.OfLeader() && arrivedStale {
		report(e, []int{s.ID, e.Peer}, []int{s.RoleAt, k.Sent, k.Handled},
			"Server %d was in term %d (since %s), but reset its election timer for %s from server %d in term %d.",
			s.ID, s.Term, c.When(s.RoleAt), phrase.Request(k.Request), e.Peer, k.Request.Term)
	}
}

// checkStaleChange finds a self-reporting server that votes or appends for a server of an older term.
func checkStaleChange(c *model.Cluster, report model.Report, e model.Step) {
	switch s := c.Server(e.Server); {
	case c.Reports(e, trace.Vote) && e.Term < s.Term:
		report(e, []int{e.Server, e.Peer}, []int{s.RoleAt},
			"Server %d was in term %d, but voted for server %d in term %d.", e.Server, s.Term, e.Peer, e.Term)
	case c.Reports(e, trace.Append) && e.CausedByPeer():
		// The event has the server's own term, so compare the sender with that term's leader.
		r, sender := c.Leaders[s.Term], c.Server(e.Peer)
		anotherLeads := r != nil && r.LogKnown && r.Leader != sender.ID
		if anotherLeads && c.SelfReports[sender.ID] && sender.Term < s.Term {
			report(e, []int{e.Server, e.Peer}, []int{r.Pos},
				"Server %d was in term %d, whose leader is server %d. "+
					"It accepted entries from server %d, which was in term %d.",
				e.Server, s.Term, r.Leader, sender.ID, sender.Term)
		}
	}
}

// checkStaleSuccess finds a successful reply to a request from an older term.
func checkStaleSuccess(c *model.Cluster, report model.Report, e model.Step) {
	k := c.RepliedBy(e)
	if k == nil || k.Request.Term >= k.SeenTerm || k.SeenTermAt < c.Server(k.To).StartedAt {
		return // TermFalls covers a term that was lost in a restart
	}
	if k.Reply.OK && !k.Is(trace.InstallSnapshot) {
		report(e, []int{k.To, k.From}, []int{k.SeenTermAt, k.Sent},
			"Server %d %s (%s), but then accepted %s from server %d in term %d.",
			k.To, c.ShowedTerm(k.SeenTermAt, k.SeenTerm), c.When(k.SeenTermAt),
			phrase.Request(k.Request), k.From, k.Request.Term)
	}
}

var higherTerm = finding.Rule{
	ID: "higher-term", Title: "A server ignored a higher term",
	Section: "§5.1, Figure 2 (Rules for Servers, All Servers)",
	Says:    "A server that sees a higher term in a request or a reply adopts it and becomes a follower.",
	Read:    finding.PageIsolated,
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
	calls []*model.Call
	sent  int // how many requests the server had sent when the last of them returned
}

// outgoing tracks the requests of one server.
type outgoing struct {
	waiting []*model.Call   // from the oldest one that has not returned
	settled []time.Duration // for each earlier one: when it and all before it had returned
}

func (o *outgoing) settle(now time.Duration) {
	for len(o.waiting) > 0 && o.waiting[0].Returned >= 0 {
		o.waiting, o.settled = o.waiting[1:], append(o.settled, now)
	}
}

func (t *higherTermReplies) enough(o *outgoing, now time.Duration) bool {
	if t == nil || len(t.calls) < minHigherReplies {
		return false
	}
	return t.sent <= len(o.settled) && now-o.settled[t.sent-1] > replyGrace
}

// watchHigherReplies finds a server that still claims to lead long after several replies with a higher term.
func watchHigherReplies(c *model.Cluster, report model.Report) Watcher {
	type office struct {
		server, incarnation int
		term                uint64
	}
	learned := map[office]*higherTermReplies{}
	requests := map[int]*outgoing{} // by sender
	return func(e model.Step) {
		switch k := c.Calls[model.MessageID(e)]; {
		case k == nil:
		case e.Kind == trace.Send:
			if requests[k.From] == nil {
				requests[k.From] = &outgoing{}
			}
			requests[k.From].waiting = append(requests[k.From].waiting, k)
		case e.Kind == trace.Return:
			o := requests[k.From]
			o.settle(e.At)
			if !e.Flag || !k.HasReply() || k.Reply.Term <= k.Request.Term || e.At-c.Trace.Events[k.Sent].At > promptly {
				break
			}
			at := office{k.From, k.FromIncarnation, k.Request.Term}
			if learned[at] == nil {
				learned[at] = &higherTermReplies{}
			}
			if t := learned[at]; len(t.calls) < minHigherReplies {
				t.calls, t.sent = append(t.calls, k), len(o.settled)+len(o.waiting)
			}
		}
		if s := c.Server(e.Server); e.ClaimsLeadership() && s.Up {
			if t := learned[office{s.ID, s.Incarnation, e.Term}]; t.enough(requests[s.ID], c.CallBegan(e, 0)) {
				k := t.calls[0]
				report(e, []int{k.From, k.To}, []int{k.Replied, k.Returned},
					"Server %d still claimed to be leader of term %d after server %d had replied with term %d (%s).",
					e.Server, e.Term, k.To, k.Reply.Term, c.When(k.Returned))
			}
		}
	}
}

// checkTermAdopted checks the term of a self-reporting server when it replies.
func checkTermAdopted(c *model.Cluster, report model.Report, e model.Step) {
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

// watchIgnoredTerm finds a server that rejects a vote request of a higher term and stays in
// its old term. The reply alone does not prove that, because many handlers fill in Term
// before they update it. A later election in a term that is not higher does. An election
// in the reply's own term may have begun earlier, with its requests sent late.
func watchIgnoredTerm(c *model.Cluster, report model.Report) Watcher {
	rejected := map[int]*model.Call{}  // by voter
	contact := map[int]time.Duration{} // with a leader, which allows ignoring candidates (thesis §4.2.3)
	campaigned := map[decode.ServerTerm]bool{}
	return func(e model.Step) {
		switch k := c.RepliedBy(e); {
		case k == nil:
		case k.OfLeader():
			contact[k.To], contact[k.From] = e.At, e.At
		case rejectedWithLowerTerm(k) && !c.SelfReports[k.To] && e.At-contact[k.To] > model.MaxSilence:
			rejected[k.To] = k
		}
		k := c.SentBy(e)
		if !k.Is(trace.RequestVote) || campaigned[k.Sender()] {
			return
		}
		campaigned[k.Sender()] = true
		if old := rejected[k.From]; old != nil && staysBehind(k, old) && c.Elapsed(old.Replied, e) > decode.TermLag {
			report(e, []int{k.From, old.From}, []int{old.Sent, old.Replied},
				"Server %d rejected a RequestVote of term %d and replied with the lower term %d (%s). "+
					"It then asked for votes in term %d.",
				k.From, old.Request.Term, old.Reply.Term, c.When(old.Replied), k.Request.Term,
				finding.Retitle("A server asked for votes in a term no higher than one that it had received"))
		}
	}
}

func rejectedWithLowerTerm(k *model.Call) bool {
	return k.Rejected() && 0 < k.Reply.Term && k.Reply.Term < k.Request.Term
}

// staysBehind reports whether the instance that rejected a request campaigns in a new term that does not pass it.
func staysBehind(campaign, rejected *model.Call) bool {
	term := campaign.Request.Term
	sameInstance := rejected.ToIncarnation == campaign.FromIncarnation
	return sameInstance && rejected.Reply.Term < term && term <= rejected.Request.Term
}

var candidateFollows = finding.Rule{
	ID: "candidate-follows", Title: "A candidate ignored the leader of its term",
	Section: "§5.2, Figure 2 (Candidates)",
	Says:    "A candidate that receives a request from the leader of its term becomes a follower.",
}

func checkCandidate(c *model.Cluster, report model.Report, e model.Step) {
	k := c.RepliedBy(e)
	if k == nil || !c.SelfReports[k.To] || k.Request.Type == trace.RequestVote {
		return
	}
	s := c.Server(k.To)
	if s.Role == trace.Candidate && s.Term == k.Request.Term && s.RoleAt < k.Handled {
		report(e, []int{k.To, k.From}, []int{s.RoleAt, k.Sent, k.Handled},
			"Server %d, candidate in term %d, replied to %s from server %d, the leader of that term, "+
				"and stayed a candidate.",
			k.To, s.Term, phrase.Request(k.Request), k.From)
	}
}

var TermFalls = finding.Rule{
	ID: "term-falls", Title: "A server's term went down", Section: "§5.1, Figure 2 (currentTerm is persistent)",
	Says: "currentTerm only increases, also across a restart.",
}

// termPair is a term that a server shows, and one that it showed earlier. The zero value compares nothing.
type termPair struct {
	now, earlier uint64
	earlierAt    int
}

func checkTermFalls(c *model.Cluster, report model.Report, e model.Step) {
	if p := comparableTerms(c, e); p.now < p.earlier {
		reportTermFall(c, report, e, p)
	}
}

// comparableTerms returns the term that e shows, if it certainly is later than the server's highest one.
func comparableTerms(c *model.Cluster, e model.Step) termPair {
	switch s := c.Server(e.Server); {
	case e.Kind == trace.Make && c.SelfReports[s.ID] && s.StartedAt >= 0:
		if s.SentTerm > s.Durable.Term {
			return termPair{e.Term, s.SentTerm, s.SentTermAt}
		}
		return termPair{e.Term, s.Durable.Term, s.Durable.At}
	case c.Reports(e, trace.RoleChange):
		return termPair{e.Term, s.Term, s.RoleAt}
	case c.Reports(e, trace.State) && !c.SelfReports[s.ID] && e.Term > 0:
		return termsOfGetState(c, s, e)
	case c.SentBy(e).Is(trace.RequestVote) && 0 <= s.SeenTermAt && s.SeenTermAt < s.StartedAt:
		return termPair{e.Message.Term, s.SeenTerm, s.SeenTermAt} // without a restart, it may only be sent late
	}
	if k := c.RepliedBy(e); k != nil && replyShowsTerm(c, k) {
		return termPair{k.Reply.Term, k.SeenTerm, k.SeenTermAt}
	}
	return termPair{}
}

// termsOfGetState compares the result only with what the server had shown before the call.
func termsOfGetState(c *model.Cluster, s *model.Server, e model.Step) termPair {
	p := termPair{e.Term, s.SeenTerm, s.SeenTermAt}
	if began, ok := s.Entered[e.Last]; ok {
		p = termPair{e.Term, began.SeenTerm, began.SeenTermAt}
	}
	if p.earlier == 0 || c.EventAt(p.earlierAt).At >= c.CallBegan(e, time.Second) {
		return termPair{}
	}
	return p
}

// replyShowsTerm is false for a reply that leaves its term unset, or may only echo the request's.
func replyShowsTerm(c *model.Cluster, k *model.Call) bool {
	acceptedAfterRestart := k.Reply.OK && k.SeenTermAt < c.Server(k.To).StartedAt
	return k.Reply.Term > 0 && (k.Reply.Term != k.Request.Term || acceptedAfterRestart)
}

func reportTermFall(c *model.Cluster, report model.Report, e model.Step, p termPair) {
	s := c.Server(decode.Owner(e.Event))
	own := c.Value(s.ID, trace.StateTerm, e.Pos)
	evidence := []int{p.earlierAt}
	if own.AtLeast(p.earlier) && own.LastFall() == nil {
		report(e, []int{s.ID}, evidence, "Server %d %s, but had %v.", s.ID, c.ShowedTerm(e.Pos, p.now), own,
			finding.Retitle("A server reported a term below its currentTerm"))
		return
	}
	between := ""
	if p.earlierAt < s.StartedAt || e.Kind == trace.Make {
		between = " It restarted in between."
		if save, saved := savedAfter(c, s.ID, p.earlierAt); saved {
			between = fmt.Sprintf(" In between, it persisted its state (%s) and then restarted.", c.When(save.Pos))
			evidence = append(evidence, save.Pos, s.StartedAt)
		}
	}
	fallRecorded := own.Below(p.earlier) && c.Value(s.ID, trace.StateTerm, p.earlierAt).AtLeast(p.earlier)
	report(e, []int{s.ID}, evidence, "Server %d %s (%s), and later %s.%s",
		s.ID, c.ShowedTerm(p.earlierAt, p.earlier), c.When(p.earlierAt), c.ShowedTerm(e.Pos, p.now), between,
		unlessRecorded(fallRecorded || c.SelfReports[s.ID], "A server reported a lower term than before"))
}

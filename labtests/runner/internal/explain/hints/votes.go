package hints

import (
	"cmp"
	"fmt"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var lastLogWrong = finding.Rule{
	ID: "last-log-wrong", Title: "A RequestVote did not cover an entry that its sender had applied",
	Section: "§5.4.1, Figure 2 (RequestVote)",
	Says:    "lastLogIndex and lastLogTerm describe the candidate's last entry, or its snapshot if the log is empty.",
}

// findWrongLastLog finds a candidate that is rejected after it claims less than it has
// applied. An applied entry is committed, so it is still in the log or in the snapshot.
func findWrongLastLog(c *model.Cluster, report model.Report) {
	logs := map[int]appliedLog{}
	for e, k := range c.History {
		id := decode.Owner(e.Event)
		l := logs[id].after(e, k)
		logs[id] = l
		if e.Sends(trace.RequestVote) && deniedInItsTerm(k) && l.contradicts(k.Request) && c.IsRecent(e) {
			report(e, []int{k.From, k.To}, []int{l.applied.Pos, k.Replied},
				"Server %d had applied index %d (%s). In term %d it asked for votes with %s. "+
					"Server %d rejected the request.%s",
				k.From, l.applied.Index, c.When(l.applied.Pos), k.Request.Term, c.LogFields(k), k.To,
				c.SnapshotBehind(k))
			return
		}
	}
}

// deniedInItsTerm reports whether a running candidate was rejected for something other than its term.
func deniedInItsTerm(k *model.Call) bool {
	return !k.SenderUncertain && k.HasReply() && k.Rejected() && k.Reply.Term <= k.Request.Term
}

// appliedLog is what a server's deliveries show about its log.
type appliedLog struct {
	applied    model.Step // its latest delivery since it started
	appliedIn  uint64     // leaderTerm at that time
	leaderTerm uint64     // the highest term of a leader's request that it sent or received
	reach      uint64     // of the last request or command that it accepted; a faulty server truncates to there
}

// after returns l after one of the server's own events.
func (l appliedLog) after(e model.Step, k *model.Call) appliedLog {
	switch {
	case e.Kind == trace.Make:
		l.applied, l.appliedIn = model.Step{}, 0
	case e.DeliversCommand() && e.Index > 0:
		l.applied, l.appliedIn = e, l.leaderTerm
	case e.AcceptsCommand():
		l.reach = e.Index
	case !k.OfLeader():
	case e.Kind == trace.Reply && k.HasReply() && (k.Reply.OK || k.Acknowledged() > 0):
		l.reach = decode.LastCovered(k.Request)
	case e.Kind == trace.Send || e.Kind == trace.Handle:
		l.leaderTerm = max(l.leaderTerm, k.Request.Term)
	}
	return l
}

// contradicts reports whether a RequestVote claims less than the server has applied.
func (l appliedLog) contradicts(m *trace.Message) bool {
	switch {
	case l.appliedIn == 0:
		return false
	case l.reach < l.applied.Index: // the log may really be shorter
		return false
	case m.Term <= l.appliedIn: // the request may have been built before the entry arrived
		return false
	}
	return m.LogTerm == 0 || m.Index < l.applied.Index
}

var voteRefused = finding.Rule{
	ID: "vote-refused", Title: "A RequestVote with an up-to-date last entry was rejected",
	Section: "§5.2, Figure 2 (RequestVote 2)",
	Says:    "In a new term, a server votes for the first candidate whose log is at least as up to date as its own.",
	Read:    finding.PageTimers,
}

// minRejected is how many occurrences rule out chance.
const minRejected = 3

// voters is what is known about the receivers of RequestVotes.
type voters struct {
	logBound     map[int]decode.Position    // the most up-to-date log that its messages and Starts allow
	voted        map[decode.ServerTerm]bool // the terms in which it granted a vote
	contact      map[int]time.Duration      // when a leader's request last reached it
	campaignedAt map[decode.ServerTerm]time.Duration
}

func (v *voters) raise(id int, to decode.Position) {
	if v.logBound[id].Less(to) {
		v.logBound[id] = to
	}
}

func (v *voters) see(e model.Step, k *model.Call) {
	switch {
	case e.Kind == trace.Propose && e.Flag:
		v.raise(e.Server, decode.Position{Term: e.Term, Index: e.Index})
	case k != nil && decode.IsRaft(k.Request) && !decode.Readable(k.Request) && !decode.IsExtension(k.Request):
		// Its entries cannot be read, but none is from a later term than the request.
		if e.Kind == trace.Handle {
			v.raise(k.To, decode.Position{Term: cmp.Or(k.Request.Term, decode.Implausible), Index: decode.Implausible})
			v.contact[k.To] = e.At
		}
	case e.Kind == trace.Send && k != nil:
		v.raise(k.From, decode.LastEntry(k.Request))
	case e.Kind == trace.Handle && k != nil && decode.FromLeader(k.Request):
		v.raise(k.To, decode.LastEntry(k.Request))
		v.contact[k.To] = e.At
	case e.Kind == trace.Reply && k != nil && k.Granted():
		v.voted[decode.ServerTerm{Server: k.To, Term: k.Request.Term}] = true
	}
}

// groundless reports whether e denies a vote without a reason from Figure 2. Recent contact with a leader
// counts as a reason (leader stickiness).
func (v *voters) groundless(e model.Step, k *model.Call) bool {
	if e.Kind != trace.Reply || !k.Is(trace.RequestVote) || !k.HasReply() {
		return false
	}
	campaignedAt, campaigned := v.campaignedAt[k.Receiver()]
	contactAt, hadContact := v.contact[k.To]
	switch {
	case k.Reply.OK || !k.ReceiverAlive():
	case k.Request.Term <= k.SeenTerm || k.Reply.Term > k.Request.Term: // the term is not new to the voter
	case v.voted[k.Receiver()]:
	case campaigned && campaignedAt <= e.At+model.Instant:
	case hadContact && e.At-contactAt < model.MaxSilence:
	case decode.LastEntry(k.Request).Less(v.logBound[k.To]):
	default:
		return true
	}
	return false
}

func findRefusedVotes(c *model.Cluster, report model.Report) {
	if c.OpaqueVotes || c.Indexes.Misfit != "" {
		return
	}
	v := &voters{logBound: map[int]decode.Position{}, voted: map[decode.ServerTerm]bool{}, contact: map[int]time.Duration{}, campaignedAt: map[decode.ServerTerm]time.Duration{}}
	for _, one := range c.Candidacies() {
		v.campaignedAt[decode.ServerTerm{Server: one.Server, Term: one.Term}] = one.Start.At
	}
	rejected := map[int][]*model.Call{}
	bounds := map[*model.Call]decode.Position{} // the voter's logBound at each rejection
	for e, k := range c.History {
		if v.groundless(e, k) {
			rejected[k.To] = append(rejected[k.To], k)
			bounds[k] = v.logBound[k.To]
			if first := len(rejected[k.To]) - minRejected; first >= 0 && e.Pos >= c.WorkedAt {
				reportDenied(c, rejected[k.To][first:], bounds[rejected[k.To][first]], report)
				return
			}
		}
		v.see(e, k)
	}
}

// reportDenied reports the votes that one server denied. Its log reaches at most to own.
func reportDenied(c *model.Cluster, rejected []*model.Call, own decode.Position, report model.Report) {
	var evidence []int
	for _, k := range rejected {
		evidence = append(evidence, k.Sent, k.Replied)
	}
	k := rejected[0]
	vote, term := c.Value(k.To, trace.StateVote, k.Replied), c.Value(k.To, trace.StateTerm, k.Replied)
	facts, title := has(term, vote), ""
	if vote.AtLeast(0) && vote.Before <= k.Handled {
		facts += fmt.Sprintf(" %s had not changed since %s.", vote.Name, phrase.Clock(vote.At))
	}
	if own.Term < k.Request.LogTerm && own.Index > k.Request.Index && own.Index < decode.Implausible {
		facts = fmt.Sprintf(" Its newest was index %d, of term %d.%s", own.Index, own.Term, has(vote))
		title = "A RequestVote with a newer but shorter log was rejected"
	}
	report(c.EventAt(k.Replied), []int{k.From, k.To}, evidence,
		"Server %d rejected server %d's RequestVote of term %d, with %s. "+
			"It had granted no vote in that term, "+
			"and had sent or received no newer entry.%s It rejected %d such requests, until %s.",
		k.To, k.From, k.Request.Term, c.LogFields(k), facts, len(rejected), c.When(rejected[len(rejected)-1].Replied),
		finding.Retitle(title))
}

var votesUnused = finding.Rule{
	ID: "votes-unused", Title: "A candidate was granted enough votes but did not act as leader",
	Section: "§5.2, Figure 2 (Candidates)",
	Says:    "A candidate becomes leader as soon as it has the votes of a majority, including its own.",
	Read:    finding.PageTimers,
}

// enoughWon is how many unused majorities rule out chance, unless one lasted long.
const enoughWon = 2

// wonElection is an election in which a candidate received a majority.
type wonElection struct {
	call *model.Call // the deciding vote
	at   time.Duration
}

// unusedVotes collects the elections whose winners never acted as leader.
type unusedVotes struct {
	*model.Cluster
	votes        map[decode.ServerTerm]int // by candidate
	campaignedAt map[decode.ServerTerm]time.Duration
	term         map[int]uint64       // by server: the highest that it has sent or received
	won          map[int]*wonElection // by server: in that term
	unused       []*model.Call        // the deciding votes
	longest      time.Duration        // that such a winner stayed in its term
}

func findUnusedVotes(c *model.Cluster, report model.Report) {
	if c.Opaque || c.OpaqueVotes || c.Majority() < 2 {
		return
	}
	u := &unusedVotes{
		Cluster: c, votes: map[decode.ServerTerm]int{}, campaignedAt: map[decode.ServerTerm]time.Duration{},
		term: map[int]uint64{}, won: map[int]*wonElection{},
	}
	for e, k := range c.History {
		u.see(e, k)
	}
	for id := range c.Size {
		u.leaveTerm(id, c.Trace.Events[c.FailedAt].At)
	}
	n := len(u.unused)
	beyondChance := n >= enoughWon || u.longest >= heartbeatGap
	if beyondChance && u.unused[n-1].Returned >= c.WorkedAt {
		reportUnusedVotes(c, report, u.unused[n-1], n)
	}
}

func (u *unusedVotes) see(e model.Step, k *model.Call) {
	switch {
	case e.Kind == trace.Kill:
		u.leaveTerm(e.Server, e.At)
	case k == nil || k.SenderUncertain || !decode.Readable(k.Request):
	case e.Kind == trace.Send:
		u.learn(k.From, k.Request.Term, e.At)
		if k.Is(trace.RequestVote) && u.campaignedAt[k.Sender()] == 0 {
			u.campaignedAt[k.Sender()] = e.At
		}
	case !k.HasReply():
	case e.Kind == trace.Handle:
		u.learn(k.To, k.Request.Term, e.At)
	case e.GetsReply():
		u.learn(k.From, k.Reply.Term, e.At)
		u.count(k, e.At)
	}
}

// count ignores late votes, because the candidate may have given up.
func (u *unusedVotes) count(k *model.Call, now time.Duration) {
	if !k.Granted() || k.Request.Term != u.term[k.From] || now-u.campaignedAt[k.Sender()] > model.SlowReply {
		return
	}
	u.votes[k.Sender()]++
	if u.votes[k.Sender()]+1 == u.Majority() {
		u.won[k.From] = &wonElection{call: k, at: now}
	}
}

func (u *unusedVotes) learn(id int, term uint64, now time.Duration) {
	if term > u.term[id] && term < decode.Implausible {
		u.term[id] = term
		u.leaveTerm(id, now)
	}
}

func (u *unusedVotes) leaveTerm(id int, now time.Duration) {
	if w := u.won[id]; w != nil && !u.HadLeader(w.call.Request.Term) && now-w.at > model.Instant {
		u.unused = append(u.unused, w.call)
		u.longest = max(u.longest, now-w.at)
	}
	delete(u.won, id)
}

func reportUnusedVotes(c *model.Cluster, report model.Report, k *model.Call, times int) {
	role, title := c.Value(k.From, trace.StateRole, k.Returned), ""
	leads := func(w *model.Write) bool {
		inTerm := w.Before > k.Sent && c.Value(k.From, trace.StateTerm, w.Before).Below(k.Request.Term+1)
		return inTerm && w.Value == int64(trace.Leader)
	}
	if won := c.Value(k.From, trace.StateRole, c.FailedAt).Find(leads); won != nil {
		role, title = won, "A new leader sent no heartbeats"
	}
	report(c.EventAt(k.Returned), []int{k.From, k.To}, []int{k.Sent, k.Replied},
		"Server %d had the votes of %d of the %d other servers in term %d (%s), "+
			"but sent no AppendEntries and never reported being leader in it. This happened %s.%s",
		k.From, c.Majority()-1, c.Size-1, k.Request.Term, c.When(k.Returned), phrase.Times(times), has(role),
		finding.Retitle(title))
}

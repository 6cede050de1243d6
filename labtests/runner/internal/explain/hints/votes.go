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
	ID: "last-log-wrong", Title: "A RequestVote did not describe the candidate's log", Section: "§5.4.1, Figure 2 (RequestVote)",
	Says:  "lastLogIndex and lastLogTerm describe the candidate's last entry, or its snapshot if the log is empty.",
	Check: "How does the candidate compute lastLogIndex and lastLogTerm? Check a log with one entry. Check an empty log after a snapshot.",
}

// findWrongLastLog finds a candidate that is rejected after it claims less than it has
// applied. An applied entry is committed, so it is still in the log or in the snapshot.
func findWrongLastLog(c *model.Cluster, report model.Report) {
	type progress struct {
		applied model.Step
		term    uint64 // no leader of a later term had reached the server by then
	}
	servers, leaderTerms := map[int]progress{}, map[int]uint64{}
	reach := map[int]uint64{} // of the last request or command that a server accepted; a faulty one truncates to there
	for e, k := range c.History {
		switch {
		case e.Kind == trace.Make:
			delete(servers, e.Server)
		case e.Kind == trace.Receive && !e.Flag && e.Index > 0:
			servers[e.Server] = progress{e, leaderTerms[e.Server]}
		case e.Kind == trace.Propose && e.Flag:
			reach[e.Server] = e.Index
		case e.Kind == trace.Reply && k != nil && k.HasReply() && decode.FromLeader(k.Request) && (k.Reply.OK || k.Acknowledged() > 0):
			reach[k.To] = decode.LastCovered(k.Request)
		case k == nil || e.Kind != trace.Send && e.Kind != trace.Handle:
		case decode.FromLeader(k.Request):
			leaderTerms[decode.Owner(e.Event)] = max(leaderTerms[decode.Owner(e.Event)], k.Request.Term)
		case e.Kind == trace.Send && !k.SenderUncertain && k.HasReply() && k.Request.Type == trace.RequestVote:
			// A request of an older term may have been built before the entry arrived.
			p, m := servers[k.From], k.Request
			if p.applied.Event == nil || reach[k.From] < p.applied.Index || p.term == 0 || m.Term <= p.term || k.Reply.OK || k.Reply.Term > m.Term || !c.IsRecent(e) {
				continue
			}
			claim := fmt.Sprintf("lastLogIndex %d", m.Index)
			if m.LogTerm == 0 {
				claim = fmt.Sprintf("lastLogTerm %d, as if its log were empty", int64(c.Decoded.Message(e.Pos-c.Begin).LogTerm))
			} else if m.Index >= p.applied.Index {
				continue
			}
			report(e, []int{k.From, k.To}, []int{p.applied.Pos, k.Replied},
				"Server %d had applied index %d (%s). In term %d it asked for votes with %s. Server %d rejected the request.",
				k.From, p.applied.Index, c.When(p.applied.Pos), m.Term, claim, k.To)
			return
		}
	}
}

var voteRefused = finding.Rule{
	ID: "vote-refused", Title: "A valid candidate was denied votes", Section: "§5.2, Figure 2 (RequestVote 2)",
	Says:  "In a new term, a server votes for the first candidate whose log is at least as up to date as its own.",
	Check: "Is votedFor cleared when the term increases? Is lastLogIndex compared only when the last terms are equal?",
	Read:  finding.PageTimers,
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
	if e.Kind != trace.Reply || k == nil || !k.HasReply() || !k.ReceiverAlive() || k.Request.Type != trace.RequestVote || k.Reply.OK {
		return false
	}
	key := decode.ServerTerm{Server: k.To, Term: k.Request.Term}
	campaignedAt, stands := v.campaignedAt[key]
	contact, hears := v.contact[k.To]
	return k.Request.Term > k.SeenTerm && k.Reply.Term <= k.Request.Term && !v.voted[key] &&
		!(stands && campaignedAt <= e.At+model.Instant) && !(hears && e.At-contact < model.MaxSilence) && !decode.LastEntry(k.Request).Less(v.logBound[k.To])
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
	for e, k := range c.History {
		if v.groundless(e, k) {
			if rejected[k.To] = append(rejected[k.To], k); len(rejected[k.To]) >= minRejected && e.Pos >= c.WorkedAt {
				reportDenied(c, rejected[k.To][len(rejected[k.To])-minRejected:], v.logBound[k.To], report)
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
	why, adjust := has(term, vote), finding.Advice("")
	switch {
	case vote.AtLeast(0) && vote.Value != int64(k.From) && vote.Text == fmt.Sprint(vote.Value) && vote.Before <= k.Handled:
		adjust = finding.Advice("votedFor still has the value of an earlier term. Is it cleared when the term increases, before the vote is decided?")
	case own.Term < k.Request.LogTerm && own.Index > k.Request.Index && own.Index < decode.Implausible:
		why = fmt.Sprintf(" The voter's log is longer but older: it ends at index %d, of term %d.", own.Index, own.Term)
		adjust = finding.Retitle("A candidate with a newer log was denied votes because its log was shorter", "Is lastLogIndex compared only when the last terms are equal? A higher lastLogTerm wins, whatever the length.")
	case vote != nil:
		adjust = finding.Advice("Is the vote decided after votedFor is cleared? Is an equal log accepted, and VoteGranted set?")
	}
	report(c.EventAt(k.Replied), []int{k.From, k.To}, evidence,
		"Server %d denied server %d its vote in term %d. It was in term %d before, so it had not voted in the new term. The candidate's log was up to date (lastLogIndex %d, lastLogTerm %d). This happened %d times, until %s.%s",
		k.To, k.From, k.Request.Term, k.SeenTerm, k.Request.Index, k.Request.LogTerm, len(rejected), c.When(rejected[len(rejected)-1].Replied), why, adjust)
}

var votesUnused = finding.Rule{
	ID: "votes-unused", Title: "A candidate won a majority but did not act as leader", Section: "§5.2, Figure 2 (Candidates)",
	Says:  "A candidate becomes leader as soon as it has the votes of a majority, including its own.",
	Check: "Does the candidate count its own vote? Does it wait for all replies instead of a majority? Does a new leader send heartbeats immediately?",
	Read:  finding.PageTimers,
}

// enoughWon is how many unused majorities rule out chance, unless one lasted long.
const enoughWon = 2

// wonElection is an election in which a candidate received a majority.
type wonElection struct {
	call *model.Call // the deciding vote
	at   time.Duration
}

func findUnusedVotes(c *model.Cluster, report model.Report) {
	if c.Opaque || c.OpaqueVotes || c.Majority() < 2 {
		return
	}
	votes := map[decode.ServerTerm]int{}                  // by candidate
	campaignedAt := map[decode.ServerTerm]time.Duration{} // when each election began
	top := map[int]uint64{}                               // by server: the highest term that it knows
	all := map[int]*wonElection{}                         // by server: in its latest term
	var unused []*wonElection
	var longest time.Duration // that a winner stayed in its term
	// leave ends a server's current term.
	leave := func(id int, now time.Duration) {
		if w := all[id]; w != nil && !c.HadLeader(w.call.Request.Term) && now-w.at > model.Instant {
			unused, longest = append(unused, w), max(longest, now-w.at)
		}
		delete(all, id)
	}
	learn := func(id int, term uint64, now time.Duration) {
		if term > top[id] && term < decode.Implausible {
			top[id] = term
			leave(id, now)
		}
	}
	for e, k := range c.History {
		switch {
		case e.Kind == trace.Kill:
			leave(e.Server, e.At)
		case k == nil || k.SenderUncertain || !k.HasReply() && e.Kind != trace.Send || !decode.Readable(k.Request):
		case e.Kind == trace.Send:
			learn(k.From, k.Request.Term, e.At)
			if key := (decode.ServerTerm{Server: k.From, Term: k.Request.Term}); k.Request.Type == trace.RequestVote && campaignedAt[key] == 0 {
				campaignedAt[key] = e.At
			}
		case e.Kind == trace.Handle:
			learn(k.To, k.Request.Term, e.At)
		case e.Kind == trace.Return && e.Flag:
			learn(k.From, k.Reply.Term, e.At)
			key := decode.ServerTerm{Server: k.From, Term: k.Request.Term}
			// A candidate may have given up before late votes arrive.
			if k.Granted() && k.Request.Term == top[k.From] && e.At-campaignedAt[key] <= model.SlowReply {
				if votes[key]++; votes[key]+1 == c.Majority() {
					all[k.From] = &wonElection{call: k, at: e.At}
				}
			}
		}
	}
	for id := range c.Size {
		leave(id, c.Trace.Events[c.FailedAt].At)
	}
	if len(unused) == 0 || len(unused) < enoughWon && longest < heartbeatGap || unused[len(unused)-1].call.Returned < c.WorkedAt {
		return
	}
	k := unused[len(unused)-1].call
	role, adjust := c.Value(k.From, trace.StateRole, k.Returned), finding.Advice("")
	if won := c.Value(k.From, trace.StateRole, c.FailedAt).Find(func(w *model.Write) bool {
		return w.Value == int64(trace.Leader) && w.Before > k.Sent && c.Value(k.From, trace.StateTerm, w.Before).Below(k.Request.Term+1)
	}); won != nil {
		role, adjust = won, finding.Retitle("A new leader sent no heartbeats", "Does a new leader send heartbeats immediately? Does another line change its role again?")
	} else if role.AtLeast(0) {
		adjust = finding.Advice("Does the candidate count its own vote? Does it wait for all replies instead of a majority?")
	}
	report(c.EventAt(k.Returned), []int{k.From, k.To}, []int{k.Sent, k.Replied},
		"Server %d had the votes of %d of %d servers in term %d (%s), but sent no AppendEntries and never reported being leader in it. This happened %s.%s",
		k.From, c.Majority(), c.Size, k.Request.Term, c.When(k.Returned), phrase.Times(len(unused)), has(role), adjust)
}

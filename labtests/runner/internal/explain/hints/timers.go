package hints

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var timerHeld = finding.Rule{
	ID: "timer-held", Title: "A server never started an election", Section: "§5.2, Figure 2 (Followers)",
	Says:  "A follower starts an election when its timeout passes. A rejected request does not reset the timer.",
	Check: "Does RequestVote reset the election timer even when it rejects the vote?",
	Read:  finding.PageTimers,
}

var timerEarly = finding.Rule{
	ID: "timer-early", Title: "A server started elections too early", Section: "§5.2, Figure 2 (Rules for Servers, Followers)",
	Says:  "A follower waits a full timeout after it grants a vote or receives a request from the current leader.",
	Check: "Is the election timer reset when a vote is granted, and for every AppendEntries from the current leader, also one that is rejected?",
	Read:  finding.PageTimers,
}

// wait is the time from one reset of an election timer, for a reason that Figure 2 gives, to the next.
type wait struct {
	server   int
	from, to model.Step
	cause    *model.Call   // the vote or the leader's request that began it, or nil
	election bool          // it ended because the server started an election
	rejected []*model.Call // requests in between, which must not reset the timer
	quiet    time.Duration // the longest time without such a request
	latest   time.Duration // when the last one arrived
}

func (w *wait) length() time.Duration { return w.to.At - w.from.At }

// waits returns the waits of all servers, in the order of their ends.
func waits(c *model.Cluster) (all []*wait) {
	current, campaigned := map[int]*wait{}, map[decode.ServerTerm]bool{}
	reset := func(id int, e model.Step, election bool) {
		if w := current[id]; w != nil {
			w.to, w.election, w.quiet = e, election, max(w.quiet, e.At-w.latest)
			all = append(all, w)
		}
		current[id] = &wait{server: id, from: e, latest: e.At}
	}
	for e, k := range c.History {
		id := decode.Owner(e.Event)
		switch w := current[id]; {
		case e.Kind == trace.Make, w != nil && (e.Kind == trace.State || e.Kind == trace.Propose) && e.Flag:
			reset(id, e, false)
		case e.Kind == trace.Kill:
			reset(id, e, false)
			delete(current, id)
		case w == nil || k == nil || !decode.IsRaft(k.Request) || k.SenderUncertain && e.Kind == trace.Send:
		case (e.Kind == trace.Send || e.Kind == trace.Return) && decode.FromLeader(k.Request): // a leader has no timer
			reset(id, e, false)
		case e.Kind == trace.Send && k.Request.Type == trace.RequestVote:
			if key := (decode.ServerTerm{Server: id, Term: k.Request.Term}); !campaigned[key] {
				campaigned[key] = true
				reset(id, e, true)
			}
		case e.Kind != trace.Handle:
		case k.HasReply() && k.Reply.Term <= k.Request.Term && (k.Granted() || decode.FromLeader(k.Request) && k.Request.Term >= k.SeenTerm):
			reset(id, e, false)
			current[id].cause = k
		case !k.HasReply(), k.Request.Term > k.SeenTerm && c.HadLeader(k.SeenTerm) && c.Leaders[k.SeenTerm].Leader == id:
			reset(id, e, false) // the request may be a reason, or it deposes a leader
		default:
			w.rejected, w.quiet, w.latest = append(w.rejected, k), max(w.quiet, e.At-w.latest), e.At
		}
	}
	for id := range c.Size {
		reset(id, c.EventAt(c.FailedAt), false)
	}
	return all
}

// minTimeouts is how many timeouts must be seen before a wait is compared with them.
const minTimeouts = 4

// timeouts returns the lengths of the waits that ended in an election and satisfy a condition.
func timeouts(all []*wait, include func(*wait) bool) (lengths []time.Duration) {
	for _, w := range all {
		if w.election && include(w) {
			lengths = append(lengths, w.length())
		}
	}
	return lengths
}

// findHeldTimer finds a wait of several timeouts, without a pause between requests in which one could pass.
func findHeldTimer(c *model.Cluster, report model.Report) {
	all, timeout, compared := waits(c), model.MaxSilence, ""
	if seen := timeouts(all, func(w *wait) bool { return len(w.rejected) == 0 }); len(seen) >= minTimeouts {
		timeout = slices.Max(seen)
		compared = fmt.Sprintf(" The longest timeout in this test is %v.", ms(timeout))
	}
	all = slices.DeleteFunc(all, func(w *wait) bool {
		return len(w.rejected) < 2 || c.SelfReports[w.server] || w.to.Pos < c.WorkedAt || w.length() < timeout*5/2 || w.quiet > timeout
	})
	if len(all) == 0 || c.Opaque || c.OpaqueVotes || c.PreVotes {
		return
	}
	w := slices.MaxFunc(all, func(a, b *wait) int { return cmp.Compare(a.length(), b.length()) })
	var evidence []int
	for _, k := range w.rejected[:min(len(w.rejected), maxShown)] {
		evidence = append(evidence, k.Handled, k.Replied)
	}
	if role := c.Value(w.server, trace.StateRole, w.to.Pos).Find(func(r *model.Write) bool { return r.Value == int64(trace.Candidate) && r.At < w.to.At }); role != nil && role.At > w.from.At {
		return // its timer did fire
	}
	report(w.from, []int{w.server}, evidence,
		"From %s on, server %d had no leader and granted no vote for %v, but started no election.%s It rejected %d requests in that time.",
		c.When(w.from.Pos), w.server, ms(w.length()), compared, len(w.rejected))
}

// shortestTimeout is below every election timeout that works with the labs' heartbeat rate.
const shortestTimeout = 140 * time.Millisecond

// findEarlyTimer finds elections that begin soon after a reset. One is enough if it interrupts the repair of a log.
func findEarlyTimer(c *model.Cluster, report model.Report) {
	all, limit, compared := waits(c), shortestTimeout, ""
	if seen := timeouts(all, func(w *wait) bool { return w.cause == nil }); len(seen) >= minTimeouts && slices.Min(seen) > limit {
		limit, compared = max(limit, slices.Min(seen)/2), fmt.Sprintf(" Other timeouts in this test took at least %v.", ms(slices.Min(seen)))
	}
	early := slices.DeleteFunc(all, func(w *wait) bool { // within a millisecond, the election may have begun first
		return !w.election || w.cause == nil || w.length() < time.Millisecond || w.length() > limit
	})
	if len(early) == 0 || c.Opaque || c.OpaqueVotes {
		return
	}
	w := early[len(early)-1]
	reason, check := "received a request from its leader,", "Is the election timer reset for every AppendEntries from the current leader? Is the timeout several heartbeat intervals long?"
	if w.cause.Granted() {
		reason, check = "voted for", "Is the election timer reset when a vote is granted?"
	} else if !w.cause.Reply.OK && w.cause.Request.Type == trace.AppendEntries {
		reason, check = "rejected an AppendEntries from its leader,", "Is the election timer reset also when an AppendEntries from the current leader is rejected?"
	}
	if c.IsRecent(w.to) && (len(early) >= minRejected || strings.HasPrefix(reason, "rejected")) {
		report(w.to, []int{w.server, w.cause.From}, []int{w.cause.Sent, w.cause.Replied},
			"Server %d started an election in term %d, only %v after it %s server %d (%s).%s An election started this early %s.",
			w.server, w.to.Message.Term, ms(w.length()), reason, w.cause.From, c.When(w.from.Pos), compared, phrase.Times(len(early)), finding.Advice(check))
	}
}

var noHeartbeats = finding.Rule{
	ID: "no-heartbeats", Title: "A leader stopped sending heartbeats", Section: "§5.2, Figure 2 (Leaders)",
	Says:  "A leader sends AppendEntries to every server more often than the shortest election timeout.",
	Check: "Does each follower get its heartbeats from its own goroutine, without waiting for earlier replies?",
	Read:  finding.PageTimers,
}

var leaderCampaigns = finding.Rule{
	ID: "leader-stands", Title: "A leader started an election", Section: "§5.2, Figure 2 (Rules for Servers)",
	Says:  "Only followers and candidates start elections.",
	Check: "Does the election timer still fire while the server is leader?",
	Read:  finding.PageTimers,
}

// heartbeatGap is longer than a heartbeat interval, and shorter than most election timeouts.
const heartbeatGap = 250 * time.Millisecond

// findElectionUnderLeader finds an election that begins while a leader knows of no higher term: by
// that leader itself if own is true, and otherwise by a connected follower that it sent nothing.
func findElectionUnderLeader(c *model.Cluster, report model.Report, own bool) {
	net := model.NewLinks(c)
	var r *model.Leadership
	won, latest, votes := model.Step{}, uint64(0), map[uint64]int{}                                 // when r won, its term, and the votes by term
	since, sent, replied := map[int]time.Duration{}, map[int]*model.Call{}, map[int]time.Duration{} // by follower
	for e, k := range c.History {
		net.Update(e)
		l := c.Leaders[e.Term]
		if k != nil {
			l = c.Leaders[k.Request.Term]
		}
		if l != nil && l.Term > latest {
			if e.Kind == trace.Return && e.Flag && k != nil && k.From == l.Leader && k.Granted() {
				votes[l.Term]++
			}
			if l.Pos == e.Pos || votes[l.Term]+1 == c.Majority() {
				r, won, latest, sent, replied = l, e, l.Term, map[int]*model.Call{}, map[int]time.Duration{}
			}
		}
		switch {
		case e.Kind == trace.Make || e.Kind == trace.Kill || e.Kind == trace.Link:
			if since[e.Server], since[e.Peer] = e.At, e.At; r != nil && e.Kind != trace.Link && e.Server == r.Leader {
				r = nil
			}
		case r == nil || k == nil || c.Opaque || c.OpaqueVotes || c.OpaqueSnapshots || !decode.Readable(k.Request):
		case e.Kind == trace.Handle && k.To == r.Leader && k.Request.Term > r.Term,
			e.Kind == trace.Return && e.Flag && k.From == r.Leader && k.Reply != nil && k.Reply.Term > r.Term:
			r = nil
		case e.Kind == trace.Return && e.Flag && k.From == r.Leader:
			replied[k.To] = e.At
		case e.Kind != trace.Send:
		case k.From == r.Leader && decode.FromLeader(k.Request):
			since[k.To], sent[k.To] = e.At, k
		case k.Request.Type != trace.RequestVote || k.Request.Term <= r.Term || k.SenderUncertain:
		case k.From == r.Leader: // without recent replies from a majority it may step down first (CheckQuorum)
			maps.DeleteFunc(replied, func(_ int, at time.Duration) bool { return e.At-at > 2*heartbeatGap })
			down, adjust := steppedDown(c, r, e), finding.Advice("")
			if down != "" {
				adjust = finding.Retitle("A leader stepped down without having seen a higher term", stepDownCheck)
			}
			if own && len(sent) > 0 && len(replied)+1 >= c.Majority() && c.IsRecent(e) {
				report(e, []int{k.From}, []int{r.Pos}, "Server %d was leader of term %d (%s). It started an election in term %d without having seen a higher term.%s",
					k.From, r.Term, c.When(r.Pos), k.Request.Term, down, adjust)
			}
			r = nil
		case !own && net.Connected(r.Leader, k.From) && e.Pos >= c.WorkedAt:
			gap, pending, check := e.At-max(since[k.From], won.At), steppedDown(c, r, e), "What delays or ends the loop that sends heartbeats? Is its interval well below the election timeout?"
			if last := sent[k.From]; pending != "" {
				check = stepDownCheck
			} else if last == nil {
				check = "Does a new leader send heartbeats immediately, to every other server?"
			} else if last.Returned < 0 || last.Returned > e.Pos {
				pending, check = fmt.Sprintf(" Its request from %s had not returned yet.", c.When(last.Sent)), ""
			}
			if gap > heartbeatGap {
				report(e, []int{r.Leader, k.From}, []int{won.Pos},
					"Server %d had won term %d and was connected to server %d, but sent it nothing for %v. That server then started an election in term %d.%s",
					r.Leader, r.Term, k.From, ms(gap), k.Request.Term, pending, finding.Advice(check))
			}
		}
	}
}

const stepDownCheck = "Why does that line run? A leader steps down only for a higher term."

// steppedDown describes the recorded write by which a leader became a follower before e, or returns "".
func steppedDown(c *model.Cluster, r *model.Leadership, e model.Step) string {
	w := c.Value(r.Leader, trace.StateRole, e.Pos).Find(func(w *model.Write) bool { return w.Old != nil && w.Old.Value == int64(trace.Leader) })
	if w == nil || w.Value != int64(trace.Follower) || w.Before <= r.Pos || w.At == e.At {
		return ""
	}
	return fmt.Sprintf(" Server %d had become a follower %s (%s).", r.Leader, w.Place(), phrase.Clock(w.At))
}

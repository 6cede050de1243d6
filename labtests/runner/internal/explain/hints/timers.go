package hints

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var timerHeld = finding.Rule{
	ID: "timer-held", Title: "A server kept rejecting requests, and did not ask for votes",
	Section: "§5.2, Figure 2 (Followers)",
	Says:    "A follower starts an election when its timeout passes. A rejected request does not reset the timer.",
	Read:    finding.PageTimers,
}

var timerEarly = finding.Rule{
	ID: "timer-early", Title: "A server asked for votes too early",
	Section: "§5.2, Figure 2 (Rules for Servers, Followers)",
	Says:    "A follower waits a full timeout after it grants a vote or receives a request from the current leader.",
	Read:    finding.PageTimers,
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
		case e.Kind == trace.Make, w != nil && e.ClaimsLeadership():
			reset(id, e, false)
		case e.Kind == trace.Kill:
			reset(id, e, false)
			delete(current, id)
		case w == nil || k == nil || !decode.IsRaft(k.Request), k.SenderUncertain && e.Kind == trace.Send:
		case (e.Kind == trace.Send || e.Kind == trace.Return) && decode.FromLeader(k.Request): // a leader has no timer
			reset(id, e, false)
		case e.Kind == trace.Send && k.Request.Type == trace.RequestVote:
			if key := (decode.ServerTerm{Server: id, Term: k.Request.Term}); !campaigned[key] {
				campaigned[key] = true
				reset(id, e, true)
			}
		case e.Kind != trace.Handle:
		case resetsTimer(k):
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

// resetsTimer reports whether Figure 2 has the receiver of k reset its election timer.
func resetsTimer(k *model.Call) bool {
	return k.HasReply() && k.Reply.Term <= k.Request.Term && (k.Granted() || k.OfCurrentLeader())
}

// isHeld reports whether a wait lasted several timeouts, with rejected requests less than a timeout apart.
func (w *wait) isHeld(timeout time.Duration) bool {
	return len(w.rejected) >= 2 && w.length() >= timeout*5/2 && w.quiet <= timeout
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
		compared = fmt.Sprintf(" Servers that rejected nothing waited at most %v.", ms(timeout))
	}
	all = slices.DeleteFunc(all, func(w *wait) bool {
		return !w.isHeld(timeout) || c.SelfReports[w.server] || w.to.Pos < c.WorkedAt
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
		"From %s on, server %d got no request from a current leader and granted no vote for %v, "+
			"but asked for no votes. It rejected %d requests in that time.%s",
		c.When(w.from.Pos), w.server, ms(w.length()), len(w.rejected), compared)
}

// shortestTimeout is below every election timeout that works with the labs' heartbeat rate.
const shortestTimeout = 140 * time.Millisecond

// findEarlyTimer finds elections that begin soon after a reset. One is enough if it interrupts the repair of a log.
func findEarlyTimer(c *model.Cluster, report model.Report) {
	all, limit, compared := waits(c), shortestTimeout, ""
	if seen := timeouts(all, func(w *wait) bool { return w.cause == nil }); len(seen) >= minTimeouts && slices.Min(seen) > limit {
		limit = max(limit, slices.Min(seen)/2)
		compared = fmt.Sprintf(" Waits that began without a request took at least %v.",
			ms(slices.Min(seen)))
	}
	early := slices.DeleteFunc(all, func(w *wait) bool { // within a millisecond, the election may have begun first
		return !w.election || w.cause == nil || w.length() < time.Millisecond || w.length() > limit
	})
	if len(early) == 0 || c.Opaque || c.OpaqueVotes {
		return
	}
	w := early[len(early)-1]
	reason := "received a leader's request from"
	interruptsRepair := w.cause.Is(trace.AppendEntries) && w.cause.Rejected()
	if w.cause.Granted() {
		reason = "granted its vote to"
	} else if interruptsRepair {
		reason = "rejected an AppendEntries of its own term from"
	}
	if c.IsRecent(w.to) && (len(early) >= minRejected || interruptsRepair) {
		report(w.to, []int{w.server, w.cause.From}, []int{w.cause.Sent, w.cause.Replied},
			"Server %d asked for votes in term %d, "+
				"only %v after it %s server %d (%s).%s A server asked within %v of such a request %s.",
			w.server, w.to.Message.Term, ms(w.length()), reason, w.cause.From, c.When(w.from.Pos), compared,
			ms(limit), phrase.Times(len(early)))
	}
}

package explain

import (
	"slices"
	"time"

	"pontoon.dev/go-shim/trace"
)

var timerEarly = note{
	Rule{
		ID: "timer-early", Title: "A server started elections too early", Section: "§5.2, Figure 2 (Rules for Servers, Followers)",
		Says:  "A follower waits a full timeout after it grants a vote or receives a request from the current leader.",
		Check: "Is the election timer reset when a vote is granted, and for every AppendEntries from the current leader?",
		Read:  pageTimers,
	}, lookForEarlyTimers,
}

// How many elections have to begin too early, and how many times shorter than the
// shortest timeout that nothing interrupted such a wait is.
const (
	enoughEarly  = 3
	underTimeout = 2
)

// start is why a server's election timer runs.
type start struct {
	step
	call *call // the message that Figure 2 has set it anew, or nil
}

// early follows all servers' election timers.
type early struct {
	c      *cluster
	starts map[int]start
	stood  map[voteKey]bool
	alone  []time.Duration // waits that nothing interrupted
	after  []waited        // waits after a message
}

type waited struct {
	start
	stands step
}

func (w waited) length() time.Duration { return w.stands.At - w.start.At }

func (t *early) see(e step) {
	k := t.c.calls[messageID(e)]
	switch {
	case k != nil && k.ghost && e.Kind == trace.Send:
	case e.Kind == trace.Make:
		t.starts[e.Server] = start{step: e}
	case e.Kind == trace.Kill, (e.Kind == trace.State || e.Kind == trace.Propose) && e.Flag, e.Kind == trace.Send && fromLeader(e.Message):
		delete(t.starts, e.Server) // a leader has none
	case e.Kind == trace.Handle && k != nil && k.answered() && k.firm() && k.reply.Term <= k.request.Term && (k.granted() || fromLeader(k.request) && k.request.Term >= k.shown):
		t.starts[k.to] = start{e, k}
	case e.Kind == trace.Send && plain(e.Message) && e.Message.Type == trace.RequestVote:
		key := voteKey{e.Server, e.Message.Term}
		if t.stood[key] {
			return
		}
		t.stood[key] = true
		if from := t.starts[e.Server]; from.call != nil {
			t.after = append(t.after, waited{from, e})
		} else if from.Event != nil {
			t.alone = append(t.alone, e.At-from.At)
		}
		t.starts[e.Server] = start{step: e}
	}
}

func lookForEarlyTimers(c *cluster, report report) {
	if c.opaque || c.bad < 0 {
		return
	}
	t := &early{c: c, starts: map[int]start{}, stood: map[voteKey]bool{}}
	for e := range c.steps {
		if e.at >= c.bad {
			break
		}
		t.see(e)
	}
	if len(t.alone) < enoughTimeouts {
		return
	}
	shortest := slices.Min(t.alone)
	tooEarly := slices.DeleteFunc(t.after, func(w waited) bool {
		return w.length() < time.Millisecond || w.length()*underTimeout > shortest // the first: both at once
	})
	if len(tooEarly) < enoughEarly || tooEarly[len(tooEarly)-1].stands.at < c.workedAt {
		return
	}
	first := tooEarly[0]
	reason := "received a request from its leader, server %d"
	if first.call.granted() {
		reason = "voted for server %d"
	}
	report(first.stands, []int{first.stands.Server, first.call.from}, []int{first.call.sent, first.call.replied},
		"Server %d started an election in term %d, only %v after it "+reason+" (%s). Other timeouts in this test took at least %v. %d elections started this early.",
		first.stands.Server, first.stands.Message.Term, first.length().Round(time.Millisecond), first.call.from, c.when(first.at), shortest.Round(time.Millisecond), len(tooEarly))
}

var repairInterrupted = note{timerEarly.rule, lookForInterruptedRepair}

// shortestTimeout is below every election timeout that works with the labs' heartbeat rate.
const shortestTimeout = 140 * time.Millisecond

// lookForInterruptedRepair finds a follower that starts an election while it is rejecting
// the AppendEntries of its current leader.
func lookForInterruptedRepair(c *cluster, report report) {
	rejected := map[int][]*call{} // by follower: its latest rejections in a row
	for e := range c.steps {
		switch k := c.calls[messageID(e)]; {
		case k == nil || e.at >= c.bad:
		case e.Kind == trace.Reply && k.answered() && fromLeader(k.request) && k.reply.Term == k.request.Term:
			if rejected[k.to] = append(rejected[k.to], k); k.reply.OK || k.request.Type != trace.AppendEntries {
				delete(rejected, k.to)
			}
		case e.Kind == trace.Send && plain(k.request) && k.request.Type == trace.RequestVote:
			row := rejected[k.from]
			if delete(rejected, k.from); len(row) < enoughEarly || !c.lately(e) {
				continue
			}
			last := row[len(row)-1]
			if wait := e.At - c.t.Events[last.replied].At; wait >= time.Millisecond && wait < shortestTimeout && k.request.Term == last.request.Term+1 {
				report(e, []int{k.from, last.from}, []int{last.sent, last.replied},
					"Server %d rejected %d AppendEntries from its leader, server %d. It started an election only %v after the last one.", k.from, len(row), last.from, wait.Round(time.Millisecond),
					advice("Is the election timer reset when an AppendEntries from the current leader is rejected because the logs do not match?"))
				return
			}
		}
	}
}

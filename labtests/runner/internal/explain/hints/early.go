package hints

import (
	"slices"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var timerEarly = Hint{
	finding.Rule{
		ID: "timer-early", Title: "A server started elections too early", Section: "§5.2, Figure 2 (Rules for Servers, Followers)",
		Says:  "A follower waits a full timeout after it grants a vote or receives a request from the current leader.",
		Check: "Is the election timer reset when a vote is granted, and for every AppendEntries from the current leader?",
		Read:  finding.PageTimers,
	}, lookForEarlyTimers,
}

// How many elections have to begin too early, and how many times shorter than the
// shortest timeout that nothing interrupted such a wait is.
const (
	enoughEarly  = 3
	underTimeout = 2
)

// timerStart is why a server's election timer runs.
type timerStart struct {
	model.Step
	call *model.Call // the message that Figure 2 has set it anew, or nil
}

// earlyTimers follows all servers' election timers.
type earlyTimers struct {
	c            *model.Cluster
	starts       map[int]timerStart
	campaignedAt map[decode.ServerTerm]bool
	alone        []time.Duration // waits that nothing interrupted
	after        []earlyElection // waits after a message
}

type earlyElection struct {
	timerStart
	election model.Step
}

func (w earlyElection) length() time.Duration { return w.election.At - w.timerStart.At }

func (t *earlyTimers) see(e model.Step) {
	k := t.c.Calls[model.MessageID(e)]
	switch {
	case k != nil && k.SenderUncertain && e.Kind == trace.Send:
	case e.Kind == trace.Make:
		t.starts[e.Server] = timerStart{Step: e}
	case e.Kind == trace.Kill, (e.Kind == trace.State || e.Kind == trace.Propose) && e.Flag, e.Kind == trace.Send && decode.FromLeader(e.Message):
		delete(t.starts, e.Server) // a leader has none
	case e.Kind == trace.Handle && k != nil && k.HasReply() && k.ReceiverAlive() && k.Reply.Term <= k.Request.Term && (k.Granted() || decode.FromLeader(k.Request) && k.Request.Term >= k.SeenTerm):
		t.starts[k.To] = timerStart{e, k}
	case e.Kind == trace.Send && decode.Readable(e.Message) && e.Message.Type == trace.RequestVote:
		key := decode.ServerTerm{Server: e.Server, Term: e.Message.Term}
		if t.campaignedAt[key] {
			return
		}
		t.campaignedAt[key] = true
		if from := t.starts[e.Server]; from.call != nil {
			t.after = append(t.after, earlyElection{from, e})
		} else if from.Event != nil {
			t.alone = append(t.alone, e.At-from.At)
		}
		t.starts[e.Server] = timerStart{Step: e}
	}
}

func lookForEarlyTimers(c *model.Cluster, report model.Report) {
	if c.Opaque || c.FailedAt < 0 {
		return
	}
	t := &earlyTimers{c: c, starts: map[int]timerStart{}, campaignedAt: map[decode.ServerTerm]bool{}}
	for e := range c.Steps {
		if e.Pos >= c.FailedAt {
			break
		}
		t.see(e)
	}
	if len(t.alone) < enoughTimeouts {
		return
	}
	shortest := slices.Min(t.alone)
	tooEarly := slices.DeleteFunc(t.after, func(w earlyElection) bool {
		return w.length() < time.Millisecond || w.length()*underTimeout > shortest // the first: both at once
	})
	if len(tooEarly) < enoughEarly || tooEarly[len(tooEarly)-1].election.Pos < c.WorkedAt {
		return
	}
	first := tooEarly[0]
	reason := "received a request from its leader, server %d"
	if first.call.Granted() {
		reason = "voted for server %d"
	}
	report(first.election, []int{first.election.Server, first.call.From}, []int{first.call.Sent, first.call.Replied},
		"Server %d started an election in term %d, only %v after it "+reason+" (%s). Other timeouts in this test took at least %v. %d elections started this early.",
		first.election.Server, first.election.Message.Term, first.length().Round(time.Millisecond), first.call.From, c.When(first.Pos), shortest.Round(time.Millisecond), len(tooEarly))
}

var repairInterrupted = Hint{timerEarly.Rule, lookForInterruptedRepair}

// shortestTimeout is below every election timeout that works with the labs' heartbeat rate.
const shortestTimeout = 140 * time.Millisecond

// lookForInterruptedRepair finds a follower that starts an election while it is rejecting
// the AppendEntries of its current leader.
func lookForInterruptedRepair(c *model.Cluster, report model.Report) {
	rejected := map[int][]*model.Call{} // by follower: its latest rejections in a row
	for e := range c.Steps {
		switch k := c.Calls[model.MessageID(e)]; {
		case k == nil || e.Pos >= c.FailedAt:
		case e.Kind == trace.Reply && k.HasReply() && decode.FromLeader(k.Request) && k.Reply.Term == k.Request.Term:
			if rejected[k.To] = append(rejected[k.To], k); k.Reply.OK || k.Request.Type != trace.AppendEntries {
				delete(rejected, k.To)
			}
		case e.Kind == trace.Send && decode.Readable(k.Request) && k.Request.Type == trace.RequestVote:
			row := rejected[k.From]
			if delete(rejected, k.From); len(row) < enoughEarly || !c.IsRecent(e) {
				continue
			}
			last := row[len(row)-1]
			if wait := e.At - c.Trace.Events[last.Replied].At; wait >= time.Millisecond && wait < shortestTimeout && k.Request.Term == last.Request.Term+1 {
				report(e, []int{k.From, last.From}, []int{last.Sent, last.Replied},
					"Server %d rejected %d AppendEntries from its leader, server %d. It started an election only %v after the last one.", k.From, len(row), last.From, wait.Round(time.Millisecond),
					finding.Advice("Is the election timer reset when an AppendEntries from the current leader is rejected because the logs do not match?"))
				return
			}
		}
	}
}

var leaderCampaigns = Hint{
	finding.Rule{
		ID: "leader-stands", Title: "A leader started an election", Section: "§5.2, Figure 2 (Rules for Servers)",
		Says:  "Only followers and candidates start elections.",
		Check: "Does the election timer still fire while the server is leader?",
		Read:  finding.PageTimers,
	}, lookForCampaigningLeaders,
}

func lookForCampaigningLeaders(c *model.Cluster, report model.Report) {
	if c.Opaque || c.FailedAt < 0 {
		return
	}
	lastSent := map[int]model.Step{} // by server: its latest request as the leader of the highest term that it knows
	learn := func(id int, term uint64) {
		if e := lastSent[id]; e.Event != nil && term > e.Message.Term && term < decode.Implausible {
			delete(lastSent, id)
		}
	}
	for e := range c.Steps {
		if e.Pos >= c.FailedAt {
			return
		}
		k := c.Calls[model.MessageID(e)]
		switch {
		case e.Kind == trace.Make || e.Kind == trace.Kill:
			delete(lastSent, e.Server)
		case k == nil || k.SenderUncertain || !decode.Readable(k.Request):
		case e.Kind == trace.Send && decode.FromLeader(k.Request):
			lastSent[k.From] = e
		case e.Kind == trace.Send:
			if led := lastSent[k.From]; led.Event != nil && k.Request.Term == led.Message.Term+1 && e.At-led.At < model.MaxStall && c.IsRecent(e) && hadMajority(c, led) {
				report(e, []int{k.From}, []int{c.Leaders[led.Message.Term].Pos, led.Pos},
					"Server %d was leader of term %d and sent a request at %s. It started an election in term %d only %v later, without having seen a higher term.",
					k.From, led.Message.Term, c.When(led.Pos), k.Request.Term, e.At-led.At)
				return
			}
			learn(k.From, k.Request.Term)
		case e.Kind == trace.Handle:
			learn(k.To, k.Request.Term)
		case e.Kind == trace.Return && k.HasReply():
			learn(k.From, k.Reply.Term)
		}
	}
}

// recentReply is shorter than any election timeout and longer than a heartbeat interval.
const recentReply = 250 * time.Millisecond

// hadMajority reports whether a leader had recent replies from a majority when it sent a
// request. A leader without them may step down (CheckQuorum) and then start an election.
func hadMajority(c *model.Cluster, request model.Step) bool {
	replied := map[int]bool{request.Server: true}
	for _, k := range c.Calls {
		if k.From == request.Server && k.Arrived && (c.Trace.Events[k.Returned].At-request.At).Abs() <= recentReply {
			replied[k.To] = true
		}
	}
	return len(replied) >= c.Majority()
}

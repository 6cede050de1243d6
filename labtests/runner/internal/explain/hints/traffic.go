package hints

import (
	"fmt"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var noHeartbeats = Hint{
	finding.Rule{
		ID: "no-heartbeats", Title: "A leader stopped sending heartbeats", Section: "§5.2, Figure 2 (Leaders)",
		Says:  "A leader sends AppendEntries to every server more often than the shortest election timeout.",
		Check: "Does each follower get heartbeats from its own goroutine, without waiting for earlier replies?",
		Read:  finding.PageTimers,
	}, lookForHeartbeats,
}

func lookForHeartbeats(c *model.Cluster, report model.Report) {
	if c.Opaque || c.LeaderRequests == 0 {
		return
	}
	net := model.NewLinks(c)
	joined := map[[2]int]time.Duration{}   // since when two servers have been
	lastSent := map[[2]int]time.Duration{} // when one sent the other a leader's request last
	open := map[[2]int]*model.Call{}       // that request
	var reign *model.Leadership
	for e := range c.Steps {
		net.Update(e)
		if reign != nil && deposes(c, e, reign) {
			reign = nil
		}
		if e.Kind == trace.Make || e.Kind == trace.Kill || e.Kind == trace.Link {
			for id := range c.Size {
				joined[[2]int{e.Server, id}], joined[[2]int{id, e.Server}] = e.At, e.At
			}
			continue
		}
		if e.Kind != trace.Send || !decode.Readable(e.Message) {
			continue
		}
		if r := c.Leaders[e.Message.Term]; decode.FromLeader(e.Message) && r != nil && r.Leader == e.Server {
			open[[2]int{e.Server, e.Peer}] = c.Calls[e.Message.ID]
			if lastSent[[2]int{e.Server, e.Peer}] = e.At; reign == nil || r.Term >= reign.Term {
				reign = r
			}
			continue
		}
		if reign == nil || e.Message.Type != trace.RequestVote || e.Message.Term <= reign.Term || e.Server == reign.Leader {
			continue
		}
		pair := [2]int{reign.Leader, e.Server}
		began := max(lastSent[pair], joined[pair], c.Trace.Events[reign.Pos].At)
		if net.Connected(reign.Leader, e.Server) && e.At-began > model.MaxSilence && e.Pos >= c.WorkedAt {
			why, witnesses := "", []int{reign.Pos}
			if k := open[pair]; k != nil && (k.Returned < 0 || k.Returned > e.Pos) {
				why = fmt.Sprintf(" Its request from %s had not returned yet.", c.When(k.Sent))
				witnesses = append(witnesses, k.Sent, k.Returned)
			}
			report(e, []int{reign.Leader, e.Server}, witnesses,
				"Server %d was leader of term %d and connected to server %d, but sent it nothing for %v. That server then started an election in term %d.%s",
				reign.Leader, reign.Term, e.Server, (e.At - began).Round(time.Millisecond), e.Message.Term, why)
			return
		}
	}
}

// deposes reports whether r's leader leads no longer after e: it ended, or it
// learned of a later term.
func deposes(c *model.Cluster, e model.Step, r *model.Leadership) bool {
	k := c.Calls[model.MessageID(e)]
	switch e.Kind {
	case trace.Make, trace.Kill:
		return e.Server == r.Leader
	case trace.Handle:
		return k != nil && k.To == r.Leader && decode.Readable(k.Request) && k.Request.Term > r.Term
	case trace.Return:
		return k != nil && k.From == r.Leader && e.Flag && k.Reply != nil && k.Reply.Term > r.Term
	}
	return false
}

var manyRPCsRule = finding.Rule{
	ID: "many-rpcs", Title: "Too many RPCs were sent", Section: "§5.2, §5.3",
	Says:  "A leader sends heartbeats at a fixed interval, and entries only when a follower needs them.",
	Check: "Check the heartbeat interval. Does a loop resend without waiting? Does nextIndex advance after a success?",
	Read:  finding.PageBackingUp,
}

var (
	manyRPCs     = Hint{manyRPCsRule, lookForTraffic}
	requestStorm = Hint{manyRPCsRule, lookForStorm}
)

// How many requests that say the same are a storm, and in which time.
const (
	stormRequests = 100
	stormTime     = 100 * time.Millisecond
)

// findStorm returns requests that say the same and that a server sends another one again
// and again without a pause, nil if there are none. In virtual time that may last for ever.
func findStorm(c *model.Cluster) []*model.Call {
	rows := map[[2]int][]*model.Call{}
	for e := range c.Steps {
		if e.Kind != trace.Send || !decode.Readable(e.Message) {
			continue
		}
		link := [2]int{e.Server, e.Peer}
		row := rows[link]
		if len(row) == 0 || e.At-c.Trace.Events[row[0].Sent].At > stormTime || !decode.SameRequest(row[0].Request, e.Message) {
			row = row[:0]
		}
		if rows[link] = append(row, c.Calls[e.Message.ID]); len(rows[link]) == stormRequests {
			return rows[link]
		}
	}
	return nil
}

func lookForStorm(c *model.Cluster, report model.Report) {
	calls := findStorm(c)
	if calls == nil {
		return
	}
	first, last := calls[0], calls[len(calls)-1]
	begins := &c.Trace.Events[first.Sent]
	report(model.Step{Pos: first.Sent, Event: begins}, []int{first.From, first.To}, []int{last.Sent},
		"Server %d sent server %d the same %s %d times in %v, from %s on.",
		first.From, first.To, phrase.RequestName(first.Request), len(calls), (c.Trace.Events[last.Sent].At - begins.At).Round(time.Microsecond), c.When(first.Sent))
}

func lookForTraffic(c *model.Cluster, report model.Report) {
	if c.FailedAt < 0 {
		return
	}
	failure := c.Trace.Events[c.FailedAt]
	text := strings.ToLower(failure.Text)
	if !strings.Contains(text, "too many rpc") && !strings.Contains(text, "rpcs") && !strings.Contains(text, "rpc bytes") {
		return
	}
	type stream struct {
		from int
		what string
	}
	counts := map[stream]int{}
	total := 0
	for e := range c.Run.Steps {
		if e.Kind == trace.Send && e.Message != nil && decode.IsRaft(e.Message) {
			counts[stream{e.Server, phrase.RequestName(e.Message)}]++
			total++
		}
	}
	best := stream{}
	for s, n := range counts {
		if n > counts[best] || n == counts[best] && (s.what < best.what || s.what == best.what && s.from < best.from) {
			best = s
		}
	}
	if total == 0 {
		return
	}
	took := c.Trace.Events[c.End-1].At - c.Trace.Events[c.Begin].At
	report(model.Step{Pos: c.FailedAt, Event: &c.Trace.Events[c.FailedAt]}, []int{best.from}, nil,
		"There were %d requests in %v. The largest share, %d, came from server %d (%s).",
		total, took.Round(time.Millisecond), counts[best], best.from, best.what)
}

package explain

import (
	"fmt"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
)

var noHeartbeats = note{
	Rule{
		ID: "no-heartbeats", Title: "A leader stopped sending heartbeats", Section: "§5.2, Figure 2 (Leaders)",
		Says:  "A leader sends AppendEntries to every server more often than the shortest election timeout.",
		Check: "Does each follower get heartbeats from its own goroutine, without waiting for earlier replies?",
		Read:  pageTimers,
	}, lookForHeartbeats,
}

// silence is longer than any sensible interval of heartbeats: the labs allow
// ten a second.
const silence = time.Second

func lookForHeartbeats(c *cluster, report report) {
	if c.opaque || c.requests == 0 {
		return
	}
	net := newLinks(c)
	joined := map[[2]int]time.Duration{} // since when two servers have been
	spoke := map[[2]int]time.Duration{}  // when one sent the other a leader's request last
	open := map[[2]int]*call{}           // that request
	var reign *reign
	for e := range c.steps {
		net.take(e)
		if reign != nil && c.deposes(e, reign) {
			reign = nil
		}
		if e.Kind == trace.Make || e.Kind == trace.Kill || e.Kind == trace.Link {
			for id := range c.n {
				joined[[2]int{e.Server, id}], joined[[2]int{id, e.Server}] = e.At, e.At
			}
			continue
		}
		if e.Kind != trace.Send || !plain(e.Message) {
			continue
		}
		if r := c.reigns[e.Message.Term]; fromLeader(e.Message) && r != nil && r.leader == e.Server {
			open[[2]int{e.Server, e.Peer}] = c.calls[e.Message.ID]
			if spoke[[2]int{e.Server, e.Peer}] = e.At; reign == nil || r.term >= reign.term {
				reign = r
			}
			continue
		}
		if reign == nil || e.Message.Type != trace.RequestVote || e.Message.Term <= reign.term || e.Server == reign.leader {
			continue
		}
		pair := [2]int{reign.leader, e.Server}
		began := max(spoke[pair], joined[pair], c.t.Events[reign.at].At)
		if net.joined(reign.leader, e.Server) && e.At-began > silence && e.at >= c.workedAt {
			why, witnesses := "", []int{reign.at}
			if k := open[pair]; k != nil && (k.returned < 0 || k.returned > e.at) {
				why = fmt.Sprintf(" Its request from %s had not returned yet.", c.when(k.sent))
				witnesses = append(witnesses, k.sent, k.returned)
			}
			report(e, []int{reign.leader, e.Server}, witnesses,
				"Server %d was leader of term %d and connected to server %d, but sent it nothing for %v. That server then started an election in term %d.%s",
				reign.leader, reign.term, e.Server, (e.At - began).Round(time.Millisecond), e.Message.Term, why)
			return
		}
	}
}

// deposes reports whether r's leader leads no longer after e: it ended, or it
// learned of a later term.
func (c *cluster) deposes(e step, r *reign) bool {
	k := c.calls[messageID(e)]
	switch e.Kind {
	case trace.Make, trace.Kill:
		return e.Server == r.leader
	case trace.Handle:
		return k != nil && k.to == r.leader && plain(k.request) && k.request.Term > r.term
	case trace.Return:
		return k != nil && k.from == r.leader && e.Flag && k.reply != nil && k.reply.Term > r.term
	}
	return false
}

var manyRPCsRule = Rule{
	ID: "many-rpcs", Title: "Too many RPCs were sent", Section: "§5.2, §5.3",
	Says:  "A leader sends heartbeats at a fixed interval, and entries only when a follower needs them.",
	Check: "Check the heartbeat interval. Does a loop resend without waiting? Does nextIndex advance after a success?",
	Read:  pageBackingUp,
}

var (
	manyRPCs = note{manyRPCsRule, lookForTraffic}
	storm    = note{manyRPCsRule, lookForStorm}
)

// How many requests that say the same are a storm, and in which time.
const (
	stormRequests = 100
	stormTime     = 100 * time.Millisecond
)

// storm returns requests that say the same and that a server sends another one again
// and again without a pause, nil if there are none. In virtual time that may last for ever.
func (c *cluster) storm() []*call {
	rows := map[[2]int][]*call{}
	for e := range c.steps {
		if e.Kind != trace.Send || !plain(e.Message) {
			continue
		}
		way := [2]int{e.Server, e.Peer}
		row := rows[way]
		if len(row) == 0 || e.At-c.t.Events[row[0].sent].At > stormTime || !sameRequest(row[0].request, e.Message) {
			row = row[:0]
		}
		if rows[way] = append(row, c.calls[e.Message.ID]); len(rows[way]) == stormRequests {
			return rows[way]
		}
	}
	return nil
}

func lookForStorm(c *cluster, report report) {
	calls := c.storm()
	if calls == nil {
		return
	}
	first, last := calls[0], calls[len(calls)-1]
	begins := &c.t.Events[first.sent]
	report(step{first.sent, begins}, []int{first.from, first.to}, []int{last.sent},
		"Server %d sent server %d the same %s %d times in %v, from %s on.",
		first.from, first.to, requestName(first.request), len(calls), (c.t.Events[last.sent].At - begins.At).Round(time.Microsecond), c.when(first.sent))
}

// sameRequest compares all but the call's number.
func sameRequest(a, b *trace.Message) bool {
	one, other := *a, *b
	one.ID, other.ID = 0, 0
	return one == other
}

func lookForTraffic(c *cluster, report report) {
	if c.bad < 0 {
		return
	}
	failure := c.t.Events[c.bad]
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
	for e := range c.run.steps {
		if e.Kind == trace.Send && e.Message != nil && isRaft(e.Message) {
			counts[stream{e.Server, requestName(e.Message)}]++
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
	took := c.t.Events[c.end-1].At - c.t.Events[c.begin].At
	report(step{at: c.bad, Event: &c.t.Events[c.bad]}, []int{best.from}, nil,
		"There were %d requests in %v. The largest share, %d, came from server %d (%s).",
		total, took.Round(time.Millisecond), counts[best], best.from, best.what)
}

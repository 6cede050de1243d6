package explain

import (
	"time"

	"pontoon.dev/go-shim/trace"
)

var leaderStands = note{
	Rule{
		ID: "leader-stands", Title: "A leader started an election", Section: "§5.2, Figure 2 (Rules for Servers)",
		Says:  "Only followers and candidates start elections.",
		Check: "Does the election timer still fire while the server is leader?",
		Read:  pageTimers,
	}, lookForStandingLeaders,
}

func lookForStandingLeaders(c *cluster, report report) {
	if c.opaque || c.bad < 0 {
		return
	}
	spoke := map[int]step{} // by server: its latest request as the leader of the highest term that it knows
	learn := func(id int, term uint64) {
		if e := spoke[id]; e.Event != nil && term > e.Message.Term && term < absurd {
			delete(spoke, id)
		}
	}
	for e := range c.steps {
		if e.at >= c.bad {
			return
		}
		k := c.calls[messageID(e)]
		switch {
		case e.Kind == trace.Make || e.Kind == trace.Kill:
			delete(spoke, e.Server)
		case k == nil || k.ghost || !plain(k.request):
		case e.Kind == trace.Send && fromLeader(k.request):
			spoke[k.from] = e
		case e.Kind == trace.Send:
			if led := spoke[k.from]; led.Event != nil && k.request.Term == led.Message.Term+1 && e.At-led.At < stall && c.lately(e) && c.hadMajority(led) {
				report(e, []int{k.from}, []int{c.reigns[led.Message.Term].at, led.at},
					"Server %d was leader of term %d and sent a request at %s. It started an election in term %d only %v later, without having seen a higher term.",
					k.from, led.Message.Term, c.when(led.at), k.request.Term, e.At-led.At)
				return
			}
			learn(k.from, k.request.Term)
		case e.Kind == trace.Handle:
			learn(k.to, k.request.Term)
		case e.Kind == trace.Return && k.answered():
			learn(k.from, k.reply.Term)
		}
	}
}

// recentReply is shorter than any election timeout and longer than a heartbeat interval.
const recentReply = 250 * time.Millisecond

// hadMajority reports whether a leader had recent replies from a majority when it sent a
// request. A leader without them may step down (CheckQuorum) and then start an election.
func (c *cluster) hadMajority(request step) bool {
	replied := map[int]bool{request.Server: true}
	for _, k := range c.calls {
		if k.from == request.Server && k.arrived && (c.t.Events[k.returned].At-request.At).Abs() <= recentReply {
			replied[k.to] = true
		}
	}
	return len(replied) >= c.majority()
}

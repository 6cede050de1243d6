package rules

import (
	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var timerReset = finding.Rule{
	ID: "timer-reset", Title: "The election timer was reset for the wrong reason",
	Section: "§5.2, Figure 2 (Rules for Servers, Followers)",
	Says: "A follower resets its election timer only when it grants a vote " +
		"or receives a request from the current leader.",
	Read: finding.PageTimers,
}

func watchTimer(c *model.Cluster, report model.Report) Watcher {
	waits := map[int]model.Step{} // by server: a reset that is valid only if a vote follows
	return func(e model.Step) {
		if !decode.IsInternal(e.Kind) || !c.Server(e.Server).Up || !c.AllSelfReport() {
			return
		}
		if reset, waiting := waits[e.Server]; waiting {
			delete(waits, e.Server)
			if e.Kind != trace.Vote || e.Peer != reset.Peer {
				report(reset, []int{e.Server, reset.Peer}, nil,
					"Server %d reset its election timer for a request from server %d. "+
						"That server was not the leader of term %d and did not get a vote.",
					e.Server, reset.Peer, c.Server(e.Server).Term)
			}
		}
		if e.Kind != trace.TimerReset || e.Peer < 0 || e.Peer == e.Server {
			return
		}
		s := c.Server(e.Server)
		if r := c.Leaders[s.Term]; (r == nil || r.Leader != e.Peer) && (s.VotedIn != s.Term || s.VotedTo != e.Peer) {
			waits[e.Server] = e
		}
	}
}

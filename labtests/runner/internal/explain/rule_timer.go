package explain

import "pontoon.dev/go-shim/trace"

var timerReset = check{
	Rule{
		ID: "timer-reset", Title: "The election timer was reset for the wrong reason", Section: "§5.2, Figure 2 (Rules for Servers, Followers)",
		Says:  "A follower resets its election timer only when it grants a vote or receives a request from the current leader.",
		Check: "Is the timer reset before the request has been checked?",
		Read:  pageTimers,
	}, watchTimer,
}

func watchTimer(c *cluster, report report) watch {
	waits := map[int]step{} // by server: a reset that only a vote, noted next, explains
	return func(e step) {
		if !inside(e.Kind) || !c.server(e.Server).up || !c.told() {
			return
		}
		if reset, waiting := waits[e.Server]; waiting {
			delete(waits, e.Server)
			if e.Kind != trace.Vote || e.Peer != reset.Peer {
				s := c.server(e.Server)
				report(reset, []int{e.Server, reset.Peer}, nil,
					"Server %d reset its election timer for a request from server %d. That server was not the leader of term %d and did not get a vote.",
					e.Server, reset.Peer, s.term)
			}
		}
		if e.Kind != trace.TimerReset || e.Peer < 0 || e.Peer == e.Server {
			return
		}
		s := c.server(e.Server)
		if r := c.reigns[s.term]; r != nil && r.leader == e.Peer {
			return
		}
		if s.votedIn == s.term && s.votedTo == e.Peer {
			return
		}
		waits[e.Server] = e
	}
}

package explain

import (
	"fmt"

	"pontoon.dev/go-shim/trace"
)

var lastLogWrong = note{
	Rule{
		ID: "last-log-wrong", Title: "A RequestVote did not describe the candidate's log", Section: "§5.4.1, Figure 2 (RequestVote)",
		Says:  "lastLogIndex and lastLogTerm describe the candidate's last entry, or its snapshot if the log is empty.",
		Check: "How does the candidate compute lastLogIndex and lastLogTerm? Check a log with one entry, and an empty log after a snapshot.",
	}, lookForWrongLastLog,
}

// lookForWrongLastLog finds a candidate that is rejected after it claims less than it has
// applied. An applied entry is committed, so it is still in the log or in the snapshot.
func lookForWrongLastLog(c *cluster, report report) {
	type progress struct {
		applied step
		term    uint64 // no leader of a later term had reached the server by then
	}
	servers, leaderTerms := map[int]progress{}, map[int]uint64{}
	reach := map[int]uint64{} // of the last request or command that a server accepted; a faulty one truncates to there
	for e := range c.steps {
		if e.at >= c.bad {
			return
		}
		switch k := c.calls[messageID(e)]; {
		case e.Kind == trace.Make:
			delete(servers, e.Server)
		case e.Kind == trace.Receive && !e.Flag && e.Index > 0:
			servers[e.Server] = progress{e, leaderTerms[e.Server]}
		case e.Kind == trace.Propose && e.Flag:
			reach[e.Server] = e.Index
		case e.Kind == trace.Reply && k != nil && k.answered() && fromLeader(k.request) && (k.reply.OK || k.acknowledged() > 0):
			reach[k.to] = covered(k.request)
		case k == nil || e.Kind != trace.Send && e.Kind != trace.Handle:
		case fromLeader(k.request):
			leaderTerms[Owner(e.Event)] = max(leaderTerms[Owner(e.Event)], k.request.Term)
		case e.Kind == trace.Send && !k.ghost && k.answered() && k.request.Type == trace.RequestVote:
			// A request of an older term may have been built before the entry arrived.
			p, m := servers[k.from], k.request
			if p.applied.Event == nil || reach[k.from] < p.applied.Index || p.term == 0 || m.Term <= p.term || k.reply.OK || k.reply.Term > m.Term || !c.lately(e) {
				continue
			}
			claim := fmt.Sprintf("lastLogIndex %d", m.Index)
			if m.LogTerm == 0 {
				claim = fmt.Sprintf("lastLogTerm %d, as if its log were empty", int64(c.decoded.message(e.at-c.begin).LogTerm))
			} else if m.Index >= p.applied.Index {
				continue
			}
			report(e, []int{k.from, k.to}, []int{p.applied.at, k.replied},
				"Server %d had applied index %d (%s). In term %d it asked for votes with %s. Server %d rejected the request.",
				k.from, p.applied.Index, c.when(p.applied.at), m.Term, claim, k.to)
			return
		}
	}
}

package explain

import (
	"regexp"

	"pontoon.dev/go-shim/trace"
)

var appliedOnArrival = note{
	Rule{
		ID: "applied-on-arrival", Title: "A follower applied an entry without waiting for leaderCommit", Section: "§5.3, Figure 2 (AppendEntries 5)",
		Says:  "A follower applies an entry only after a leaderCommit has reached its index.",
		Check: "Does the follower apply up to commitIndex, and not up to the end of its log? Is commitIndex at most leaderCommit?",
		Read:  pageApplies,
	}, lookForEarlyApply,
}

// uncommittedText matches the failure of a test in which an entry was applied without a majority.
var uncommittedText = regexp.MustCompile(`committed but no majority|without a majority`)

// lookForEarlyApply needs only leaderCommit, so it also works if the entries cannot be read.
func lookForEarlyApply(c *cluster, report report) {
	if !uncommittedText.MatchString(c.failure()) || c.indexes.unknown {
		return
	}
	highest, latest, led := map[int]uint64{}, map[int]*call{}, map[int]bool{}
	for e := range c.steps {
		switch k := c.calls[messageID(e)]; {
		case e.at >= c.bad:
			return
		case e.Kind == trace.Send && k != nil && k.request.Type == trace.AppendEntries:
			led[e.Server] = true
		case e.Kind == trace.Handle && k != nil && isRaft(k.request) && k.request.Type != trace.RequestVote:
			if k.request.Type != trace.AppendEntries || !onlyEntriesUnread(k.request) || int64(c.t.Events[k.sent].Message.Commit) < 0 {
				return
			}
			highest[k.to], latest[k.to] = max(highest[k.to], k.request.Commit), k
		case e.Kind == trace.Receive && !e.Flag && !led[e.Server] && latest[e.Server] != nil && e.Index > highest[e.Server]:
			k := latest[e.Server]
			report(e, []int{k.to, k.from}, []int{k.sent, k.handled},
				"Server %d, a follower, applied index %d. The highest leaderCommit that it had received was %d.", e.Server, e.Index, highest[e.Server])
			return
		}
	}
}

// onlyEntriesUnread reports whether all numbers of a request were read.
func onlyEntriesUnread(m *trace.Message) bool {
	missing, _ := m.Missing()
	return m.Known || len(missing) == 0 && m.Term > 0 || len(missing) == 1 && missing[0] == trace.FieldEntries
}

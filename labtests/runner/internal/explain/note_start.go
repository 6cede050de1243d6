package explain

import (
	"slices"

	"pontoon.dev/go-shim/trace"
)

var startRejected = note{
	Rule{
		ID: "start-rejected", Title: "A follower kept rejecting prevLogIndex 0", Section: "§5.3, Figure 2 (AppendEntries 2)",
		Says:  "Every log matches at index 0, so a follower without a snapshot accepts an AppendEntries with prevLogIndex 0.",
		Check: "Does the consistency check pass for prevLogIndex 0? Do the leader and the follower use the same prevLogTerm for it?",
		Read:  pageBackingUp,
	}, lookForRejectedStart,
}

// lookForRejectedStart finds a follower that rejects entries from the start of the log
// until the test fails.
func lookForRejectedStart(c *cluster, report report) {
	rejected := map[int][]*call{} // by follower, since it last accepted entries
	length := map[int]uint64{}    // by server: the last index that it has started or acknowledged
	ends := map[*call]uint64{}    // the length of the leader's log when it sent a request
	for e := range c.steps {
		switch k := c.calls[messageID(e)]; {
		case e.at >= c.bad:
		case e.Kind == trace.Enter && e.Text == "Snapshot", k != nil && k.request.Type == trace.InstallSnapshot:
			return
		case e.Kind == trace.Propose && e.Flag:
			length[e.Server] = e.Index
		case k == nil || !fromLeader(k.request) || k.request.Entries == 0:
		case e.Kind == trace.Send:
			ends[k] = length[k.from]
		case e.Kind != trace.Reply || !k.answered() || !k.firm():
		case k.reply.OK:
			length[k.to] = covered(k.request)
			delete(rejected, k.to)
		case k.request.Index == 0 && k.request.LogTerm == 0 && k.reply.Term == k.request.Term:
			rejected[k.to] = append(rejected[k.to], k)
		}
	}
	for id := 0; id < c.n && !c.hiddenSnapshots; id++ {
		if all := rejected[id]; len(all) >= repeats {
			c.tellRejectedStart(report, all, length[id], ends[all[len(all)-1]])
			return
		}
	}
}

func (c *cluster) tellRejectedStart(report report, all []*call, followerEnd, leaderEnd uint64) {
	const because = "Server %d rejected %d requests with entries and prevLogIndex 0, from %s until the test failed."
	first, last := all[0], all[len(all)-1]
	e, servers, witnesses := step{first.replied, &c.t.Events[first.replied]}, []int{first.from, first.to}, []int{first.sent, last.sent, last.replied}
	batched := !slices.ContainsFunc(all, func(k *call) bool { return k.request.Entries < last.request.Entries })
	switch {
	case covered(last.request) < leaderEnd && !batched:
		report(e, servers, witnesses, because+" The leader's log ended at index %d, so the last request held only the last %d entries, and its prevLogIndex should have been %d.",
			first.to, len(all), c.when(first.replied), leaderEnd, last.request.Entries, leaderEnd-covered(last.request), adjustment(func(r *Rule) {
				r.Title = "A leader sent entries without their prevLogIndex"
				r.Check = "Does every AppendEntries, also a heartbeat, set prevLogIndex to nextIndex - 1, and prevLogTerm to that entry's term?"
			}))
	case followerEnd > 0:
		report(e, servers, witnesses, because+" Its log was longer than that: it ended at index %d.",
			first.to, len(all), c.when(first.replied), followerEnd, adjustment(rejectsShorter))
	default:
		report(e, servers, witnesses, because, first.to, len(all), c.when(first.replied))
	}
}

package hints

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var CallStuck = Hint{
	finding.Rule{
		ID: "call-stuck", Title: "A call into Raft never returned", Section: "Figure 2 (and the labs' interface)",
		Says:  "Start, GetState, Snapshot and Kill hold Raft's lock only briefly. The lock is not held while sending on applyCh.",
		Check: "Look for a deadlock: a return without Unlock, a lock taken twice, or a lock held during an RPC or a send on applyCh.",
		Read:  finding.PageApplies,
	}, findStuckCalls,
}

// virtualLimit matches the failure of a test that hung. Its trace ends with the last event, which may be much earlier.
var virtualLimit = regexp.MustCompile(`not ended after (\S+) of virtual time`)

// pendingCalls returns for each server a call that began long before the failure and never returned:
// one that blocks the receiver of applyCh, or else the first.
func pendingCalls(c *model.Cluster) map[int]model.Step {
	open := map[model.CallKey]model.Step{}
	for e := range c.History {
		switch key := (model.CallKey{Server: e.Server, Number: e.Last}); e.Kind {
		case trace.Make, trace.Kill:
			maps.DeleteFunc(open, func(key model.CallKey, _ model.Step) bool { return key.Server == e.Server })
		case trace.Enter:
			open[key] = e
		case trace.Propose, trace.State, trace.Leave:
			delete(open, key)
		}
	}
	stuck, limit := map[int]model.Step{}, time.Duration(0)
	if m := virtualLimit.FindStringSubmatch(c.Failure()); m != nil {
		limit, _ = time.ParseDuration(m[1])
	}
	for _, e := range slices.SortedFunc(maps.Values(open), func(a, b model.Step) int { return a.Pos - b.Pos }) {
		if other := stuck[e.Server]; max(c.BeforeFailure(e.Pos), limit-e.At) > model.MaxStall && (other.Event == nil || blocksReceiver(e) && !blocksReceiver(other)) {
			stuck[e.Server] = e
		}
	}
	return stuck
}

// blocksReceiver reports whether services make a call in the goroutine that receives from applyCh.
func blocksReceiver(call model.Step) bool { return strings.HasSuffix(call.Text, "Snapshot") }

func findStuckCalls(c *model.Cluster, report model.Report) {
	stuck := pendingCalls(c)
	for _, receiver := range []bool{true, false} { // the other servers may be waiting for such a one
		for id := range c.Size {
			if call := stuck[id]; call.Event != nil && blocksReceiver(call) == receiver {
				report(call, []int{id}, nil, "On server %d, %s was called at %s and had not returned when the test failed.", id, phrase.MethodCall(call.Event), c.When(call.Pos))
			}
		}
	}
}

var applyStalled = Hint{
	finding.Rule{
		ID: "apply-stalled", Title: "Committed entries were not applied", Section: "§5.3, Figure 2 (All Servers: lastApplied)",
		Says:  "Committed entries are sent on applyCh promptly, without holding the lock.",
		Check: "Is the applier woken whenever commitIndex advances, on followers too? Is the receiver of applyCh blocked?",
		Read:  finding.PageApplies,
	}, findStalledApply,
}

// backlog is how far applyCh lags behind a server's commit index.
type backlog struct {
	commit, received uint64
	since            model.Step // when the lag began, or the latest delivery
}

// backlogs returns the backlog of each server at the failure.
func backlogs(c *model.Cluster) map[int]backlog {
	all := map[int]backlog{}
	saved := map[int]uint64{} // how far a restarted service may get its state from a snapshot
	knows := func(e model.Step, id int, commit uint64) {
		p := all[id]
		if p.commit <= p.received && commit > p.received {
			p.since = e
		}
		p.commit = max(p.commit, commit)
		all[id] = p
	}
	for e := range c.History {
		if e.Kind == trace.Enter && e.Text == "Snapshot" || e.Kind == trace.Receive && (e.Flag || c.HiddenSnapshots) {
			saved[e.Server] = max(saved[e.Server], e.Index)
		}
		k := c.Calls[model.MessageID(e)]
		switch {
		case e.Kind == trace.Make:
			all[e.Server] = backlog{received: saved[e.Server]}
		case e.Kind == trace.Kill:
			delete(all, e.Server)
		case e.Kind == trace.Receive:
			p := all[e.Server]
			p.received, p.since = max(p.received, e.Index), e
			all[e.Server] = p
		case e.Kind == trace.Commit:
			knows(e, e.Server, e.Index)
		case e.Kind == trace.Send && decode.FromLeader(e.Message) && e.Message.Type == trace.AppendEntries:
			knows(e, e.Server, e.Message.Commit)
		case e.Kind == trace.Reply && k != nil && k.HasReply() && k.ReceiverAlive() && k.Request.Type == trace.AppendEntries && k.Reply.OK:
			knows(e, k.To, min(k.Request.Commit, decode.LastCovered(k.Request)))
		}
	}
	return all
}

func findStalledApply(c *model.Cluster, report model.Report) {
	if len(c.FirstApplied) == 0 && c.Symptom != model.NoProgress || c.HasNoOps() {
		return // applyCh may not be recorded, or its indexes are not those of the messages
	}
	behind, stuck := backlogs(c), pendingCalls(c)
	for id := range c.Size {
		if p := behind[id]; stuck[id].Event == nil && p.commit > p.received && p.since.Event != nil && c.BeforeFailure(p.since.Pos) > model.MaxStall {
			report(p.since, []int{id}, nil,
				"Server %d knew that index %d was committed, but applied only up to index %d. It applied nothing after %s, %v before the failure.",
				id, p.commit, p.received, c.When(p.since.Pos), ms(c.BeforeFailure(p.since.Pos)))
		}
	}
}

var killedDelivers = Hint{
	finding.Rule{
		ID: "killed-delivers", Title: "A killed server still sent on applyCh", Section: "Figure 2 (and the labs' interface)",
		Says:  "After Kill, a server's goroutines stop. The test counts its deliveries for the restarted server.",
		Check: "Does the applier check killed() before each send on applyCh?",
		Read:  finding.PageApplies,
	}, findLateDelivery,
}

// findLateDelivery needs a failure about a delivery, shortly after one by a replaced instance.
func findLateDelivery(c *model.Cluster, report model.Report) {
	started := map[int]int{}
	for e := range c.History {
		if e.Kind == trace.Make {
			started[e.Server] = e.Pos
		} else if e.Kind == trace.LateReceive && c.Symptom == model.OutOfOrder && c.BeforeFailure(e.Pos) <= model.Instant {
			report(e, []int{e.Server}, []int{started[e.Server]}, "Server %d was restarted at %s. Its killed instance delivered index %d after that, just before the test failed.",
				e.Server, c.When(started[e.Server]), e.Index)
		}
	}
}

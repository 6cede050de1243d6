package hints

import (
	"fmt"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var CallStuck = Hint{
	finding.Rule{
		ID: "call-stuck", Title: "A call into Raft never returned", Section: "§5.3, Figure 2 (All Servers: lastApplied)",
		Says:  "Start, GetState, Snapshot and Kill hold Raft's lock only briefly. The lock is not held while sending on applyCh.",
		Check: "Look for a deadlock: a return without Unlock, a lock taken twice, or a lock held during an RPC or a send on applyCh.",
		Read:  finding.PageApplies,
	}, lookForStuckCalls,
}

// pendingCalls returns by server a call that begins long before the failure, and does
// not return until then: that of who receives from applyCh, or else the first.
func pendingCalls(c *model.Cluster) map[int]model.Step {
	open := map[model.CallKey]model.Step{}
	forget := func(server int) {
		for key := range open {
			if key.Server == server {
				delete(open, key)
			}
		}
	}
	for e := range c.Steps {
		if c.FailedAt < 0 || e.Pos >= c.FailedAt {
			break
		}
		key := model.CallKey{Server: e.Server, Number: e.Last}
		switch e.Kind {
		case trace.Make, trace.Kill:
			forget(e.Server)
		case trace.Enter:
			open[key] = e
		case trace.Propose, trace.State, trace.Leave:
			delete(open, key)
		}
	}
	stuck := map[int]model.Step{}
	for key, e := range open {
		if c.Trace.Events[c.FailedAt].At-e.At <= model.MaxStall {
			continue
		}
		if other := stuck[key.Server]; other.Event == nil || ofReceiver(e) && !ofReceiver(other) || ofReceiver(e) == ofReceiver(other) && e.Pos < other.Pos {
			stuck[key.Server] = e
		}
	}
	return stuck
}

// ofReceiver tells a call that services make where they receive from applyCh.
func ofReceiver(call model.Step) bool { return strings.HasSuffix(call.Text, "Snapshot") }

func lookForStuckCalls(c *model.Cluster, report model.Report) {
	stuck := pendingCalls(c)
	all := backlogs(c)
	// Who has something to deliver comes first: the others may wait for it.
	for _, holds := range []bool{true, false} {
		for id := range c.Size {
			call, p := stuck[id], all[id]
			if call.Event == nil || (p.commit > p.received) != holds {
				continue
			}
			because := fmt.Sprintf("On server %d, %s was called at %s and had not returned when the test failed", id, phrase.MethodCall(call.Event), c.When(call.Pos))
			witnesses := []int{p.since.Pos}
			if !holds {
				report(call, []int{id}, nil, because+".")
				return
			}
			waits := fmt.Sprintf(". Committed but not yet delivered on applyCh: %s. ", phrase.Span(p.received+1, p.commit))
			if ofReceiver(call) {
				waits += fmt.Sprintf("The service cannot receive from applyCh while it is in %s. If the sender holds the lock that %s needs, they deadlock.", call.Text, call.Text)
			} else {
				waits += fmt.Sprintf("If the sender holds the lock that %s needs, and the service does not receive until %s returns, they deadlock.", call.Text, call.Text)
			}
			report(call, []int{id}, witnesses, because+waits)
			return
		}
	}
}

package explain

import (
	"fmt"
	"strings"

	"pontoon.dev/go-shim/trace"
)

var callStuck = note{
	Rule{
		ID: "call-stuck", Title: "A call into Raft never returned", Section: "§5.3, Figure 2 (All Servers: lastApplied)",
		Says:  "Start, GetState, Snapshot and Kill hold Raft's lock only briefly. The lock is not held while sending on applyCh.",
		Check: "Look for a deadlock: a return without Unlock, a lock taken twice, or a lock held during an RPC or a send on applyCh.",
		Read:  pageApplies,
	}, lookForStuckCalls,
}

// callKey is a call of a server's method in its present life.
type callKey struct {
	server int
	number uint64
}

// pending returns by server a call that begins long before the failure, and does
// not return until then: that of who receives from applyCh, or else the first.
func (c *cluster) pending() map[int]step {
	open := map[callKey]step{}
	forget := func(server int) {
		for key := range open {
			if key.server == server {
				delete(open, key)
			}
		}
	}
	for e := range c.steps {
		if c.bad < 0 || e.at >= c.bad {
			break
		}
		key := callKey{e.Server, e.Last}
		switch e.Kind {
		case trace.Make, trace.Kill:
			forget(e.Server)
		case trace.Enter:
			open[key] = e
		case trace.Propose, trace.State, trace.Leave:
			delete(open, key)
		}
	}
	stuck := map[int]step{}
	for key, e := range open {
		if c.t.Events[c.bad].At-e.At <= stall {
			continue
		}
		if other := stuck[key.server]; other.Event == nil || ofReceiver(e) && !ofReceiver(other) || ofReceiver(e) == ofReceiver(other) && e.at < other.at {
			stuck[key.server] = e
		}
	}
	return stuck
}

// ofReceiver tells a call that services make where they receive from applyCh.
func ofReceiver(call step) bool { return strings.HasSuffix(call.Text, "Snapshot") }

func lookForStuckCalls(c *cluster, report report) {
	stuck := c.pending()
	all := c.backlogs()
	// Who has something to deliver comes first: the others may wait for it.
	for _, holds := range []bool{true, false} {
		for id := range c.n {
			call, p := stuck[id], all[id]
			if call.Event == nil || (p.commit > p.received) != holds {
				continue
			}
			because := fmt.Sprintf("On server %d, %s was called at %s and had not returned when the test failed", id, called(call.Event), c.when(call.at))
			witnesses := []int{p.since.at}
			if !holds {
				report(call, []int{id}, nil, because+".")
				return
			}
			waits := fmt.Sprintf(". Committed but not yet delivered on applyCh: %s. ", span(p.received+1, p.commit))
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

package raft

import (
	"context"

	"pontoon.dev/go-shim/internal/pending"
)

// ProposeAll is Propose for several commands, and costs less than a call for each. It waits for all
// of them, and results[i] belongs to commands[i].
//
// Each command is its own log entry, and succeeds or fails by itself. If all succeed, errs is nil.
// Otherwise errs[i] is what Propose would have returned for commands[i], and is nil if that one
// succeeded.
//
// On the leader, the commands that are appended have the given order. Commands that are forwarded
// (see Config.ForwardProposals) have no order, as with concurrent calls.
func (n *Node) ProposeAll(ctx context.Context, commands [][]byte) (results []Result, errs []error) {
	results = make([]Result, len(commands))
	if errs = n.proposeAll(ctx, commands, results); errs != nil && n.replica.forwards {
		errs = n.forward(ctx, commands, results, errs)
	}
	return results, errs
}

// proposeAll proposes commands on this server, and fills results.
func (n *Node) proposeAll(ctx context.Context, commands [][]byte, results []Result) (errs []error) {
	fail := func(i int, err error) {
		if errs == nil {
			errs = make([]error, len(commands))
		}
		errs[i] = err
	}
	r, calls, rejection := n.replica, make([]*pending.Call, 0, len(commands)), ctx.Err()
	n.mu.Lock()
	for len(calls) < len(commands) && rejection == nil {
		if rejection = r.admit(); rejection == nil {
			call := r.proposals.calls.New()
			r.proposals.queue.add(commands[len(calls)], call)
			calls = append(calls, call)
		}
	}
	r.schedule()
	n.mu.Unlock()
	for i := len(calls); i < len(commands); i++ {
		fail(i, rejection)
	}
	for i, call := range calls {
		if value, err := n.wait(ctx, call); err != nil {
			fail(i, err)
		} else {
			results[i] = Result{Index: call.Index, Term: call.Term, Value: value}
			r.proposals.calls.Recycle(call)
		}
	}
	return errs
}

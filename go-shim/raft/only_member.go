package raft

import (
	"context"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/hook"
)

// A cluster's only member has no leader to wait for and no vote to split, so it needs no election timeout.

func init() {
	hook.ResumeIfAlone = func(node any) {
		n := node.(*Node)
		_ = n.locked(func(r *replica) error { // a stopped node needs no election
			if term, commit := r.aloneInTerm, r.state.CommitIndex; term > 0 {
				r.spawn(func() { n.electOnlyMember(r.ctx, term, max(commit, 1)) })
			}
			return nil
		})
	}
}

// ledAlone reports whether the server was the candidate of its stored term, and its log ends without
// other members. The vote rules out a new server that has received only the beginning of the log.
func (r *replica) ledAlone(stored *Stored) bool {
	if !r.isService || !stored.HasVote || stored.VotedFor != r.state.ID {
		return false
	}
	members, err := r.core.Members()
	if err != nil {
		return false
	}
	addresses, voters := lastMembers(stored, members.Voters)
	return len(addresses) == 1 && slices.Equal(voters, []uint64{r.state.ID})
}

// electOnlyMember starts an election once index is applied, unless the server has left this term or
// found a leader. If ctx ends first, the election timeout starts it.
func (n *Node) electOnlyMember(ctx context.Context, term, index uint64) {
	if err := n.WaitApplied(ctx, index); err != nil {
		return
	}
	_ = n.locked(func(r *replica) error { // a stopped node needs no election
		isWaiting := r.state.Role == core.Follower && r.state.Term == term && !r.state.HasLeader
		if isWaiting && r.timer.deadline != core.NoDeadline {
			r.skipToElection()
		}
		return nil
	})
}

// skipToElection moves the node's clock to the election deadline, because the core has no other way to
// start an election. No lease may depend on this clock.
func (r *replica) skipToElection() {
	skipped := max(time.Duration(r.timer.deadline)*time.Millisecond-time.Since(r.timer.started), 0)
	r.timer.started = r.timer.started.Add(-skipped)
	r.timer.armed = core.NoDeadline // the timer was set by the old clock
	// Work in progress must not appear to have stalled.
	r.writer.busySince += skipped
	r.applier.busySince += skipped
	r.advanceNow(r.core.Tick(r.now()))
}

package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/pause"
)

// ErrNoMajority is returned for a membership change that was rejected because the leader could not
// reach a majority of the voters that would remain. The voters are unchanged. The error also
// matches ErrMembers.
var ErrNoMajority = errors.New("no majority would be reachable")

// nextVoters are the voters after a change.
type nextVoters struct {
	ids        []uint64
	removes    bool     // the change takes a vote away
	candidates []uint64 // the other servers among them that are up to date and count
	needed     int      // how many of those complete a majority
}

// checkMajority rejects a change of the voters unless a majority of the next ones has the log up to
// committed and has recently replied. The error is a core.ErrBusy if waiting may help. This server
// is the leader.
func (r *replica) checkMajority(change *core.Change, committed uint64) (nextVoters, error) {
	members, membersErr := r.core.Members()
	peers, peersErr := r.core.Peers()
	if err := errors.Join(membersErr, peersErr); err != nil {
		return nextVoters{}, r.fail(err)
	}
	var next nextVoters
	next.ids, next.removes = votersAfter(members.Voters, change)
	if len(next.ids) == 0 || slices.Equal(next.ids, members.Voters) {
		return next, nil // the core decides
	}
	var behind, silent []uint64
	isCatchingUp := false
	for _, peer := range peers {
		if !slices.Contains(next.ids, peer.ID) {
			continue
		}
		isCatchingUp = isCatchingUp || !peer.IsCaughtUp && slices.Contains(members.Learners, peer.ID)
		switch {
		case !peer.Active:
			silent = append(silent, peer.ID)
		case peer.Match < max(committed, 1) || slices.Contains(r.identity.Untrusted, peer.ID):
			behind = append(behind, peer.ID) // a new leader takes every server for active at first
		default:
			next.candidates = append(next.candidates, peer.ID)
		}
	}
	next.needed = len(next.ids)/2 + 1
	if slices.Contains(next.ids, r.state.ID) && !slices.Contains(r.identity.Untrusted, r.state.ID) {
		next.needed--
	}
	switch {
	case len(silent) > (len(next.ids)-1)/2:
		return next, next.silenceError(silent)
	case len(next.candidates) < next.needed || isCatchingUp:
		return next, fmt.Errorf("%w: the voters would be %v, and %s must catch up first", core.ErrBusy, next.ids, serverList(slices.Concat(behind, silent)))
	}
	return next, nil
}

// confirmMajority probes the next voters. The leader's records are up to an election timeout old,
// and do not show a server that has just failed or lost its storage.
func (n *Node) confirmMajority(ctx context.Context, next nextVoters) error {
	silent := slices.Clone(next.candidates)
	isConfirmed := func() bool { return len(next.candidates)-len(silent) >= next.needed }
	err := n.probe(ctx, next.candidates, false, n.replica.electionTimeout, func(result probeResult) bool {
		if result.err == nil && result.probed == core.ProbedKnown {
			silent = slices.DeleteFunc(silent, func(id uint64) bool { return id == result.id })
		}
		return isConfirmed()
	})
	if err != nil || isConfirmed() {
		return err
	}
	return next.silenceError(silent)
}

// silenceError rejects a change that takes a vote away. A promotion waits for the silent servers.
func (next *nextVoters) silenceError(silent []uint64) error {
	if !next.removes {
		return fmt.Errorf("%w: the voters would be %v, and %s must reply first", core.ErrBusy, next.ids, serverList(silent))
	}
	return fmt.Errorf("%w: %w: the voters would be %v, and %v did not reply within an election timeout: "+
		"start those, and try again. Remove one first only if it is lost for good", ErrMembers, ErrNoMajority, next.ids, silent)
}

func serverList(ids []uint64) string {
	switch len(ids) {
	case 0:
		return "the new voter"
	case 1:
		return fmt.Sprint("server ", ids[0])
	}
	return fmt.Sprint("servers ", ids)
}

// votersAfter returns the voters after a change, and whether it removes one.
func votersAfter(before []uint64, change *core.Change) (voters []uint64, removes bool) {
	voters = slices.Clone(before)
	for _, step := range change.Steps {
		voters = slices.DeleteFunc(voters, func(id uint64) bool { return id == step.ID })
		if step.Standing == core.Voter {
			voters = append(voters, step.ID)
		} else if slices.Contains(before, step.ID) {
			removes = true
		}
	}
	slices.Sort(voters)
	return voters, removes
}

// checkReplacement rejects the arguments of ReplaceServer before anything changes. A leader
// first applies the changes that are in its log, because they may make the arguments valid.
func (n *Node) checkReplacement(ctx context.Context, old uint64, m Member, change *core.Change) error {
	if old == m.ID {
		return fmt.Errorf("%w: server %d cannot take its own place: give the new one another ID", ErrMembers, old)
	}
	for last := n.state().LastIndex; ; {
		n.mu.Lock()
		isFinal, err := n.replica.replacementError(old, m, change, last)
		n.mu.Unlock()
		if isFinal || err == nil {
			return err
		}
		if ended := pause.For(ctx, changePause); ended != nil {
			return fmt.Errorf("%w: %w", ended, err)
		}
	}
}

// replacementError checks a replacement against the present members. isFinal is false only if those
// members cause the error and may be outdated, because the leader has yet to apply its log up to last.
func (r *replica) replacementError(old uint64, m Member, change *core.Change, last uint64) (isFinal bool, err error) {
	if r.err != nil {
		return true, r.err
	}
	if err := r.checkLeader(); err != nil {
		return true, err
	}
	members, err := r.core.Members()
	if err != nil {
		return true, err
	}
	isFinal = r.applier.applied >= last
	isMember := slices.Contains(slices.Concat(members.Voters, members.Learners), old)
	wasMember := slices.Contains(slices.Concat(members.Removed, members.Outgoing), old)
	isVoter := slices.Contains(members.Voters, m.ID)
	isRepeatedCall := wasMember && (isVoter || slices.Contains(members.Learners, m.ID))
	voters, _ := votersAfter(members.Voters, change)
	switch {
	case !isMember && !isRepeatedCall:
		return isFinal, fmt.Errorf("%w: server %d is not a member, so it cannot be replaced", ErrMembers, old)
	case isVoter && (isMember || m.Learner):
		return isFinal, fmt.Errorf("%w: server %d is already a voter, so it cannot replace server %d", ErrMembers, m.ID, old)
	case len(voters) == 0:
		return isFinal, fmt.Errorf("%w: a learner cannot replace the only voter, server %d", ErrMembers, old)
	}
	if _, err := r.checkMajority(change, 0); m.Learner && errors.Is(err, ErrNoMajority) {
		return true, err
	}
	return true, nil
}

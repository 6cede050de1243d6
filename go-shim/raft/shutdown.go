package raft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/core"
)

// Shutdown closes the node gracefully, so that the cluster does not wait for an election timeout.
// It rejects new commands with ErrNotLeader and waits, for at most an election timeout, until the
// accepted ones are applied. A leader then transfers leadership to the voter that can serve
// soonest, tries the others if that fails, and waits until it knows the new leader. The transport
// must keep running until Shutdown returns.
//
// Shutdown stops the node even if it returns an error. It returns ErrNotTransferred if this server
// was the leader and none of the other voters took over. Like Close, it also returns any error that
// had stopped the node.
//
// If ctx ends first, Shutdown returns ctx.Err(), and a call of the Storage or the FSM may still be
// running. Call Close to wait for that call.
func (n *Node) Shutdown(ctx context.Context) error {
	err := n.resign(ctx)
	if n.isStopped() {
		err = nil // Err has the cause
	}
	n.Stop()
	select {
	case <-n.replica.released:
	case <-ctx.Done():
		if !errors.Is(err, ctx.Err()) {
			err = errors.Join(err, ctx.Err())
		}
	}
	return errors.Join(err, n.Err())
}

// resign drains the proposals and transfers leadership.
func (n *Node) resign(ctx context.Context) error {
	err := n.awaitBriefly(ctx, func(r *replica) bool {
		r.proposals.isDraining = true
		r.refresh()
		return (r.state.Role != core.Leader || r.proposals.bytes() == 0) && r.forwarding.calls.Len() == 0
	})
	if err != nil {
		return err
	}
	var targets []uint64
	var saveTime time.Duration
	search := handover{isLeaving: true}
	err = n.locked(func(r *replica) (err error) {
		targets, err = r.transferTargets()
		search.index = r.state.CommitIndex
		saveTime = r.counters.SaveTime / time.Duration(max(r.counters.Saves, 1))
		return err
	})
	if len(targets) == 0 {
		return err
	}
	began := time.Now()
	successors := n.findSuccessors(ctx, targets, search, func(trips roundTrips) searchTime {
		limit := n.replica.electionTimeoutMin // a voter with a longer round trip could not stay the leader
		if deadline, ok := ctx.Deadline(); ok {
			return decideSearchTime(limit, deadline.Sub(began), trips, saveTime)
		}
		return searchTime{limit, limit, limit}
	})
	if len(successors) == 0 {
		return cmp.Or(ctx.Err(), fmt.Errorf("%w: no other voter replies", ErrNotTransferred))
	}
	for _, target := range successors {
		if err = n.transferTo(ctx, target.id); !errors.Is(err, ErrNotTransferred) && !errors.Is(err, ErrMembers) {
			break
		}
	}
	if err != nil && !errors.Is(err, ErrNotLeader) {
		return err
	}
	// The target may need this server's vote.
	hasSuccessor := false
	err = n.awaitBriefly(ctx, func(r *replica) bool {
		hasSuccessor = r.state.HasLeader && r.state.Leader != r.state.ID
		return hasSuccessor
	})
	if err == nil && !hasSuccessor {
		return fmt.Errorf("%w: this server stepped down, but no other became leader within an election timeout", ErrNotTransferred)
	}
	return err
}

// slowDiskFactor is how many times as long as on this server a save may take on another voter.
const slowDiskFactor = 4

// decideSearchTime decides how much of the total time goes to the choice of a successor, because any
// successor is better than none.
func decideSearchTime(limit, total time.Duration, trips roundTrips, save time.Duration) searchTime {
	roundTrip := trips.shortest
	left := total - roundTrip
	step := roundTrip + save
	spare := left - 3*step // for the request to campaign, the votes and the new leader's first entry
	// A distant voter needs two more round trips after its reply. One as near as the first always gets its turn.
	replies := min(limit, max(spare/3, step/16))
	// Avoiding a hung successor is worth the time reserved for saves, which is only an estimate.
	stalled := max(replies, min(limit, (left+roundTrip)/2, left-3*roundTrip))
	if left >= limit {
		return searchTime{replies, replies, stalled}
	}
	// A voter that is applying entries may still hang, so the search gets all the time that the transfer can
	// spare. That allows for one more round trip, and for slow disks.
	catchUp := min(stalled, left-3*(roundTrip+slowDiskFactor*save)-roundTrip)
	// With every voter's round trip known, most of that extra round trip can go to another round of replies.
	rounds := min(limit, total/2, timeForRounds(total, trips.longest, save)-roundTrip)
	return searchTime{replies, max(catchUp, replies/4, rounds), max(stalled, rounds)}
}

// timeForRounds returns the duration of the whole rounds of replies that fit before a transfer. A part of a
// round would only delay the transfer. It returns 0 if the round trip is unknown or no second round fits.
func timeForRounds(total, roundTrip, save time.Duration) time.Duration {
	margin := roundTrip / 4                                  // for jitter, and for the pauses between the rounds
	transfer := 2*roundTrip + 4*slowDiskFactor*save + margin // three saves, after one that may be in progress
	rounds := (total - transfer - margin).Truncate(roundTrip)
	if roundTrip == 0 || rounds < 2*roundTrip {
		return 0
	}
	return rounds + margin
}

// transferTargets returns the reachable voters, the most up-to-date first. It returns none and no
// error if this server is not the leader or is the only voter.
func (r *replica) transferTargets() ([]uint64, error) {
	peers, err := r.core.Peers()
	if err != nil {
		return nil, r.fail(err)
	}
	members, err := r.core.Members()
	if err != nil {
		return nil, r.fail(err)
	}
	peers = slices.DeleteFunc(peers, func(p core.Peer) bool { return !slices.Contains(members.Voters, p.ID) })
	slices.SortStableFunc(peers, func(a, b core.Peer) int { return cmp.Compare(b.Match, a.Match) })
	var targets []uint64
	for _, peer := range peers {
		if peer.Active && !slices.Contains(r.identity.Untrusted, peer.ID) {
			targets = append(targets, peer.ID)
		}
	}
	if len(targets) == 0 && len(peers) > 0 {
		return nil, fmt.Errorf("%w: no other voter is reachable", ErrNotTransferred)
	}
	return targets, nil
}

package raft

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/forward"
)

// persist continues the commands that have failed here with errs, and updates results and errs. It
// waits while a log is full, and looks for the leader if this server forwards. It repeats a command
// only after an error that proves that no earlier attempt will be committed.
func (n *Node) persist(ctx context.Context, commands [][]byte, results []Result, errs []error) {
	r := n.replica
	deadline := time.Now().Add(forwardTimeouts * r.electionTimeout)
	var turnover <-chan struct{}
	var held error // once the call has waited for room, it also waits for the backlog that the others like it make
	for backoff := time.Duration(0); ; backoff = min(2*backoff+time.Millisecond, r.heartbeat/2) {
		var repeated []int
		n.mu.Lock()
		isHeld, maySearch := false, r.forwards && !r.proposals.isDraining && time.Now().Before(deadline)
		n.mu.Unlock()
		for i, err := range errs {
			switch isOverloaded := errors.Is(err, errLogFull) || held != nil && errors.Is(err, ErrOverloaded); {
			case !isOverloaded && (!maySearch || !errors.Is(err, ErrNotLeader) && err != ErrSuperseded || errors.Is(err, ErrUnsupported)):
			case len(commands[i]) > commandBytesMax:
				errs[i] = fmt.Errorf("%w: the command has %d bytes, and the limit is %d", ErrTooLarge, len(commands[i]), commandBytesMax)
			case isOverloaded:
				isHeld, held = true, err
				fallthrough
			default:
				repeated = append(repeated, i)
			}
		}
		if len(repeated) == 0 {
			return
		}
		if backoff > 0 {
			timer := time.NewTimer(backoff)
			select {
			case <-timer.C:
			case <-turnover:
			case <-ctx.Done():
			}
			timer.Stop()
		}
		if isHeld && (n.await(ctx, (*replica).hasRoom) != nil || ctx.Err() != nil) && !n.isStopped() {
			for _, i := range repeated {
				errs[i] = fmt.Errorf("%w: %w", ctx.Err(), held)
			}
			return
		}
		turnover = n.nextTurnover()
		term := n.repeat(ctx, repeated, commands, results, errs)
		// Waiting for room, or for a slow link, is not waiting for a leader.
		if isHeld || term > 0 && !time.Now().Before(deadline) && n.hasLostLeaderOf(term) {
			deadline = time.Now().Add(forwardTimeouts * r.electionTimeout)
		}
	}
}

// hasRoom is false while a new command would be held back by this server's log or by its leader's.
func (r *replica) hasRoom() (bool, error) {
	isRejected := r.proposals.isDraining || !r.forwards && r.state.Role != core.Leader
	return isRejected || !r.forwarding.isLeaderFull && !r.isLogFull(), nil
}

// repeat makes one attempt for the commands at some positions. It returns the term in which it
// forwarded them, or 0 if it proposed them here.
func (n *Node) repeat(ctx context.Context, positions []int, commands [][]byte, results []Result, errs []error) (term uint64) {
	r, calls := n.replica, make([]*forward.Call, len(positions))
	n.mu.Lock()
	if r.refresh(); r.forwards && r.isFollowing() && r.err == nil && ctx.Err() == nil {
		term = r.state.Term
		for at, i := range positions {
			calls[at], errs[i] = n.enqueue(commands[i])
		}
	}
	n.mu.Unlock()
	if term > 0 {
		for at, i := range positions {
			if calls[at] != nil {
				results[i], errs[i] = n.awaitForwarded(ctx, calls[at])
			}
		}
		return term
	}
	own, ownResults := make([][]byte, len(positions)), make([]Result, len(positions))
	for at, i := range positions {
		own[at] = commands[i]
	}
	ownErrs := n.proposeAll(ctx, own, ownResults)
	for at, i := range positions {
		if results[i], errs[i] = ownResults[at], nil; ownErrs != nil {
			errs[i] = ownErrs[at]
		}
	}
	return 0
}

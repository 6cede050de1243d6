package raft

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"pontoon.dev/go-shim/internal/core"
)

// The core elects a server for its log. To serve, a leader also needs a state machine that is up to
// date, which only that server knows. So a leader asks a voter before it transfers leadership, and a
// server that was elected although it cannot serve transfers leadership itself.

// takeover is the state of a leader that may have to step down.
type takeover struct {
	firstIndex uint64 // of its term
	isRunning  bool   // a goroutine looks for a better leader
}

// obstacle returns why this server could not serve as leader now, or "".
func (r *replica) obstacle() string {
	switch {
	case r.disk.lost != nil:
		return "its log files have vanished"
	case r.proposals.isDraining:
		return "it is shutting down"
	case r.applier.restoring > 0:
		return "it is restoring a snapshot"
	case r.applyingFor() > r.electionTimeoutMin/2:
		return "its state machine is busy"
	case r.savingFor() > r.electionTimeout:
		return "its storage is stalled"
	case r.isLogFull():
		return "its log is full"
	}
	return ""
}

// awaitReady returns the first of some voters that has applied index and has no obstacle. It waits
// for at most an election timeout.
func (n *Node) awaitReady(ctx context.Context, voters []uint64, index uint64) (uint64, error) {
	if !n.replica.isService {
		return voters[0], nil
	}
	limited, cancel := context.WithTimeout(ctx, n.replica.electionTimeout)
	defer cancel()
	type result struct {
		id  uint64
		err error
	}
	results := make(chan result)
	for _, id := range voters {
		go func() { results <- result{id, n.pollReady(limited, id, index)} }()
	}
	var ready []uint64
	var failures []error
	for range voters {
		if result := <-results; result.err == nil {
			ready = append(ready, result.id)
			cancel()
		} else {
			failures = append(failures, result.err)
		}
	}
	switch {
	case len(ready) > 0:
		return ready[0], nil
	case ctx.Err() != nil:
		return 0, ctx.Err()
	case n.isStopped():
		return 0, n.locked(nil)
	}
	return 0, fmt.Errorf("%w: %w", ErrNotTransferred, errors.Join(failures...))
}

// pollReady returns nil when a server is ready, or the latest reason why it was not. A version
// before 0.1.3 does not report its state, so only its log counts.
func (n *Node) pollReady(ctx context.Context, id, index uint64) error {
	reason := "it does not reply"
	for wait := time.Millisecond; ; wait = min(2*wait, n.replica.heartbeat) {
		welcome, err := n.hello(ctx, id, never)
		if errors.Is(err, ErrUnsupported) || err == nil && !welcome.HasApplied {
			err = n.locked(func(r *replica) error {
				peer, _ := r.peer(id)
				welcome.Applied = peer.Match
				return nil
			})
		}
		switch {
		case err != nil:
		case welcome.Text != "":
			reason = welcome.Text
		case welcome.Applied < index:
			reason = fmt.Sprintf("it has reached only index %d of %d", welcome.Applied, index)
		default:
			return nil
		}
		if err != nil || pause(ctx, wait) != nil {
			return fmt.Errorf("server %d is not ready to lead, because %s", id, reason)
		}
	}
}

// isUnfitLeader reports whether this server leads although another might serve sooner.
func (r *replica) isUnfitLeader() bool {
	r.refresh()
	first := r.takeover.firstIndex
	return r.isService && r.state.Role == core.Leader && !r.proposals.isDraining &&
		(r.applier.applied < first && r.state.CommitIndex >= first || r.disk.lost != nil || r.snapshots.failure != nil && r.isLogFull())
}

// checkTakeover makes an unfit leader look for a successor.
func (r *replica) checkTakeover() {
	if !r.takeover.isRunning && r.isUnfitLeader() {
		r.takeover.isRunning = true
		r.spawn(r.stepDown)
	}
}

// stepDown transfers leadership if a voter has applied everything that is committed, and this
// server is still unfit by then.
func (n *Node) stepDown() {
	r := n.replica
	var voters []uint64
	var to, commit uint64
	err := n.locked(func(r *replica) (err error) {
		voters, err = r.transferTargets()
		commit = r.state.CommitIndex
		return err
	})
	if err == nil && len(voters) > 0 {
		to, err = n.awaitReady(r.ctx, voters, commit)
	}
	n.mu.Lock()
	isUnfit := err == nil && len(voters) > 0 && r.err == nil && r.isUnfitLeader()
	if isUnfit {
		r.logLater(slog.LevelWarn, "raft: this leader cannot serve, and transfers leadership", "to", to)
	}
	n.mu.Unlock()
	if isUnfit {
		_ = n.transferTo(r.ctx, to) // the next health check tries again
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	r.takeover.isRunning = false
}

package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/forward"
)

const (
	// commandBytesMax is PONTOON_COMMAND_BYTES_MAX.
	commandBytesMax = 32 << 20
	// forwardTimeouts is how many election timeouts a forwarded command waits for a leader, and then
	// for that leader's reply.
	forwardTimeouts = 3
)

// forwarding is the state of Config.ForwardProposals, on both sides.
type forwarding struct {
	calls     forward.Tracker // also used without the lock
	isRunning bool            // the forwarder goroutine exists
	header    forward.Message // of the latest batch; the forwarder owns it
	sessions  forward.Sessions
	joins     joins
}

// forward continues a Propose that has failed here with err. It repeats the command, here or at the
// leader, only after an error that proves that no earlier attempt will be committed.
func (n *Node) forward(ctx context.Context, command []byte, err error) (Result, error) {
	r, result := n.replica, Result{}
	deadline := time.Now().Add(forwardTimeouts * r.electionTimeout)
	isRetryable := func() bool {
		return (errors.Is(err, ErrNotLeader) || err == ErrSuperseded) && !errors.Is(err, ErrUnsupported) && time.Now().Before(deadline)
	}
	for backoff := time.Duration(0); isRetryable(); backoff = min(2*backoff+time.Millisecond, r.heartbeat/2) {
		if backoff > 0 {
			if ended := pause(ctx, backoff); ended != nil {
				return Result{}, ended
			}
		}
		var call *forward.Call
		if ended := n.locked(func(r *replica) (err error) { call, err = n.enqueue(command); return err }); ended != nil {
			return Result{}, ended
		}
		if call != nil {
			result, err = n.awaitForwarded(ctx, call)
		} else {
			result, err = n.propose(ctx, command, false)
		}
	}
	return result, err
}

// enqueue gives a command to the forwarder. It returns nil if no other server is the leader. The
// caller holds mu.
func (n *Node) enqueue(command []byte) (*forward.Call, error) {
	r := n.replica
	f := &r.forwarding
	switch r.refresh(); {
	case r.proposals.isDraining:
		return nil, r.notLeader()
	case len(command) > commandBytesMax:
		return nil, fmt.Errorf("%w: the command has %d bytes, and the limit is %d", ErrTooLarge, len(command), commandBytesMax)
	case !r.isFollowing():
		return nil, nil
	case f.calls.Bytes() >= r.backlogBytesMax:
		r.counters.Overloaded++
		return nil, fmt.Errorf("%w: forwarded commands have reached Config.MaxBacklogBytes, %d: retry later", ErrOverloaded, r.backlogBytesMax)
	}
	if !f.isRunning {
		f.isRunning = true
		n.spawn(n.runForwarder)
	}
	return f.calls.Add(command), nil
}

func (r *replica) isFollowing() bool { return r.state.HasLeader && r.state.Leader != r.state.ID }

func (n *Node) awaitForwarded(ctx context.Context, call *forward.Call) (Result, error) {
	switch value, err := n.replica.forwarding.calls.Wait(ctx, call); err {
	case nil:
		return Result{Index: call.Index, Term: call.Term, Value: value}, nil
	case forward.ErrSuperseded:
		return Result{}, ErrSuperseded
	case forward.ErrOvertaken:
		return Result{}, ErrOvertaken
	default:
		return Result{}, err
	}
}

// runForwarder is the forwarder goroutine. It sends the queued commands, one batch at a time.
func (n *Node) runForwarder() {
	r := n.replica
	f := &r.forwarding
	for {
		n.mu.Lock()
		if r.refresh(); !r.isFollowing() {
			f.calls.FailQueued(r.notLeader())
		}
		f.isRunning = f.calls.HasQueued()
		isRunning, state, cluster := f.isRunning, r.state, r.identity.Cluster
		n.mu.Unlock()
		switch {
		case !isRunning:
			return
		case f.header.Term != state.Term:
			n.openSession(&state, cluster)
		default:
			n.forwardBatch(&state)
		}
	}
}

// openSession opens a session at the leader, or fails the queued commands.
func (n *Node) openSession(state *core.State, cluster uint64) {
	f := &n.replica.forwarding
	welcome, err := n.hello(context.Background(), state.Leader, func() bool { return n.State().Term != state.Term })
	if err == nil && welcome.Cluster != cluster { // also for a moment after the cluster got its ID
		err = fmt.Errorf("the server at its address belongs to cluster %016x, not %016x", welcome.Cluster, cluster)
	}
	if err != nil {
		f.calls.FailQueued(fmt.Errorf("%w: forwarding failed: %w", notLeaderAt(state), err))
		return
	}
	f.header = forward.Message{Kind: forward.Commands, From: state.ID, Cluster: cluster, Session: welcome.Session, Term: state.Term}
}

func notLeaderAt(state *core.State) error {
	return &NotLeaderError{Term: state.Term, Leader: state.Leader, Known: true}
}

// forwardBatch sends one batch and waits for its receipt.
func (n *Node) forwardBatch(state *core.State) {
	r := n.replica
	f := &r.forwarding
	f.header.Sequence++
	batch, request := f.calls.Take(f.header)
	if batch == nil {
		return
	}
	if n.State().Term != state.Term { // the batch may have missed the entries that would end it
		f.calls.Place(batch, nil, notLeaderAt(state))
		return
	}
	var receipt forward.Message
	err := n.exchange(context.Background(), state.Leader, request, forwardTimeouts*r.electionTimeout,
		func() bool { return f.calls.IsObsolete(batch) },
		func(reply []byte) (ok bool) {
			receipt, ok = forward.Decode(reply)
			return ok && receipt.Status != forward.Unknown
		})
	n.mu.Lock()
	defer n.mu.Unlock()
	r.notify() // Shutdown waits for these calls
	switch {
	case r.err != nil:
		f.calls.Abandon(batch, r.err)
	case err != nil:
		f.header.Term = 0 // the next batch gets a new session
		f.calls.Abandon(batch, fmt.Errorf("%w: the leader did not confirm the forwarded command: %w", ErrLeadershipLost, err))
	case receipt.Status == forward.Overloaded:
		f.calls.Place(batch, receipt.Indexes, fmt.Errorf("%w at the leader, server %d: retry later", ErrOverloaded, state.Leader))
	default:
		f.calls.Place(batch, receipt.Indexes, notLeaderAt(state))
	}
}

// appendForwarded appends a follower's commands, and returns the receipt.
func (r *replica) appendForwarded(request *forward.Message) (receipt forward.Message) {
	isMember := slices.ContainsFunc(r.events.members, func(m Member) bool { return m.ID == request.From })
	if request.Term != r.state.Term || !isMember || slices.ContainsFunc(request.Commands, func(c []byte) bool { return len(c) > commandBytesMax }) {
		return forward.Message{Status: forward.NotLeader}
	}
	for _, command := range request.Commands {
		started, err := r.start(command)
		if errors.Is(err, ErrOverloaded) {
			receipt.Status = forward.Overloaded
			break
		} else if err != nil {
			receipt.Status = forward.NotLeader
			break
		}
		receipt.Indexes = append(receipt.Indexes, started.Index)
	}
	return receipt
}

// failStrandedCommands fails the forwarded commands that wait for their entries on a server that
// has lost its leader for longer than an election takes.
func (r *replica) failStrandedCommands() {
	if !r.state.HasLeader && r.timer.elapsed-r.health.leaderLostAt >= 2*r.electionTimeout {
		r.forwarding.calls.FailPlaced(ErrLeadershipLost)
	}
}

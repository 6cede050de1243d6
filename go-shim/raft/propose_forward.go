package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/forward"
	"pontoon.dev/go-shim/internal/gate"
	"pontoon.dev/go-shim/internal/pause"
)

const (
	// forwardTimeouts is how many election timeouts a forwarded command waits for a leader, and then
	// for that leader's reply.
	forwardTimeouts = 3
	// forwardSpacingMin is the least time between two batches in flight. On a fast link the receipt
	// comes sooner, and the larger batches that result cost less CPU time.
	forwardSpacingMin = time.Millisecond
)

var errLeaderFull = fmt.Errorf("%w at the leader: wait, and check that server's health", errLogFull)

var errLeaderLeaves = errors.New("the leader is shutting down")

// forwarding is the state of Config.ForwardProposals, on both sides.
type forwarding struct {
	calls     forward.Tracker // also used without the lock
	isRunning bool            // the forwarder goroutine exists
	header    forward.Message // has the session for the next batch, unless its Term is 0
	sentAt    time.Time       // of the latest batch
	roundTrip time.Duration   // of the latest receipt or hello
	ended     chan struct{}   // wakes the forwarder when a batch has ended
	sessions  forward.Sessions
	atGate    map[forwardedBatch]chan struct{} // closed when the batch has its receipt
	joins     joins

	isLeaderFull bool // the leader's log is at its limit, and a goroutine waits until it has room

	turnover    chan struct{} // closed by noteTurnover; nil if nothing waits
	appliedTerm uint64        // of the latest applied entry
}

// forwardedBatch identifies a batch and all its copies.
type forwardedBatch struct{ sender, session, sequence uint64 }

// nextTurnover returns a channel that is closed when the leader changes, or when the first entry of a
// term is applied. Those are the events that end the wait for an earlier leader.
func (n *Node) nextTurnover() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	f := &n.replica.forwarding
	if f.turnover == nil {
		f.turnover = make(chan struct{})
	}
	return f.turnover
}

func (f *forwarding) noteTurnover() {
	if f.turnover != nil {
		close(f.turnover)
		f.turnover = nil
	}
}

// hasLostLeaderOf reports whether this server no longer follows the leader of a term.
func (n *Node) hasLostLeaderOf(term uint64) bool {
	state := n.state()
	return state.Term != term || !state.HasLeader
}

// enqueue gives the first commands to the forwarder, which keeps their order, and returns why it rejects the
// others. The caller holds mu, and this server follows another.
func (n *Node) enqueue(commands [][]byte) ([]*forward.Call, error) {
	r := n.replica
	f := &r.forwarding
	switch {
	case r.proposals.isDraining:
		return nil, r.notLeader()
	case f.isLeaderFull:
		return nil, errLeaderFull
	case r.isLogFull():
		return nil, r.logError()
	case r.isReplicationPaused():
		return nil, fmt.Errorf("%w, and this server has not caught up since: wait", errLogFull)
	}
	calls := f.calls.Add(commands, r.backlogBytesMax)
	n.startForwarder()
	if len(calls) == len(commands) {
		return calls, nil
	}
	r.counters.Overloaded += uint64(len(commands) - len(calls))
	return calls, fmt.Errorf("%w: forwarded commands have reached Config.MaxBacklogBytes, %d: retry later", ErrOverloaded, r.backlogBytesMax)
}

// startForwarder starts the forwarder if it has work and does not run. The caller holds mu.
func (n *Node) startForwarder() {
	if f := &n.replica.forwarding; !f.isRunning && f.calls.HasQueued() {
		f.isRunning, f.ended = true, make(chan struct{}, 1)
		n.spawn(n.runForwarder)
	}
}

func (r *replica) isFollowing() bool { return r.state.HasLeader && r.state.Leader != r.state.ID }

func (n *Node) awaitForwarded(ctx context.Context, call *forward.Call) (Result, error) {
	value, err := n.replica.forwarding.calls.Wait(ctx, call)
	switch err {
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

// runForwarder is the forwarder goroutine. It sends the queued commands in batches. While others are
// in flight it spreads them over the round trip, so that a burst does not use up the lanes.
func (n *Node) runForwarder() {
	r := n.replica
	f := &r.forwarding
	for {
		n.mu.Lock()
		if r.refresh(); !r.isFollowing() {
			f.calls.FailQueued(r.notLeader())
		}
		f.isRunning = f.calls.HasQueued()
		isRunning, header, ended, state, cluster := f.isRunning, f.header, f.ended, r.state, r.identity.Cluster
		spacing := min(max(f.roundTrip/forward.Lanes, forwardSpacingMin), r.heartbeat) - time.Since(f.sentAt)
		n.mu.Unlock()
		switch isAny, isFull := f.calls.InFlight(); {
		case !isRunning:
			return
		case header.Term != state.Term:
			n.openSession(&state, cluster)
		case isFull:
			<-ended
		case isAny && spacing > 0:
			select {
			case <-ended:
			case <-time.After(spacing):
			}
		default:
			n.startBatch(header, &state)
		}
	}
}

// openSession opens a session at the leader, or fails the queued commands.
func (n *Node) openSession(state *core.State, cluster uint64) {
	f, began := &n.replica.forwarding, time.Now()
	welcome, err := n.hello(context.Background(), state.Leader, func() bool { return n.state().Term != state.Term })
	if err == nil && welcome.Cluster != cluster { // also for a moment after the cluster got its ID
		err = fmt.Errorf("the server at its address belongs to cluster %016x, not %016x", welcome.Cluster, cluster)
	}
	if err != nil {
		f.calls.FailQueued(fmt.Errorf("%w: forwarding failed: %w", notLeaderAt(state), err))
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	f.header = forward.Message{Kind: forward.Commands, From: state.ID, Cluster: cluster, Session: welcome.Session, Term: state.Term}
	f.roundTrip = time.Since(began)
}

func notLeaderAt(state *core.State) error {
	return &NotLeaderError{Term: state.Term, Leader: state.Leader, Known: true}
}

// startBatch takes a batch from the queue and starts its goroutine.
func (n *Node) startBatch(header forward.Message, state *core.State) {
	r := n.replica
	f := &r.forwarding
	batch, request := f.calls.Take(header)
	if batch == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if r.refresh(); r.state.Term != state.Term { // the batch may have missed the entries that would end it
		f.calls.Place(batch, nil, notLeaderAt(state))
		return
	}
	f.sentAt = time.Now()
	roundTrip := f.roundTrip
	n.spawn(func() { n.forwardBatch(batch, request, header.Session, state, roundTrip) })
}

// forwardBatch sends one batch and waits for its receipt.
func (n *Node) forwardBatch(batch *forward.Batch, request []byte, session uint64, state *core.State, roundTrip time.Duration) {
	r := n.replica
	f, began := &r.forwarding, time.Now()
	var receipt forward.Message
	o := &outgoing{
		to: state.Leader, request: request, limit: forwardTimeouts * r.electionTimeout, bytesAhead: batch.BytesAhead, roundTrip: roundTrip,
		isObsolete: func() bool {
			n.mu.Lock()
			defer n.mu.Unlock()
			return r.isStranded() || f.calls.IsObsolete(batch)
		},
		accept: func(reply []byte) (ok bool) {
			receipt, ok = forward.Decode(reply)
			return ok && receipt.Status != forward.Unknown
		},
	}
	err := errGoexit
	n.guard(func() { err = n.exchange(context.Background(), o) }, func() { n.finishForwarded(batch, &receipt, err, session, state, began) })
}

// finishForwarded takes a batch's receipt, or the reason why there is none.
func (n *Node) finishForwarded(batch *forward.Batch, receipt *forward.Message, err error, session uint64, state *core.State, began time.Time) {
	r := n.replica
	f := &r.forwarding
	n.mu.Lock()
	defer n.mu.Unlock()
	defer signal(f.ended)
	r.notify() // Shutdown waits for these calls
	if err == nil {
		f.roundTrip = time.Since(began)
		f.calls.Adapt(batch, f.roundTrip, r.electionTimeout/2)
	} else if f.header.Session == session {
		f.header.Term = 0 // the next batch gets a new session
	}
	switch {
	case r.err != nil:
		f.calls.Abandon(batch, r.err)
	case err != nil:
		f.calls.Abandon(batch, fmt.Errorf("%w: the leader did not confirm the forwarded command: %w", ErrLeadershipLost, err))
	case receipt.Text == logObstacle:
		f.calls.Place(batch, receipt.Indexes, errLeaderFull)
		if !f.isLeaderFull {
			f.isLeaderFull = true
			n.spawn(func() { n.awaitLeadersRoom(state) })
		}
	case receipt.Text == leavingObstacle:
		f.calls.Place(batch, receipt.Indexes, fmt.Errorf("%w: %w", notLeaderAt(state), errLeaderLeaves))
	case receipt.Status == forward.Overloaded:
		f.calls.Place(batch, receipt.Indexes, fmt.Errorf("%w at the leader, server %d: retry later", ErrOverloaded, state.Leader))
	default:
		f.calls.Place(batch, receipt.Indexes, notLeaderAt(state))
	}
	n.startForwarder()
}

// awaitLeadersRoom asks the leader on behalf of all waiting calls, so that no command is sent in vain.
func (n *Node) awaitLeadersRoom(state *core.State) {
	r := n.replica
	for isFull := true; isFull; {
		isFull = pause.For(r.ctx, r.heartbeat) == nil && !n.hasLostLeaderOf(state.Term) && n.isFull(r.ctx, state.Leader)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	r.forwarding.isLeaderFull = false
	r.notify()
}

// takeForwarded appends a follower's commands in their turn, and returns the receipt. The caller holds mu,
// which is released during a wait.
func (n *Node) takeForwarded(request *forward.Message) forward.Message {
	r := n.replica
	sessions := &r.forwarding.sessions
	key := forwardedBatch{request.From, request.Session, request.Sequence}
	if original := r.forwarding.atGate[key]; original != nil { // a copy takes no second turn
		n.mu.Unlock()
		<-original
		n.mu.Lock()
	}
	var accepted arrival
	var rejection error
	if sessions.IsNew(request) && !r.rejectsBatch(request) {
		accepted, rejection = r.acceptPrefix(request.Commands)
		accepted.lane = gate.Forwarded
	}
	if r.mustWait(accepted) {
		ctx, cancel := context.WithTimeout(context.Background(), forwardedWait(accepted.bytes, r.electionTimeout))
		defer cancel()
		done := make(chan struct{})
		r.forwarding.atGate[key] = done
		defer close(done)
		defer delete(r.forwarding.atGate, key)
		defer r.leaveGate(n.awaitTurn(ctx, accepted))
	}
	return sessions.Once(request, func() forward.Message { return r.appendForwarded(request, accepted.commands, rejection) })
}

// forwardedWait is how long a forwarded batch waits for its turn at most. It then enters the log anyway, because
// a sender that gives up cannot know the outcome. A sender allows three of its own election timeouts, which may be
// shorter than the leader's. A long command waits longer, so that such commands cannot outrun a slow disk.
func forwardedWait(bytes uint64, electionTimeout time.Duration) time.Duration {
	return min(electionTimeout, defaultElectionTimeout) + time.Duration(bytes)*time.Second/(4<<20)
}

// rejectsBatch reports whether a batch is not meant for this leader, or no leader could append it.
func (r *replica) rejectsBatch(request *forward.Message) bool {
	isMember := slices.ContainsFunc(r.events.members, func(m Member) bool { return m.ID == request.From })
	isTooLarge := slices.ContainsFunc(request.Commands, func(c []byte) bool { return checkCommandSize(len(c)) != nil })
	return request.Term != r.state.Term || !isMember || isTooLarge
}

// appendForwarded appends the accepted commands of a follower, and returns the receipt. Any further
// commands were rejected.
func (r *replica) appendForwarded(request *forward.Message, accepted int, rejection error) (receipt forward.Message) {
	if r.rejectsBatch(request) {
		return forward.Message{Status: forward.NotLeader}
	}
	for _, command := range request.Commands[:accepted] {
		started, err := r.start(command)
		if err != nil {
			rejection = err
			break
		}
		receipt.Indexes = append(receipt.Indexes, started.Index)
		r.proposals.forwarded.add(started.Index, 1, len(command))
		r.proposals.gate.Overtake(backlogBytes(1, len(command)))
	}
	switch {
	case errors.Is(rejection, errLogFull):
		receipt.Status, receipt.Text = forward.Overloaded, logObstacle
	case errors.Is(rejection, ErrOverloaded):
		receipt.Status = forward.Overloaded
	case rejection != nil && r.proposals.isDraining:
		receipt.Status, receipt.Text = forward.NotLeader, leavingObstacle
	case rejection != nil:
		receipt.Status = forward.NotLeader
	}
	if len(receipt.Indexes) > 0 && r.err == nil {
		r.advance(r.core.ExpediteCommit(r.now(), request.From))
	}
	return receipt
}

// isStranded reports whether this server has lost its leader for longer than an election takes.
func (r *replica) isStranded() bool {
	return !r.state.HasLeader && time.Since(r.timer.started)-r.health.leaderLostAt >= 2*r.electionTimeout
}

package raft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/gate"
)

// A command takes three steps into a leader's log. The leader accepts it within Config.MaxBacklogBytes, the
// command waits for its turn at the gate, and the log admits it unless it is full. Package gate decides about
// the waiting. This file gives it the facts, and blocks the callers. README.md has the design.

const (
	// requestBytes is the default of Config.MaxAppendBytes.
	requestBytes = 1 << 20
	// batchBytesMax is the most that the gate lets into one batch, and the size of the largest part.
	batchBytesMax = 16 << 20
)

// gateLimits keeps one full request ready for the followers, and one batch for the disk. limitBatch adapts that one.
func gateLimits(maxAppendBytes int) gate.Limits {
	unsent := uint64(max(cmp.Or(maxAppendBytes, requestBytes), spanBytes))
	return gate.Limits{Unsent: unsent, Unsaved: max(batchBytesMax, unsent)}
}

// arrival describes commands that enter the log together.
type arrival struct {
	lane     gate.Lane
	commands int
	bytes    uint64 // as the backlog counts them
}

func localArrival(commands, commandBytes int) arrival {
	bytes := backlogBytes(commands, commandBytes)
	return arrival{gate.LaneOf(bytes), commands, bytes}
}

// accept returns the reason to reject a new command, or nil. Its call has earlierBytes that the backlog does
// not count yet. A command that is accepted is not rejected later for the backlog.
func (r *replica) accept(earlierBytes uint64) error {
	switch p := &r.proposals; {
	case r.err != nil:
		return r.err
	case p.isDraining:
		return r.notLeader()
	case r.state.Role == core.Leader && p.isFull(earlierBytes, r.backlogBytesMax, r.appliedIndex()):
		r.counters.Overloaded++
		return fmt.Errorf("%w: %d bytes of commands are not applied yet and Config.MaxBacklogBytes is %d: retry later",
			ErrOverloaded, p.bytes()+earlierBytes, r.backlogBytesMax)
	}
	return nil
}

// acceptPrefix accepts the first commands, and returns why it rejects the others. A command that is too large
// is a part of the prefix, but adds no bytes.
func (r *replica) acceptPrefix(commands [][]byte) (accepted arrival, rejection error) {
	for _, command := range commands {
		if rejection = r.accept(accepted.bytes); rejection != nil {
			break
		}
		accepted.commands++
		if checkCommandSize(len(command)) == nil {
			accepted.bytes += backlogBytes(1, len(command))
		}
	}
	accepted.lane = gate.LaneOf(accepted.bytes)
	return accepted, rejection
}

// admit returns why the log does not take an accepted command now, or nil.
func (r *replica) admit() error {
	if r.err == nil && !r.state.HasLeader {
		return r.disk.lost // if the other servers have lost their logs too, there will be no leader
	}
	if r.err != nil || r.state.Role != core.Leader {
		return r.err
	}
	if r.proposals.isClosed {
		return r.notLeader()
	}
	err := r.logError()
	if err == nil && r.isPaced() {
		err = errPaced
	}
	if errors.Is(err, ErrOverloaded) {
		r.counters.Overloaded++
	}
	return err
}

// inTurn calls enter when accepted commands may enter the log. The caller holds mu, which is released during a wait.
func (n *Node) inTurn(ctx context.Context, a arrival, enter func() error) error {
	r := n.replica
	if !r.mustWait(a) {
		return enter()
	}
	ticket := n.awaitTurn(ctx, a)
	defer r.leaveGate(ticket)
	switch {
	case r.err != nil:
		return r.err
	case ctx.Err() != nil:
		return fmt.Errorf("%w: %w: earlier commands are still waiting for the disk or the followers", ctx.Err(), ErrOverloaded)
	case r.state.Role != core.Leader && r.isDiskHung():
		return fmt.Errorf("%w: %w", r.notLeader(), ErrDiskHangs)
	}
	return enter()
}

func (r *replica) mustWait(a arrival) bool {
	if !r.isService || r.state.Role != core.Leader || a.commands == 0 {
		return false
	}
	if r.isTransferring() {
		return false // the core rejects the commands, so that the target can catch up
	}
	return !r.proposals.gate.Passes(a.lane, a.bytes, r.logAhead())
}

// awaitTurn releases mu until the ticket is called, ctx ends or the node stops. The caller then calls leaveGate.
func (n *Node) awaitTurn(ctx context.Context, a arrival) *gate.Ticket {
	r := n.replica
	ticket := r.proposals.gate.Join(a.lane, a.commands, a.bytes)
	r.counters.Waited += uint64(a.commands)
	r.schedule()
	n.mu.Unlock()
	select {
	case <-ticket.Called:
	case <-ctx.Done():
	case <-r.done:
	}
	n.mu.Lock()
	r.refresh()
	return ticket
}

func (r *replica) leaveGate(ticket *gate.Ticket) {
	g := &r.proposals.gate
	hadMarked := g.HasMarked()
	g.Leave(ticket)
	if hadMarked && !g.HasMarked() {
		r.notify()
	}
	r.advanceGate()
}

// advanceGate follows every step that may have sent entries, begun a Save, or ended the leadership.
func (r *replica) advanceGate() {
	switch g := &r.proposals.gate; {
	case !g.HasQueue() || r.err != nil:
	case r.state.Role != core.Leader:
		g.CallAll() // each call continues like a new one
	default:
		g.Advance(r.logAhead())
	}
}

// logAhead returns what a command would find ahead of it. The unsent bytes may be too high while they are below
// their limit, which spares an ordinary command a call of the core.
func (r *replica) logAhead() gate.Backlog {
	p := &r.proposals
	log := p.logAfter(r.state.CommitIndex)
	if log.Unsent+p.gate.Bytes() < p.gate.Limits.Unsent {
		return log
	}
	peers, _ := r.core.Peers() // the next input reports a failure
	sentTo, isSoleVoter := sentToMajority(peers, r.events.members)
	if isSoleVoter {
		return gate.Backlog{Unsaved: log.Unsaved}
	}
	return p.logAfter(max(sentTo, r.state.CommitIndex))
}

func (p *proposals) logAfter(sentTo uint64) gate.Backlog {
	queued := p.queue.backlogBytes()
	return gate.Backlog{
		Unsent: queued + p.backlog.bytesAfter(sentTo), Unsaved: queued + p.backlog.unsaved(), Forwarded: p.forwarded.bytesAfter(sentTo),
	}
}

// awaitWaitingCommands waits until the commands that are at the gate now have had their turn, or given up.
func (n *Node) awaitWaitingCommands(ctx context.Context) error {
	n.unlessStopped(func(r *replica) { r.proposals.gate.Mark() })
	return n.awaitMarked(ctx)
}

// emptyGate lets all commands that wait into the log now. It precedes a requested end of the leadership, which
// would otherwise reject commands that were proposed before it.
func (n *Node) emptyGate(ctx context.Context) error {
	n.unlessStopped(func(r *replica) {
		r.proposals.gate.Mark()
		r.proposals.gate.CallAll()
		r.appendQueued()
		r.schedule()
	})
	return n.awaitMarked(ctx)
}

func (n *Node) awaitMarked(ctx context.Context) error {
	return n.await(ctx, func(r *replica) (bool, error) { return !r.proposals.gate.HasMarked(), nil })
}

// sentToMajority returns the last index that a leader has sent to enough voters for a commit. It reorders peers.
// During a change of the members it only approximates their quorum, which is enough to pace commands.
func sentToMajority(peers []core.Peer, members []Member) (index uint64, isSoleVoter bool) {
	voters := slices.DeleteFunc(peers, func(p core.Peer) bool {
		return slices.ContainsFunc(members, func(m Member) bool { return m.ID == p.ID && m.Learner })
	})
	if len(voters) == 0 {
		return 0, true
	}
	slices.SortFunc(voters, func(a, b core.Peer) int { return cmp.Compare(b.Next, a.Next) })
	return voters[(len(voters)-1)/2].Next - 1, false
}

// countRejections counts the outcomes that tell a caller to retry later.
func (n *Node) countRejections(outcomes ...error) {
	var rejected uint64
	for _, err := range outcomes {
		if errors.Is(err, ErrOverloaded) {
			rejected++
		}
	}
	if rejected > 0 {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.replica.counters.Rejected += rejected
	}
}

// countWaits counts commands that begin to wait for room in a full log.
func (n *Node) countWaits(commands int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.replica.counters.Waited += uint64(commands)
}

package raft

import (
	"context"
	"math"
	"sync"
	"sync/atomic"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/pending"
	"pontoon.dev/go-shim/internal/stack"
)

// Result is an applied command.
type Result struct {
	Index, Term uint64
	// Value is what FSM.Apply returned for it on this server.
	Value any
}

// Propose appends a command to the log, if this server is the leader, and
// waits until it is applied here. The command is copied.
//
// An error says that this is not known to have happened. After ErrNotLeader,
// ErrTooLarge and ErrSuperseded it has not and will not; after all others,
// those of ctx included, the command may still be committed and applied. A
// client that repeats it then needs an FSM that recognises repeated commands,
// such as package rsm's.
func (n *Node) Propose(ctx context.Context, command []byte) (Result, error) {
	if err := ctx.Err(); err != nil {
		return Result{}, err
	}
	call := pending.New()
	if n.proposals.add(command, call) {
		n.bringing.Do(n.startBringer)
		n.wakeBringer()
	}
	if n.ended() {
		n.refuseLate()
	}
	value, err := n.calls.Wait(ctx, call)
	if err != nil {
		return Result{}, err
	}
	return Result{Index: call.Index, Term: call.Term, Value: value}, nil
}

// proposals are commands on their way into the log. They gather while a batch is being
// done, and then go in together.
type proposals struct {
	count    atomic.Int32 // len(calls), to be read without the lock
	mu       sync.Mutex
	commands []byte // one after the other
	ends     []uint
	calls    []*pending.Call
}

// add takes a command, and tells whether it is the first, for which somebody has to come.
func (p *proposals) add(command []byte, call *pending.Call) (isFirst bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.commands = append(p.commands, command...)
	p.ends = append(p.ends, uint(len(p.commands)))
	p.calls = append(p.calls, call)
	p.count.Store(int32(len(p.calls)))
	return len(p.calls) == 1
}

// take moves everything to an empty other.
func (p *proposals) take(to *proposals) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.count.Store(0)
	p.commands, to.commands = to.commands, p.commands
	p.ends, to.ends = to.ends, p.ends
	p.calls, to.calls = to.calls, p.calls
}

// clear forgets what was taken, but keeps the memory, unless that is much.
func (p *proposals) clear() {
	clear(p.calls)
	p.commands, p.ends, p.calls = p.commands[:0], p.ends[:0], p.calls[:0]
	if cap(p.commands) > keptBytes {
		p.commands = nil
	}
}

const keptBytes = 1 << 20

// startBringer starts the goroutine that puts proposals into the log, with the first one.
func (n *Node) startBringer() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.err == nil {
		n.users++
		go n.bring()
	}
}

// wakeBringer makes the bringer come, now or when it has done what it is at.
func (n *Node) wakeBringer() {
	select {
	case n.come <- struct{}{}:
	default:
	}
}

// bring comes for the first of some proposals, again and again, until the node ends.
func (n *Node) bring() {
	stack.Grow()
	for range n.come {
		n.mu.Lock()
		if n.err != nil {
			n.leave()
			n.mu.Unlock()
			return
		}
		n.yield()
		n.startAll()
		if n.ready && !n.flushing && n.err == nil {
			n.enter()
			n.flush(math.MaxInt)
		}
		n.mu.Unlock()
	}
}

// startAll puts the proposals into the log. mu is held.
func (n *Node) startAll() {
	if n.proposals.count.Load() == 0 {
		return
	}
	p := &n.starting
	n.proposals.take(p)
	defer p.clear()
	for next := 0; next < len(p.calls) && n.err == nil; {
		first, after, step, err := n.core.StartAll(n.now(), p.commands, p.ends, next)
		if after > next {
			n.stats.Started += uint64(after - next)
			n.calls.AddAll(first.Index, first.Term, p.calls[next:after])
			n.stepped(step)
		}
		next = after
		if err != nil {
			n.calls.Refuse(p.calls[next], n.refusal(err))
			next++
		}
	}
	if n.err != nil {
		p.refuse(n)
	}
}

// refuse tells all callers why the node has ended. mu is held.
func (p *proposals) refuse(n *Node) {
	for _, call := range p.calls {
		n.calls.Refuse(call, n.err)
	}
}

// refuseLate refuses the proposals that came after the node had ended.
func (n *Node) refuseLate() {
	n.mu.Lock()
	defer n.mu.Unlock()
	var late proposals
	n.proposals.take(&late)
	late.refuse(n)
}

// failEarlierTerms settles the calls whose term is over. A new term is work: it has to be
// stored. mu is held.
func (n *Node) failEarlierTerms() {
	if n.calls.Len() == 0 || !n.ready && !n.flushing {
		return
	}
	n.look()
	// Calls are added in the current term, so only a new term can outdate them.
	if term := n.last.Term; term != n.callsTerm {
		n.callsTerm = term
		n.calls.Fail(ErrLeadershipLost, func(c *pending.Call) bool { return c.Term < term })
	}
	n.failAfterStepDown()
}

// failAfterStepDown settles the uncommitted calls of a leader that stepped down within its term,
// because it lost its majority or was removed. No new term may ever reach it. mu is held and
// last is current.
func (n *Node) failAfterStepDown() {
	if commit := n.last.CommitIndex; n.last.Role != core.Leader {
		n.calls.Fail(ErrLeadershipLost, func(c *pending.Call) bool { return c.Index > commit })
	}
}

package raft_test

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/forward"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// orderedCall is a ProposeAll whose commands differ from all others.
type orderedCall struct {
	commands [][]byte
	errs     []error
}

func newOrderedCall(name string, count, size int) *orderedCall {
	call := &orderedCall{}
	for i := range count {
		call.commands = append(call.commands, fmt.Appendf(nil, "%s-%0*d", name, size, i))
	}
	return call
}

func (c *ledgers) run(call *orderedCall, node *raft.Node) {
	_, call.errs = node.ProposeAll(c.Context(), call.commands)
}

// wantPrefix checks that a server has applied the first commands of a call, each once and in order, and no others.
func (c *ledgers) wantPrefix(call *orderedCall, id uint64) {
	c.Helper()
	positions := map[string]int{}
	for i, command := range call.commands {
		positions[string(command)] = i
	}
	applied := 0
	for _, command := range c.fsms[id].commands() {
		if position, isOwn := positions[command]; isOwn && position != applied {
			c.Fatalf("command %d was applied in place of command %d", position, applied)
		} else if isOwn {
			applied++
		}
	}
	for i := range call.commands {
		var err error
		if call.errs != nil {
			err = call.errs[i]
		}
		isRejected := errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrOverloaded) || errors.Is(err, raft.ErrSuperseded)
		if (err == nil && i >= applied) || (isRejected && i < applied) {
			c.Fatalf("%d commands were applied, but command %d has the outcome %v", applied, i, err)
		}
	}
}

func TestForwardedProposeAllKeepsItsOrderIfABatchIsLate(t *testing.T) {
	runLedgers(t, 3, withoutSnapshots, func(c *ledgers) {
		_, follower := c.roles()
		var batches atomic.Int32
		c.onForward(forward.Commands, func(_ []byte, done replyFunc, send func(replyFunc)) {
			if batches.Add(1) == 1 {
				time.AfterFunc(50*time.Millisecond, func() { send(done) })
			} else {
				send(done)
			}
		})
		call := newOrderedCall("a", 9000, 4)
		if c.run(call, c.Nodes[follower]); call.errs != nil {
			c.Fatal(errors.Join(call.errs...))
		}
		c.wantPrefix(call, follower)
	})
}

// The old leader appends the first batch, which is never committed. The rest must not reach the new leader before it.
func TestForwardedProposeAllKeepsItsOrderAcrossLeaders(t *testing.T) {
	runLedgers(t, 5, withoutSnapshots, func(c *ledgers) {
		leader, follower := c.roles()
		c.write(follower, 1)
		var batches atomic.Int32
		c.onForward(forward.Commands, func(_ []byte, done replyFunc, send func(replyFunc)) {
			if batches.Add(1) > 1 {
				send(done)
				return
			}
			c.Network.Filter(func(from, _ uint64, _ []byte) bool { return from != leader })
			send(func(reply []byte, err error) {
				c.Network.Isolate(leader, true)
				c.Network.Filter(func(from, _ uint64, _ []byte) bool { return from != follower }) // so that another server leads
				go func() {
					for state := c.Nodes[follower].State(); !state.HasLeader || state.Leader == leader; state = c.Nodes[follower].State() {
						time.Sleep(time.Millisecond)
					}
					c.Network.Filter(nil)
					done(reply, err)
				}()
			})
		})
		call := newOrderedCall("a", 9000, 4)
		if c.run(call, c.Nodes[follower]); call.errs != nil {
			c.Fatal(call.errs[0])
		}
		c.wantPrefix(call, follower)
	})
}

func TestProposeAllProposesNothingAfterAFailure(t *testing.T) {
	runLedgers(t, 3, func(config *raft.Config) { config.SnapshotBytes, config.MaxBacklogBytes = 1<<30, 3<<20 }, func(c *ledgers) {
		leader, follower := c.roles()
		for _, id := range []uint64{leader, follower} {
			call := newOrderedCall(fmt.Sprint(id), 12, 900_000) // three parts
			if c.run(call, c.Nodes[id]); call.errs == nil || !errors.Is(call.errs[11], raft.ErrOverloaded) {
				c.Fatalf("server %d: %v", id, call.errs)
			}
			c.wantPrefix(call, id)
		}
	})
}

func TestConcurrentCallsOfProposeAllKeepTheirOrderUnderFaults(t *testing.T) {
	runLedgers(t, 3, withoutSnapshots, func(c *ledgers) {
		c.Network.SetLinks(rafttest.Link{Loss: 0.05, Duplication: 0.1, Delay: time.Millisecond, Jitter: 30 * time.Millisecond})
		var calls []*orderedCall
		for round := range 8 {
			leader := c.Leader()
			id := leader.State().ID
			var clients sync.WaitGroup
			for _, node := range c.Nodes {
				for _, shape := range [][2]int{{4500, 4}, {40, 10_000}} {
					call := newOrderedCall(fmt.Sprint(len(calls)), shape[0], shape[1])
					calls = append(calls, call)
					clients.Go(func() { c.run(call, node) })
				}
			}
			time.Sleep(time.Duration(round) * 15 * time.Millisecond)
			if round%2 == 0 {
				_ = leader.TransferLeadership(c.Context(), id%3+1) // it may have lost its leadership
			} else {
				c.Network.Isolate(id, true)
			}
			clients.Wait()
			c.Network.Isolate(id, false)
		}
		c.Network.SetLinks(rafttest.Link{})
		time.Sleep(time.Minute)
		if !slices.ContainsFunc(calls, func(call *orderedCall) bool { return call.errs == nil }) {
			c.Error("no call has succeeded")
		}
		for _, call := range calls {
			c.wantPrefix(call, 1)
		}
	})
}

package raft_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func TestFollowerWhoseSaveHangsFallsSilent(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader, hung, _ := c.roles()
		isActive := func() bool {
			return slices.ContainsFunc(c.Nodes[leader].Stats().Peers, func(p raft.Peer) bool { return p.ID == hung && p.IsActive })
		}
		c.Stores[hung].SetDelay(time.Hour)
		c.write(leader, 1, 1)
		c.must(c.Nodes[hung].Read(c.Context()))
		time.Sleep(2500 * time.Millisecond)
		ctx, cancel := context.WithTimeout(c.Context(), time.Second)
		defer cancel()
		if err := c.Nodes[hung].Read(ctx); err == nil || isActive() {
			c.Errorf("Read returns %v, and the leader regards the follower as active: %v", err, isActive())
		}
	})
}

func TestLeaderStepsDownIfTheSavesOfAllFollowersHang(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader, first, second := c.roles()
		c.Stores[first].SetDelay(time.Hour)
		c.Stores[second].SetDelay(time.Hour)
		c.Nodes[leader].Start(nil)
		c.within(4*time.Second, "the leader steps down", func() bool { return c.Nodes[leader].State().Role != raft.Leader })
	})
}

// counterHistory checks a counter's results. They are linearizable if no increment repeats a value, and no call
// returns less than a call that had ended before it began.
type counterHistory struct {
	mu      sync.Mutex
	highest uint64
	written map[uint64]bool
	reads   int
}

func (h *counterHistory) call(c *bulk, node *raft.Node, state *bulkState, isRead bool) {
	h.mu.Lock()
	least := h.highest
	h.mu.Unlock()
	ctx, cancel := context.WithTimeout(c.Context(), 3*time.Second)
	defer cancel()
	var value uint64
	if isRead {
		if node.Read(ctx) != nil {
			return
		}
		value = state.count.Load()
	} else {
		result, err := node.Propose(ctx, nil)
		if err != nil {
			return
		}
		value, least = result.Value.(uint64), least+1
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if value < least || !isRead && h.written[value] {
		c.Errorf("a call (read: %v) returns %d, after %d", isRead, value, least)
	}
	h.highest = max(h.highest, value)
	if isRead {
		h.reads++
	} else {
		h.written[value] = true
	}
}

func TestCallsOnAllServersAreLinearizableOnSlowDisks(t *testing.T) {
	for _, hasLease := range []bool{false, true} {
		configure := func(config *raft.Config) {
			config.ForwardProposals, config.ReadLease = true, hasLease
			config.VolatileFSM = config.ID != 1
		}
		runBulk(t, bulkOptions{configure: configure}, func(c *bulk) {
			c.Network.SetLinks(rafttest.Link{Delay: time.Millisecond, Jitter: 3 * time.Millisecond})
			random, history := rand.New(rand.NewPCG(1, 2)), &counterHistory{written: map[uint64]bool{}}
			var calls sync.WaitGroup
			for step := range 3000 {
				id := random.Uint64N(3) + 1
				node, state, isRead := c.Nodes[id], c.fsms[id], random.IntN(3) > 0
				calls.Go(func() { history.call(c, node, state, isRead) })
				time.Sleep(time.Duration(random.IntN(40_000)) * time.Microsecond)
				switch {
				case step%50 == 0:
					c.Stores[id].SetDelay([]time.Duration{fastSync, slowSync, 10 * slowSync}[random.IntN(3)])
				case step%200 == 75:
					c.Crash(id) // that drops the write in progress
					c.fsms[id] = &bulkState{id: id}
					c.Start(id)
				case step%300 == 110:
					c.Network.Partition(id)
				case step%300 == 260:
					c.Network.Partition()
				}
			}
			calls.Wait()
			if history.reads < 500 || len(history.written) < 200 {
				c.Errorf("only %d reads and %d writes have succeeded", history.reads, len(history.written))
			}
		})
	}
}

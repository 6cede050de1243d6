package raft_test

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// handoverCell is a cluster under load, whose first leader is server 1.
type handoverCell struct {
	syncs     []time.Duration // of each server, beginning with the leader's
	learners  int             // the last servers
	avoiders  []uint64
	roundTrip time.Duration
	rate      int64 // of every disk, in bytes per second

	callers, commandBytes int
	pause                 time.Duration // the mean time between two calls of a caller
	isDurable, isVolatile bool
	staysOnOldLeader      bool // the callers forward their commands, instead of following the leader
}

// handoverRun has the servers of a cell.
type handoverRun struct {
	*rafttest.Cluster
	handoverCell
	disks  map[uint64]*ratedDisk
	nodes  []*raft.Node
	writes atomic.Int64
}

func runHandover(t *testing.T, cell handoverCell, f func(c *handoverRun)) {
	rafttest.Run(t, len(cell.syncs), func(servers *rafttest.Cluster) {
		c := &handoverRun{Cluster: servers, handoverCell: cell, disks: map[uint64]*ratedDisk{}}
		c.New = c.newNode
		c.Network.SetLinks(rafttest.Link{Delay: max(cell.roundTrip/2, 100*time.Microsecond), Jitter: 300 * time.Microsecond})
		c.StartAll()
		c.Until("server 1 leads", func() bool {
			if leader := c.Leader(); leader != c.Nodes[1] {
				_ = leader.TransferLeadership(c.Context(), 1) // a leader that avoids it may be making its own offer
			}
			return c.Nodes[1].State().Role == raft.Leader
		})
		time.Sleep(3 * time.Second)
		for i, sync := range cell.syncs {
			c.disks[uint64(i+1)].syncTime.Store(int64(sync))
		}
		ctx, stop := context.WithCancel(c.Context())
		var callers sync.WaitGroup
		defer callers.Wait()
		defer stop()
		for range max(cell.callers, 1) {
			callers.Go(func() { c.call(ctx) })
		}
		f(c)
	})
}

func (c *handoverRun) newNode(config raft.Config) (*raft.Node, error) {
	id, members := config.ID, membersOf(c.Voters)
	for i := range c.learners {
		members[len(members)-1-i].Learner = true
	}
	if err := raft.Bootstrap(c.Stores[id], members...); err != nil {
		return nil, err
	}
	config.Voters, config.ForwardProposals, config.VolatileFSM = nil, c.staysOnOldLeader, c.isVolatile
	config.AvoidLeadership = slices.Contains(c.avoiders, id)
	c.disks[id] = &ratedDisk{Storage: c.Stores[id]}
	c.disks[id].bytesPerSecond.Store(cmp.Or(c.rate, 1<<40))
	state := &bulkState{}
	var fsm raft.FSM = state
	if c.isDurable {
		fsm, config.SnapshotDir = durableBulk{state}, c.TempDir()
	}
	node, err := raft.New(config, fsm, c.disks[id], c.Network.Endpoint(id))
	c.nodes = append(c.nodes, node)
	return node, err
}

// call proposes until ctx ends. Only a rejection may keep a command from succeeding.
func (c *handoverRun) call(ctx context.Context) {
	node, command := c.nodes[0], make([]byte, c.commandBytes)
	for ; ctx.Err() == nil; time.Sleep(rand.N(2*cmp.Or(c.pause, 5*time.Millisecond)) + 1) {
		switch _, err := node.Propose(c.Context(), command); {
		case err == nil:
			c.writes.Add(1)
		case errors.Is(err, raft.ErrNotLeader) && !c.staysOnOldLeader:
			if hint, _ := errors.AsType[*raft.NotLeaderError](err); hint != nil && hint.Known {
				node = c.nodes[hint.Leader-1]
			}
		default:
			c.Errorf("a call fails: %v", err)
		}
	}
}

func (c *handoverRun) handovers() (count uint64) {
	for _, node := range c.nodes {
		count += node.Stats().SlowDiskHandovers
	}
	return count
}

func syncsOf(milliseconds ...time.Duration) []time.Duration {
	for i := range milliseconds {
		milliseconds[i] *= time.Millisecond
	}
	return milliseconds
}

func TestLeaderWithASlowDiskHandsOverToAFastVoter(t *testing.T) {
	for name, test := range map[string]struct {
		handoverCell
		successors []uint64
	}{
		"one caller":         {handoverCell{syncs: syncsOf(40, 2, 2)}, []uint64{2, 3}},
		"rare calls":         {handoverCell{syncs: syncsOf(40, 2, 2), pause: 300 * time.Millisecond}, []uint64{2, 3}},
		"many callers":       {handoverCell{syncs: syncsOf(40, 2, 3), callers: 32, pause: 50 * time.Millisecond}, []uint64{2, 3}},
		"long commands":      {handoverCell{syncs: syncsOf(400, 4, 4), callers: 4, commandBytes: 400 * kib, pause: time.Second}, []uint64{2, 3}},
		"volatile":           {handoverCell{syncs: syncsOf(40, 2, 2), isVolatile: true}, []uint64{2, 3}},
		"DurableFSM":         {handoverCell{syncs: syncsOf(40, 2, 2), isDurable: true}, []uint64{2, 3}},
		"forwarding":         {handoverCell{syncs: syncsOf(40, 2, 5), callers: 8, staysOnOldLeader: true}, []uint64{2, 3}},
		"one voter avoids":   {handoverCell{syncs: syncsOf(40, 2, 2), avoiders: []uint64{2}}, []uint64{3}},
		"a slow voter of 5":  {handoverCell{syncs: syncsOf(100, 50, 1, 12, 12), callers: 8, pause: 50 * time.Millisecond}, []uint64{3, 4, 5}},
		"a fast learner too": {handoverCell{syncs: syncsOf(40, 3, 3, 1), learners: 1}, []uint64{2, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			runHandover(t, test.handoverCell, func(c *handoverRun) {
				term := c.Nodes[1].State().Term
				time.Sleep(10 * time.Second)
				state := c.Leader().State()
				if !slices.Contains(test.successors, state.ID) || state.Term != term+1 || c.handovers() != 1 {
					c.Errorf("after %d handovers, server %d leads %d terms later\n%s", c.handovers(), state.ID, state.Term-term, c.Logs())
				}
				if logs := c.Logs(); strings.Count(logs, "disk is slow") != 1 || !strings.Contains(logs, "own_fastest_save="+test.syncs[0].String()) {
					c.Errorf("want one line with the leader's time:\n%s", logs)
				}
			})
		})
	}
}

func TestLeaderStaysUnlessAMajorityIsMuchFaster(t *testing.T) {
	for name, cell := range map[string]handoverCell{
		"all are slow":          {syncs: syncsOf(40, 40, 40), callers: 8},
		"the others are slower": {syncs: syncsOf(150, 400, 400), callers: 8},
		"rare calls, all slow":  {syncs: syncsOf(40, 40, 40), pause: 500 * time.Millisecond},
		"twice as fast":         {syncs: syncsOf(40, 20, 20)},
		"all are fast":          {syncs: syncsOf(8, 1, 1), pause: 50 * time.Millisecond},
		"one of three is fast":  {syncs: syncsOf(40, 2, 40), callers: 4},
		"two of five are fast":  {syncs: syncsOf(40, 2, 2, 40, 40), callers: 4},
		"two voters":            {syncs: syncsOf(40, 2)},
		"fast learners":         {syncs: syncsOf(40, 2, 40, 2, 2), learners: 2},
		"the fast are far away": {syncs: syncsOf(100, 2, 2), roundTrip: 62 * time.Millisecond, callers: 8, pause: 100 * time.Millisecond},
		"the fast avoid it":     {syncs: syncsOf(40, 2, 2), avoiders: []uint64{2, 3}},
		"equal burst":           {syncs: syncsOf(1, 1, 1), rate: 2 * mib, callers: 32, commandBytes: 64 * kib},
		"equal volatile burst":  {syncs: syncsOf(1, 1, 1), rate: 2 * mib, callers: 4, commandBytes: 16 * kib, isVolatile: true},
		"DurableFSM, all slow":  {syncs: syncsOf(40, 40, 40), isDurable: true},
	} {
		t.Run(name, func(t *testing.T) {
			runHandover(t, cell, func(c *handoverRun) {
				before := c.Nodes[1].State()
				time.Sleep(10 * time.Second)
				if now := c.Nodes[1].State(); now.Term != before.Term || c.handovers() > 0 || c.writes.Load() == 0 {
					c.Errorf("after %d writes and %d handovers, the state is %+v\n%s", c.writes.Load(), c.handovers(), now, c.Logs())
				}
			})
		})
	}
}

func TestLeaderStaysAfterStalls(t *testing.T) {
	for _, usual := range syncsOf(2, 15) {
		runHandover(t, handoverCell{syncs: []time.Duration{usual, usual, usual}, pause: 20 * time.Millisecond}, func(c *handoverRun) {
			for range 3 {
				c.disks[1].syncTime.Store(int64(300 * time.Millisecond))
				time.Sleep(2 * time.Second)
				c.disks[1].syncTime.Store(int64(usual))
				time.Sleep(time.Second)
			}
			if c.handovers() > 0 {
				c.Errorf("the leader has handed over\n%s", c.Logs())
			}
		})
	}
}

func TestIdleTimeIsNoEvidenceOfASlowDisk(t *testing.T) {
	runBurst(t, 3, fastDisk, nil, func(c *burst) {
		c.disks[c.id].syncTime.Store(int64(slowSync))
		c.keepsLeader(func() {
			for range 2 {
				for range 8 {
					c.expectSuccess(c.propose(c.Context(), 1, 8)())
					time.Sleep(slowSync)
				}
				time.Sleep(time.Minute)
			}
		})
	})
}

func TestSlownessThatFollowsTheLeaderMovesItOnceInTenMinutes(t *testing.T) {
	runHandover(t, handoverCell{syncs: syncsOf(40, 2, 2), pause: 500 * time.Millisecond}, func(c *handoverRun) {
		for began := time.Now(); time.Since(began) < 9*time.Minute; time.Sleep(time.Second) {
			for id, node := range c.Nodes {
				sync := fastSync
				if node.State().Role == raft.Leader {
					sync = slowSync
				}
				c.disks[id].syncTime.Store(int64(sync))
			}
		}
		for id, node := range c.Nodes {
			if count := node.Stats().SlowDiskHandovers; count > 1 || id == 1 && count == 0 {
				c.Errorf("server %d has handed over %d times", id, count)
			}
		}
	})
}

// The target has the whole log before a majority does, so the leader steps down with entries that are not committed.
func TestTransferAroundAHandoverSucceedsOnlyForItsTarget(t *testing.T) {
	for delay := 2900 * time.Millisecond; delay < 3300*time.Millisecond; delay += 10 * time.Millisecond {
		runHandover(t, handoverCell{syncs: syncsOf(40, 4, 4, 4, 200), callers: 2}, func(c *handoverRun) {
			time.Sleep(delay)
			err := c.Nodes[1].TransferLeadership(c.Context(), 5)
			time.Sleep(time.Second)
			if leader := c.Leader().State().ID; err == nil && leader != 5 {
				c.Errorf("after %v, a transfer to server 5 succeeds, and server %d leads", delay, leader)
			}
		})
	}
}

func TestTransferLeavesNoOutcomeUnknown(t *testing.T) {
	cell := handoverCell{syncs: syncsOf(8, 0, 8, 8, 8), callers: 16, pause: 10 * time.Millisecond}
	runHandover(t, cell, func(c *handoverRun) {
		for _, to := range []uint64{2, 1, 2, 1, 2} {
			time.Sleep(100 * time.Millisecond)
			if err := c.Leader().TransferLeadership(c.Context(), to); err != nil {
				c.Fatal(err)
			}
			c.Until("the new leader", func() bool { return c.Nodes[to].State().Role == raft.Leader })
		}
	})
}

func TestCallOnALeaderThatHasHandedOverEndsIfNoLeaderReachesIt(t *testing.T) {
	runBurst(t, 5, fastDisk, nil, func(c *burst) {
		target := c.follower()
		c.Network.Filter(func(from, to uint64, _ []byte) bool {
			return (from == c.id && to == target) || (from == target && to == c.id)
		})
		wait := c.propose(c.Context(), 1, 8)
		time.Sleep(50 * time.Millisecond)
		c.expectSuccess([]error{c.leader.TransferLeadership(c.Context(), target)})
		began := time.Now()
		if err := wait()[0]; !errors.Is(err, raft.ErrLeadershipLost) || time.Since(began) > 4*time.Second {
			c.Errorf("Propose returns %v after %v", err, time.Since(began))
		}
	})
}

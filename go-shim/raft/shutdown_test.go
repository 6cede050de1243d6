package raft_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func TestShutdownTransfersLeadershipAndFinishesAcceptedCommands(t *testing.T) {
	runWith(t, 3, func(*raft.Node, *journal, raft.Entry) { time.Sleep(time.Millisecond) }, func(c *cluster) {
		c.propose("a")
		old := c.Leader()
		var clients sync.WaitGroup
		for range 10 {
			clients.Go(func() {
				var err error
				for err == nil {
					err = proposeWithin(old, time.Minute)
				}
				if !errors.Is(err, raft.ErrNotLeader) {
					t.Errorf("a client gets %v, so it does not know whether its command was committed", err)
				}
			})
		}
		time.Sleep(100 * time.Millisecond)
		begin := time.Now()
		if err := old.Shutdown(c.Context()); err != nil || !errors.Is(old.Health(), raft.ErrClosed) {
			t.Errorf("Shutdown returns %v, and Health %v", err, old.Health())
		}
		clients.Wait()
		c.propose("b")
		if took := time.Since(begin); took > 200*time.Millisecond {
			t.Errorf("the next command was applied after %v", took)
		}
	})
}

// The target needs the vote of the server that shuts down.
func TestShutdownSucceedsWhenOneFollowerIsDown(t *testing.T) {
	for _, downFor := range []time.Duration{0, time.Minute} {
		for offset := range uint64(2) {
			run(t, 3, func(c *cluster) {
				c.propose("a")
				old := c.Leader()
				time.Sleep(time.Second)
				down := (c.id(old)+offset)%3 + 1
				c.Crash(down)
				time.Sleep(downFor)
				err := old.Shutdown(c.Context())
				if role := c.Nodes[6-down-c.id(old)].State().Role; err != nil || role != raft.Leader {
					t.Errorf("down for %v: Shutdown returns %v, and the remaining server is a %v", downFor, err, role)
				}
			})
		}
	}
}

func TestShutdownWithoutASuccessorStillStops(t *testing.T) {
	run(t, 3, func(c *cluster) {
		c.propose("a")
		old := c.Leader()
		c.Network.Isolate(c.id(old), true)
		if err := old.Shutdown(c.Context()); !errors.Is(err, raft.ErrNotTransferred) || !errors.Is(old.Health(), raft.ErrClosed) {
			t.Errorf("Shutdown returns %v, and Health %v", err, old.Health())
		}
	})
}

func TestShutdownOfAFollowerOrSoleVoterIsImmediate(t *testing.T) {
	for _, size := range []int{1, 3} {
		run(t, size, func(c *cluster) {
			c.propose("a")
			id, begin := c.other(c.Leader()), time.Now()
			for range 2 {
				if err := c.Nodes[id].Shutdown(c.Context()); err != nil || time.Since(begin) > 0 || c.fsms[id].stopped != 1 {
					t.Errorf("%d servers: %v after %v", size, err, time.Since(begin))
				}
			}
		})
	}
}

func TestShutdownEndsWithItsContextWhileTheDiskHangs(t *testing.T) {
	withHungLeader(t, func(c *rafttest.Cluster, leader *raft.Node, _ bool) {
		leader.Start(nil)
		ctx, cancel := context.WithTimeout(c.Context(), time.Second/2)
		defer cancel()
		if err := leader.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) || !errors.Is(leader.Health(), raft.ErrClosed) {
			c.Errorf("Shutdown returns %v, and Health %v", err, leader.Health())
		}
	})
}

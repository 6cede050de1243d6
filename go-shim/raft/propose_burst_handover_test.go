package raft_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func (c *burst) expectNoneRejected(errs []error) {
	c.Helper()
	for i, err := range errs {
		if errors.Is(err, raft.ErrNotLeader) {
			c.Fatalf("command %d: %v\n%s", i, err, c.Logs())
		}
	}
}

func TestWaitingCommandsContinueAtTheNextLeader(t *testing.T) {
	runBurst(t, 3, slowDisk, shortTimeouts, func(c *burst) {
		wait := c.propose(c.Context(), 64, 256*kib)
		time.Sleep(50 * time.Millisecond)
		c.Network.Isolate(c.id, true)
		c.Leader(c.id)
		c.Network.Isolate(c.id, false)
		for i, err := range wait() {
			if count := c.fsms[c.id].count(uint64(i)); count > 1 || (err == nil && count == 0) || (err != nil && err != raft.ErrLeadershipLost) {
				c.Errorf("command %d was applied %d times, and returned %v", i, count, err)
			}
		}
	})
}

// The first attempt of these calls meets a candidate, which starts their time to look for a leader.
func TestWaitingDoesNotCountAsLookingForALeader(t *testing.T) {
	runBurst(t, 3, fastDisk, shortTimeouts, func(c *burst) {
		c.Network.SetLinks(rafttest.Link{Delay: 10 * time.Millisecond, BytesPerSecond: 4 * mib})
		id := c.follower()
		next := c.Nodes[id]
		transfer := concurrently(1, func(int) error { return c.leader.TransferLeadership(c.Context(), id) })
		c.Until("the election begins", func() bool { return next.State().Role == raft.Candidate })
		wait := concurrently(48, func(i int) error {
			_, err := next.Propose(c.Context(), numbered(i, 256*kib))
			return err
		})
		c.expectSuccess(transfer())
		time.Sleep(time.Second) // more than three election timeouts, and a third of the burst
		c.Network.Isolate(id, true)
		c.Until("the leader steps down", func() bool { return next.State().Role != raft.Leader })
		c.Network.Isolate(id, false)
		c.expectNoneRejected(wait())
	})
}

// Each burst takes three election timeouts, and no server forwards commands.
func TestPlannedHandoverLetsEarlierCommandsGoFirst(t *testing.T) {
	run := func(name string, avoiding uint64, f func(c *burst)) {
		configure := func(config *raft.Config) {
			shortTimeouts(config)
			config.ForwardProposals, config.AvoidLeadership = false, config.ID == avoiding
		}
		t.Run(name, func(t *testing.T) {
			runBurst(t, 3, fastDisk, configure, func(c *burst) {
				c.Network.SetLinks(rafttest.Link{Delay: time.Millisecond, BytesPerSecond: 16 * mib})
				f(c)
			})
		})
	}
	run("TransferLeadership", 0, func(c *burst) {
		wait := c.propose(c.Context(), 64, 256*kib)
		synctest.Wait()
		began := time.Now()
		if err := c.leader.TransferLeadership(c.Context(), 99); !errors.Is(err, raft.ErrMembers) || time.Since(began) > 0 {
			c.Errorf("a transfer to a non-member returns %v after %v", err, time.Since(began))
		}
		if err := c.leader.TransferLeadership(c.Context(), c.follower()); !errors.Is(err, raft.ErrNotTransferred) {
			c.Errorf("a transfer behind the whole burst returns %v", err)
		}
		c.expectSuccess(wait())
	})
	run("AvoidLeadership", 3, func(c *burst) {
		if err := c.leader.TransferLeadership(c.Context(), 3); err != nil {
			c.Fatal(err)
		}
		c.leader = c.Nodes[3]
		c.Until("server 3 leads", func() bool { return c.leader.State().Role == raft.Leader })
		c.expectNoneRejected(c.propose(c.Context(), 64, 256*kib)())
		c.Until("the leadership returns", func() bool { return c.leader.State().Role != raft.Leader })
	})
}

// Each attempt rejects new commands, so the target has less to catch up at the next one.
func TestRepeatedTransferSucceedsUnderSteadyLoad(t *testing.T) {
	runBurst(t, 3, fastDisk, shortTimeouts, func(c *burst) {
		c.Network.SetLinks(rafttest.Link{Delay: time.Millisecond, BytesPerSecond: 16 * mib})
		ctx, stop := context.WithCancel(c.Context())
		wait := concurrently(48, func(i int) error {
			for ctx.Err() == nil {
				_, _ = c.leader.Propose(ctx, numbered(i, 256*kib))
			}
			return nil
		})
		defer wait()
		defer stop()
		synctest.Wait()
		for range 6 {
			_ = c.leader.TransferLeadership(c.Context(), c.follower())
			if c.leader.State().Role != raft.Leader {
				return
			}
		}
		c.Error("six transfers have not moved the leadership")
	})
}

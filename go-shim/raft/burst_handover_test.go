//go:build go1.25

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

func TestShutdownFinishesWaitingCommands(t *testing.T) {
	t.Run("for longer than an election timeout", func(t *testing.T) {
		runBurst(t, 3, fastDisk, nil, func(c *burst) {
			c.Network.SetLinks(rafttest.Link{Delay: time.Millisecond, BytesPerSecond: 2 * mib})
			wait := c.propose(c.Context(), 56, 128*kib) // 3.5 s
			synctest.Wait()
			if err := c.leader.Shutdown(c.Context()); err != nil {
				c.Error(err)
			}
			c.expectSuccess(wait())
			for i := range 56 {
				c.Until("the command is applied", func() bool { return c.fsms[c.follower()].count(uint64(i)) == 1 })
			}
		})
	})
	t.Run("on a leader whose disk is slower than the others", func(t *testing.T) {
		runBurst(t, 3, fastDisk, shortTimeouts, func(c *burst) {
			c.disks[c.id].bytesPerSecond.Store(slowDisk)
			wait := c.propose(c.Context(), 56, 256*kib)
			synctest.Wait()
			if err := c.leader.Shutdown(c.Context()); err != nil {
				c.Error(err)
			}
			c.expectSuccess(wait())
		})
	})
	t.Run("whose last commands are saved, but not yet applied", func(t *testing.T) {
		runBurst(t, 3, 8*mib, nil, func(c *burst) {
			c.fsms[c.id].applyTime.Store(int64(40 * time.Millisecond))
			wait := c.propose(c.Context(), 24, mib) // 3 s
			synctest.Wait()
			if err := c.leader.Shutdown(c.Context()); err != nil {
				c.Error(err)
			}
			c.expectSuccess(wait())
		})
	})
	t.Run("in one write on a sole voter", func(t *testing.T) {
		runBurst(t, 1, fastDisk, shortTimeouts, func(c *burst) {
			c.disks[c.id].syncTime.Store(int64(50 * time.Millisecond))
			wait := c.propose(c.Context(), 12, mib)
			synctest.Wait()
			ctx, cancel := context.WithTimeout(c.Context(), 200*time.Millisecond)
			defer cancel()
			if err := c.leader.Shutdown(ctx); err != nil {
				c.Error(err)
			}
			c.expectSuccess(wait())
		})
	})
	t.Run("on a sole voter whose two writes outlast an election timeout", func(t *testing.T) {
		runBurst(t, 1, fastDisk, shortTimeouts, func(c *burst) {
			c.disks[c.id].syncTime.Store(int64(200 * time.Millisecond))
			wait := c.propose(c.Context(), 12, mib)
			synctest.Wait()
			if err := c.leader.Shutdown(c.Context()); err != nil {
				c.Error(err)
			}
			c.expectSuccess(wait())
		})
	})
}

func TestSoleVotersShutdownGivesASlowFSMOneTimeout(t *testing.T) {
	runBurst(t, 1, fastDisk, shortTimeouts, func(c *burst) {
		c.fsms[c.id].applyTime.Store(int64(50 * time.Millisecond))
		wait := c.propose(c.Context(), 24, mib)
		synctest.Wait()
		ctx, cancel := context.WithTimeout(c.Context(), 450*time.Millisecond)
		defer cancel()
		if err := c.leader.Shutdown(ctx); err != nil {
			c.Error(err)
		}
		wait()
	})
}

func TestShutdownInABurstLeavesTimeForTheTransfer(t *testing.T) {
	runBurst(t, 5, fastDisk, nil, func(c *burst) {
		c.Network.SetLinks(rafttest.Link{Delay: time.Millisecond, BytesPerSecond: 2 * mib})
		wait := c.propose(c.Context(), 100, 128*kib) // 6 s
		synctest.Wait()
		ctx, cancel := context.WithTimeout(c.Context(), 4*time.Second)
		defer cancel()
		if err := c.leader.Shutdown(ctx); err != nil {
			c.Error(err)
		}
		wait()
	})
}

func TestShutdownDoesNotWaitForAllOfALongBurst(t *testing.T) {
	runBurst(t, 3, fastDisk, shortTimeouts, func(c *burst) {
		c.Network.SetLinks(rafttest.Link{Delay: time.Millisecond, BytesPerSecond: 4 * mib})
		wait := c.propose(c.Context(), 200, 64*kib) // 3 s
		synctest.Wait()
		began := time.Now()
		err := c.leader.Shutdown(c.Context())
		if took := time.Since(began); err != nil || took > 5*300*time.Millisecond {
			c.Errorf("Shutdown returns %v after %v", err, took)
		}
		errs := wait()
		c.expectSuccess([]error{proposeWithin(c.Leader(c.id), time.Minute)})
		for i, err := range errs {
			isRejected := errors.Is(err, raft.ErrNotLeader)
			count := c.fsms[c.Leader(c.id).State().ID].count(uint64(i))
			if isKnown := (err == nil && count == 1) || (isRejected && count == 0); !isKnown {
				c.Errorf("command %d was applied %d times, and returned %v", i, count, err)
			}
		}
	})
}

func TestShutdownInABurstFailsNoWriteOnAFollower(t *testing.T) {
	for _, servers := range []int{3, 5} {
		runBurst(t, servers, fastDisk, nil, func(c *burst) {
			c.disks[c.id].bytesPerSecond.Store(2 * mib)
			wait := c.propose(c.Context(), 96, 256*kib) // 12 s
			synctest.Wait()
			shutdown := concurrently(1, func(int) error { return c.leader.Shutdown(c.Context()) })
			synctest.Wait()
			c.expectSuccess([]error{proposeWithin(c.Nodes[c.follower()], time.Minute)})
			c.expectSuccess(shutdown())
			wait()
		})
	}
}

func TestShutdownAfterATransferFinishesTheCommittedCommands(t *testing.T) {
	run := func(f func(c *burst, wait func() []error)) {
		runBurst(t, 3, fastDisk, nil, func(c *burst) {
			c.disks[c.id].bytesPerSecond.Store(2 * mib)
			wait := c.propose(c.Context(), 12, mib)
			synctest.Wait()
			c.expectSuccess([]error{c.leader.TransferLeadership(c.Context(), c.follower())})
			f(c, wait)
		})
	}
	run(func(c *burst, wait func() []error) {
		c.expectSuccess([]error{c.leader.Shutdown(c.Context())})
		c.expectSuccess(wait())
	})
	run(func(c *burst, wait func() []error) { // but it does not wait for a disk that hangs
		c.disks[c.id].syncTime.Store(int64(time.Minute))
		began := time.Now()
		shutdown := concurrently(1, func(int) error { return c.leader.Shutdown(c.Context()) })
		<-c.leader.Done()
		if took := time.Since(began); took > 6*time.Second {
			c.Errorf("the node stops after %v", took)
		}
		shutdown()
		wait()
	})
}

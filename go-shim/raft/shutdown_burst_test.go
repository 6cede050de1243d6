package raft_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/test/simnet"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// stopTimeout is the maximum election timeout of shortTimeouts.
const stopTimeout = 300 * time.Millisecond

func slowLinks(c *burst) {
	c.Network.SetLinks(rafttest.Link{Delay: time.Millisecond, BytesPerSecond: 2 * mib})
}

func slowLeaderDisk(c *burst) { c.disks[c.id].bytesPerSecond.Store(8 * mib) }

func leaderSyncsIn(d time.Duration) func(*burst) {
	return func(c *burst) { c.disks[c.id].syncTime.Store(int64(d)) }
}

func leaderAppliesIn(d time.Duration) func(*burst) {
	return func(c *burst) { c.fsms[c.id].applyTime.Store(int64(d)) }
}

// Most of these bursts outlast the three election timeouts for which a follower looks for a leader.
func TestShutdownFailsNoCommandOfABurst(t *testing.T) {
	for name, test := range map[string]struct {
		voters, commands int
		slowDown         func(*burst)
	}{
		"slow links":                  {3, 24, slowLinks},
		"slow links, five voters":     {5, 24, slowLinks},
		"slow leader disk":            {3, 96, slowLeaderDisk},
		"slow FSM":                    {3, 24, leaderAppliesIn(10 * time.Millisecond)},
		"sole voter with a slow disk": {1, 16, slowLeaderDisk},
		"sole voter with a slow sync": {1, 96, leaderSyncsIn(200 * time.Millisecond)},
	} {
		t.Run(name, func(t *testing.T) {
			runBurst(t, test.voters, fastDisk, shortTimeouts, func(c *burst) {
				test.slowDown(c)
				wait := c.propose(c.Context(), test.commands, 128*kib)
				synctest.Wait()
				shutdown := concurrently(1, func(int) error { return c.leader.Shutdown(c.Context()) })
				synctest.Wait()
				if err := proposeWithin(c.leader, time.Minute); !errors.Is(err, raft.ErrNotLeader) {
					c.Errorf("a new command returns %v", err)
				}
				if test.voters > 1 {
					c.expectSuccess([]error{proposeWithin(c.Nodes[c.follower()], time.Minute)})
				}
				c.expectSuccess(shutdown())
				c.expectSuccess(wait())
			})
		})
	}
}

// This needs TCP, because rafttest.Network would queue the heartbeats behind the commands.
func TestShutdownWaitsForCommandsThatEachOutlastATimeout(t *testing.T) {
	link := simnet.Link{Delay: time.Millisecond, BytesPerSecond: mib / 4}
	onSimulatedLinks(t, 3, raft.Config{}, link, func(c *resettableCluster) {
		leader := c.nodes[c.settle()]
		wait := concurrently(3, func(i int) error {
			_, err := leader.Propose(c.Context(), numbered(i, 5*mib/4)) // 5 s
			return err
		})
		synctest.Wait()
		c.must(leader.Shutdown(c.Context()))
		c.must(errors.Join(wait()...))
	})
}

func TestShutdownGivesUpOnACommandThatOutlastsThreeTimeouts(t *testing.T) {
	link := simnet.Link{Delay: time.Millisecond, BytesPerSecond: mib / 16}
	onSimulatedLinks(t, 3, raft.Config{}, link, func(c *resettableCluster) {
		leader := c.nodes[c.settle()]
		_, _, err := leader.Start(numbered(0, 2*mib)) // 32 s
		c.must(err)
		began := time.Now()
		err = leader.Shutdown(c.Context())
		// Each voter's transfer and the wait for the FSM take one more timeout of 2 s.
		if took := time.Since(began); !errors.Is(err, raft.ErrNotTransferred) || took > 13*time.Second {
			c.Errorf("Shutdown returns %v after %v", err, took)
		}
	})
}

func TestShutdownRejectsTheRestOfABurstBeforeItsDeadline(t *testing.T) {
	runBurst(t, 5, fastDisk, nil, func(c *burst) {
		slowLinks(c)
		wait := c.propose(c.Context(), 100, 128*kib) // 6 s
		synctest.Wait()
		ctx, cancel := context.WithTimeout(c.Context(), 4*time.Second)
		defer cancel()
		c.expectSuccess([]error{c.leader.Shutdown(ctx)})
		errs, next := wait(), c.Leader(c.id)
		c.expectSuccess([]error{proposeWithin(next, time.Minute)})
		for i, err := range errs {
			count := c.fsms[next.State().ID].count(uint64(i))
			if isKnown := (err == nil && count == 1) || (errors.Is(err, raft.ErrNotLeader) && count == 0); !isKnown {
				c.Errorf("command %d was applied %d times, and returned %v", i, count, err)
			}
		}
		if cmp.Or(errs...) == nil {
			c.Error("the whole burst was committed")
		}
	})
}

func TestShutdownGivesUpWithoutProgress(t *testing.T) {
	for name, test := range map[string]struct {
		voters, timeouts int
		fault            func(*burst)
	}{
		"slow FSM on a sole voter":  {1, 1, leaderAppliesIn(50 * time.Millisecond)},
		"hung FSM":                  {3, 1, leaderAppliesIn(10 * time.Second)},
		"hung disk on a sole voter": {1, 2, leaderSyncsIn(10 * time.Second)},
		"hung disk":                 {3, 3, leaderSyncsIn(10 * time.Second)},
		"isolated leader":           {3, 2, func(c *burst) { c.Network.Isolate(c.id, true) }},
	} {
		t.Run(name, func(t *testing.T) {
			runBurst(t, test.voters, fastDisk, shortTimeouts, func(c *burst) {
				test.fault(c)
				wait := c.propose(c.Context(), 24, 128*kib)
				synctest.Wait()
				began := time.Now()
				shutdown := concurrently(1, func(int) error { return c.leader.Shutdown(c.Context()) })
				<-c.leader.Done()
				if took := time.Since(began); took > time.Duration(test.timeouts)*stopTimeout+stopTimeout/2 {
					c.Errorf("the node stops after %v", took)
				}
				shutdown()
				wait()
			})
		})
	}
}

// The writer takes these commands from the queue itself, and so does not know the last index that it saves.
func TestShutdownDoesNotTakeApplyingForSaving(t *testing.T) {
	runBurst(t, 1, fastDisk, shortTimeouts, func(c *burst) {
		leaderAppliesIn(100 * time.Millisecond)(c)
		wait := concurrently(1, func(int) error {
			_, errs := c.leader.ProposeAll(c.Context(), slices.Repeat([][]byte{numbered(0, 64*kib)}, 12))
			return cmp.Or(errs...)
		})
		synctest.Wait()
		began := time.Now()
		c.expectSuccess([]error{c.leader.Shutdown(c.Context())})
		if took := time.Since(began); took > 2*stopTimeout {
			c.Errorf("Shutdown took %v", took)
		}
		wait()
	})
}

// The transfer ends the leadership while Shutdown still waits for the slow disk.
func TestShutdownAwaitsAnElectionThatIsInProgress(t *testing.T) {
	runBurst(t, 3, fastDisk, nil, func(c *burst) {
		slowLeaderDisk(c)
		wait := c.propose(c.Context(), 8, mib)
		synctest.Wait()
		transfer := concurrently(1, func(int) error { return c.leader.TransferLeadership(c.Context(), c.follower()) })
		synctest.Wait()
		c.expectSuccess([]error{c.leader.Shutdown(c.Context())})
		c.expectSuccess(transfer())
		c.expectSuccess(wait())
	})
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

func TestShutdownOfAFollowerGivesASlowFSMOneTimeout(t *testing.T) {
	runBurst(t, 3, fastDisk, shortTimeouts, func(c *burst) {
		id := c.follower()
		c.fsms[id].applyTime.Store(int64(50 * time.Millisecond))
		wait := concurrently(100, func(i int) error {
			_, err := c.Nodes[id].Propose(c.Context(), numbered(i, 16*kib))
			return err
		})
		time.Sleep(stopTimeout / 2) // all are committed
		began := time.Now()
		c.expectSuccess([]error{c.Nodes[id].Shutdown(c.Context())})
		if took := time.Since(began); took > 2*stopTimeout {
			c.Errorf("Shutdown took %v", took)
		}
		wait()
	})
}

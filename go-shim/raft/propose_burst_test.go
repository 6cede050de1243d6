package raft_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/nodetypes"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// waysIn has a call for each way into a leader's log. Each writes 128 KiB.
var waysIn = map[string]func(c *burst, i int) error{
	"Propose": func(c *burst, i int) error {
		_, err := c.leader.Propose(c.Context(), numbered(i, 128*kib))
		return err
	},
	"ProposeAll": func(c *burst, i int) error {
		results, errs := c.leader.ProposeAll(c.Context(), slices.Repeat([][]byte{numbered(i, kib/2)}, 256))
		if errs == nil && !slices.IsSortedFunc(results, func(a, b raft.Result) int { return cmp.Compare(a.Index, b.Index) }) {
			return errors.New("the commands are out of order")
		}
		return cmp.Or(errs...)
	},
	"headed": func(c *burst, i int) error {
		_, err := raft.Internals(c.leader).ProposeHeaded(c.Context(), nodetypes.HeadedCommand{
			Term: c.leader.State().Term, BodyBytes: 128 * kib, Head: func() ([]byte, error) { return nil, nil },
			AppendBody: func(to []byte) []byte { return append(to, numbered(i, 128*kib)...) },
		})
		return err
	},
	"forwarded": func(c *burst, i int) error {
		_, err := c.Nodes[c.Voters[i%len(c.Voters)]].Propose(c.Context(), numbered(i, 128*kib))
		return err
	},
}

// shortTimeouts scales a burst down. It makes slowDisk as slow as 3 MiB/s is with the default timeouts.
func shortTimeouts(config *raft.Config) {
	config.ElectionTimeoutMin, config.ElectionTimeoutMax = 150*time.Millisecond, 300*time.Millisecond
	config.HeartbeatInterval = 15 * time.Millisecond
}

const slowDisk, fastDisk = 20 * mib, 1000 * mib

// Each burst takes two election timeouts to save.
func TestBurstCostsNoLeaderAndNoOutcome(t *testing.T) {
	for _, cell := range []struct {
		name, way            string
		servers              int
		leaderRate, diskRate int64
	}{
		{"slow disks", "Propose", 3, slowDisk, slowDisk},
		{"slow disks", "ProposeAll", 3, slowDisk, slowDisk},
		{"slow disks", "headed", 3, slowDisk, slowDisk},
		{"slow disks", "forwarded", 3, slowDisk, slowDisk},
		{"five servers", "forwarded", 5, slowDisk, slowDisk},
		{"slow followers", "Propose", 3, fastDisk, slowDisk},
		{"slow leader", "Propose", 3, slowDisk, fastDisk},
		{"slow leader", "forwarded", 3, slowDisk, fastDisk},
	} {
		t.Run(cell.name+"/"+cell.way, func(t *testing.T) {
			runBurst(t, cell.servers, cell.diskRate, shortTimeouts, func(c *burst) {
				c.disks[c.id].bytesPerSecond.Store(cell.leaderRate)
				before := c.leader.State()
				c.expectSuccess(concurrently(96, func(i int) error { return waysIn[cell.way](c, i) })())
				if s := c.leader.Stats(); s.Term != before.Term || s.Role != raft.Leader || s.Rejected != 0 {
					c.Errorf("after the burst in term %d: %+v", before.Term, s)
				}
			})
		})
	}
}

func TestShortCommandsDoNotWaitForABurst(t *testing.T) {
	runBurst(t, 3, slowDisk, shortTimeouts, func(c *burst) {
		const count = 96
		wait := c.propose(c.Context(), count, 256*kib)
		synctest.Wait()
		at := []uint64{c.id, c.follower()}
		c.expectSuccess(concurrently(2, func(i int) error { return proposeWithin(c.Nodes[at[i]], time.Minute) })())
		if rest := c.leader.Stats().Proposals; rest < count/3 {
			c.Errorf("the short commands were applied after %d of the %d long ones", count-rest, count)
		}
		c.expectSuccess(wait())
	})
}

func TestWaitingCommandsCountTowardTheBacklog(t *testing.T) {
	const size = 256*kib - 32
	runBurst(t, 3, slowDisk, func(config *raft.Config) { config.MaxBacklogBytes = 4 * mib }, func(c *burst) {
		before := c.leader.Stats()
		wait := c.propose(c.Context(), 15, size)
		synctest.Wait()
		last := concurrently(1, func(int) error {
			_, errs := c.leader.ProposeAll(c.Context(), [][]byte{numbered(15, size), numbered(16, 8)})
			if len(errs) != 2 || errs[0] != nil || !errors.Is(errs[1], raft.ErrOverloaded) {
				return fmt.Errorf("a batch across the limit: %v", errs)
			}
			return nil
		})
		synctest.Wait()
		if _, _, err := c.leader.Start(nil); !errors.Is(err, raft.ErrOverloaded) {
			c.Errorf("Start at the limit: %v", err)
		}
		s := c.leader.Stats()
		if appended := s.LastIndex - before.LastIndex; s.BacklogBytes != 4*mib || s.Proposals != 16 || appended > 6 || s.Waited < 16-appended {
			c.Errorf("%d commands are in the log: %+v", appended, s)
		}
		c.expectSuccess(append(wait(), last()...))
		if synctest.Wait(); c.leader.Stats().Rejected != 2 || c.leader.Stats().BacklogBytes != 0 {
			c.Errorf("want two rejections and no backlog: %+v", c.leader.Stats())
		}
	})
}

func TestCommandThatGivesUpWaitingIsRejected(t *testing.T) {
	runBurst(t, 3, 4*mib, nil, func(c *burst) {
		ctx, cancel := context.WithTimeout(c.Context(), 100*time.Millisecond)
		defer cancel()
		errs := c.propose(ctx, 32, 256*kib)()
		if err := proposeWithin(c.leader, time.Minute); err != nil {
			c.Fatal(err)
		}
		var rejected uint64
		for i, err := range errs {
			isRejected := errors.Is(err, raft.ErrOverloaded)
			if isApplied := c.fsms[c.id].count(uint64(i)) == 1; isRejected == isApplied || (isRejected && !errors.Is(err, ctx.Err())) {
				c.Errorf("command %d: applied: %v, after %v", i, isApplied, err)
			}
			if isRejected {
				rejected++
			}
		}
		if s := c.leader.Stats(); rejected < 16 || s.Rejected != rejected {
			c.Errorf("%d commands were rejected: %+v", rejected, s)
		}
	})
}

func TestStartNeitherWaitsNorStarvesPropose(t *testing.T) {
	runBurst(t, 3, fastDisk, nil, func(c *burst) {
		c.Network.SetLinks(rafttest.Link{Delay: time.Millisecond, BytesPerSecond: 4 * mib})
		start := func(count int) {
			for range count {
				began := time.Now()
				if _, _, err := c.leader.Start(make([]byte, 256*kib)); err != nil || time.Since(began) > 0 {
					c.Fatalf("Start returns %v after %v", err, time.Since(began))
				}
			}
		}
		start(12)
		wait := c.propose(c.Context(), 2, 256*kib)
		for range 32 { // as fast as the link, so the unsent entries never get fewer
			time.Sleep(time.Second / 16)
			start(1)
		}
		if waiting := c.leader.Stats().Proposals; waiting > 0 {
			c.Errorf("%d calls of Propose still wait", waiting)
		}
		c.expectSuccess(wait())
	})
}

// The old leader could forward these commands, but would never apply them.
func TestWaitingCommandsFailWhenTheLeadersDiskHangs(t *testing.T) {
	runBurst(t, 3, 2*mib, nil, func(c *burst) {
		c.disks[c.id].syncTime.Store(int64(time.Hour))
		began := time.Now()
		errs := c.propose(c.Context(), 48, 256*kib)()
		took, rejected := time.Since(began), 0
		next := c.Leader(c.id)
		if err := proposeWithin(next, time.Minute); err != nil {
			c.Fatal(err)
		}
		for i, err := range errs {
			switch {
			case errors.Is(err, raft.ErrNotLeader) && c.fsms[next.State().ID].count(uint64(i)) == 0:
				rejected++
			case err == nil && c.fsms[next.State().ID].count(uint64(i)) == 1: // the followers have stored it
			case err != raft.ErrLeadershipLost:
				c.Errorf("command %d: %v", i, err)
			}
		}
		if rejected == 0 || took > 6*time.Second {
			c.Errorf("%d commands were rejected, after %v", rejected, took)
		}
	})
}

// The followers take one entry in each round trip, so the gate stays closed for longer than a sender waits for a receipt.
func TestForwardedCommandOutlastsALongWaitAtTheLeader(t *testing.T) {
	oneByOne := func(config *raft.Config) { config.MaxInflight, config.MaxAppendBytes = 1, 16*kib }
	runBurst(t, 3, fastDisk, oneByOne, func(c *burst) {
		c.Network.SetLinks(rafttest.Link{Delay: 100 * time.Millisecond})
		for range 64 {
			if _, _, err := c.leader.Start(make([]byte, 16*kib)); err != nil {
				c.Fatal(err)
			}
		}
		follower := c.Nodes[c.follower()]
		wait := concurrently(2, func(i int) error {
			time.Sleep(time.Duration(i) * time.Second)
			_, err := follower.Propose(c.Context(), numbered(7+i, []int{64 * kib, 8}[i])) // the first uses up the lane's allowance
			return err
		})
		c.expectSuccess(wait())
		if count, waited := c.fsms[c.follower()].count(8), c.leader.Stats().Waited; count != 1 || waited != 1 { // although it was sent again
			c.Errorf("the second command was applied %d times, after %d waits", count, waited)
		}
	})
}

func TestForwardedCommandsDoNotWaitForLocalOnesToBeSent(t *testing.T) {
	runBurst(t, 3, fastDisk, nil, func(c *burst) {
		c.Network.SetLinks(rafttest.Link{Delay: time.Millisecond, BytesPerSecond: 4 * mib})
		wait := c.propose(c.Context(), 8, mib)
		time.Sleep(200 * time.Millisecond)
		waited := c.leader.Stats().Waited
		c.expectSuccess(concurrently(100, func(int) error { return proposeWithin(c.Nodes[c.follower()], time.Minute) })())
		if now := c.leader.Stats().Waited; now != waited {
			c.Errorf("%d forwarded commands have waited", now-waited)
		}
		c.expectSuccess(wait())
	})
}

func TestLeaderKeepsSendingDuringASave(t *testing.T) {
	runBurst(t, 3, fastDisk, nil, func(c *burst) {
		c.expectSuccess(c.propose(c.Context(), 12, mib)()) // flow control learns the rate
		time.Sleep(time.Second)
		c.Network.SetLinks(rafttest.Link{Delay: 20 * time.Millisecond})
		c.disks[c.id].syncTime.Store(int64(500 * time.Millisecond))
		for range 4 {
			if _, _, err := c.leader.Start(make([]byte, mib)); err != nil {
				c.Fatal(err)
			}
		}
		time.Sleep(39 * time.Millisecond) // no reply has arrived
		if got, want := c.Nodes[c.follower()].State().LastIndex, c.leader.State().LastIndex; got != want {
			c.Errorf("the follower has %d of %d entries", got, want)
		}
	})
}

package raft_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// crawlingDisk writes 1 MiB in two thirds of the default minimum election timeout.
const crawlingDisk = 3 * mib / 2

func TestLeaderStaysWhileItsDiskMakesProgress(t *testing.T) {
	for _, cell := range []struct {
		name                 string
		leaderRate, diskRate int64
		count, size          int
	}{
		{"slow leader", crawlingDisk, fastDisk, 12, mib},
		{"short commands", crawlingDisk, fastDisk, 300, 40 * kib},
		{"equal disks", 2 * mib, 2 * mib, 12, mib},
		{"long commands", 10 * mib, fastDisk, 4, 6 * mib},
	} {
		t.Run(cell.name, func(t *testing.T) {
			runBurst(t, 3, cell.diskRate, declining(nil), func(c *burst) {
				c.disks[c.id].bytesPerSecond.Store(cell.leaderRate)
				c.keepsLeader(func() { c.expectSuccess(c.propose(c.Context(), cell.count, cell.size)()) })
			})
		})
	}
}

// The batch lasts longer than a leader's FSM may be behind.
func TestBurstOfStartKeepsTheLeader(t *testing.T) {
	runBurst(t, 3, fastDisk, declining(shortTimeouts), func(c *burst) {
		c.disks[c.id].bytesPerSecond.Store(10 * mib)
		c.keepsLeader(func() {
			c.startBehindASave(repeated(100, 256*kib)...)
			c.Until("the last command is applied", func() bool { return c.fsms[c.id].count(99) == 1 })
		})
	})
}

// After a snapshot the identity follows the last entry, so every batch removes it, and must store it again.
func TestBurstThatMovesTheIdentityKeepsTheLeader(t *testing.T) {
	for name, lastSize := range map[string]int{"long commands": mib + 1, "a short one behind them": 8} {
		t.Run(name, func(t *testing.T) {
			runBurst(t, 3, fastDisk, declining(nil), func(c *burst) {
				c.compactLog()
				c.disks[c.id].bytesPerSecond.Store(2 * mib)
				c.keepsLeader(func() {
					c.startBehindASave(mib+1, mib+1, mib+1, mib+1, mib+1, mib+1, lastSize)
					c.Until("the last command is applied", func() bool { return c.fsms[c.id].count(6) == 1 })
				})
			})
		})
	}
}

func TestMembershipChangeBeforeALongBatchKeepsTheLeader(t *testing.T) {
	runBurst(t, 3, fastDisk, declining(changeable), func(c *burst) {
		c.disks[c.id].bytesPerSecond.Store(2 * mib)
		c.keepsLeader(func() {
			c.startBehindASave(mib)
			change := concurrently(1, func(int) error { return c.leader.ForceRemoveServer(c.Context(), c.follower()) })
			time.Sleep(100 * time.Millisecond)
			for i := 1; i < 8; i++ { // the change is applied while these are saved
				c.start(i, mib)
			}
			c.expectSuccess(change())
			c.Until("the last command is applied", func() bool { return c.fsms[c.id].count(7) == 1 })
		})
	})
}

func TestBurstOnASlowLeaderDelaysOthersByFewParts(t *testing.T) {
	runBurst(t, 3, fastDisk, declining(nil), func(c *burst) {
		c.disks[c.id].bytesPerSecond.Store(2 * mib)
		wait := c.propose(c.Context(), 24, mib)
		time.Sleep(4 * time.Second)
		for c.leader.Stats().Proposals > 0 {
			follower := c.Nodes[c.follower()]
			c.expectSuccess([]error{proposeWithin(c.leader, 2*time.Second), follower.Health()})
		}
		c.expectSuccess(wait())
	})
}

func TestOldMeasurementOfAFastDiskIsNotUsed(t *testing.T) {
	runBurst(t, 3, fastDisk, declining(nil), func(c *burst) {
		c.expectSuccess(c.propose(c.Context(), 12, mib)())
		time.Sleep(11 * time.Second)
		c.disks[c.id].bytesPerSecond.Store(2 * mib)
		c.keepsLeader(func() { c.expectSuccess(c.propose(c.Context(), 12, mib)()) })
	})
}

func TestShortTimeoutsSurviveADiskThatSuddenlySlowsDown(t *testing.T) {
	for delay := 100 * time.Millisecond; delay < 200*time.Millisecond; delay += 25 * time.Millisecond {
		runBurst(t, 3, 250*mib, shortTimeouts, func(c *burst) {
			c.keepsLeader(func() {
				wait := c.propose(c.Context(), 48, mib)
				time.Sleep(delay)
				c.disks[c.id].bytesPerSecond.Store(25 * mib)
				c.expectSuccess(wait())
			})
		})
	}
}

func TestBurstNeedsFewSavesOnAFastDisk(t *testing.T) {
	for _, cell := range []struct {
		name      string
		sync      time.Duration
		configure func(*raft.Config)
	}{
		{"short timeouts", 10 * time.Millisecond, shortTimeouts},
		{"slow syncs", 600 * time.Millisecond, nil},
	} {
		t.Run(cell.name, func(t *testing.T) {
			runBurst(t, 3, fastDisk, cell.configure, func(c *burst) {
				c.disks[c.id].syncTime.Store(int64(cell.sync))
				for range 2 {
					c.expectSuccess(c.propose(c.Context(), 1, 8)())
				}
				before := c.leader.Stats().Saves
				c.keepsLeader(func() {
					c.startBehindASave(repeated(32, mib)...)
					c.Until("the last command is applied", func() bool { return c.fsms[c.id].count(31) == 1 })
				})
				if saves := c.leader.Stats().Saves - before; saves > 7 {
					c.Errorf("32 MiB took %d saves", saves)
				}
			})
		})
	}
}

func TestPartsGrowAfterSyncsHaveBecomeSlow(t *testing.T) {
	for _, sync := range []time.Duration{300 * time.Millisecond, 600 * time.Millisecond} {
		runBurst(t, 3, fastDisk, nil, func(c *burst) {
			before := c.leader.Stats().Saves
			c.keepsLeader(func() {
				c.startBehindASave(repeated(24, mib)...)
				c.disks[c.id].syncTime.Store(int64(sync))
				c.Until("the last command is applied", func() bool { return c.fsms[c.id].count(23) == 1 })
			})
			if saves := c.leader.Stats().Saves - before; saves > 9 {
				c.Errorf("24 MiB took %d saves of %v", saves, sync)
			}
		})
	}
}

func TestShortTimeoutsDoNotShrinkASoleVotersSave(t *testing.T) {
	runBurst(t, 1, fastDisk, shortTimeouts, func(c *burst) {
		before := c.leader.Stats().Saves
		c.expectSuccess(c.propose(c.Context(), 24, mib)())
		if saves := c.leader.Stats().Saves - before; saves > 3 {
			c.Errorf("24 MiB took %d saves", saves)
		}
	})
}

func TestDiskThatHangsBetweenPartsFailsOver(t *testing.T) {
	runBurst(t, 3, fastDisk, nil, func(c *burst) {
		c.disks[c.id].bytesPerSecond.Store(2 * mib)
		wait := c.propose(c.Context(), 16, mib)
		time.Sleep(3 * time.Second)
		c.disks[c.id].syncTime.Store(int64(time.Hour))
		c.Until("a Save hangs", func() bool { return c.leader.Stats().Saving > 600*time.Millisecond })
		began := time.Now().Add(-c.leader.Stats().Saving)
		c.Until("the leader is replaced", func() bool { return c.leader.State().Role != raft.Leader })
		if took := time.Since(began); took > 3100*time.Millisecond { // half an election timeout, and a whole one
			c.Errorf("the leader stepped down after %v", took)
		}
		wait()
		if took := time.Since(began); took > 7*time.Second {
			c.Errorf("its calls returned after %v", took)
		}
	})
}

// The followers still receive its heartbeats, so they elect no other leader until it steps down.
func TestLeaderThatGetsNoRepliesStepsDownBetweenParts(t *testing.T) {
	runBurst(t, 3, fastDisk, nil, func(c *burst) {
		c.disks[c.id].bytesPerSecond.Store(crawlingDisk)
		c.startBehindASave(repeated(16, mib)...)
		time.Sleep(time.Second)
		for _, id := range c.Voters {
			c.Network.SetLink(id, c.id, rafttest.Link{Down: true})
		}
		began := time.Now()
		c.Until("the leader steps down", func() bool { return c.leader.State().Role != raft.Leader })
		if took := time.Since(began); took > 4*time.Second {
			c.Errorf("it took %v", took)
		}
	})
}

func TestSlowLeaderHandsOverAfterTheBurstThatItHasAccepted(t *testing.T) {
	runBurst(t, 3, fastDisk, nil, func(c *burst) {
		c.disks[c.id].bytesPerSecond.Store(2 * mib)
		c.expectSuccess(c.propose(c.Context(), 14, mib)())
		c.Leader(c.id)
		if count := strings.Count(c.Logs(), "this leader's disk is slow"); count != 1 {
			c.Errorf("%d warnings:\n%s", count, c.Logs())
		}
	})
}

// The shorter bursts are saved within an election timeout, so that the leadership moves in their middle.
func TestOperatorsCallDuringABurstCostsNoOutcome(t *testing.T) {
	calls := map[string]func(c *burst) error{
		"transfer":           func(c *burst) error { return c.leader.TransferLeadership(c.Context(), c.follower()) },
		"leader's removal":   func(c *burst) error { return c.leader.RemoveServer(c.Context(), c.id) },
		"follower's removal": func(c *burst) error { return c.leader.RemoveServer(c.Context(), c.follower()) },
	}
	for name, call := range calls {
		for _, followerRate := range []int64{slowDisk, fastDisk} {
			for _, count := range []int{12, 80} {
				t.Run(fmt.Sprintf("%s/%d MiB per second/%d", name, followerRate/mib, count), func(t *testing.T) {
					runBurst(t, 3, followerRate, func(config *raft.Config) { shortTimeouts(config); changeable(config) }, func(c *burst) {
						c.disks[c.id].bytesPerSecond.Store(slowDisk)
						wait := c.propose(c.Context(), count, 256*kib)
						time.Sleep(30 * time.Millisecond)
						if err := call(c); err != nil && !errors.Is(err, raft.ErrNotTransferred) {
							c.Error(err)
						}
						c.expectSuccess(wait())
					})
				})
			}
		}
	}
}

func TestRejectedRemovalLeavesTheWaitingCommandsAlone(t *testing.T) {
	for name, down := range map[string]time.Duration{"long ago": 5 * time.Second, "just now": 0} {
		t.Run("a voter failed "+name, func(t *testing.T) {
			runBurst(t, 3, 4*mib, changeable, func(c *burst) {
				c.Crash(c.follower())
				time.Sleep(down)
				before := c.leader.State().LastIndex
				wait := c.propose(c.Context(), 96, 256*kib)
				synctest.Wait()
				c.keepsLeader(func() {
					if err := c.leader.RemoveServer(c.Context(), c.id); !errors.Is(err, raft.ErrNoMajority) {
						c.Errorf("the removal returns %v", err)
					}
					if appended := c.leader.State().LastIndex - before; appended >= 96 {
						c.Errorf("%d commands are in the log", appended)
					}
					c.expectSuccess(wait())
				})
			})
		})
	}
}

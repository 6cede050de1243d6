package raft_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// restartRestoring restarts a follower whose log is complete, and whose Restore takes a minute.
func (c *bulk) restartRestoring(leader, follower uint64) {
	c.write(leader, 5, 1<<10)
	time.Sleep(time.Second)
	c.fsms[follower].restoreTime.Store(int64(time.Minute))
	c.Start(follower)
}

// checkHealthyOnlyWhenCaughtUp polls a server that lacks commands until it is healthy.
func (c *bulk) checkHealthyOnlyWhenCaughtUp(follower, leader uint64) {
	c.Helper()
	for end := time.Now().Add(5 * time.Minute); c.Nodes[follower].Health() != nil; time.Sleep(50 * time.Millisecond) {
		if err := c.Nodes[follower].Health(); time.Now().After(end) || errors.Is(err, raft.ErrLeaderUnreachable) {
			c.Fatal(err)
		}
	}
	if has, want := c.fsms[follower].count.Load(), c.fsms[leader].count.Load(); has != want {
		c.Errorf("the server is healthy with %d of %d commands", has, want)
	}
}

func TestRestartedServerIsHealthyOnlyWhenItHasCaughtUp(t *testing.T) {
	t.Run("restoring", func(t *testing.T) {
		runBulk(t, bulkOptions{}, func(c *bulk) {
			leader, follower, _ := c.roles()
			c.restartRestoring(leader, follower)
			c.checkHealthyOnlyWhenCaughtUp(follower, leader)
		})
	})
	t.Run("receiving entries", func(t *testing.T) {
		runBulk(t, bulkOptions{configure: func(config *raft.Config) { config.SnapshotBytes = 0 }}, func(c *bulk) {
			leader, follower, _ := c.roles()
			c.Crash(follower)
			c.write(leader, 100, 20<<10)
			c.slowDown(follower, 100<<10)
			c.Start(follower)
			c.checkHealthyOnlyWhenCaughtUp(follower, leader)
		})
	})
	t.Run("downloading", func(t *testing.T) {
		runBulk(t, bulkOptions{stateBytes: bulkBytes}, func(c *bulk) {
			leader, follower, _ := c.roles()
			c.strand(leader, follower)
			c.slowDown(follower, slowLink)
			c.Start(follower)
			c.checkHealthyOnlyWhenCaughtUp(follower, leader)
		})
	})
}

func TestRestoringServerPassesTransferredLeadershipOn(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader, restoring, _ := c.roles()
		c.restartRestoring(leader, restoring)
		time.Sleep(time.Second)
		c.must(c.Nodes[leader].TransferLeadership(context.Background(), restoring))
		time.Sleep(time.Second)
		c.write(c.Leader().State().ID, 1, 1)
		if c.fsms[restoring].count.Load() > 0 {
			c.Error("the write has waited for Restore")
		}
	})
}

func TestServerThatLagsKeepsTransferredLeadership(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader, lagging, _ := c.roles()
		c.fsms[lagging].applyTime.Store(int64(5 * time.Second))
		c.write(leader, 1, 1)
		c.must(c.Nodes[leader].TransferLeadership(context.Background(), lagging))
		time.Sleep(time.Minute)
		c.write(lagging, 1, 1)
	})
}

func TestCommittedCallOutlastsTheLeadershipOfAStalledServer(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader, _, _ := c.roles()
		c.fsms[leader].applyTime.Store(int64(time.Minute))
		c.write(leader, 1, 1)
		if c.Leader() == c.Nodes[leader] {
			c.Error("the stalled server still leads")
		}
	})
}

func TestShutdownPrefersAServerThatIsNotRestoring(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader, restoring, ready := c.roles()
		c.restartRestoring(leader, restoring)
		time.Sleep(time.Second)
		began := time.Now()
		c.must(c.Nodes[leader].Shutdown(context.Background()))
		if c.write(ready, 1, 1); time.Since(began) > 100*time.Millisecond {
			c.Errorf("writes paused for %v", time.Since(began))
		}
	})
}

func TestElectedServerThatIsRestoringStepsDown(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader, restoring, ready := c.roles()
		c.restartRestoring(leader, restoring)
		time.Sleep(time.Second)
		c.Network.Isolate(ready, true)
		c.write(leader, 1, 1) // only the restoring server can win now
		c.Crash(leader)
		c.Network.Isolate(ready, false)
		c.Until("the restoring server is elected", func() bool { return c.Nodes[restoring].State().Role == raft.Leader })
		time.Sleep(time.Second)
		c.write(ready, 1, 1)
	})
}

// The servers' batches end at different entries, so each in turn seems to be ahead.
func TestLeaderStaysIfEveryServerAppliesSlowly(t *testing.T) {
	runBulk(t, bulkOptions{configure: func(config *raft.Config) { config.SnapshotBytes = 0 }}, func(c *bulk) {
		leader, first, second := c.roles()
		c.slowDown(first, 2<<10)
		c.slowDown(second, 4<<10)
		for _, fsm := range c.fsms {
			fsm.applyTime.Store(int64(1500 * time.Millisecond))
		}
		term, stop := c.Nodes[leader].State().Term, c.keepWriting(leader, 3<<10)
		time.Sleep(10 * time.Minute)
		stop()
		if now := c.Leader().State().Term; now != term {
			c.Errorf("the leader has changed %d times", now-term)
		}
	})
}

// Each call of Apply is short, but the leader falls further and further behind.
func TestLeaderThatFallsBehindHandsOverToADistantVoter(t *testing.T) {
	runBulk(t, bulkOptions{configure: func(config *raft.Config) { config.SnapshotBytes = 0 }}, func(c *bulk) {
		leader, near, distant := c.roles()
		c.fsms[leader].applyTime.Store(int64(3 * time.Second))
		c.fsms[near].applyTime.Store(int64(4 * time.Second))
		c.Network.SetLink(leader, distant, rafttest.Link{Delay: 300 * time.Millisecond})
		defer c.keepWriting(leader, 64<<10)()
		c.Until("the distant voter leads", func() bool { return c.Nodes[distant].State().Role == raft.Leader })
	})
}

func TestFullLeaderStaysIfTheOthersCannotCommitWithoutIt(t *testing.T) {
	runBulk(t, bulkOptions{configure: withSmallLog}, func(c *bulk) {
		leader, down, _ := c.roles()
		c.Crash(down)
		c.fsms[leader].saveTime.Store(int64(time.Minute))
		time.Sleep(5 * time.Second)
		c.write(leader, 40, 1<<10)
		if role := c.Nodes[leader].State().Role; role != raft.Leader {
			c.Errorf("it is a %v", role)
		}
	})
}

func TestShutdownPrefersAnIdleServerToABusyOne(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader, busy, idle := c.roles()
		c.fsms[busy].applyTime.Store(int64(time.Minute))
		c.write(leader, 1, 1)
		c.Network.SetLink(leader, idle, rafttest.Link{Delay: 20 * time.Millisecond})
		time.Sleep(3 * time.Second)
		c.must(c.Nodes[leader].Shutdown(context.Background()))
		if c.Leader() != c.Nodes[idle] {
			c.Error("the busy server leads")
		}
	})
}

func TestShutdownPrefersADistantVoterToAHungOne(t *testing.T) {
	for _, hungFor := range []time.Duration{0, time.Second, 20 * time.Second} {
		for _, delay := range []time.Duration{time.Millisecond, 70 * time.Millisecond, 300 * time.Millisecond} {
			runBulk(t, bulkOptions{}, func(c *bulk) {
				leader, hung, distant := c.roles()
				c.Network.SetLink(leader, distant, rafttest.Link{Delay: delay})
				c.Network.SetLink(distant, leader, rafttest.Link{Delay: delay})
				c.fsms[hung].applyTime.Store(int64(time.Minute))
				c.write(leader, 1, 1)
				time.Sleep(hungFor)
				c.must(c.Nodes[leader].Shutdown(context.Background()))
				if c.Leader() != c.Nodes[distant] {
					c.Errorf("a voter that hangs for %v leads, and not the one that is %v away", hungFor, delay)
				}
			})
		}
	}
}

// The hung leader has not applied the change, so it still counts the near server as a voter.
func TestHungLeaderPassesOverAServerThatHasLostItsVote(t *testing.T) {
	changes := map[string]func(*raft.Node, context.Context, uint64) error{
		"removed": (*raft.Node).RemoveServer,
		"demoted": (*raft.Node).DemoteServer,
	}
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			runBulk(t, bulkOptions{}, func(c *bulk) {
				leader, near, distant := c.roles()
				c.Network.SetLink(leader, distant, rafttest.Link{Delay: 70 * time.Millisecond})
				c.fsms[leader].applyTime.Store(int64(time.Minute))
				_, _, err := c.Nodes[leader].Start([]byte{0})
				c.must(err)
				ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
				defer cancel()
				_ = change(c.Nodes[leader], ctx, near) // its result needs the hung FSM
				if c.Leader() != c.Nodes[distant] {
					c.Error("the remaining voter does not lead")
				}
			})
		})
	}
}

func TestHungLeaderChoosesAVoterThatWasPromotedAgainInASnapshot(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader, promoted, other := c.roles()
		c.must(c.Nodes[leader].DemoteServer(context.Background(), promoted))
		time.Sleep(time.Second)
		demotion := c.Nodes[leader].State().LastIndex
		c.Network.Filter(func(_, to uint64, _ []byte) bool {
			return to != promoted || c.Nodes[leader].State().LastIndex == demotion
		})
		c.must(c.Nodes[leader].AddServer(context.Background(), voter(promoted)))
		time.Sleep(5 * time.Second)
		c.write(leader, 300, 20<<10) // a snapshot replaces the promotion
		time.Sleep(5 * time.Second)
		c.Network.Filter(func(uint64, uint64, []byte) bool { return true })
		time.Sleep(time.Minute)

		c.fsms[leader].applyTime.Store(int64(time.Minute))
		c.fsms[other].applyTime.Store(int64(time.Minute))
		c.Nodes[leader].Start([]byte{0})
		time.Sleep(40 * time.Second)
		if id := c.Leader().State().ID; id != promoted {
			c.Errorf("the hung server %d leads, and not server %d", id, promoted)
		}
	})
}

func TestShutdownWaitsForAVoterThatHasNotAppliedItsPromotion(t *testing.T) {
	runBulk(t, bulkOptions{configure: func(config *raft.Config) { config.Join = true }}, func(c *bulk) {
		const promoted = 4
		leader, first, second := c.roles()
		c.fsms[promoted], c.dirs[promoted] = &bulkState{id: promoted}, c.TempDir()
		c.Start(promoted)
		learner := voter(promoted)
		learner.Learner = true
		c.must(c.Nodes[leader].AddServer(context.Background(), learner))
		time.Sleep(3 * time.Second)
		c.fsms[first].applyTime.Store(int64(time.Minute))
		c.fsms[second].applyTime.Store(int64(time.Minute))
		c.write(leader, 1, 1)
		time.Sleep(750 * time.Millisecond)
		c.Network.SetLink(leader, promoted, rafttest.Link{Delay: 20 * time.Millisecond})
		c.must(c.Nodes[leader].AddServer(context.Background(), voter(promoted)))
		c.Network.SetLink(leader, promoted, rafttest.Link{Delay: time.Millisecond}) // the question overtakes the entry
		began := time.Now()
		c.must(c.Nodes[leader].Shutdown(context.Background()))
		if c.Leader() != c.Nodes[promoted] || time.Since(began) > 500*time.Millisecond {
			c.Errorf("server %d leads after %v", c.Leader().State().ID, time.Since(began))
		}
	})
}

func TestShutdownDoesNotSpendItsTimeOnASilentVoter(t *testing.T) {
	for applyTime, limit := range map[time.Duration]time.Duration{0: 150 * time.Millisecond, time.Minute: 500 * time.Millisecond} {
		runBulk(t, bulkOptions{}, func(c *bulk) {
			leader, silent, other := c.roles()
			c.fsms[other].applyTime.Store(int64(applyTime))
			c.Network.Isolate(silent, true)
			c.write(leader, 1, 1)
			ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
			defer cancel()
			began := time.Now()
			if err := c.Nodes[leader].Shutdown(ctx); err != nil || time.Since(began) > limit {
				c.Errorf("with an Apply of %v: %v after %v", applyTime, err, time.Since(began))
			}
		})
	}
}

func TestShutdownHandsOverToDistantVotersWithinAShortDeadline(t *testing.T) {
	for _, delay := range []time.Duration{1, 25, 50, 75} {
		for _, isOneSilent := range []bool{false, true} {
			runBulk(t, bulkOptions{}, func(c *bulk) {
				leader, first, second := c.roles()
				c.fsms[first].applyTime.Store(int64(20 * time.Millisecond))
				c.fsms[second].applyTime.Store(int64(20 * time.Millisecond))
				c.Network.SetLinks(rafttest.Link{Delay: delay * time.Millisecond})
				c.Network.Isolate(first, isOneSilent)
				c.Nodes[leader].ProposeAll(c.Context(), slices.Repeat([][]byte{{1}}, 40))
				ctx, cancel := context.WithTimeout(c.Context(), 500*time.Millisecond)
				defer cancel()
				if err := c.Nodes[leader].Shutdown(ctx); err != nil {
					c.Errorf("with a delay of %d ms and a silent voter %v: %v", delay, isOneSilent, err)
				}
			})
		}
	}
}

func TestShutdownWithAShortDeadlinePassesOverAVoterThatHasJustHung(t *testing.T) {
	// With a slow Apply, the voter finishes one more command during the search, and hangs in the next.
	for _, lastApply := range []time.Duration{time.Minute, 8 * time.Millisecond} {
		runBulk(t, bulkOptions{}, func(c *bulk) {
			leader, hung, healthy := c.roles()
			c.Network.SetLinks(rafttest.Link{Delay: time.Millisecond})
			c.fsms[healthy].applyTime.Store(int64(5 * time.Millisecond))
			c.Nodes[leader].ProposeAll(c.Context(), slices.Repeat([][]byte{{1}}, 30))
			c.write(leader, 2, 1)
			c.fsms[hung].applyTime.Store(int64(lastApply))
			c.write(leader, 2, 1)
			c.fsms[hung].applyTime.Store(int64(time.Minute))
			ctx, cancel := context.WithTimeout(c.Context(), 500*time.Millisecond)
			defer cancel()
			c.must(c.Nodes[leader].Shutdown(ctx))
			if c.Leader() != c.Nodes[healthy] {
				c.Errorf("the hung voter leads, after an Apply of %v", lastApply)
			}
		})
	}
}

func TestShutdownWithAShortDeadlinePassesOverAVoterThatHangsDuringTheSearch(t *testing.T) {
	for hangsAfter := time.Duration(0); hangsAfter <= 25*time.Millisecond; hangsAfter += 5 * time.Millisecond {
		runBulk(t, bulkOptions{}, func(c *bulk) {
			leader, hung, healthy := c.roles()
			c.Network.SetLinks(rafttest.Link{Delay: time.Millisecond})
			c.fsms[healthy].applyTime.Store(int64(5 * time.Millisecond))
			c.Nodes[leader].ProposeAll(c.Context(), slices.Repeat([][]byte{{1}}, 30))
			c.write(leader, 2, 1)
			c.fsms[hung].applyTime.Store(int64(8 * time.Millisecond))
			c.write(leader, 8, 1)
			time.AfterFunc(hangsAfter, func() { c.fsms[hung].applyTime.Store(int64(time.Minute)) })
			ctx, cancel := context.WithTimeout(c.Context(), 500*time.Millisecond)
			defer cancel()
			c.must(c.Nodes[leader].Shutdown(ctx))
			if c.Leader() != c.Nodes[healthy] {
				c.Errorf("the voter that hung after %v leads", hangsAfter)
			}
		})
	}
}

func TestShutdownWithAShortDeadlineSpendsNoReserveOnAKnownRoundTrip(t *testing.T) {
	for _, delay := range []time.Duration{15 * time.Millisecond, 20 * time.Millisecond} {
		for hangsAfter := time.Duration(0); hangsAfter <= 60*time.Millisecond; hangsAfter += 10 * time.Millisecond {
			runBulk(t, bulkOptions{}, func(c *bulk) {
				leader, hung, healthy := c.roles()
				c.Network.SetLinks(rafttest.Link{Delay: delay})
				c.fsms[healthy].applyTime.Store(int64(5 * time.Millisecond))
				c.fsms[hung].applyTime.Store(int64(4 * time.Millisecond))
				for range 32 {
					_, _, err := c.Nodes[leader].Start([]byte{1})
					c.must(err)
					time.Sleep(time.Millisecond)
				}
				time.AfterFunc(2*delay+hangsAfter, func() { c.fsms[hung].applyTime.Store(int64(time.Minute)) })
				ctx, cancel := context.WithTimeout(c.Context(), 500*time.Millisecond)
				defer cancel()
				c.must(c.Nodes[leader].Shutdown(ctx))
				if c.Leader() != c.Nodes[healthy] {
					c.Errorf("with a delay of %v, the voter that hung after %v leads", delay, hangsAfter)
				}
			})
		}
	}
}

func TestShutdownWithADeadlineOfFewRoundTripsPassesOverAVoterThatHangs(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct{ deadline, roundTrip, hangsAfter time.Duration }{
		{300 * ms, 40 * ms, 100 * ms},
		{700 * ms, 100 * ms, 100 * ms},
	} {
		runBulk(t, bulkOptions{}, func(c *bulk) {
			leader, hung, healthy := c.roles()
			hung, healthy = min(hung, healthy), max(hung, healthy) // a tie goes to the lower ID
			// The odd durations keep events from coinciding, which would leave the FSMs' batches to chance.
			c.Network.SetLinks(rafttest.Link{Delay: test.roundTrip/2 + 137})
			c.fsms[healthy].applyTime.Store(int64(5 * ms))
			c.fsms[hung].applyTime.Store(int64(4 * ms))
			for range 32 {
				_, _, err := c.Nodes[leader].Start([]byte{1})
				c.must(err)
				time.Sleep(ms + 1709)
			}
			c.write(leader, 1, 1)
			time.AfterFunc(test.hangsAfter, func() { c.fsms[hung].applyTime.Store(int64(time.Minute)) })
			ctx, cancel := context.WithTimeout(c.Context(), test.deadline)
			defer cancel()
			c.must(c.Nodes[leader].Shutdown(ctx))
			if c.Leader() != c.Nodes[healthy] {
				c.Errorf("with a deadline of %v and a round trip of %v, the voter that hung after %v leads",
					test.deadline, test.roundTrip, test.hangsAfter)
			}
		})
	}
}

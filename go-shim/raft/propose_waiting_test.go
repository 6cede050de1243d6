package raft_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func allowsRetry(err error) bool {
	return errors.Is(err, raft.ErrOverloaded) || errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrSuperseded)
}

// proposeInBackground returns the channel that gets the call's error.
func (c *bulk) proposeInBackground(id uint64) <-chan error {
	node, outcome := c.Nodes[id], make(chan error, 1)
	go func() {
		_, err := node.Propose(context.Background(), nil)
		outcome <- err
	}()
	time.Sleep(200 * time.Millisecond)
	return outcome
}

func TestWaitForACommittedCommandNeverAllowsARetry(t *testing.T) {
	runBulk(t, bulkOptions{configure: withSmallLog}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.fsms[follower].applyTime.Store(int64(time.Minute))
		node := c.Nodes[follower]
		for !errors.Is(node.Health(), raft.ErrOverloaded) {
			c.write(leader, 1, 1<<10)
			time.Sleep(10 * time.Millisecond)
		}
		for name, call := range map[string]func(context.Context) error{
			"Read":        node.Read,
			"WaitApplied": func(ctx context.Context) error { return node.WaitApplied(ctx, node.State().CommitIndex) },
			"Backup":      func(ctx context.Context) error { _, err := node.Backup(ctx, io.Discard); return err },
		} {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			if err := call(ctx); !errors.Is(err, context.DeadlineExceeded) || allowsRetry(err) {
				c.Errorf("%s: %v", name, err)
			}
			cancel()
		}
	})
}

// overloadedStorage fails like a storage that is itself replicated.
type overloadedStorage struct{ raft.Storage }

func (s overloadedStorage) Save(change *raft.Change) error {
	for _, entry := range change.Entries {
		if bytes.Contains(entry.Data, []byte("fail")) {
			return raft.ErrOverloaded
		}
	}
	return s.Storage.Save(change)
}

func TestStorageFailureNeverAllowsARetry(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			return raft.New(config, &journal{}, overloadedStorage{c.Stores[1]}, c.Network.Endpoint(1))
		}
		c.StartAll()
		if _, err := c.Leader().Propose(c.Context(), []byte("fail")); !errors.Is(err, raft.ErrStorage) || allowsRetry(err) {
			c.Errorf("got %v", err)
		}
	})
}

func TestCallLeavesADeposedLeaderOnlyIfItsRestoreLasts(t *testing.T) {
	for left, want := range map[time.Duration]error{2 * time.Second: nil, 50 * time.Second: raft.ErrLeadershipLost} {
		runBulk(t, bulkOptions{configure: withSmallLog}, func(c *bulk) {
			leader, restoring, _ := c.roles()
			c.restartRestoring(leader, restoring)
			time.Sleep(time.Minute - left)
			c.must(c.Nodes[leader].TransferLeadership(context.Background(), restoring))
			for c.Nodes[restoring].State().Role != raft.Leader {
				time.Sleep(100 * time.Microsecond)
			}
			began := time.Now()
			_, err := c.Nodes[restoring].Propose(context.Background(), nil)
			if err != want || time.Since(began) > 5*time.Second {
				c.Errorf("with %v of Restore left: %v after %v", left, err, time.Since(began))
			}
		})
	}
}

// The call's entry waits behind a slow one, while the others write far more than a log may hold.
func TestWaitingCallKeepsTheLogLimitAndGetsItsResult(t *testing.T) {
	for _, wasLeader := range []bool{false, true} {
		bothKinds(t, bulkOptions{configure: withSmallLog}, func(c *bulk) {
			leader, slow, other := c.roles()
			if wasLeader {
				slow = leader
			}
			c.fsms[slow].applyTime.Store(int64(time.Minute))
			first, second := c.proposeInBackground(slow), c.proposeInBackground(slow)
			c.must(c.Nodes[leader].TransferLeadership(context.Background(), other))
			for range 100 {
				c.write(other, 1, 1<<10)
				time.Sleep(100 * time.Millisecond)
				if size := c.Nodes[slow].State().StateBytes; size > logLimit {
					c.Fatalf("the log has %d bytes", size)
				}
			}
			c.fsms[slow].applyTime.Store(0)
			c.must(errors.Join(<-first, <-second))
			c.catchesUp(slow, other)
		})
	}
}

func TestOvertakenCallDoesNotWaitForALongRestore(t *testing.T) {
	runBulk(t, bulkOptions{configure: withSmallLog}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.fsms[follower].applyTime.Store(int64(10 * time.Second))
		c.fsms[follower].restoreTime.Store(int64(5 * time.Minute))
		c.proposeInBackground(follower)
		call, began := c.proposeInBackground(follower), time.Now()
		c.Network.Isolate(follower, true)
		c.write(leader, 40, 1<<10)
		c.Network.Isolate(follower, false)
		if err := <-call; err != raft.ErrOvertaken || time.Since(began) > 15*time.Second {
			c.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

// The follower has room again, but a snapshot may yet replace the entries that it has rejected.
func TestFollowerForwardsNothingUntilItsReplicationResumes(t *testing.T) {
	runBulk(t, bulkOptions{configure: withSmallLog}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.fsms[follower].applyTime.Store(int64(time.Minute))
		for !errors.Is(c.Nodes[follower].Health(), raft.ErrOverloaded) {
			c.write(leader, 1, 1<<10)
			time.Sleep(10 * time.Millisecond)
		}
		c.fsms[leader].saveTime.Store(int64(3 * time.Minute))
		c.write(leader, 1, 1<<10)
		time.Sleep(time.Second)
		c.Network.Filter(func(_, to uint64, request []byte) bool { return to != follower || len(request) < 1<<10 })
		c.fsms[follower].applyTime.Store(0)
		time.Sleep(2 * time.Minute)
		last := c.Nodes[leader].State().LastIndex
		call := c.proposeInBackground(follower)
		if c.Nodes[leader].State().LastIndex != last {
			c.Error("the command was forwarded")
		}
		c.Network.Filter(nil)
		c.must(<-call)
	})
}

// runWithDeferredSnapshot gives f a call on a follower whose log has room again because of a Restore of two
// minutes. The leader no longer has the entries that this log has rejected.
func runWithDeferredSnapshot(t *testing.T, f func(c *bulk, call <-chan error)) {
	runBulk(t, bulkOptions{configure: withSmallLog}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.fsms[follower].applyTime.Store(int64(30 * time.Second))
		c.fsms[follower].restoreTime.Store(int64(2 * time.Minute))
		c.write(leader, 1, 1)
		time.Sleep(time.Second) // virtual time, in which the follower begins to apply the command
		c.fsms[follower].applyTime.Store(0)
		c.Network.Isolate(follower, true)
		c.write(leader, 40, 1<<10)
		c.Network.Isolate(follower, false)
		c.within(10*time.Second, "a snapshot is installed", func() bool { return c.Nodes[follower].State().SnapshotIndex > 0 })
		call := c.proposeInBackground(follower)
		for range 100 {
			c.write(leader, 1, 1<<10)
			time.Sleep(100 * time.Millisecond)
		}
		// A heartbeat now succeeds after each deferred snapshot, so the leader probes with later entries.
		c.Network.SetLink(leader, follower, rafttest.Link{Delay: 300 * time.Millisecond})
		defer c.keepWriting(leader, 1<<10)()
		f(c, call)
	})
}

func TestProbeDoesNotTakeTheResultOfACallWhileTheLeaderCommits(t *testing.T) {
	runWithDeferredSnapshot(t, func(c *bulk, call <-chan error) { c.must(<-call) })
}

func TestProbeEndsTheDeferralOfASnapshotIfTheLeaderNeedsTheFollower(t *testing.T) {
	runWithDeferredSnapshot(t, func(c *bulk, _ <-chan error) {
		leader, _, other := c.roles()
		c.Crash(other)
		began := time.Now()
		if c.write(leader, 1, 1); time.Since(began) > time.Minute {
			c.Errorf("a write took %v", time.Since(began))
		}
	})
}

func TestFollowerThatTheMajorityNeedsGivesUpTheResultOfACall(t *testing.T) {
	runWithDeferredSnapshot(t, func(c *bulk, call <-chan error) {
		leader, follower, other := c.roles()
		c.Network.SetLink(leader, follower, rafttest.Link{}) // so that the leader sends no probe
		c.Network.SetLink(follower, leader, rafttest.Link{})
		c.Crash(other)
		began := time.Now()
		if c.write(leader, 1, 1); time.Since(began) > 10*time.Second {
			c.Errorf("a write took %v", time.Since(began))
		}
		if err := <-call; !errors.Is(err, raft.ErrOvertaken) {
			c.Errorf("the call returned %v", err)
		}
	})
}

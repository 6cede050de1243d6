package raft_test

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/test/simdisk"
	"pontoon.dev/go-shim/internal/volume"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// minuteSaver has no state, and takes a minute to write it.
type minuteSaver struct{}

func (minuteSaver) Apply(raft.Entry) any { return nil }
func (minuteSaver) Restore(snapshot raft.Snapshot) error {
	_, err := io.Copy(io.Discard, snapshot.State)
	return err
}
func (minuteSaver) Save() (func(io.Writer) error, error) {
	return func(w io.Writer) error {
		time.Sleep(time.Minute)
		_, err := io.WriteString(w, "no state")
		return err
	}, nil
}

// The first snapshot frees only one small entry, and no further entry can prompt the second.
func TestLogThatFillsDuringASnapshotGetsAnother(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.SnapshotDir, config.SnapshotBytes, config.MaxBacklogBytes = c.TempDir(), 1<<10, 32<<10
			return raft.New(config, minuteSaver{}, c.Stores[1], c.Network.Endpoint(1))
		}
		c.StartAll()
		for _, size := range []int{1 << 10, 16 << 10, 16 << 10, 16 << 10} {
			if _, err := c.Leader().Propose(context.Background(), make([]byte, size)); err != nil {
				c.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		if _, _, err := c.Leader().Start(nil); !errors.Is(err, raft.ErrOverloaded) {
			c.Fatalf("a full log returns %v", err)
		}
		time.Sleep(2 * time.Minute)
		if _, _, err := c.Leader().Start(nil); err != nil {
			c.Errorf("after the time for two snapshots: %v", err)
		}
	})
}

// logLimit is that of withSmallLog, for a state of a few bytes, plus one command of 1 KiB.
const logLimit = 4*4<<10 + 8<<10 + 2<<10

func withSmallLog(config *raft.Config) {
	config.MaxBacklogBytes, config.MaxAppendBytes, config.ForwardProposals = 8<<10, 1<<10, true
}

// fillLog writes until a leader's log is at its limit.
func (c *bulk) fillLog(leader uint64) {
	c.Helper()
	for i := 0; !errors.Is(c.Nodes[leader].Health(), raft.ErrOverloaded); i++ {
		if i > logLimit>>10 {
			c.Fatal("the log has no limit")
		}
		_, _, err := c.Nodes[leader].Start(make([]byte, 1<<10))
		c.must(err)
		time.Sleep(10 * time.Millisecond)
	}
}

func (c *bulk) slowSnapshots(by time.Duration) {
	for _, fsm := range c.fsms {
		fsm.saveTime.Store(int64(by))
	}
}

func TestCallAtTheLogLimitEndsWithBothErrors(t *testing.T) {
	runBulk(t, bulkOptions{configure: withSmallLog}, func(c *bulk) {
		leader, first, second := c.roles()
		c.fsms[leader].saveTime.Store(int64(time.Minute))
		c.fsms[first].applyTime.Store(int64(time.Minute)) // so it cannot lead, and its log is full too
		c.fsms[second].applyTime.Store(int64(time.Minute))
		c.write(leader, 1, 1)
		time.Sleep(15 * time.Second)
		c.fillLog(leader)
		last := c.Nodes[leader].State().LastIndex
		for id, node := range c.Nodes {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			_, err := node.Propose(ctx, nil)
			if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, raft.ErrOverloaded) {
				c.Errorf("server %d: %v", id, err)
			}
			cancel()
		}
		if now := c.Nodes[leader].State().LastIndex; now != last {
			c.Errorf("the log has grown from index %d to %d", last, now)
		}
		c.fsms[first].applyTime.Store(0)
		c.fsms[second].applyTime.Store(0)
	})
}

// The waiting commands are together far larger than the backlog and the log.
func TestWaitingCallsHoldNoCopiesAndAllSucceed(t *testing.T) {
	configure := func(config *raft.Config) {
		withSmallLog(config)
		// Otherwise a follower that is one entry behind at a compaction gets a snapshot, and its calls ErrOvertaken.
		config.LogTailBytes = 128 << 10
	}
	runBulk(t, bulkOptions{configure: configure}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.slowSnapshots(20 * time.Second)
		c.fillLog(leader)
		var calls sync.WaitGroup
		for i := range 100 {
			calls.Go(func() {
				if _, err := c.Nodes[[]uint64{leader, follower}[i%2]].Propose(context.Background(), make([]byte, 1<<10)); err != nil {
					c.Errorf("call %d: %v", i, err)
				}
			})
			time.Sleep(50 * time.Millisecond)
		}
		for id, node := range c.Nodes {
			if stats := node.Stats(); stats.BacklogBytes > 2<<10 || stats.StateBytes > logLimit {
				c.Errorf("server %d has a backlog of %d bytes, and a log of %d", id, stats.BacklogBytes, stats.StateBytes)
			}
		}
		c.slowSnapshots(0)
		calls.Wait()
	})
}

func TestBatchKeepsItsOrderAcrossTheLogLimit(t *testing.T) {
	runBulk(t, bulkOptions{configure: withSmallLog}, func(c *bulk) {
		leader, _, _ := c.roles()
		c.slowSnapshots(20 * time.Second)
		c.fillLog(leader)
		results, errs := c.Nodes[leader].ProposeAll(context.Background(), slices.Repeat([][]byte{make([]byte, 1<<10)}, 40))
		if errs != nil || !slices.IsSortedFunc(results, func(a, b raft.Result) int { return cmp.Compare(a.Index, b.Index) }) {
			c.Errorf("%v, %v", results, errs)
		}
	})
}

func TestLogGrowsWhileSnapshotsFailUntilTheDiskIsShort(t *testing.T) {
	runBulk(t, bulkOptions{configure: withSmallLog}, func(c *bulk) {
		leader, _, _ := c.roles()
		for _, fsm := range c.fsms {
			fsm.saveErr.Store(&io.ErrShortWrite)
		}
		c.write(leader, 100, 1<<10)
		node := c.Nodes[leader]
		if err := node.Health(); !errors.Is(err, raft.ErrSnapshotFailed) || errors.Is(err, raft.ErrOverloaded) {
			c.Errorf("with room on the disk: %v", err)
		}
		for _, disk := range c.disks {
			disk.SetCapacity(1000 << 10)
			c.must(disk.Charge(950 << 10))
		}
		time.Sleep(3 * time.Second)
		if _, _, err := node.Start(nil); !errors.Is(err, raft.ErrOverloaded) || !errors.Is(node.Health(), raft.ErrOverloaded) {
			c.Errorf("in the reserve, Start returns %v, and Health %v", err, node.Health())
		}
		c.Crash(leader)
		c.must(c.Leader().Read(context.Background())) // full logs take the new leader's first entry
		for _, fsm := range c.fsms {
			fsm.saveErr.Store(nil)
		}
		c.write(c.Leader().State().ID, 1, 1)
	})
}

// pausingSaver writes a file of 950 KiB, and waits a minute before it ends that.
type pausingSaver struct{ minuteSaver }

func (pausingSaver) Save() (func(io.Writer) error, error) {
	return func(w io.Writer) error {
		_, err := w.Write(make([]byte, 950<<10))
		time.Sleep(time.Minute)
		return err
	}, nil
}

func TestLogWaitsWhileASnapshotUsesItsReserve(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		dir := c.TempDir()
		c.Cleanup(volume.Mount(dir, simdisk.New(dir, 1000<<10)))
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.SnapshotDir, config.SnapshotBytes = dir, 1<<10
			return raft.New(config, pausingSaver{}, c.Stores[1], c.Network.Endpoint(1))
		}
		c.StartAll()
		node, began := c.Leader(), time.Now()
		_, first := node.Propose(context.Background(), make([]byte, 1<<10))
		time.Sleep(time.Second)
		if _, err := node.Propose(context.Background(), nil); errors.Join(first, err) != nil || time.Since(began) < time.Minute {
			c.Errorf("after %v: %v, %v", time.Since(began), first, err)
		}
	})
}

func TestSlowFollowerDoesNotHoardEntries(t *testing.T) {
	bothKinds(t, bulkOptions{configure: withSmallLog}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.fsms[follower].applyTime.Store(int64(10 * time.Second))
		for range 100 {
			c.write(leader, 1, 1<<10)
			if size := c.Nodes[follower].State().StateBytes; size > logLimit {
				c.Fatalf("the follower's log has %d bytes", size)
			}
		}
		c.fsms[follower].applyTime.Store(0)
		c.catchesUp(follower, leader)
	})
}

// Twice the limit arrives during Restore, and the follower applies only twice as fast as that.
func TestFollowerRestoresOnceHoweverMuchArrivesMeanwhile(t *testing.T) {
	runBulk(t, bulkOptions{configure: func(config *raft.Config) {
		config.SnapshotBytes, config.MaxBacklogBytes = 8<<10, 96<<10
	}}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.write(leader, 10, 1<<10)
		time.Sleep(time.Second)
		fsm := c.fsms[follower]
		fsm.restoreTime.Store(int64(5 * time.Minute))
		fsm.applyTime.Store(int64(time.Second / 2))
		fsm.saveTime.Store(int64(time.Second))
		c.Start(follower)
		defer c.keepWriting(leader, 1<<10)()
		c.catchesUp(follower, leader)
		if fsm.restores.Load() != 1 {
			c.Errorf("%d restores", fsm.restores.Load())
		}
	})
}

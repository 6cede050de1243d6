package raft_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// With Config.VolatileFSM, a server applies commands that it has yet to save.

// longSave is shorter than the time after which a server falls silent.
const longSave = 800 * time.Millisecond

// applyAhead has the leader acknowledge commands that its storage lacks, and returns that leader.
func (c *bulk) applyAhead(count int) uint64 {
	leader, _, _ := c.roles()
	c.write(leader, 1, 1)
	c.Stores[leader].SetDelay(longSave)
	c.write(leader, count, 1)
	stored, err := c.Stores[leader].Load()
	c.must(err)
	if applied := c.Nodes[leader].State().AppliedIndex; uint64(len(stored.Entries))+uint64(count) > applied+1 {
		c.Fatalf("the leader has applied index %d, and stored %d entries", applied, len(stored.Entries))
	}
	return leader
}

func TestAcknowledgedCommandsSurviveACrashOfAllServersBeforeTheLeadersSave(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader := c.applyAhead(5)
		for _, id := range c.Voters {
			c.Crash(id)
		}
		c.Start(leader)
		c.Start(leader%3 + 1)
		c.must(c.Nodes[leader].Read(c.Context()))
		if count := c.fsms[leader].count.Load(); count != 6 {
			c.Errorf("the former leader has %d commands", count)
		}
	})
}

func TestShutdownSavesTheAcknowledgedCommands(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader := c.applyAhead(5)
		applied := c.Nodes[leader].State().AppliedIndex
		c.must(c.Nodes[leader].Shutdown(c.Context()))
		if stored, err := c.Stores[leader].Load(); err != nil || uint64(len(stored.Entries)) < applied {
			c.Errorf("the storage has %d of %d entries, %v", len(stored.Entries), applied, err)
		}
	})
}

func TestSnapshotOnASlowDiskDelaysNoCall(t *testing.T) {
	for _, saveLocks := range []bool{false, true} {
		runBulk(t, bulkOptions{}, func(c *bulk) {
			leader := c.applyAhead(5)
			c.fsms[leader].saveLocks.Store(saveLocks)
			snapshot := concurrently(1, func(int) error { _, err := c.Nodes[leader].TakeSnapshot(c.Context()); return err })
			for range 50 {
				began := time.Now()
				c.write(leader, 1, 1)
				c.must(c.Nodes[leader].Read(c.Context()))
				if took := time.Since(began); took > 10*time.Millisecond {
					c.Fatalf("a write and a read take %v", took)
				}
				time.Sleep(longSave / 10)
			}
			c.must(errors.Join(snapshot()...))
		})
	}
}

func TestDurableFSMWaitsForTheSave(t *testing.T) {
	runBulk(t, bulkOptions{isDurable: true}, func(c *bulk) {
		leader, _, _ := c.roles()
		c.Stores[leader].SetDelay(longSave)
		began := time.Now()
		if c.write(leader, 1, 1); time.Since(began) < longSave {
			c.Errorf("the command is applied after %v", time.Since(began))
		}
	})
}

func TestSnapshotFileTakesEffectAfterTheSave(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader := c.applyAhead(5)
		var backup bytes.Buffer
		var info raft.BackupInfo
		wait := concurrently(1, func(int) (err error) { info, err = c.Nodes[leader].Backup(c.Context(), &backup); return err })
		time.Sleep(longSave / 4)
		if files, index := c.files(leader), c.Nodes[leader].State().SnapshotIndex; len(files) != 1 || index != 0 {
			c.Errorf("before the log's save, the snapshot has index %d, and its directory has %v", index, files)
		}
		c.must(errors.Join(wait()...))
		if applied, saves := c.Nodes[leader].State().AppliedIndex, c.fsms[leader].saves.Load(); info.Index != applied || saves != 1 {
			c.Errorf("the backup has index %d of %d, after %d snapshots", info.Index, applied, saves)
		}
	})
}

func TestRestartIgnoresASnapshotFileAheadOfTheLog(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader := c.applyAhead(5)
		go c.Nodes[leader].TakeSnapshot(c.Context())
		time.Sleep(longSave / 4)
		c.Crash(leader)
		if files := c.files(leader); len(files) != 1 {
			c.Fatalf("after the crash, the snapshot directory has %v", files)
		}
		c.Stores[leader].SetDelay(0)
		c.Start(leader)
		c.must(c.Nodes[leader].Read(c.Context()))
		if fsm := c.fsms[leader]; fsm.count.Load() != 6 || fsm.restores.Load() != 0 {
			c.Errorf("the former leader has %d commands, after %d restores", fsm.count.Load(), fsm.restores.Load())
		}
		time.Sleep(time.Minute)
		if files := c.files(leader); len(files) != 0 {
			c.Errorf("the snapshot directory still has %v", files)
		}
	})
}

func TestRescueDoesNotWaitForASnapshotThatWaitsForAHungSave(t *testing.T) {
	for _, saveLocks := range []bool{false, true} {
		runBulk(t, bulkOptions{}, func(c *bulk) {
			leader, _, _ := c.roles()
			c.fsms[leader].saveLocks.Store(saveLocks)
			c.write(leader, 1, 1)
			c.Stores[leader].SetDelay(time.Hour)
			c.write(leader, 3, 1)
			node := c.Nodes[leader]
			go node.TakeSnapshot(c.Context())
			synctest.Wait()
			go node.Propose(c.Context(), []byte("x"))
			time.Sleep(100 * time.Millisecond)
			ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
			defer cancel()
			info, err := node.Rescue(ctx, io.Discard)
			if err != nil || info.Index != node.State().CommitIndex {
				c.Errorf("Rescue returns %+v, %v", info, err)
			}
		})
	}
}

// hangingChecks is a storage whose CheckFiles hangs with its saves, as that of a storage.Disk does.
type hangingChecks struct {
	*rafttest.Storage
	hang    *atomic.Bool
	release <-chan struct{}
}

func (s hangingChecks) CheckFiles() error {
	if s.hang.Load() {
		<-s.release
	}
	return nil
}

func TestRescuesLeaveASnapshotThatWaitsForAHungSave(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		var hang atomic.Bool
		release := make(chan struct{})
		defer close(release)
		c.isOnDisk = true
		for _, id := range c.Voters {
			c.logs[id] = hangingChecks{c.Stores[id], &hang, release}
			c.Crash(id)
			c.Start(id)
		}
		leader, _, _ := c.roles()
		c.write(leader, 1, 1)
		hang.Store(true)
		c.Stores[leader].SetDelay(time.Hour)
		c.write(leader, 3, 1)
		go c.Nodes[leader].TakeSnapshot(c.Context())
		synctest.Wait()
		before := c.files(leader)
		for range 2 {
			c.write(leader, 1, 1)
			_, err := c.Nodes[leader].Rescue(c.Context(), io.Discard)
			c.must(err)
			synctest.Wait()
		}
		if files := c.files(leader); len(before) != 1 || !slices.Equal(files, before) {
			c.Errorf("the snapshot directory has %v before the rescues, and %v after them", before, files)
		}
	})
}

func TestLeaderWhoseSaveHangsIsReplacedAlthoughItApplies(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader, _, _ := c.roles()
		c.Stores[leader].SetDelay(time.Hour)
		defer c.keepWriting(leader, 1)()
		began := time.Now()
		if c.Leader(leader); time.Since(began) > 6*time.Second {
			c.Errorf("the failover takes %v", time.Since(began))
		}
	})
}

func TestLeaderWithATenthOfTheNeededDiskRateHasABoundedBacklog(t *testing.T) {
	const backlogBytes, aheadBytes, commandBytes = 4 * mib, 16 * mib, 200 * kib
	runBurst(t, 3, fastDisk, declining(func(config *raft.Config) { config.MaxBacklogBytes = backlogBytes }), func(c *burst) {
		c.disks[c.id].bytesPerSecond.Store(2 * mib)
		command := make([]byte, commandBytes)
		for range 400 {
			c.leader.Start(command)
			time.Sleep(10 * time.Millisecond)
		}
		stored, err := c.Stores[c.id].Load()
		c.expectSuccess([]error{err})
		stats := c.leader.Stats()
		unsaved := (stats.LastIndex - uint64(len(stored.Entries))) * commandBytes
		if unsaved > aheadBytes+backlogBytes+commandBytes || stats.Rejected == 0 || stats.Role != raft.Leader {
			c.Errorf("%d bytes are unsaved: %+v", unsaved, stats)
		}
	})
}

// Callers that ran far ahead of such a disk would all wait for one long Save.
func TestLeaderWithALowDiskRateSlowsItsCallersEvenly(t *testing.T) {
	const rate, commandBytes, limit = 512 * kib, 32 * kib, 500 * time.Millisecond
	runBurst(t, 3, rate, declining(nil), func(c *burst) {
		for id, disk := range c.disks {
			if id != c.id {
				disk.bytesPerSecond.Store(fastDisk)
			}
		}
		c.keepsLeader(func() {
			for i := range 200 {
				began := time.Now()
				_, err := c.leader.Propose(c.Context(), numbered(i, commandBytes))
				if took := time.Since(began); err != nil || took > limit {
					c.Fatalf("write %d takes %v: %v", i, took, err)
				}
			}
		})
	})
}

func TestLeaderWithSlowSyncsDelaysNoLargeCommand(t *testing.T) {
	runBurst(t, 3, fastDisk, nil, func(c *burst) {
		c.disks[c.id].syncTime.Store(int64(slowSync))
		var began time.Time
		for i := range 100 {
			if i == 50 { // the leader has measured its disk
				began = time.Now()
			}
			c.expectSuccess(c.propose(c.Context(), 4, 32*kib)())
		}
		if mean := time.Since(began) / 50; mean > slowSync/2 {
			c.Errorf("a write takes %v", mean)
		}
	})
}

func TestShutdownDoesNotHandOverToAFollowerThatHasOnlyApplied(t *testing.T) {
	runBurst(t, 5, fastDisk, nil, func(c *burst) {
		slow := c.follower()
		c.Network.SetLink(c.id, slow, rafttest.Link{}) // it replies first
		c.disks[slow].syncTime.Store(int64(400 * time.Millisecond))
		c.expectSuccess(c.propose(c.Context(), 1, 8)())
		c.expectSuccess([]error{c.Nodes[slow].Read(c.Context())})
		began := time.Now()
		c.expectSuccess([]error{c.leader.Shutdown(c.Context())})
		if next, took := c.Leader().State().ID, time.Since(began); next == slow || took > 100*time.Millisecond {
			c.Errorf("server %d leads after %v, and the slow one is %d", next, took, slow)
		}
	})
}

// An FSM decides by SnapshotIndex whether its next snapshot is due.
func TestSnapshotIndexDoesNotWaitForTheSave(t *testing.T) {
	runBurst(t, 3, fastDisk, nil, func(c *burst) {
		c.disks[c.id].syncTime.Store(int64(longSave))
		result, err := c.leader.Propose(c.Context(), nil)
		c.expectSuccess([]error{err, c.leader.Snapshot(result.Index, []byte("state"))})
		if got := c.leader.State().SnapshotIndex; got != result.Index {
			c.Errorf("SnapshotIndex is %d after a snapshot at %d", got, result.Index)
		}
	})
}

func TestBusyLeaderWhoseLogVanishesHandsOver(t *testing.T) {
	bothKinds(t, bulkOptions{isOnDisk: true}, func(c *bulk) {
		leader, _, _ := c.roles()
		c.write(leader, 1, 1)
		c.must(os.RemoveAll(c.logDirs[leader]))
		began := time.Now()
		for range 3 {
			c.Nodes[leader].Start(nil)
			time.Sleep(time.Millisecond)
		}
		c.write(c.Leader(leader).State().ID, 1, 1)
		if time.Since(began) >= time.Second {
			c.Errorf("writes pause for %v\n%s", time.Since(began), c.Logs())
		}
	})
}

// savedOnly is an FSM that reports each entry which its server's storage lacks.
type savedOnly struct {
	journal
	c     *rafttest.Cluster
	id    uint64
	store *rafttest.Storage
}

func (s *savedOnly) Apply(entry raft.Entry) any {
	stored, err := s.store.Load()
	if last := stored.Snapshot.Index + uint64(len(stored.Entries)); err != nil || entry.Index > last {
		s.c.Errorf("server %d applies index %d, and its log ends at %d (%v)", s.id, entry.Index, last, err)
	}
	return s.journal.Apply(entry)
}

func TestFSMGetsOnlySavedEntriesByDefault(t *testing.T) {
	for _, isLeaderSlow := range []bool{true, false} {
		rafttest.Run(t, 3, func(c *rafttest.Cluster) {
			c.New = func(config raft.Config) (*raft.Node, error) {
				config.ForwardProposals = true
				store := c.Stores[config.ID]
				return raft.New(config, &savedOnly{c: c, id: config.ID, store: store}, store, c.Network.Endpoint(config.ID))
			}
			c.StartAll()
			for range 3 {
				slow := c.Leader().State().ID
				if !isLeaderSlow {
					slow = slow%3 + 1
				}
				time.Sleep(3 * time.Second)
				c.Stores[slow].SetDelay(slowSync)
				for _, id := range c.Voters {
					node := c.Nodes[id]
					wait := concurrently(10, func(int) error { _, err := node.Propose(c.Context(), []byte("x")); return err })
					if err := errors.Join(wait()...); err != nil {
						c.Fatal(err)
					}
				}
				c.Stores[slow].SetDelay(0)
				c.Start(slow)
			}
		})
	}
}

func TestVolatileFSMIsRejectedForAStateThatOutlivesARestart(t *testing.T) {
	for name, test := range map[string]struct {
		fsm          raft.FSM
		skipsRestore bool
	}{
		"DurableFSM":               {fsm: &ledger{}},
		"NoSnapshotRestoreOnStart": {fsm: &bulkState{}, skipsRestore: true},
	} {
		config := raft.Config{ID: 1, Voters: []uint64{1}, SnapshotDir: t.TempDir(), VolatileFSM: true, NoSnapshotRestoreOnStart: test.skipsRestore}
		node, err := raft.New(config, test.fsm, &rafttest.Storage{}, rafttest.NewNetwork(1).Endpoint(1))
		if err == nil {
			node.Close()
		}
		if !errors.Is(err, raft.ErrConfig) || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: got %v, want an ErrConfig that names it", name, err)
		}
	}
}

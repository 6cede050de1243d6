package raft_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/test/manual"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/trace"
)

func TestSnapshotLeavesAPartOfTheReserveForTheLog(t *testing.T) {
	runBulk(t, bulkOptions{stateBytes: 995 << 10}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.write(leader, 1, 1)
		c.disks[leader].SetCapacity(1000 << 10) // the file fits, but not a sixteenth of the reserve of 100 KiB
		if _, err := c.Nodes[leader].Backup(context.Background(), io.Discard); !errors.Is(err, syscall.ENOSPC) || len(c.files(leader)) > 0 {
			c.Errorf("Backup: %v, with the files %q", err, c.files(leader))
		}
		c.disks[leader].SetCapacity(1 << 40)
		c.disks[follower].SetCapacity(1000 << 10)
		c.strand(leader, follower)
		c.Start(follower)
		time.Sleep(time.Minute)
		if err := c.Nodes[follower].Health(); c.fetched.Load() > 0 || err == nil || !strings.Contains(err.Error(), "enlarge the volume") {
			c.Errorf("%d bytes were downloaded, and the follower reports %v", c.fetched.Load(), err)
		}
		c.disks[follower].SetCapacity(1010 << 10)
		c.catchesUp(follower, leader)
	})
}

// The volumes hold two files with little to spare.
func TestSnapshotsContinueOnATightVolume(t *testing.T) {
	runBulk(t, bulkOptions{stateBytes: 480 << 10}, func(c *bulk) {
		leader, _, _ := c.roles()
		for _, disk := range c.disks {
			disk.SetCapacity(1000 << 10)
		}
		for range 50 {
			c.write(leader, 1, 1<<10)
			time.Sleep(time.Second)
		}
		for id, node := range c.Nodes {
			if stats := node.Stats(); stats.SnapshotFailures > 0 || stats.Snapshots < 10 {
				c.Errorf("server %d has written %d snapshots, and %d have failed: %v", id, stats.Snapshots, stats.SnapshotFailures, node.Health())
			}
		}
	})
}

func TestSmallSnapshotShortensTheLogOnATightDisk(t *testing.T) {
	runBulk(t, bulkOptions{stateBytes: 1000}, func(c *bulk) {
		leader, _, _ := c.roles()
		c.write(leader, 1, 1)
		c.disks[leader].SetCapacity(1000 << 10)
		c.must(c.disks[leader].Charge(990 << 10))
		_, err := c.Nodes[leader].TakeSnapshot(context.Background())
		c.must(err)
	})
}

func TestDurableFSMNeedsRoomForOneFileOnly(t *testing.T) {
	runBulk(t, bulkOptions{isDurable: true, stateBytes: 600 << 10}, func(c *bulk) {
		leader, follower, _ := c.roles()
		for _, disk := range c.disks {
			disk.SetCapacity(1000 << 10)
		}
		for range 2 {
			c.write(leader, 1, 1)
			_, err := c.Nodes[leader].Backup(context.Background(), io.Discard)
			c.must(err)
		}
		for range 2 {
			c.strand(leader, follower)
			c.Start(follower)
			c.catchesUp(follower, leader)
		}
		if restores := c.fsms[follower].restores.Load(); restores != 2 {
			c.Errorf("%d snapshots were restored", restores)
		}
	})
}

func TestSnapshotThatNothingNeedsIsNotRetried(t *testing.T) {
	bothKinds(t, bulkOptions{}, func(c *bulk) {
		leader, _, _ := c.roles()
		c.write(leader, 1, 1)
		c.fsms[leader].saveErr.Store(&io.ErrShortWrite)
		if _, err := c.Nodes[leader].Backup(context.Background(), io.Discard); !errors.Is(err, io.ErrShortWrite) {
			c.Fatal(err)
		}
		time.Sleep(time.Minute)
		if saves, err := c.fsms[leader].saves.Load(), c.Nodes[leader].Health(); saves != 1 || err != nil {
			c.Errorf("%d attempts, and Health reports %v", saves, err)
		}
	})
}

func TestSnapshotFileThatReturnsIsNotReported(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.write(leader, 1, 1)
		time.Sleep(time.Second)
		_, err := c.Nodes[follower].TakeSnapshot(context.Background())
		c.must(errors.Join(err, os.Rename(c.dirs[follower], c.dirs[follower]+".moved")))
		c.Until("a warning", func() bool { return errors.Is(c.Nodes[follower].Health(), raft.ErrSnapshotFailed) })
		c.must(os.Rename(c.dirs[follower]+".moved", c.dirs[follower]))
		c.Until("good health", func() bool { return c.Nodes[follower].Health() == nil })
	})
}

func TestDeletedSnapshotDirectoryIsWrittenAgain(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.write(leader, 1, 1)
		time.Sleep(time.Second)
		_, err := c.Nodes[follower].TakeSnapshot(context.Background())
		c.must(errors.Join(err, os.RemoveAll(c.dirs[follower])))
		c.Until("a warning", func() bool { return errors.Is(c.Nodes[follower].Health(), raft.ErrSnapshotFailed) })
		c.write(leader, 1, 1)
		c.catchesUp(follower, leader)
		c.Start(follower)
		c.catchesUp(follower, leader)
	})
}

// onDisks starts servers whose logs are real files. It returns each server's directory.
func onDisks(c *rafttest.Cluster) func(id uint64) string {
	base := c.TempDir()
	dir := func(id uint64) string { return filepath.Join(base, rafttest.Address(id)) }
	c.New = func(config raft.Config) (*raft.Node, error) {
		disk, err := storage.Open(filepath.Join(dir(config.ID), "log"))
		if err != nil {
			return nil, err
		}
		c.Cleanup(func() { _ = disk.Close() }) // it fails without its directory
		var members []raft.Member
		for _, id := range config.Voters {
			members = append(members, voter(id))
		}
		if err := raft.Bootstrap(disk.Group(1), members...); err != nil {
			return nil, err
		}
		config.Voters, config.SnapshotDir = nil, filepath.Join(dir(config.ID), "snapshots")
		return raft.New(config, &bulkState{}, disk.Group(1), c.Network.Endpoint(config.ID))
	}
	c.StartAll()
	return dir
}

func TestServerWithoutItsLogRejectsCommandsAndBackupsButCanBeRescued(t *testing.T) {
	for _, pattern := range []string{"", "log/manifest", "log/log-*"} {
		rafttest.Run(t, 1, func(c *rafttest.Cluster) {
			dir, ctx := onDisks(c), context.Background()
			node := c.Leader()
			result, err := node.Propose(ctx, nil)
			paths, _ := filepath.Glob(filepath.Join(dir(1), pattern))
			for _, path := range paths {
				err = errors.Join(err, os.RemoveAll(path))
			}
			if err != nil {
				c.Fatal(err)
			}
			c.Until("a fault", func() bool { return errors.Is(node.Health(), raft.ErrStorage) })
			if _, err := node.Propose(ctx, nil); !errors.Is(err, raft.ErrStorage) {
				c.Errorf("%q: Propose: %v", pattern, err)
			}
			var backup bytes.Buffer
			_, err = node.Backup(ctx, &backup)
			if !errors.Is(err, raft.ErrStorage) || !strings.Contains(err.Error(), "keep this server running") {
				c.Errorf("%q: Backup: %v", pattern, err)
			}
			manual.Expect(c, err, "Rescue every running server")
			_, err = node.Rescue(ctx, &backup)
			if info, checkErr := raft.CheckBackup(&backup); err != nil || checkErr != nil || info.Index < result.Index {
				c.Errorf("%q: Rescue: %v, %+v, %v", pattern, err, info, checkErr)
			}
		})
	}
}

func TestLogThatReturnsIsUsedAgainUnlessItIsACopy(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		dir, node := onDisks(c)(1), c.Leader()
		proposeAfter := func(change error) error {
			if change != nil {
				c.Fatal(change)
			}
			time.Sleep(5 * time.Second)
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			before := node.State().LastIndex
			_, err := node.Propose(ctx, nil)
			if err != nil && node.State().LastIndex != before {
				c.Errorf("the log has taken the command that failed with %v", err)
			}
			return errors.Join(err, node.Health())
		}
		if err := proposeAfter(os.Rename(dir, dir+".moved")); !errors.Is(err, raft.ErrStorage) {
			c.Errorf("without the directory: %v", err)
		}
		if err := proposeAfter(os.CopyFS(dir, os.DirFS(dir+".moved"))); !errors.Is(err, raft.ErrStorage) {
			c.Errorf("with a copy, to which the server does not write: %v", err)
		}
		if err := proposeAfter(errors.Join(os.RemoveAll(dir), syscall.Rename(dir+".moved", dir))); err != nil {
			c.Errorf("with the original: %v", err)
		}
	})
}

func TestSnapshotDoesNotCreateAMovedDataDirectoryAgain(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		dir, node, ctx := onDisks(c)(1), c.Leader(), context.Background()
		_, err := node.Propose(ctx, nil)
		if err := errors.Join(err, os.Rename(dir, dir+".moved")); err != nil {
			c.Fatal(err)
		}
		_, err = node.TakeSnapshot(ctx)
		if _, missing := os.Stat(dir); err == nil || missing == nil || node.Err() != nil {
			c.Errorf("TakeSnapshot: %v; the old path: %v; the node: %v", err, missing, node.Err())
		}
	})
}

type savesNothing struct{ minuteSaver }

func (savesNothing) Save() (func(io.Writer) error, error) { return nil, nil }

func TestSaveWithoutAFunctionFailsTheSnapshot(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.SnapshotDir = c.TempDir()
			return raft.New(config, savesNothing{}, c.Stores[1], c.Network.Endpoint(1))
		}
		c.StartAll()
		_, first := c.Leader().Propose(context.Background(), nil)
		if _, err := c.Leader().TakeSnapshot(context.Background()); first != nil || !errors.Is(err, raft.ErrSnapshotFailed) {
			c.Errorf("%v, %v", first, err)
		}
	})
}

func TestLeaderWithoutItsLogStepsDownAndAcknowledgesNothing(t *testing.T) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		dir, old := onDisks(c), c.Leader().State().ID
		before := c.Nodes[old].State().LastIndex
		if err := os.RemoveAll(dir(old)); err != nil {
			c.Fatal(err)
		}
		leader := c.Leader(old)
		result, err := leader.Propose(context.Background(), nil)
		time.Sleep(10 * time.Second)
		if state := c.Nodes[old].State(); err != nil || state.LastIndex != before || state.Leader != leader.State().ID {
			c.Errorf("Propose returns %v at index %d, and the old leader has %+v", err, result.Index, state)
		}
		if _, err := c.Nodes[old].Backup(context.Background(), io.Discard); !errors.Is(err, raft.ErrStorage) {
			c.Errorf("Backup of the old leader: %v", err)
		}
	})
}

// The core keeps every entry since an announcement that has no result.
func TestLeaderRepeatsAnOfferAfterEachCheckpoint(t *testing.T) {
	runBulk(t, bulkOptions{isDurable: true}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.strand(leader, follower)
		c.fsms[leader].saveErr.Store(&io.ErrShortWrite)
		var offered atomic.Uint64
		c.Network.Filter(func(_, _ uint64, request []byte) bool {
			if m, _, ok := raft.Describe(request); ok && m.Type == trace.InstallSnapshot {
				offered.Store(m.Index)
			}
			return true
		})
		c.Start(follower)
		stop := c.keepWriting(leader, 4<<10)
		time.Sleep(time.Minute)
		stop()
		time.Sleep(time.Second)
		if index := c.Nodes[leader].State().SnapshotIndex; offered.Load() != index {
			c.Errorf("the checkpoint is at index %d, and the offer at %d", index, offered.Load())
		}
	})
}

func TestDurableLeaderOnATightDiskWritesOneFileForAFollower(t *testing.T) {
	runBulk(t, bulkOptions{isDurable: true, stateBytes: 1000}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.disks[leader].SetCapacity(1000 << 10)
		c.must(c.disks[leader].Charge(990 << 10))
		c.strand(leader, follower)
		c.Start(follower)
		c.write(leader, 500, 1)
		if c.catchesUp(follower, leader); c.fsms[leader].saves.Load() != 1 {
			c.Errorf("the leader wrote %d files", c.fsms[leader].saves.Load())
		}
	})
}

func TestDownloadResumesOnAServerThatDroppedItsFileForIt(t *testing.T) {
	runBulk(t, bulkOptions{isDurable: true, stateBytes: bulkBytes}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.disks[follower].SetCapacity(bulkBytes * 3 / 2)
		c.strand(leader, follower)
		c.Start(follower)
		c.catchesUp(follower, leader)
		c.strand(leader, follower)
		c.fetched.Store(0)
		c.slowDown(follower, slowLink)
		c.Start(follower)
		time.Sleep(50 * time.Second)
		c.Start(follower)
		c.catchesUp(follower, leader)
		c.checkSentOnce()
	})
}

func TestServerWithoutItsLogDoesNotCountForARemoval(t *testing.T) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		dir := onDisks(c)
		leader := c.Leader()
		lost := leader.State().ID%3 + 1
		if err := os.RemoveAll(dir(lost)); err != nil {
			c.Fatal(err)
		}
		c.Until("a fault", func() bool { return errors.Is(c.Nodes[lost].Health(), raft.ErrStorage) })
		if err := leader.RemoveServer(context.Background(), lost%3+1); !errors.Is(err, raft.ErrNoMajority) {
			c.Errorf("RemoveServer: %v", err)
		}
	})
}

// No leader confirms a read here, as after a change of leader among servers that store nothing.
func TestClusterWithoutAnyLogCanBeRescued(t *testing.T) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		dir := onDisks(c)
		result, err := c.Leader().Propose(context.Background(), nil)
		synctest.Wait() // Propose needs only a majority, so the third server may still be saving the entry
		for _, id := range c.Voters {
			err = errors.Join(err, os.RemoveAll(dir(id)))
		}
		if err != nil {
			c.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		c.Network.SetLinks(rafttest.Link{Down: true})
		for id, node := range c.Nodes {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			defer cancel()
			if info, err := node.Rescue(ctx, io.Discard); err != nil || info.Index < result.Index {
				c.Errorf("server %d: %+v, %v", id, info, err)
			}
		}
	})
}

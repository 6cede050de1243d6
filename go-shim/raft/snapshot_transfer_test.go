package raft_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

// The state takes 100 s on the slow link.
const bulkBytes, slowLink = 400 << 10, 4 << 10

func (c *bulk) checkSentOnce() {
	c.Helper()
	if sent := c.fetched.Load(); sent < bulkBytes || sent > bulkBytes+bulkBytes/20 {
		c.Errorf("%d bytes were downloaded for a state of %d", sent, bulkBytes)
	}
}

func TestInterruptedDownloadResumesAlthoughTheLeaderMovesOn(t *testing.T) {
	bothKinds(t, bulkOptions{stateBytes: bulkBytes}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.strand(leader, follower)
		c.slowDown(follower, slowLink)
		defer c.keepWriting(leader, 500)() // a snapshot every 8 s
		c.Start(follower)
		for round := range 4 {
			time.Sleep(20 * time.Second)
			if own, leaders := c.files(follower), c.files(leader); len(own) > 1 || len(leaders) > 3 {
				c.Errorf("the follower has %q, and the leader %q", own, leaders)
			}
			c.Network.Isolate(follower, true)
			if time.Sleep(15 * time.Second); round%2 == 1 {
				c.Start(follower)
			}
			c.Network.Isolate(follower, false)
		}
		c.catchesUp(follower, leader)
		c.checkSentOnce()
		c.within(time.Minute, "the leader removes the old file", func() bool { return len(c.files(leader)) <= 1 })
	})
}

func TestDownloadContinuesUnderANewLeader(t *testing.T) {
	bothKinds(t, bulkOptions{stateBytes: bulkBytes}, func(c *bulk) {
		leader, follower, other := c.roles()
		c.strand(leader, follower)
		c.write(leader, 1, 1)
		_, err := c.Nodes[leader].TakeSnapshot(context.Background()) // it is newer than the other server's
		c.must(err)
		c.slowDown(follower, slowLink)
		c.Start(follower)
		time.Sleep(50 * time.Second)
		if health := fmt.Sprint(c.Nodes[follower].Health()); !strings.Contains(health, "of 409616 bytes have arrived") {
			c.Errorf("during the download, Health reports %s", health)
		}
		saves := c.fsms[other].saves.Load()
		c.must(c.Nodes[leader].TransferLeadership(context.Background(), other))
		c.write(c.Leader().State().ID, 1, 1)
		c.catchesUp(follower, other)
		c.checkSentOnce()
		if members, _ := c.Nodes[follower].Members(); len(members) != 3 || c.fsms[other].saves.Load() != saves {
			c.Errorf("the follower has the members %v, and the new leader wrote %d snapshots", members, c.fsms[other].saves.Load()-saves)
		}
	})
}

func TestDownloadFromADeadLeaderIsReplaced(t *testing.T) {
	bothKinds(t, bulkOptions{stateBytes: bulkBytes}, func(c *bulk) {
		leader, follower, other := c.roles()
		c.strand(leader, follower)
		c.slowDown(follower, slowLink)
		c.Start(follower)
		time.Sleep(50 * time.Second)
		c.Crash(leader)
		time.Sleep(30 * time.Second)
		if files := c.files(follower); len(files) != 1 {
			c.Errorf("the follower has %q", files)
		}
		c.catchesUp(follower, other)
	})
}

func TestTransferThatCannotCatchUpIsAbandoned(t *testing.T) {
	bothKinds(t, bulkOptions{stateBytes: bulkBytes}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.strand(leader, follower)
		c.slowDown(follower, slowLink)
		c.Start(follower)
		c.Until("the download begins", func() bool { return c.fetched.Load() > 0 })
		stop := c.keepWriting(leader, 64<<10)
		time.Sleep(30 * time.Second) // the log has grown by 2 MiB
		stop()
		if !strings.Contains(c.Logs(), "the log grows faster than the follower receives") {
			c.Error("the leader keeps the entries for the first transfer")
		}
		c.catchesUp(follower, leader)
	})
}

func TestLeaderForgetsTheTransferOfAnAbsentFollower(t *testing.T) {
	runBulk(t, bulkOptions{stateBytes: bulkBytes}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.strand(leader, follower)
		c.slowDown(follower, slowLink)
		c.Start(follower)
		time.Sleep(10 * time.Second)
		c.strand(leader, follower)
		if files := c.files(leader); len(files) != 2 {
			c.Errorf("shortly after the follower stopped, the leader has %q", files)
		}
		c.within(2*time.Minute, "the leader removes the old file", func() bool { return len(c.files(leader)) == 1 })
	})
}

func TestDownloadWhoseSyncFailedIsWrittenAgain(t *testing.T) {
	for sync := 1; sync <= 2; sync++ { // of the file, and of the directory
		runBulk(t, bulkOptions{stateBytes: 1000}, func(c *bulk) {
			leader, follower, _ := c.roles()
			c.strand(leader, follower)
			c.Start(follower)
			c.disks[follower].FailSync(sync)
			c.catchesUp(follower, leader)
			if files := c.files(follower); len(files) != 1 || !c.disks[follower].IsDurable(files[0]) || c.fetched.Load() < 2000 {
				c.Errorf("sync %d failed, %d bytes were downloaded, and the follower has %q", sync, c.fetched.Load(), files)
			}
		})
	}
}

func TestSnapshotFileIsDurableBeforeTheLogIsCompacted(t *testing.T) {
	runBulk(t, bulkOptions{stateBytes: 1000}, func(c *bulk) {
		leader, _, _ := c.roles()
		c.write(leader, 1, 1)
		for sync := 1; sync <= 2; sync++ {
			c.disks[leader].FailSync(sync)
			if _, err := c.Nodes[leader].TakeSnapshot(context.Background()); !errors.Is(err, raft.ErrSnapshotFailed) || len(c.files(leader)) > 0 {
				c.Errorf("sync %d failed: %v, with the files %q", sync, err, c.files(leader))
			}
		}
		_, err := c.Nodes[leader].TakeSnapshot(context.Background())
		if files := c.files(leader); err != nil || len(files) != 1 || !c.disks[leader].IsDurable(files[0]) {
			c.Errorf("%v, with the files %q", err, files)
		}
	})
}

func TestSweepKeepsTheFileThatStorageWillReferTo(t *testing.T) {
	runBulk(t, bulkOptions{stateBytes: 1000}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.write(leader, 1, 1)
		c.must(c.Nodes[follower].Read(context.Background()))
		c.Stores[follower].SetDelay(5 * time.Second)
		_, err := c.Nodes[follower].TakeSnapshot(context.Background())
		c.must(err)
		if _, err := raft.CheckSnapshot(c.Stores[follower], c.dirs[follower]); err != nil {
			c.Error(err)
		}
	})
}

func TestFilesOfAnEarlierProcessAreRemoved(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.Crash(follower)
		for _, name := range []string{"00000000000000000001-aa.snapshot", "00000000000000000003-own.part", "00000000000000000004-aa.snapshot.part", "00000000000000000005-aa.snapshot.part", "notes.snapshot"} {
			c.put(follower, name)
		}
		c.Start(follower)
		c.write(leader, 5, 1)
		time.Sleep(5 * time.Second)
		if files := c.files(follower); !slices.Equal(files, []string{"notes.snapshot"}) {
			c.Errorf("the follower has %q", files)
		}
	})
}

func TestOpenSnapshotStaysInsideItsDirectory(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		c.put(1, "../other.snapshot")
		c.put(1, "secret")
		for _, name := range []string{"../other.snapshot", "secret"} {
			if _, err := c.Nodes[1].OpenSnapshot(name, 0); !errors.Is(err, os.ErrNotExist) {
				c.Errorf("%s: %v", name, err)
			}
		}
	})
}

func TestSnapshotWriterOverlapsNeitherRestoreNorStopped(t *testing.T) {
	bothKinds(t, bulkOptions{}, func(c *bulk) {
		leader, follower, _ := c.roles()
		fsm := c.fsms[follower]
		fsm.saveTime.Store(int64(time.Minute))
		beginSnapshot := func() {
			c.write(leader, 1, 1)
			c.must(c.Nodes[follower].Read(context.Background()))
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			if _, err := c.Nodes[follower].TakeSnapshot(ctx); !errors.Is(err, context.DeadlineExceeded) {
				c.Fatal(err)
			}
		}
		beginSnapshot()
		c.Network.Isolate(follower, true)
		time.Sleep(5 * time.Second)
		c.write(leader, 24, 1<<10)
		c.Network.Isolate(follower, false)
		c.catchesUp(follower, leader)
		failures := c.Nodes[follower].Stats().SnapshotFailures
		beginSnapshot()
		c.Crash(follower)
		if fsm.overlaps.Load() > 0 || fsm.restores.Load() != 1 || failures > 0 {
			c.Errorf("%d overlaps, %d restores and %d failures", fsm.overlaps.Load(), fsm.restores.Load(), failures)
		}
	})
}

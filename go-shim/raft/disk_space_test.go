package raft_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/test/simdisk"
	"pontoon.dev/go-shim/internal/test/simlog"
	"pontoon.dev/go-shim/internal/volume"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// runTiny runs f with the default trigger and log files of 8 KiB, so that 512 bytes stand for a MiB.
func runTiny(t *testing.T, o bulkOptions, f func(c *bulk)) {
	defer simlog.UseTinySegments()()
	o.isOnDisk, o.isTiny = true, true
	if o.configure == nil {
		o.configure = func(config *raft.Config) { config.SnapshotBytes = 0 }
	}
	runBulk(t, o, f)
}

// limitVolume puts a server's log and snapshots on one volume, and returns a function that checks that they fit.
func (c *bulk) limitVolume(id uint64, capacity int64) (checkFit func()) {
	c.disks[id].SetCapacity(capacity)
	shared := sharedVolume{c.disks[id], c.logDirs[id]}
	c.Cleanup(volume.Mount(c.dirs[id], shared))
	c.Cleanup(volume.Mount(c.logDirs[id], shared))
	return func() {
		c.Helper()
		if used := directoryBytes(c.dirs[id]) + directoryBytes(c.logDirs[id]); used > capacity {
			c.Fatalf("server %d uses %d of %d bytes\n%s", id, used, capacity, c.Logs())
		}
	}
}

func TestSmallStateIsCompactedBeforeTheLogFillsTheVolume(t *testing.T) {
	runTiny(t, bulkOptions{}, func(c *bulk) {
		leader, _, _ := c.roles()
		const capacity = 30 << 10 // less than the default trigger
		checkFit := c.limitVolume(leader, capacity)
		for range 200 {
			c.write(leader, 1, 1<<10)
			time.Sleep(200 * time.Millisecond)
			checkFit()
			c.must(c.Nodes[leader].Health())
		}
		stats := c.Nodes[leader].Stats()
		if stats.DiskFreeBytes >= capacity || stats.DiskNeededBytes != 8*simlog.SegmentBytes || stats.SnapshotTriggerBytes > capacity/2 {
			c.Errorf("%+v", stats)
		}
		if count := strings.Count(c.Logs(), "disk space is low"); count != 1 {
			c.Errorf("%d warnings:\n%s", count, c.Logs())
		}
	})
}

func TestNoSnapshotBeginsDuringTheReplay(t *testing.T) {
	trigger := uint64(1 << 30)
	runTiny(t, bulkOptions{configure: func(config *raft.Config) { config.SnapshotBytes = trigger }}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.write(leader, 100, 1<<10)
		c.catchesUp(follower, leader)
		c.Crash(follower)
		trigger = 10 << 10
		c.fsms[follower].applyTime.Store(int64(10 * time.Millisecond))
		c.Start(follower)
		c.within(time.Minute, "a snapshot", func() bool { return c.Nodes[follower].State().SnapshotIndex > 0 })
		if saves, state := c.fsms[follower].saves.Load(), c.Nodes[follower].State(); saves != 1 || state.SnapshotIndex < 100 {
			c.Errorf("%d snapshots, the last at index %d", saves, state.SnapshotIndex)
		}
	})
}

func TestFollowerCatchesUpUnderWritesOnATightVolume(t *testing.T) {
	const stateBytes, linkBytes = 2 << 20, 64 << 10
	for name, test := range map[string]struct {
		roomBytes int64
		pause     time.Duration
		isSlowed  bool
	}{
		"the writes fit":            {2 << 20, 40 * time.Millisecond, false},
		"they fit into the reserve": {260 << 10, 300 * time.Millisecond, false},
		"they do not fit":           {400 << 10, 40 * time.Millisecond, true},
	} {
		t.Run(name, func(t *testing.T) {
			runTiny(t, bulkOptions{isDurable: true, stateBytes: stateBytes}, func(c *bulk) {
				leader, follower, _ := c.roles()
				checkFit := c.limitVolume(leader, stateBytes+test.roomBytes)
				for range 3 {
					c.strand(leader, follower)
				}
				c.slowDown(follower, linkBytes)
				c.Start(follower)
				for c.fsms[follower].count.Load()+10 < c.fsms[leader].count.Load() {
					began := time.Now()
					if c.write(leader, 1, 1<<10); time.Since(began) > time.Second || c.fetched.Load() > stateBytes+100 {
						c.Fatalf("a write took %v, and %d bytes were downloaded\n%s", time.Since(began), c.fetched.Load(), c.Logs())
					}
					time.Sleep(test.pause)
					checkFit()
					c.must(c.Nodes[leader].Health())
				}
				if waits := c.Nodes[leader].Stats().Overloaded; (waits > 0) != test.isSlowed || c.fetched.Load() == 0 {
					c.Errorf("commands waited %d times for %d bytes", waits, c.fetched.Load())
				}
			})
		})
	}
}

func TestStalledDownloadHoldsCommandsOnlyBriefly(t *testing.T) {
	runTiny(t, bulkOptions{isDurable: true, stateBytes: 2 << 20}, func(c *bulk) {
		leader, follower, _ := c.roles()
		checkFit := c.limitVolume(leader, 2<<20+300<<10)
		for range 3 {
			c.strand(leader, follower)
		}
		c.slowDown(follower, 64<<10)
		c.Start(follower)
		c.within(time.Minute, "a download", func() bool { return c.fetched.Load() > 0 })
		c.Crash(follower)
		var waited time.Duration
		for range 400 {
			began := time.Now()
			c.write(leader, 1, 1<<10)
			waited += time.Since(began)
			time.Sleep(20 * time.Millisecond)
			checkFit()
		}
		if waited > 4*time.Second {
			c.Errorf("the commands took %v", waited)
		}
	})
}

func TestFailingSnapshotsDoNotFillTheLogsOwnVolume(t *testing.T) {
	runTiny(t, bulkOptions{configure: withSmallLog}, func(c *bulk) {
		leader, follower, _ := c.roles()
		declined, dir := errors.New("declined"), c.logDirs[follower]
		c.fsms[follower].saveErr.Store(&declined)
		c.Cleanup(volume.Mount(dir, simdisk.New(dir, 200<<10)))
		for range 300 {
			c.write(leader, 1, 1<<10)
			if time.Sleep(10 * time.Millisecond); directoryBytes(dir) > 200<<10 {
				c.Fatal("the log has filled its volume")
			}
		}
	})
}

func TestCorruptLogFileIsReportedUntilAStartNoLongerNeedsIt(t *testing.T) {
	for name, laterWrites := range map[string]int{"the newest file": 0, "an older file": 20} {
		t.Run(name, func(t *testing.T) {
			runTiny(t, bulkOptions{}, func(c *bulk) {
				leader, follower, _ := c.roles()
				c.Crash(follower)
				_, err := c.Nodes[leader].Propose(context.Background(), []byte("intact"))
				c.must(err)
				c.write(leader, laterWrites, 1<<10)
				time.Sleep(5 * time.Second) // virtual time, after which the entries leave memory
				c.write(leader, 1, 1)
				path := filepath.Join(c.logDirs[leader], "log-1")
				content, err := os.ReadFile(path)
				c.must(err)
				file, err := os.OpenFile(path, os.O_WRONLY, 0)
				c.must(err)
				_, err = file.WriteAt([]byte("broken"), int64(bytes.Index(content, []byte("intact"))))
				c.must(errors.Join(err, file.Close()))

				c.fsms[leader].saveTime.Store(int64(10 * time.Second))
				c.Start(follower)
				c.within(5*time.Second, "a warning", func() bool { return errors.Is(c.Nodes[leader].Health(), raft.ErrCorrupt) })
				c.within(time.Minute, "its end", func() bool { return c.Nodes[leader].Health() == nil })
				c.Crash(leader)
				image := c.TempDir()
				c.must(os.CopyFS(image, os.DirFS(c.logDirs[leader])))
				_, err = storage.Check(image)
				c.must(err)
			})
		})
	}
}

func TestReplayUnderWritesDoesNotFillTheVolume(t *testing.T) {
	replayUnderWrites(t, 0, 32*time.Second)
	replayUnderWrites(t, 80<<10, 50*time.Second) // the snapshot is larger than the reserve
}

func replayUnderWrites(t *testing.T, stateBytes uint64, restoreTime time.Duration) {
	runTiny(t, bulkOptions{stateBytes: stateBytes}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.write(leader, 40, 1<<10)
		c.catchesUp(follower, leader)
		c.Crash(follower)
		c.fsms[follower].restoreTime.Store(int64(restoreTime))
		c.fsms[follower].applyTime.Store(int64(60 * time.Millisecond))
		checkFit := c.limitVolume(follower, 512<<10)
		c.Start(follower)
		for range 700 {
			c.write(leader, 1, 1<<10)
			time.Sleep(100 * time.Millisecond)
			checkFit()
		}
		c.catchesUp(follower, leader)
	})
}

// While a snapshot is written, the volume has two files, and no room for a third.
func TestSnapshotDoesNotMakeTheNextOneDue(t *testing.T) {
	const stateBytes, writes = 300 << 10, 300 // more than the buffer of the file
	runTiny(t, bulkOptions{stateBytes: stateBytes}, func(c *bulk) {
		leader, _, _ := c.roles()
		checkFit := c.limitVolume(leader, 3*stateBytes)
		c.fsms[leader].flushTime.Store(int64(3 * time.Second))
		for range writes {
			c.write(leader, 1, 1<<10)
			time.Sleep(250 * time.Millisecond)
			checkFit()
		}
		if saves := c.fsms[leader].saves.Load(); saves > writes/32 { // the default trigger is at least 32 KiB
			c.Errorf("%d snapshots", saves)
		}
	})
}

// hungVolume does not report its space until the channel is closed, like an unreachable network file system.
type hungVolume struct {
	volume.Volume
	returns chan struct{}
}

func (v hungVolume) Space(dir string) (free, total int64, err error) {
	<-v.returns
	return v.Volume.Space(dir)
}

func TestHungSnapshotVolumeDoesNotStopTheLog(t *testing.T) {
	runTiny(t, bulkOptions{}, func(c *bulk) {
		leader, _, _ := c.roles()
		hung := hungVolume{c.disks[leader], make(chan struct{})}
		defer volume.Mount(c.dirs[leader], hung)()
		defer close(hung.returns)
		for range 20 { // the writer measures before each, and no snapshot is due
			ctx, cancel := context.WithTimeout(c.Context(), time.Second)
			_, err := c.Nodes[leader].Propose(ctx, make([]byte, 1<<10))
			cancel()
			c.must(err)
			time.Sleep(time.Second)
		}
	})
}

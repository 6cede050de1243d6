package raft_test

import (
	"context"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/test/simdisk"
	"pontoon.dev/go-shim/internal/volume"
	"pontoon.dev/go-shim/raft"
)

const segmentBytes = 16 << 20

func directoryBytes(dir string) int64 {
	bytes, _ := simdisk.New(dir, 0).Usage()
	return bytes
}

// sharedVolume holds a server's log beside its snapshots.
type sharedVolume struct {
	*simdisk.Disk
	logDir string
}

func (v sharedVolume) Space(dir string) (free, total int64, err error) {
	free, total, err = v.Disk.Space(dir)
	return max(free-directoryBytes(v.logDir), 0), total, err
}

// runWithKeptEntries gives f a leader whose log has three files, of which only kept entries need the first two.
func runWithKeptEntries(t *testing.T, f func(c *bulk, leader uint64)) {
	keepAll := func(config *raft.Config) { config.SnapshotBytes, config.LogTailBytes = 1<<40, 1<<30 }
	runBulk(t, bulkOptions{isOnDisk: true, stateBytes: 8 << 20, configure: keepAll}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.Crash(follower)
		c.write(leader, 33, 1<<20)
		_, err := c.Nodes[leader].TakeSnapshot(context.Background())
		c.must(err)
		c.write(leader, 1, 1)
		time.Sleep(10 * time.Second) // virtual time for several disk checks, which must remove nothing yet
		if bytes := directoryBytes(c.logDirs[leader]); bytes < 3*segmentBytes {
			c.Fatalf("the log has only %d bytes on a large volume", bytes)
		}
		f(c, leader)
		c.Start(follower)
		c.catchesUp(follower, leader)
		c.must(c.Nodes[leader].Health())
	})
}

func TestKeptEntriesMakeRoomForTheLog(t *testing.T) {
	runWithKeptEntries(t, func(c *bulk, leader uint64) {
		dir := c.logDirs[leader]
		c.Cleanup(volume.Mount(dir, simdisk.New(dir, 3*segmentBytes+1<<20)))
		// The last file has yet to get its blocks, so no spare file may hold them.
		c.within(5*time.Second, "two log files are removed", func() bool { return directoryBytes(dir) < 2*segmentBytes })
	})
}

func TestKeptEntriesMakeRoomForASnapshot(t *testing.T) {
	runWithKeptEntries(t, func(c *bulk, leader uint64) {
		// 6 MiB are free, which is more than the reserve and less than a snapshot.
		c.disks[leader].SetCapacity(3*segmentBytes + 14<<20)
		shared := sharedVolume{c.disks[leader], c.logDirs[leader]}
		c.Cleanup(volume.Mount(c.dirs[leader], shared))
		c.Cleanup(volume.Mount(c.logDirs[leader], shared))
		_, err := c.Nodes[leader].TakeSnapshot(context.Background())
		c.must(err)
	})
}

func TestKeptEntriesMakeRoomBeforeTheNextPeriodicCheck(t *testing.T) {
	runWithKeptEntries(t, func(c *bulk, leader uint64) {
		dir := c.logDirs[leader]
		c.Cleanup(volume.Mount(dir, simdisk.New(dir, 3*segmentBytes+1<<20)))
		c.write(leader, 5, 1<<20)
		if bytes := directoryBytes(dir); bytes >= 3*segmentBytes {
			c.Errorf("the log still has %d bytes", bytes)
		}
	})
}

package raft_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/snapdir"
	"pontoon.dev/go-shim/internal/storageinfo"
	"pontoon.dev/go-shim/raft"
)

// lockedLog is a log on disk whose calls can wait, as they do for the lock of a store that is saving.
type lockedLog struct {
	raft.Storage
	storageinfo.Log
	info storageinfo.Info

	checksWait, savesWait atomic.Bool
}

func newLockedLog(group raft.Storage) *lockedLog {
	info := storageinfo.Of(group)
	l := &lockedLog{Storage: group, Log: info.Log, info: info}
	l.info.Log, l.info.CheckFiles = l, l.CheckFilesNow
	return l
}

func waitWhile(isSet *atomic.Bool) {
	for isSet.Load() {
		time.Sleep(10 * time.Millisecond)
	}
}

func (l *lockedLog) StorageInfo() storageinfo.Info { return l.info }

func (l *lockedLog) CheckFilesNow() error {
	waitWhile(&l.checksWait)
	return l.Log.CheckFilesNow()
}

func (l *lockedLog) Save(change *raft.Change) error {
	waitWhile(&l.savesWait)
	return l.Storage.Save(change)
}

const sweptStateBytes = 1 << 20

// withUnsweptFile calls f with a leader whose previous snapshot file waits for a check of the log. Its volume has room
// for this many files.
func withUnsweptFile(t *testing.T, files float64, f func(c *bulk, leader uint64, log *lockedLog)) {
	runBulk(t, bulkOptions{isOnDisk: true, stateBytes: sweptStateBytes}, func(c *bulk) {
		for _, id := range c.Voters {
			c.Crash(id)
			c.logs[id] = newLockedLog(c.logs[id])
			c.Start(id)
		}
		leader, _, _ := c.roles()
		log := c.logs[leader].(*lockedLog)
		defer log.checksWait.Store(false)
		defer log.savesWait.Store(false)
		c.disks[leader].SetCapacity(int64(files * sweptStateBytes))
		for range 2 {
			c.write(leader, 1, 1)
			_, err := c.Nodes[leader].TakeSnapshot(c.Context())
			c.must(err)
			log.checksWait.Store(true)
		}
		if names := c.files(leader); len(names) != 2 {
			c.Fatalf("the snapshot directory has %v", names)
		}
		f(c, leader, log)
	})
}

func TestSnapshotOnAHungLogDoesNotBlockRescue(t *testing.T) {
	for files, want := range map[float64]error{100: nil, 2.5: syscall.ENOSPC} {
		withUnsweptFile(t, files, func(c *bulk, leader uint64, log *lockedLog) {
			log.savesWait.Store(true)
			c.write(leader, 1, 1)
			node := c.Nodes[leader]
			go node.TakeSnapshot(c.Context())
			time.Sleep(100 * time.Millisecond)
			ctx, cancel := context.WithTimeout(c.Context(), 10*time.Second)
			defer cancel()
			// The simulated volume does not count a rescue's file, so fill it instead.
			if want != nil {
				c.disks[leader].SetCapacity(2 * sweptStateBytes)
			}
			if _, err := node.Rescue(ctx, io.Discard); !errors.Is(err, want) {
				c.Errorf("with room for %v files, Rescue returns %v, want %v", files, err, want)
			}
		})
	}
}

func TestSnapshotOnANearlyFullVolumeWaitsForTheRoomOfAnOldFile(t *testing.T) {
	withUnsweptFile(t, 2.5, func(c *bulk, leader uint64, log *lockedLog) {
		log.savesWait.Store(true)
		c.write(leader, 1, 1)
		time.AfterFunc(1500*time.Millisecond, func() {
			log.savesWait.Store(false)
			log.checksWait.Store(false)
		})
		_, err := c.Nodes[leader].TakeSnapshot(c.Context())
		c.must(err)
	})
}

// A sweep must not remove a new snapshot because an earlier file of the same name was not needed.
func TestSweepThatWaitsForTheLogKeepsALaterFileOfTheSameName(t *testing.T) {
	withUnsweptFile(t, 100, func(c *bulk, leader uint64, log *lockedLog) {
		log.checksWait.Store(false)
		c.write(leader, 1, 1)
		node := c.Nodes[leader]
		name := c.nameOfNextSnapshot(leader)
		time.Sleep(5 * time.Second)
		c.put(leader, name)
		log.checksWait.Store(true)
		go raft.Sweep(node)
		time.Sleep(time.Second)
		_, err := node.TakeSnapshot(c.Context())
		c.must(err)
		log.checksWait.Store(false)
		time.Sleep(time.Second)
		if names := c.files(leader); len(names) != 1 || names[0] != name {
			c.Errorf("the snapshot directory has %v, want %s", names, name)
		}
	})
}

func (c *bulk) nameOfNextSnapshot(id uint64) string {
	digest := sha256.New()
	write, err := c.fsms[id].Save()
	c.must(errors.Join(err, write(digest)))
	return snapdir.Name(c.Nodes[id].State().AppliedIndex, digest.Sum(nil))
}

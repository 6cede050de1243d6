package raft_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/volume"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
)

// These tests lower the limit of the whole process, so none of them may be parallel.

// exhaustDescriptors makes every open fail with EMFILE, until release is called.
func exhaustDescriptors() (release func()) {
	var limit syscall.Rlimit
	set := func(err error) {
		if err != nil {
			panic(err)
		}
	}
	set(syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	set(syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}))
	return func() { set(syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)) }
}

func namesShortage(health error) bool {
	return strings.Contains(strings.ToLower(fmt.Sprint(health)), "too many open files")
}

// countingGroup is a user's storage that must see each change once.
type countingGroup struct {
	*storage.Group
	failures *atomic.Int32
}

func (g countingGroup) Save(change *raft.Change) error {
	err := g.Group.Save(change)
	if err != nil {
		g.failures.Add(1)
	}
	return err
}

// pausedLog is a server on a real disk whose next command waits for a new segment.
type pausedLog struct {
	*rafttest.Cluster
	disk     *storage.Disk
	failures atomic.Int32
	result   chan error // of that command
	release  func()
}

// segmentFiller is a command that does not fit twice into a segment.
var segmentFiller = make([]byte, 9<<20)

func withPausedLog(t *testing.T, wrap func(countingGroup) raft.Storage, test func(c *pausedLog)) {
	disk, err := storage.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	rafttest.Run(t, 1, func(servers *rafttest.Cluster) {
		c := &pausedLog{Cluster: servers, disk: disk, result: make(chan error, 1)}
		c.New = func(config raft.Config) (*raft.Node, error) {
			return raft.New(config, &bulkState{}, wrap(countingGroup{disk.Group(1), &c.failures}), c.Network.Endpoint(1))
		}
		c.StartAll()
		node := c.Leader()
		if _, err := node.Propose(context.Background(), segmentFiller); err != nil {
			c.Fatal(err)
		}
		c.release = exhaustDescriptors()
		defer c.release()
		go func() {
			_, err := node.Propose(context.Background(), segmentFiller)
			c.result <- err
		}()
		time.Sleep(2 * time.Second)
		test(c)
	})
	if err := disk.Close(); err != nil {
		t.Error(err)
	}
}

func embedded(g countingGroup) raft.Storage { return g }

// checkStored checks how many commands the disk has.
func (c *pausedLog) checkStored(want int) {
	c.Helper()
	stored, err := c.disk.Group(1).Load()
	count := 0
	for _, entry := range stored.Entries {
		if len(entry.Data) >= len(segmentFiller) {
			count++
		}
	}
	if err != nil || count != want {
		c.Errorf("%d commands are stored, want %d: %v", count, want, err)
	}
}

func TestLogWaitsForADescriptor(t *testing.T) {
	withPausedLog(t, embedded, func(c *pausedLog) {
		if health := c.Nodes[1].Health(); !errors.Is(health, raft.ErrDiskHangs) || !namesShortage(health) || len(c.result) > 0 {
			c.Errorf("%d commands have returned, and Health is %v", len(c.result), health)
		}
		c.release()
		if err := <-c.result; err != nil || c.failures.Load() > 0 {
			c.Errorf("%d calls of Save have failed, and Propose returns %v", c.failures.Load(), err)
		}
		c.Until("a healthy server", func() bool { return c.Nodes[1].Health() == nil })
		c.Crash(1)
		c.checkStored(2)
	})
}

func TestNodeStopsWhileItWaitsForADescriptor(t *testing.T) {
	for name, stop := range map[string]func(*raft.Node) error{
		"Close":    (*raft.Node).Close,
		"Shutdown": func(node *raft.Node) error { return node.Shutdown(context.Background()) },
	} {
		withPausedLog(t, embedded, func(c *pausedLog) {
			if err := stop(c.Nodes[1]); err != nil {
				c.Errorf("%s: %v", name, err)
			}
			if err := <-c.result; !errors.Is(err, raft.ErrClosed) {
				c.Errorf("Propose during %s: %v", name, err)
			}
			c.checkStored(1)
		})
	}
}

func TestWrappedGroupWaitsForADescriptor(t *testing.T) {
	wrapped := func(g countingGroup) raft.Storage { return struct{ raft.Storage }{g} }
	withPausedLog(t, wrapped, func(c *pausedLog) {
		if health := c.Nodes[1].Health(); !namesShortage(health) || c.Nodes[1].Err() != nil {
			c.Errorf("Health returns %v, and Err %v", health, c.Nodes[1].Err())
		}
		if err := c.Nodes[1].Close(); err != nil {
			c.Errorf("Close: %v", err)
		}
		c.checkStored(1)
	})
}

// ownChanges builds its own changes, so its Group knows of no node.
type ownChanges struct{ raft.Storage }

func (s ownChanges) Save(c *raft.Change) error {
	return s.Storage.Save(&raft.Change{Term: c.Term, HasVote: c.HasVote, VotedFor: c.VotedFor, Snapshot: c.Snapshot,
		EntriesFrom: c.EntriesFrom, Entries: c.Entries, CommitIndex: c.CommitIndex})
}

// The node cannot know what such a storage has done before it failed.
func TestAnotherStorageIsNotRetried(t *testing.T) {
	opaque := func(g countingGroup) raft.Storage { return ownChanges{g} }
	withPausedLog(t, opaque, func(c *pausedLog) {
		if err := <-c.result; !errors.Is(err, raft.ErrStorage) || c.failures.Load() != 1 {
			c.Errorf("%d calls of Save have failed, and Propose returns %v", c.failures.Load(), err)
		}
		c.checkStored(1)
	})
}

// tripwire begins a shortage of five seconds at one of the points that a test passes.
type tripwire struct {
	c       *bulk
	left    atomic.Int32 // points before the shortage
	isOver  atomic.Bool
	isNamed atomic.Bool // by the Health of a server
}

func (w *tripwire) pass() {
	if w.left.Add(-1) != -1 {
		return
	}
	release := exhaustDescriptors()
	time.AfterFunc(5*time.Second, func() {
		for _, node := range w.c.Nodes {
			if namesShortage(node.Health()) {
				w.isNamed.Store(true)
			}
		}
		release()
		w.isOver.Store(true)
	})
}

// trippingVolume has a point after each write and sync, so that one lies between any two opens of a snapshot.
type trippingVolume struct {
	volume.Volume
	wire *tripwire
}

func (v trippingVolume) Write(file *os.File, b []byte) (int, error) {
	defer v.wire.pass()
	return v.Volume.Write(file, b)
}

func (v trippingVolume) Sync(file *os.File) error {
	defer v.wire.pass()
	return v.Volume.Sync(file)
}

// useSnapshots writes, verifies, backs up, sends, receives and restores a snapshot.
func (w *tripwire) useSnapshots() {
	c, ctx := w.c, context.Background()
	leader, follower, _ := c.roles()
	c.Network.Isolate(follower, true)
	time.Sleep(5 * time.Second)
	c.write(leader, 3, 10)
	for range 2 { // the second call verifies the file
		w.pass()
		_, err := c.Nodes[leader].TakeSnapshot(ctx)
		c.must(err)
	}
	w.pass()
	_, err := c.Nodes[leader].Backup(ctx, io.Discard)
	c.must(err)
	w.pass()
	c.Network.Isolate(follower, false)
	c.catchesUp(follower, leader)
	c.write(leader, 1, 10)
	w.pass()
	_, err = c.Nodes[leader].TakeSnapshot(ctx)
	c.must(err)
	time.Sleep(10 * time.Second)
	for _, id := range []uint64{leader, follower} {
		node := c.Nodes[id]
		if node.Health() != nil || node.Stats().SnapshotFailures > 0 || len(c.files(id)) != 1 {
			c.Errorf("server %d has the files %q and the health %v", id, c.files(id), node.Health())
		}
	}
	if c.fsms[follower].restores.Load() != 1 || strings.Contains(c.Logs(), "corrupt") {
		c.Errorf("the follower has restored %d snapshots:\n%s", c.fsms[follower].restores.Load(), c.Logs())
	}
}

func TestSnapshotsWaitForADescriptorAtEachStep(t *testing.T) {
	for point, hasTripped := int32(0), true; hasTripped && !t.Failed(); point++ {
		runBulk(t, bulkOptions{}, func(c *bulk) {
			wire := &tripwire{c: c}
			wire.left.Store(point)
			for id, dir := range c.dirs {
				volume.Mount(dir, trippingVolume{c.disks[id], wire}) // runBulk unmounts it
			}
			defer time.Sleep(10 * time.Second) // ends the shortage after a failure
			wire.useSnapshots()
			if hasTripped = wire.isOver.Load(); hasTripped && !wire.isNamed.Load() || !hasTripped && point < 10 {
				c.Errorf("no server has reported the shortage at point %d", point)
			}
		})
	}
}

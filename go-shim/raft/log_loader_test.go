package raft_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
)

func withoutSnapshots(config *raft.Config) { config.SnapshotBytes = 1 << 40 }

// writeMarked commits a command that flipMark can find, between some others.
func (c *bulk) writeMarked(leader uint64) {
	c.write(leader, 5, 100<<10)
	_, err := c.Nodes[leader].Propose(context.Background(), []byte("the marked command"))
	c.must(err)
	c.write(leader, 5, 100<<10)
}

// flipMark flips a bit of the marked command on a server's disk. The next call repairs it.
func (c *bulk) flipMark(id uint64) {
	file, err := os.OpenFile(filepath.Join(c.logDirs[id], "log-1"), os.O_RDWR, 0)
	c.must(err)
	defer file.Close()
	content, err := io.ReadAll(file)
	c.must(err)
	at := bytes.Index(content, []byte("he marked command")) - 1
	_, err = file.WriteAt([]byte{content[at] ^ 1}, int64(at))
	c.must(err)
}

func TestFollowerCatchesUpFromTheLeadersDisk(t *testing.T) {
	bothKinds(t, bulkOptions{isOnDisk: true, configure: withoutSnapshots}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.Crash(follower)
		c.write(leader, 40, 100<<10)
		time.Sleep(5 * time.Second)
		c.Start(follower)
		c.catchesUp(follower, leader)
		if count, restores := c.fsms[follower].count.Load(), c.fsms[follower].restores.Load(); count != 40 || restores != 0 {
			c.Errorf("%d commands after %d restores", count, restores)
		}
	})
}

// The leader takes several snapshots during the transfer. Its disk must keep the entries that they cover.
func TestEntriesStayOnDiskDuringASnapshotTransfer(t *testing.T) {
	bothKinds(t, bulkOptions{isOnDisk: true, stateBytes: 400 << 10}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.strand(leader, follower)
		c.slowDown(follower, 10<<10)
		defer c.keepWriting(leader, 1<<10)()
		before := c.fsms[follower].restores.Load()
		c.Start(follower)
		time.Sleep(2 * time.Minute)
		c.catchesUp(follower, leader)
		if restores := c.fsms[follower].restores.Load() - before; restores != 1 {
			c.Errorf("%d restores\n%s", restores, c.Logs())
		}
	})
}

func TestCorruptEntryIsReplacedByASnapshot(t *testing.T) {
	bothKinds(t, bulkOptions{isOnDisk: true, configure: withoutSnapshots}, func(c *bulk) {
		leader, follower, other := c.roles()
		c.Crash(follower)
		c.writeMarked(leader)
		time.Sleep(5 * time.Second)
		c.flipMark(leader)
		c.Crash(other)
		c.Start(follower)
		c.catchesUp(follower, leader)
		c.must(c.Nodes[leader].Health())
		if c.fsms[follower].restores.Load() != 1 || !strings.Contains(c.Logs(), "reading the log failed") {
			c.Errorf("%d restores\n%s", c.fsms[follower].restores.Load(), c.Logs())
		}
	})
}

func TestLeaderThatCannotReplaceACorruptEntryStepsDown(t *testing.T) {
	withoutFiles := func(config *raft.Config) { config.SnapshotDir = "" }
	runBulk(t, bulkOptions{isOnDisk: true, configure: withoutFiles}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.Crash(follower)
		c.writeMarked(leader)
		time.Sleep(5 * time.Second)
		c.flipMark(leader)
		c.Start(follower)
		c.within(time.Minute, "the follower catches up", func() bool { return c.fsms[follower].count.Load() == 11 })
		if health := c.Nodes[leader].Health(); !errors.Is(health, raft.ErrSnapshotFailed) || !errors.Is(health, storage.ErrDamaged) {
			c.Errorf("Health is %v", health)
		}
	})
}

func TestLogTailServesAFollowerOnAFullVolume(t *testing.T) {
	longTail := func(config *raft.Config) { config.LogTailBytes = 1 << 20 }
	runBulk(t, bulkOptions{isOnDisk: true, isDurable: true, stateBytes: 1 << 20, configure: longTail}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.disks[leader].SetCapacity(100 << 10)
		c.must(c.disks[leader].Charge(99 << 10))
		c.strand(leader, follower)
		c.Start(follower)
		c.within(time.Minute, "the follower catches up", func() bool { return c.fsms[follower].count.Load() == 24 })
	})
}

func TestUnreadableEntryPausesTheStateMachine(t *testing.T) {
	runBulk(t, bulkOptions{isOnDisk: true, configure: withoutSnapshots}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.write(leader, 30, 100<<10) // the first reads end before the mark
		c.writeMarked(leader)
		c.catchesUp(follower, leader)
		c.fsms[follower].applyTime.Store(int64(time.Second))
		c.Start(follower)
		c.flipMark(follower)
		time.Sleep(time.Minute)
		health, count := c.Nodes[follower].Health(), c.fsms[follower].count.Load()
		if !errors.Is(health, raft.ErrApplyStalled) || !errors.Is(health, storage.ErrDamaged) || count > 35 {
			c.Fatalf("%d commands are applied, and Health is %v", count, health)
		}
		c.flipMark(follower)
		c.catchesUp(follower, leader)
	})
}

// digestState is a hash of all commands in their order.
type digestState struct {
	mu     sync.Mutex
	digest [sha256.Size]byte
}

func (d *digestState) get() [sha256.Size]byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.digest
}

func (d *digestState) Apply(entry raft.Entry) any {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.digest = sha256.Sum256(slices.Concat(d.digest[:], entry.Command))
	return d.digest
}

func (d *digestState) Save() (func(io.Writer) error, error) {
	digest := d.get()
	return func(w io.Writer) error { _, err := w.Write(digest[:]); return err }, nil
}

func (d *digestState) Restore(snapshot raft.Snapshot) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, err := io.ReadFull(snapshot.State, d.digest[:])
	return err
}

// encrypted changes the commands on their way to the disk, as a user's storage may.
type encrypted struct{ *storage.Group }

func inverted(entries []raft.LogEntry) []raft.LogEntry {
	entries = slices.Clone(entries)
	for i, entry := range entries {
		if !entry.Change {
			entries[i].Data = slices.Clone(entry.Data)
			for at := range entry.Data {
				entries[i].Data[at] ^= 0xff
			}
		}
	}
	return entries
}

func (e encrypted) Save(change *raft.Change) error {
	own := *change
	own.Entries = inverted(change.Entries)
	return e.Group.Save(&own)
}

func (e encrypted) Load() (raft.Stored, error) {
	stored, err := e.Group.Load()
	stored.Entries = inverted(stored.Entries)
	return stored, err
}

// Servers restart and catch up through snapshots and changes of leader. Server 1 encrypts its log.
func TestServersOnDiskApplyTheSameCommands(t *testing.T) {
	for seed := range uint64(4) {
		rafttest.Run(t, 3, func(c *rafttest.Cluster) {
			random, root, states := rand.New(rand.NewPCG(seed, 1)), c.TempDir(), map[uint64]*digestState{}
			disk, err := storage.Open(filepath.Join(root, "log"))
			if err != nil {
				c.Fatal(err)
			}
			c.Cleanup(func() { disk.Close() })
			c.New = func(config raft.Config) (*raft.Node, error) {
				id := config.ID
				config.SnapshotDir, config.SnapshotBytes, config.LogTailBytes = filepath.Join(root, fmt.Sprint(id)), 300<<10, 200<<10
				var log raft.Storage = disk.Group(id)
				if id == 1 {
					log = encrypted{disk.Group(id)}
				}
				states[id] = &digestState{}
				return raft.New(config, states[id], log, c.Network.Endpoint(id))
			}
			c.StartAll()
			var want digestState
			for round := range 12 {
				down := 1 + random.Uint64N(3)
				c.Crash(down)
				for range random.IntN(20) {
					command := bytes.Repeat([]byte{byte(round), byte(random.Uint32())}, random.IntN(20<<10))
					result, err := c.Leader().Propose(context.Background(), command)
					if err != nil || result.Value != want.Apply(raft.Entry{Command: command}) {
						c.Fatalf("round %d: the leader has another state, or: %v", round, err)
					}
				}
				time.Sleep(3 * time.Second)
				c.Start(down)
				c.Until("equal states", func() bool { return states[down].get() == want.get() && c.Nodes[down].Health() == nil })
			}
		})
	}
}

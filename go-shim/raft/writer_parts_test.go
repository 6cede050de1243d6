package raft_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
)

// interruptedDisk ends its server's run at one Save, and checks each Save against the contract of raft.Change.
type interruptedDisk struct {
	raft.Storage
	t *testing.T

	mu          sync.Mutex
	savesLeft   int // -1 if no Save is interrupted
	interrupt   func(save func() error) error
	commitIndex uint64
}

func (d *interruptedDisk) Save(change *raft.Change) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if change.CommitIndex < d.commitIndex {
		d.t.Errorf("the commit index falls from %d to %d", d.commitIndex, change.CommitIndex)
	}
	save := func() error {
		d.commitIndex = change.CommitIndex
		return d.Storage.Save(change)
	}
	if change.EntriesFrom == 0 || d.savesLeft < 0 {
		return save()
	}
	d.savesLeft--
	if d.savesLeft >= 0 {
		return save()
	}
	return d.interrupt(save)
}

// interruptions are the ways in which a run ends at a Save.
var interruptions = map[string]func(node *raft.Node, save func() error) error{
	"crash":        func(node *raft.Node, save func() error) error { defer node.Stop(); return save() },
	"failed write": func(*raft.Node, func() error) error { return io.ErrShortWrite },
	"failed sync":  func(_ *raft.Node, save func() error) error { return errors.Join(save(), io.ErrShortWrite) },
}

// backends open a server's storage, and return a function that closes it. Only the log on disk needs that.
var backends = map[string]func(t *testing.T) (open func() (raft.Storage, func() error)){
	"custom": func(*testing.T) func() (raft.Storage, func() error) {
		custom := &rafttest.Storage{}
		return func() (raft.Storage, func() error) { return custom, func() error { return nil } }
	},
	"disk": func(t *testing.T) func() (raft.Storage, func() error) {
		dir := t.TempDir()
		return func() (raft.Storage, func() error) {
			disk, err := storage.Open(dir)
			if err != nil {
				t.Fatal(err)
			}
			return disk.Group(1), disk.Close
		}
	},
}

// dividedBatch is a batch with three commands, each of which a leader with a slow disk saves in a part of its own.
type dividedBatch struct {
	size           int  // of a command; the identity cannot wrap one that is longer than 1 MiB
	isIdentityLast bool // before the batch, the stored identity follows the last entry
	isCommitted    bool // the followers have the batch before the leader begins to save it
	hasSnapshot    bool
	changeAt       int // the position of a membership change, from 1, or 0
}

// commandsAfter has the number of stored commands after each number of parts. Two empty parts measure the sync.
var commandsAfter = []int{0, 1, 1, 1, 2, 3}

var dividedBatches = map[string]dividedBatch{
	"committed commands":                 {size: mib, isCommitted: true},
	"snapshot":                           {size: mib, hasSnapshot: true},
	"snapshot and long commands":         {size: mib + 1, hasSnapshot: true},
	"long commands replace the identity": {size: mib + 1, isIdentityLast: true},
	"change after the commands":          {size: mib, changeAt: 4},
	"change replaces the identity":       {size: mib, isIdentityLast: true, changeAt: 1},
}

func (b dividedBatch) start(c *burst) {
	if b.isCommitted {
		defer c.disks[c.id].syncTime.Store(c.disks[c.id].syncTime.Swap(int64(300 * time.Millisecond)))
	}
	c.startBehindASave()
	for position, number := 1, 0; position <= 4; position++ {
		if position == b.changeAt {
			go func() { _ = c.leader.ForceRemoveServer(c.Context(), c.follower()) }() // the server stops during the call
			synctest.Wait()
		} else if number < 3 {
			c.start(number, b.size)
			number++
		}
	}
	if b.hasSnapshot {
		c.snapshot()
	}
}

func TestServerRestartsFromEveryPartOfABatch(t *testing.T) {
	for name, batch := range dividedBatches {
		for backend := range backends {
			for interruption := range interruptions {
				for part := range len(commandsAfter) - 1 {
					t.Run(fmt.Sprint(name, "/", backend, "/", interruption, "/", part), func(t *testing.T) {
						runBurst(t, 3, fastDisk, changeable, func(c *burst) {
							interruptBatch(c, backends[backend](c.T), batch, part, interruptions[interruption])
						})
					})
				}
			}
		}
	}
}

// interruptBatch moves the leader's data to another storage, and stops the leader at a part of its next long batch.
func interruptBatch(
	c *burst, open func() (raft.Storage, func() error), batch dividedBatch, part int, interrupt func(*raft.Node, func() error) error,
) {
	backend, closeBackend := open()
	disk := &interruptedDisk{Storage: backend, t: c.T, savesLeft: -1}
	c.moveLeaderTo(disk)
	c.compactLog()
	if !batch.isIdentityLast {
		c.expectSuccess(c.propose(c.Context(), 1, 8)()) // this entry wraps the identity
	}
	before, identity := c.leader.State(), c.leader.Identity()
	c.disks[c.id].bytesPerSecond.Store(2 * mib)
	batch.start(c)
	disk.mu.Lock()
	disk.savesLeft = part
	disk.interrupt = func(save func() error) error { return interrupt(c.leader, save) }
	disk.mu.Unlock()
	c.Until("the leader stops", func() bool { return isDone(c.leader) })
	committed := c.leader.State().CommitIndex
	c.Crash(c.id)
	if err := closeBackend(); err != nil {
		c.Fatal(err)
	}

	backend, closeBackend = open()
	defer closeBackend()
	defer c.Crash(c.id)
	stored, err := backend.Load()
	if err != nil {
		c.Fatal(err)
	}
	if stored.Term != before.Term || !stored.HasVote || stored.VotedFor != c.id || stored.CommitIndex > committed {
		c.Errorf("the storage has term %d, vote %d and commit index %d", stored.Term, stored.VotedFor, stored.CommitIndex)
	}
	c.Stores[c.id] = &rafttest.Storage{Backend: backend}
	c.Start(c.id)
	restarted := c.Nodes[c.id]
	if now := restarted.Identity(); now.Storage != identity.Storage || now.Cluster != identity.Cluster {
		c.Errorf("the identity was %+v, and is %+v", identity, now)
	}
	commands := int(restarted.State().LastIndex - before.LastIndex)
	if batch.changeAt == 1 {
		commands = max(commands-1, 0)
	}
	if commands != commandsAfter[part] && commands != commandsAfter[part+1] {
		c.Errorf("%d commands of the batch are stored", commands)
	}
	c.Until("the restarted server applies the commands", func() bool { return c.fsms[c.id].count(2) > 0 })
	applied := []int{c.fsms[c.id].count(1), c.fsms[c.id].count(2)}
	if !slices.Equal(applied, []int{1, 1}) || strings.Contains(c.Logs(), "rolled-back") {
		c.Errorf("the commands were applied %v times\n%s", applied, c.Logs())
	}
}

func isDone(node *raft.Node) bool {
	select {
	case <-node.Done():
		return true
	default:
		return false
	}
}

// moveLeaderTo restarts the leader on a storage that gets a copy of its data, and makes it the leader again.
func (c *burst) moveLeaderTo(backend raft.Storage) {
	c.Crash(c.id)
	stored, err := c.Stores[c.id].Load()
	if err == nil {
		err = backend.Save(&raft.Change{
			Term: stored.Term, HasVote: stored.HasVote, VotedFor: stored.VotedFor,
			EntriesFrom: 1, Entries: stored.Entries, CommitIndex: stored.CommitIndex,
		})
	}
	if err != nil {
		c.Fatal(err)
	}
	c.Stores[c.id] = &rafttest.Storage{Backend: backend}
	other := c.Leader()
	c.Start(c.id)
	time.Sleep(time.Second)
	if err := other.TransferLeadership(c.Context(), c.id); err != nil {
		c.Fatal(err)
	}
	time.Sleep(time.Second)
	synctest.Wait()
	c.leader = c.Nodes[c.id]
}

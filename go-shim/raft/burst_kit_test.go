//go:build go1.25

package raft_test

import (
	"context"
	"encoding/binary"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

const kib, mib = 1 << 10, 1 << 20

// ratedDisk is a storage whose writes take a time in proportion to their size.
type ratedDisk struct {
	*rafttest.Storage
	bytesPerSecond, syncTime atomic.Int64
}

func (d *ratedDisk) Save(change *raft.Change) error {
	var bytes int64
	for _, entry := range change.Entries {
		bytes += int64(len(entry.Data))
	}
	d.SetDelay(time.Duration(d.syncTime.Load() + bytes*int64(time.Second)/d.bytesPerSecond.Load()))
	return d.Storage.Save(change)
}

// numbers is an FSM that remembers the number with which each command begins.
type numbers struct {
	mu      sync.Mutex
	applied map[uint64]int

	applyTime atomic.Int64
}

func (n *numbers) Apply(entry raft.Entry) any {
	time.Sleep(time.Duration(n.applyTime.Load()))
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(entry.Command) >= 8 {
		n.applied[binary.BigEndian.Uint64(entry.Command)]++
	}
	return nil
}

func (n *numbers) count(number uint64) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.applied[number]
}

func (*numbers) Restore(raft.Snapshot) error { return nil }

func (*numbers) Save() (func(io.Writer) error, error) {
	return func(io.Writer) error { return nil }, nil
}

func numbered(number, size int) []byte {
	command := make([]byte, size)
	binary.BigEndian.PutUint64(command, uint64(number))
	return command
}

// burst is a cluster whose disks have a rate. Its servers forward commands.
type burst struct {
	*rafttest.Cluster
	leader *raft.Node
	id     uint64 // of the leader
	disks  map[uint64]*ratedDisk
	fsms   map[uint64]*numbers
}

func runBurst(t *testing.T, servers int, diskRate int64, configure func(*raft.Config), f func(c *burst)) {
	rafttest.Run(t, servers, func(nodes *rafttest.Cluster) {
		c := &burst{Cluster: nodes, disks: map[uint64]*ratedDisk{}, fsms: map[uint64]*numbers{}}
		c.New = func(config raft.Config) (*raft.Node, error) {
			id := config.ID
			c.disks[id], c.fsms[id] = &ratedDisk{Storage: c.Stores[id]}, &numbers{applied: map[uint64]int{}}
			c.disks[id].bytesPerSecond.Store(diskRate)
			c.disks[id].syncTime.Store(int64(5 * time.Millisecond))
			if config.ForwardProposals = true; configure != nil {
				configure(&config)
			}
			return raft.New(config, c.fsms[id], c.disks[id], c.Network.Endpoint(id))
		}
		c.Network.SetLinks(rafttest.Link{Delay: time.Millisecond})
		c.StartAll()
		c.Leader()
		time.Sleep(time.Second)
		c.leader = c.Leader()
		c.id = c.leader.State().ID
		f(c)
	})
}

func (c *burst) follower() uint64 { return c.id%uint64(len(c.Voters)) + 1 }

// concurrently starts count calls. The returned function waits for their errors.
func concurrently(count int, call func(i int) error) (wait func() []error) {
	errs := make([]error, count)
	var calls sync.WaitGroup
	for i := range errs {
		calls.Go(func() { errs[i] = call(i) })
	}
	return func() []error { calls.Wait(); return errs }
}

// propose starts count calls at the leader, with commands of this size that are numbered from 0.
func (c *burst) propose(ctx context.Context, count, size int) (wait func() []error) {
	return concurrently(count, func(i int) error {
		_, err := c.leader.Propose(ctx, numbered(i, size))
		return err
	})
}

func (c *burst) expectSuccess(errs []error) {
	c.Helper()
	for i, err := range errs {
		if err != nil {
			c.Fatalf("call %d of %d: %v\n%s", i, len(errs), err, c.Logs())
		}
	}
}

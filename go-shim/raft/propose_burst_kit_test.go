package raft_test

import (
	"context"
	"encoding/binary"
	"io"
	"slices"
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

func (*numbers) Restore(snapshot raft.Snapshot) error {
	_, err := io.Copy(io.Discard, snapshot.State)
	return err
}

func (*numbers) Save() (func(io.Writer) error, error) {
	return func(w io.Writer) error { _, err := io.WriteString(w, "no state"); return err }, nil
}

func numbered(number, size int) []byte {
	command := make([]byte, size)
	binary.BigEndian.PutUint64(command, uint64(number))
	return command
}

// burst is a cluster whose disks have a rate. Its servers forward commands, and their FSMs are volatile.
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
			_, isRestart := c.disks[id]
			c.disks[id], c.fsms[id] = &ratedDisk{Storage: c.Stores[id]}, &numbers{applied: map[uint64]int{}}
			c.disks[id].bytesPerSecond.Store(diskRate)
			c.disks[id].syncTime.Store(int64(5 * time.Millisecond))
			config.ForwardProposals, config.VolatileFSM = true, true
			if configure != nil {
				configure(&config)
			}
			if config.Voters == nil && !isRestart {
				if err := raft.Bootstrap(c.Stores[id], membersOf(c.Voters)...); err != nil {
					return nil, err
				}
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

// declining makes every voter decline the offer of a leader with a slow disk, and then calls configure, if there is one.
func declining(configure func(*raft.Config)) func(*raft.Config) {
	return func(config *raft.Config) {
		config.AvoidLeadership = true
		if configure != nil {
			configure(config)
		}
	}
}

// changeable makes runBurst bootstrap the servers, so that the members can change.
func changeable(config *raft.Config) { config.Voters = nil }

func membersOf(ids []uint64) (members []raft.Member) {
	for _, id := range ids {
		members = append(members, raft.Member{ID: id})
	}
	return members
}

// keepsLeader runs f, and fails the test if the leader loses its term meanwhile.
func (c *burst) keepsLeader(f func()) {
	c.Helper()
	term := c.leader.State().Term
	f()
	if s := c.leader.State(); s.Term != term || s.Role != raft.Leader {
		c.Errorf("the leader of term %d has the state %+v\n%s", term, s, c.Logs())
	}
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

func repeated(count, size int) []int { return slices.Repeat([]int{size}, count) }

// snapshot makes the leader's next batch replace all applied entries.
func (c *burst) snapshot() {
	c.Helper()
	if err := c.leader.Snapshot(c.leader.State().AppliedIndex, []byte("state")); err != nil {
		c.Fatal(err)
	}
}

// compactLog leaves the leader's stored log with nothing but its identity.
func (c *burst) compactLog() {
	c.Helper()
	c.expectSuccess(c.propose(c.Context(), 1, 8)())
	c.snapshot()
	time.Sleep(100 * time.Millisecond)
}

// startBehindASave starts commands of these sizes, numbered from 0, while the leader is in an idle Save. They
// therefore form one batch, together with whatever the caller adds before that Save ends.
func (c *burst) startBehindASave(sizes ...int) {
	c.Helper()
	began := time.Now()
	for c.leader.Stats().Saving == 0 {
		time.Sleep(time.Millisecond)
		if time.Since(began) > time.Minute {
			c.Fatal("the leader saves nothing")
		}
	}
	for i, size := range sizes {
		c.start(i, size)
	}
}

func (c *burst) start(number, size int) {
	c.Helper()
	if _, _, err := c.leader.Start(numbered(number, size)); err != nil {
		c.Fatal(err)
	}
}

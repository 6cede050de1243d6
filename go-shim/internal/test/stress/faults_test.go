package stress

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// injectFault causes one fault, usually at the leader, and ends it. An operator's call may fail.
func (c *cluster) injectFault(r *rand.Rand) {
	other := c.anyID(r)
	victim := cmp.Or(c.leader(), other)
	leader := c.server(victim).node
	if r.IntN(4) == 0 {
		victim = other
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond+within(r, 8*time.Second))
	defer cancel()
	m, member := c.machines[victim], raft.Member{ID: other, Address: rafttest.Address(other)}
	switch r.IntN(14) {
	case 0, 1, 2:
		c.restart(ctx, r, victim)
	case 3, 4:
		_ = leader.TransferLeadership(ctx, other)
	case 5:
		c.network.Isolate(victim, true)
		time.Sleep(within(r, 5*time.Second))
		c.network.Isolate(victim, false)
	case 6:
		c.network.SetLink(victim, other, rafttest.Link{Down: true})
		time.Sleep(within(r, 4*time.Second))
		c.network.SetLinks(c.link)
	case 7:
		lossy := c.link
		lossy.Loss, lossy.Duplication, lossy.Jitter = r.Float64()/8, r.Float64()/2, within(r, 50*time.Millisecond)
		c.network.SetLinks(lossy)
		time.Sleep(within(r, 4*time.Second))
		c.network.SetLinks(c.link)
	case 8:
		m.stall.Store(int64(within(r, 6*time.Second)))
	case 9:
		m.applyTime.Store(int64(within(r, 200*time.Millisecond)))
		time.Sleep(within(r, 5*time.Second))
		m.applyTime.Store(0)
	case 10:
		_ = leader.DemoteServer(ctx, victim)
	case 11:
		member.Learner = r.IntN(3) == 0
		_ = leader.AddServer(ctx, member)
	case 12:
		_ = leader.ReplaceServer(ctx, victim, member)
	case 13:
		m.bytesPerSecond.Store(c.diskRate / 8)
		time.Sleep(within(r, 4*time.Second))
		m.bytesPerSecond.Store(c.diskRate)
	}
}

// restart stops a server by Shutdown, by a failed write or by a crash.
func (c *cluster) restart(ctx context.Context, r *rand.Rand, id uint64) {
	switch r.IntN(3) {
	case 0:
		_ = c.server(id).node.Shutdown(ctx)
	case 1:
		c.machines[id].Fail(errors.New("the disk has failed"))
		time.Sleep(within(r, time.Second))
	}
	c.crash(id)
	time.Sleep(within(r, 3*time.Second))
	c.start(id)
}

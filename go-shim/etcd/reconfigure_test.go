package etcd

import (
	"context"
	"testing"
)

func TestLeaseLastsOnlyAsLongAsTheFollowersPromise(t *testing.T) {
	c := config(0, nil)
	c.ReadOnlyOption, c.ElectionTick = ReadOnlyLeaseBased, 30
	w := newWorld(t, newPontoon, *c, host{}, 3)
	w.config.ElectionTick = 10
	w.start(2, true)
	w.start(3, true)
	old := w.programs[1]
	old.ReadIndex([]byte("starts the lease"))
	w.settle()
	written := w.replaceLeader()
	old.ReadIndex([]byte("late"))
	w.settle()
	if len(old.reads) == 0 || old.hasStaleRead("late", written) {
		t.Fatalf("reads %v after write %d", old.reads, written)
	}
}

func TestCommitOfARemovalMustBeSynced(t *testing.T) {
	w := newWorld(t, newPontoon, *config(0, nil), host{}, 2)
	leader := w.programs[1]
	before := w.write(1, "a")
	w.must(leader.ProposeConfChange(remove(2)))
	for _, id := range []uint64{1, 2} {
		for _, m := range w.work(w.programs[id]) {
			w.deliver(m)
		}
	}
	rd := leader.Ready()
	if len(rd.CommittedEntries) != 1 || readHardState(rd.HardState).commit != before+1 || !rd.MustSync {
		t.Fatalf("the Ready that commits the removal is %+v", rd)
	}
}

func TestSuccessorThatAppliesLateNeedsNoTimeout(t *testing.T) {
	for _, ids := range [][]uint64{{1, 2}, {1, 2, 3}} {
		c := newCluster(t, ids...)
		old := c.leader()
		c.propose(old, "a")
		c.agree("a")
		for _, s := range c.servers {
			s.lags = s != old
		}
		c.loses = func(m message) bool { return m.to == old.id && old.soft.RaftState != StateLeader }
		if err := old.ProposeConfChange(context.Background(), remove(old.id)); err != nil {
			t.Fatal(err)
		}
		c.tick("the leader has stepped down", func() bool { return old.soft.RaftState != StateLeader })
		for _, s := range c.servers {
			s.catchUp(c)
		}
		c.settle()
		if other := c.servers[old.id%2+1]; other.soft.Lead == None || other.soft.Lead == old.id {
			t.Errorf("%d servers: server %d is in the state %v", len(ids), other.id, other.soft)
		}
	}
}

// Servers tick at different moments, so the followers may be a whole tick ahead of the leader.
func TestLeaseEndsBeforeAFollowerThatTicksEarlierVotes(t *testing.T) {
	for _, ticks := range []int{2, 3, 5, 9, 10} {
		c := config(0, nil)
		c.ReadOnlyOption, c.ElectionTick = ReadOnlyLeaseBased, ticks
		w := newWorld(t, newPontoon, *c, host{}, 3)
		leader := w.programs[1]
		leader.ReadIndex([]byte("is confirmed by a majority"))
		w.settle()
		if len(leader.reads) != 1 {
			t.Fatalf("ElectionTick %d: the first read was not served", ticks)
		}
		w.isolated = 1
		w.tick(1, ticks-2)
		leader.ReadIndex([]byte("late"))
		w.settle()
		if len(leader.reads) != 1 {
			t.Errorf("ElectionTick %d: the lease still holds after %d ticks", ticks, ticks-2)
		}
	}
}

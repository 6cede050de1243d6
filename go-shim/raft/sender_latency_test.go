package raft_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// These tests count, in virtual time, the round trips and the syncs for which independent calls wait.

// latencyCell is a cluster whose disks are fast, except for the named ones.
type latencyCell struct {
	voters     int
	hasLearner bool // it is the server that reads and forwards
	hasLease   bool
	keepsState bool // Config.VolatileFSM is not set
	roundTrip  time.Duration
	slowDisks  string // l: the leader's, r: that of the server that reads and forwards, o: all others
}

const fastSync, slowSync = 2 * time.Millisecond, 40 * time.Millisecond

// latencies has the 90th percentile of each kind of call.
type latencies struct{ write, leaderRead, followerRead, forwarded time.Duration }

func (cell latencyCell) start(c *rafttest.Cluster) (leader, reader *raft.Node) {
	members := membersOf(c.Voters)
	members[len(members)-1].Learner = cell.hasLearner
	c.New = func(config raft.Config) (*raft.Node, error) {
		config.Voters, config.ForwardProposals = nil, true
		config.ReadLease, config.VolatileFSM = cell.hasLease, !cell.keepsState
		if err := raft.Bootstrap(c.Stores[config.ID], members...); err != nil {
			return nil, err
		}
		return raft.New(config, &bulkState{}, c.Stores[config.ID], c.Network.Endpoint(config.ID))
	}
	c.Network.SetLinks(rafttest.Link{Delay: cell.roundTrip / 2})
	c.StartAll()
	leader = c.Leader()
	time.Sleep(3 * time.Second)
	reader = c.Nodes[uint64(len(members))]
	if reader == leader {
		reader = c.Nodes[1]
	}
	for id, node := range c.Nodes {
		letter := cmp.Or(map[*raft.Node]string{leader: "l", reader: "r"}[node], "o")
		c.Stores[id].SetDelay(fastSync)
		if strings.Contains(cell.slowDisks, letter) {
			c.Stores[id].SetDelay(slowSync)
		}
	}
	return leader, reader
}

func (cell latencyCell) measure(t *testing.T, forwards bool) (got latencies) {
	servers := cell.voters
	if cell.hasLearner {
		servers++
	}
	rafttest.Run(t, servers, func(c *rafttest.Cluster) {
		leader, reader := cell.start(c)
		propose := func(node *raft.Node) func() error {
			return func() error { _, err := node.Propose(c.Context(), []byte("x")); return err }
		}
		var all sync.WaitGroup
		all.Go(func() { got.write = percentile90(c, 1, propose(leader)) })
		all.Go(func() { got.leaderRead = percentile90(c, 2, func() error { return leader.Read(c.Context()) }) })
		all.Go(func() { got.followerRead = percentile90(c, 3, func() error { return reader.Read(c.Context()) }) })
		if forwards {
			all.Go(func() { got.forwarded = percentile90(c, 4, propose(reader)) })
		}
		all.Wait()
	})
	return got
}

// percentile90 makes 200 calls at random times within about two seconds.
func percentile90(c *rafttest.Cluster, seed uint64, call func() error) time.Duration {
	random, times := rand.New(rand.NewPCG(seed, 0)), make([]time.Duration, 200)
	var calls sync.WaitGroup
	for i := range times {
		time.Sleep(time.Duration(random.ExpFloat64() * float64(10*time.Millisecond)))
		calls.Go(func() {
			began := time.Now()
			if err := call(); err != nil {
				c.Error(err)
			}
			times[i] = time.Since(began)
		})
	}
	calls.Wait()
	slices.Sort(times)
	return times[len(times)*9/10]
}

func eachLatencyCell(t *testing.T, slowDisks []string, keepsState bool, f func(*testing.T, latencyCell)) {
	for _, cell := range []latencyCell{
		{voters: 3, roundTrip: time.Millisecond},
		{voters: 3, roundTrip: 62 * time.Millisecond},
		{voters: 5, roundTrip: time.Millisecond},
		{voters: 3, roundTrip: time.Millisecond, hasLearner: true},
		{voters: 3, roundTrip: time.Millisecond, hasLease: true},
	} {
		for _, cell.slowDisks = range slowDisks {
			cell.keepsState = keepsState
			t.Run(fmt.Sprintf("%+v", cell), func(t *testing.T) { f(t, cell) })
		}
	}
}

// expectAtMost allows for Config.CoalesceDelay, and for the core's clock, which counts milliseconds.
func expectAtMost(t *testing.T, call string, got, limit time.Duration) {
	t.Helper()
	if limit += 2 * time.Millisecond; got > limit {
		t.Errorf("%s takes %v, want at most %v", call, got, limit)
	}
}

// A read may find a round in flight, and then needs the next one. A write may find a sync in progress.
func TestReadsWaitForNoDisk(t *testing.T) {
	eachLatencyCell(t, []string{"", "lro", "ro"}, false, func(t *testing.T, cell latencyCell) {
		got := cell.measure(t, false)
		expectAtMost(t, "a read on the leader", got.leaderRead, 2*cell.roundTrip)
		expectAtMost(t, "a read on a follower", got.followerRead, 3*cell.roundTrip+cell.roundTrip/4)
		expectAtMost(t, "a write", got.write, cell.roundTrip+2*slowSync)
	})
}

// A request that left during a short save would wait for the follower's, and make the next one wait too.
func TestWritesOnShortSavesWaitForOneAndAHalfSyncs(t *testing.T) {
	const save, roundTrip = 1200 * time.Microsecond, 100 * time.Microsecond
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		leader, _ := latencyCell{voters: 3, roundTrip: roundTrip}.start(c)
		for _, store := range c.Stores {
			store.SetDelay(save)
		}
		const count = 2000
		var total atomic.Int64
		var calls sync.WaitGroup
		for range count {
			time.Sleep(170 * time.Microsecond)
			calls.Go(func() {
				began := time.Now()
				if _, err := leader.Propose(c.Context(), []byte("x")); err != nil {
					c.Error(err)
				}
				total.Add(int64(time.Since(began)))
			})
		}
		calls.Wait()
		if mean, limit := time.Duration(total.Load()/count), save*3/2+3*roundTrip; mean > limit {
			c.Errorf("a write takes %v, want at most %v", mean, limit)
		}
	})
}

func TestOneSlowDiskDelaysNoCall(t *testing.T) {
	eachLatencyCell(t, []string{"l", "r"}, false, func(t *testing.T, cell latencyCell) {
		got := cell.measure(t, true)
		expectAtMost(t, "a read on the leader", got.leaderRead, 2*cell.roundTrip)
		expectAtMost(t, "a read on a follower", got.followerRead, 3*cell.roundTrip+cell.roundTrip/4)
		expectAtMost(t, "a write", got.write, cell.roundTrip+2*fastSync)
		expectAtMost(t, "a forwarded write", got.forwarded, 3*cell.roundTrip+2*fastSync)
	})
}

func TestLeaderThatKeepsStateWaitsForItsDiskOnlyToWrite(t *testing.T) {
	eachLatencyCell(t, []string{"l"}, true, func(t *testing.T, cell latencyCell) {
		got := cell.measure(t, false)
		expectAtMost(t, "a read on the leader", got.leaderRead, 2*cell.roundTrip)
		expectAtMost(t, "a read on a follower", got.followerRead, 3*cell.roundTrip+cell.roundTrip/4)
		if got.write < slowSync {
			t.Errorf("a write takes %v, which is less than the leader's sync", got.write)
		}
		expectAtMost(t, "a forwarded write", cell.measure(t, true).forwarded, 3*cell.roundTrip+2*fastSync)
	})
}

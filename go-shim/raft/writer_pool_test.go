package raft_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

const poolSync, poolRoundTrip = 10 * time.Millisecond, 200 * time.Microsecond

// runPool calls f with the leader of a cluster whose disks are equal.
func runPool(t *testing.T, keepsState bool, f func(c *rafttest.Cluster, leader *raft.Node)) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		leader, _ := latencyCell{voters: 3, roundTrip: poolRoundTrip, keepsState: keepsState}.start(c)
		for _, store := range c.Stores {
			store.SetDelay(poolSync)
		}
		for range 2 { // the leader measures its disk
			if _, err := leader.Propose(c.Context(), nil); err != nil {
				c.Fatal(err)
			}
		}
		f(c, leader)
	})
}

// timeCallers returns the sorted durations of the calls of callers that each pause after a call, in syncs.
func timeCallers(c *rafttest.Cluster, callers, calls int, pause func(*rand.Rand) time.Duration, call func() error) (syncs []float64) {
	var mu sync.Mutex
	var all sync.WaitGroup
	for caller := range callers {
		all.Go(func() {
			random := rand.New(rand.NewPCG(uint64(caller), 0))
			time.Sleep(time.Duration(random.Int64N(int64(2 * poolSync))))
			for range calls {
				began := time.Now()
				if err := call(); err != nil {
					c.Error(err)
				}
				mu.Lock()
				syncs = append(syncs, float64(time.Since(began))/float64(poolSync))
				mu.Unlock()
				time.Sleep(pause(random))
			}
		})
	}
	all.Wait()
	slices.Sort(syncs)
	return syncs
}

func pausesUpTo(limit time.Duration) func(*rand.Rand) time.Duration {
	return func(random *rand.Rand) time.Duration { return time.Duration(random.Int64N(int64(limit))) }
}

func proposeOn(c *rafttest.Cluster, node *raft.Node) func() error {
	return func() error { _, err := node.Propose(c.Context(), []byte("x")); return err }
}

func meanOf(values []float64) (mean float64) {
	for _, value := range values {
		mean += value / float64(len(values))
	}
	return mean
}

func TestPoolOfWritersSharesOneSync(t *testing.T) {
	for _, keepsState := range []bool{true, false} {
		for _, callers := range []int{4, 32} {
			runPool(t, keepsState, func(c *rafttest.Cluster, leader *raft.Node) {
				if mean := meanOf(timeCallers(c, callers, 50, pausesUpTo(poolSync/10), proposeOn(c, leader))); mean > 1.25 {
					c.Errorf("each of %d callers waits for %.2f syncs", callers, mean)
				}
			})
		}
	}
}

// Without any hold, such a write waits for the sync in progress and then for its own.
func TestWritesThatAreNoPoolAreRarelyHeld(t *testing.T) {
	runPool(t, true, func(c *rafttest.Cluster, leader *raft.Node) {
		const unheld, held = 2.15, 2.9
		syncs := timeCallers(c, 8, 200, pausesUpTo(8*poolSync), proposeOn(c, leader))
		if mean, tail, longest := meanOf(syncs), syncs[len(syncs)*98/100], slices.Max(syncs); mean > 1.6 || tail > unheld || longest > held {
			c.Errorf("a write waits for %.2f syncs on average, %.2f at the 98th percentile, and at most %.2f", mean, tail, longest)
		}
	})
}

// holdOneWrite returns when a write is held for callers that will not return. Its result arrives on the channel.
func holdOneWrite(c *rafttest.Cluster, leader *raft.Node) <-chan error {
	go leader.ProposeAll(context.Background(), make([][]byte, 4))
	time.Sleep(poolSync / 2)
	before, result := leader.State().LastIndex, make(chan error, 1)
	go func() { result <- proposeOn(c, leader)() }()
	if synctest.Wait(); leader.State().LastIndex != before {
		c.Fatal("the write is not held")
	}
	return result
}

func TestStartDoesNotOvertakeAHeldWrite(t *testing.T) {
	runPool(t, true, func(c *rafttest.Cluster, leader *raft.Node) {
		result, last := holdOneWrite(c, leader), leader.State().LastIndex
		index, _, err := leader.Start(nil)
		if err = errors.Join(err, <-result); err != nil || index != last+2 {
			c.Errorf("after index %d and a held write, Start has index %d: %v", last, index, err)
		}
	})
}

// The leader's disk is slow, but not slow enough for a handover. The followers alone decide how long a call takes.
func TestWritesThatOutrunTheLeadersDiskAreNotHeld(t *testing.T) {
	runPool(t, false, func(c *rafttest.Cluster, leader *raft.Node) {
		c.Stores[leader.State().ID].SetDelay(5 * poolSync / 2)
		timeCallers(c, 1, 3, pausesUpTo(1), proposeOn(c, leader))
		syncs := timeCallers(c, 8, 200, pausesUpTo(poolSync), proposeOn(c, leader))
		if longest := slices.Max(syncs); longest > 2.15 {
			c.Errorf("a write waits for %.2f of the followers' syncs", longest)
		}
	})
}

func TestWritesBetweenReadsAreNotHeld(t *testing.T) {
	runPool(t, true, func(c *rafttest.Cluster, leader *raft.Node) {
		var calls atomic.Int64
		syncs := timeCallers(c, 16, 100, pausesUpTo(1), func() error {
			for range calls.Add(7) % 19 {
				if err := leader.Read(c.Context()); err != nil {
					return err
				}
			}
			return proposeOn(c, leader)()
		})
		if tail := syncs[len(syncs)*99/100]; tail > 2.15 {
			c.Errorf("the reads and the write of a caller take %.2f syncs at the 99th percentile", tail)
		}
	})
}

func TestHeldWritesDelayNoRead(t *testing.T) {
	runPool(t, true, func(c *rafttest.Cluster, leader *raft.Node) {
		result := holdOneWrite(c, leader)
		for range 10 {
			began := time.Now()
			if err := leader.Read(c.Context()); err != nil || time.Since(began) > 2*poolRoundTrip {
				c.Errorf("a read takes %v: %v", time.Since(began), err)
			}
			time.Sleep(time.Millisecond)
		}
		if err := <-result; err != nil {
			c.Error(err)
		}
	})
}

func TestEndOfTheLeadershipReleasesTheHeldWrites(t *testing.T) {
	for name, end := range map[string]func(ctx context.Context, leader *raft.Node) error{
		"transfer": func(ctx context.Context, leader *raft.Node) error {
			return leader.TransferLeadership(ctx, leader.State().ID%3+1)
		},
		"Shutdown": func(ctx context.Context, leader *raft.Node) error { return leader.Shutdown(ctx) },
	} {
		runPool(t, true, func(c *rafttest.Cluster, leader *raft.Node) {
			result := holdOneWrite(c, leader)
			before := leader.State().LastIndex
			ended := concurrently(1, func(int) error { return end(c.Context(), leader) })
			if synctest.Wait(); leader.State().LastIndex != before+1 {
				c.Errorf("%s: the write is still held", name)
			}
			if err, endErr := <-result, ended()[0]; err != nil || endErr != nil {
				c.Errorf("%s returns %v, and the write %v", name, endErr, err)
			}
		})
	}
}

// The server forwards commands, but could not apply one after it has stepped down.
func TestHeldWriteFailsIfTheLeadersSaveHangs(t *testing.T) {
	runPool(t, true, func(c *rafttest.Cluster, leader *raft.Node) {
		c.Stores[leader.State().ID].SetDelay(time.Hour)
		result, began := holdOneWrite(c, leader), time.Now()
		if err := <-result; err == nil || time.Since(began) > 5*time.Second {
			c.Errorf("the write returns %v after %v", err, time.Since(began))
		}
	})
}

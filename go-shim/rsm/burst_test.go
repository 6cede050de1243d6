package rsm_test

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/rsm"
)

var burstRuns = flag.Int("bursts", 2, "runs of TestBurstsWithFaultsLoseAndDoubleNothing")

// tally counts how often each command was executed. A command begins with its number.
type tally struct {
	mu     sync.Mutex
	counts map[uint64]int
}

func (t *tally) Apply(command []byte) []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts[binary.BigEndian.Uint64(command)]++
	return nil
}

func (*tally) Snapshot() []byte     { return nil }
func (*tally) Restore([]byte) error { return errors.New("this test takes no snapshots") }

// stormy is three servers that forward commands, and whose gates open for 64 KiB at a time.
type stormy struct {
	*rafttest.Cluster
	mu       sync.Mutex
	replicas map[uint64]*rsm.RSM
	tallies  map[uint64]*tally
	outcomes map[uint64]error // by number
}

func runStormy(t *testing.T, f func(c *stormy)) {
	rafttest.Run(t, 3, func(servers *rafttest.Cluster) {
		c := &stormy{Cluster: servers, replicas: map[uint64]*rsm.RSM{}, tallies: map[uint64]*tally{}, outcomes: map[uint64]error{}}
		c.Network.SetLinks(rafttest.Link{Delay: 5 * time.Millisecond, Duplication: 0.05, BytesPerSecond: 1 << 20})
		c.New = func(config raft.Config) (*raft.Node, error) {
			id, machine := config.ID, &tally{counts: map[uint64]int{}}
			config.ForwardProposals, config.MaxAppendBytes = true, 64<<10
			config.VolatileFSM = id != 1
			c.Stores[id].SetDelay(10 * time.Millisecond)
			r, node, err := rsm.Start(rsm.Config{Raft: config, Machine: machine, Storage: c.Stores[id], Transport: c.Network.Endpoint(id)})
			c.mu.Lock()
			defer c.mu.Unlock()
			c.replicas[id], c.tallies[id] = r, machine
			return node, err
		}
		c.StartAll()
		c.Leader()
		f(c)
	})
}

// attempt makes a call at a random server, and often gives up early.
func (c *stormy) attempt(random *rand.Rand, call func(ctx context.Context, r *rsm.RSM) error) error {
	c.mu.Lock()
	r := c.replicas[1+random.Uint64N(3)]
	c.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond<<random.IntN(8))
	defer cancel()
	return call(ctx, r)
}

// write submits commands. An even client repeats each in its session until it succeeds, and an odd one tries it once.
func (c *stormy) write(client uint64, random *rand.Rand) {
	var session uint64
	open := func(ctx context.Context, r *rsm.RSM) (err error) { session, err = r.Open(ctx); return err }
	for client%2 == 0 && c.attempt(random, open) != nil {
		time.Sleep(100 * time.Millisecond)
	}
	for serial := uint64(1); serial <= 4; serial++ {
		number, body := 10*client+serial, make([]byte, []int{8, 8 << 10, 40 << 10, 80 << 10}[random.IntN(4)])
		binary.BigEndian.PutUint64(body, number)
		submit := func(ctx context.Context, r *rsm.RSM) (err error) {
			if session == 0 {
				_, err = r.Submit(ctx, body)
			} else {
				_, err = r.SubmitOnce(ctx, session, serial, body)
			}
			return err
		}
		err := c.attempt(random, submit)
		for ; err != nil && session != 0; err = c.attempt(random, submit) {
			time.Sleep(100 * time.Millisecond)
		}
		c.mu.Lock()
		c.outcomes[number] = err
		c.mu.Unlock()
	}
}

// disturb restarts a server, with or without a Shutdown, or moves the leadership. Any of the calls may fail.
func (c *stormy) disturb(random *rand.Rand) {
	leader, id := c.Leader(), 1+random.Uint64N(3)
	switch random.IntN(3) {
	case 0:
		_ = leader.TransferLeadership(c.Context(), id)
	case 1:
		id = leader.State().ID
		_ = leader.Shutdown(c.Context())
		c.Start(id)
	default:
		c.Start(id)
	}
}

func TestBurstsWithFaultsLoseAndDoubleNothing(t *testing.T) {
	for run := range uint64(*burstRuns) {
		runStormy(t, func(c *stormy) {
			var clients sync.WaitGroup
			for client := range uint64(40) {
				clients.Go(func() { c.write(client, rand.New(rand.NewPCG(run, client))) })
			}
			var waited uint64
			for random, i := rand.New(rand.NewPCG(run, 99)), 0; i < 4; i++ {
				time.Sleep(200*time.Millisecond + time.Duration(random.IntN(800))*time.Millisecond)
				waited += c.Leader().Stats().Waited
				c.disturb(random)
			}
			clients.Wait()
			time.Sleep(time.Minute)
			if waited == 0 {
				c.Error("no command has waited at the gate")
			}
			c.checkOutcomes()
		})
	}
}

func (c *stormy) checkOutcomes() {
	for id, machine := range c.tallies {
		machine.mu.Lock()
		for number, err := range c.outcomes {
			least, most := 0, 1
			switch {
			case err == nil:
				least = 1
			case errors.Is(err, raft.ErrOverloaded), errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrSuperseded):
				most = 0
			}
			if count := machine.counts[number]; count < least || count > most {
				c.Errorf("server %d has executed command %d %d times, after the result %v", id, number, count, err)
			}
		}
		machine.mu.Unlock()
	}
}

func TestBurstWaitsUncopied(t *testing.T) {
	runStormy(t, func(c *stormy) {
		const count = 200
		r, body := c.replicas[c.Leader().State().ID], make([]byte, 256<<10)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range count {
			go r.Submit(c.Context(), body)
		}
		synctest.Wait()
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > count*uint64(len(body))/4 {
			c.Errorf("%d waiting commands have allocated %d MiB", count, allocated>>20)
		}
	})
}

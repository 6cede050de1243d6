package stress

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
)

var (
	firstSeed = flag.Uint64("first", 1, "the first seed")
	seeds     = flag.Uint64("seeds", 4, "the number of seeds")
)

func TestOverloadWithFaults(t *testing.T) {
	acknowledged := 0
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { acknowledged += run(t, seed) })
		})
	}
	t.Logf("%d commands were acknowledged", acknowledged)
}

func run(t *testing.T, seed uint64) (acknowledged int) {
	r := rand.New(rand.NewPCG(seed, 1))
	c := startCluster(t, seed, r)
	time.Sleep(4 * time.Second)
	var clients sync.WaitGroup
	for i := range 20 + r.Uint64N(60) {
		random := rand.New(rand.NewPCG(seed, i+2))
		clients.Go((&client{cluster: c, random: random, sizeClass: random.IntN(4)}).run)
	}
	for end := time.Now().Add(c.duration); time.Now().Before(end); time.Sleep(within(r, 2500*time.Millisecond)) {
		c.injectFault(r)
	}
	c.isOver.Store(true)
	c.awaitCalls()
	time.Sleep(20 * time.Second)
	c.commitLastCommand()
	time.Sleep(10 * time.Second)
	for id := range c.machines {
		c.checkIdle(id)
	}
	for id := range c.machines {
		c.crash(id)
	}
	clients.Wait()
	time.Sleep(time.Minute)
	synctest.Wait()
	for _, node := range c.stopped {
		c.checkGateIsEmpty(node)
	}
	c.history.check()
	return len(c.history.acknowledged)
}

func (c *cluster) awaitCalls() {
	for end := time.Now().Add(3 * time.Minute); c.calls.Load() > 0 && time.Now().Before(end); {
		time.Sleep(time.Second)
	}
	if waiting := c.calls.Load(); waiting > 0 {
		c.t.Errorf("%d calls still wait three minutes after the last fault", waiting)
		for id := range c.machines {
			node := c.server(id).node
			c.t.Logf("%+v: %v", node.Stats(), node.Health())
		}
	}
}

// commitLastCommand also commits every earlier entry that can still be committed.
func (c *cluster) commitLastCommand() {
	var err error
	for range 11 {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		at, command := c.server(cmp.Or(c.leader(), 1)), fill(make([]byte, 256*kib), c.lastID.Add(1))
		if c.usesRSM {
			_, err = at.rsm.Submit(ctx, command)
		} else {
			_, err = at.node.Propose(ctx, command)
		}
		cancel()
		if err == nil {
			return
		}
		time.Sleep(2 * time.Second)
	}
	c.t.Errorf("the healthy cluster accepts no command: %v", err)
}

func (c *cluster) checkIdle(id uint64) {
	stats := c.server(id).node.Stats()
	hasBacklog := stats.Role == raft.Leader && stats.BacklogBytes != 0
	if stats.Proposals != 0 || hasBacklog {
		c.t.Errorf("server %d is idle, with %d proposals and a backlog of %d", id, stats.Proposals, stats.BacklogBytes)
	}
}

// checkGateIsEmpty reads private fields, because a stopped node has no metrics for them.
func (c *cluster) checkGateIsEmpty(node *raft.Node) {
	replica := reflect.ValueOf(node).Elem().FieldByName("replica").Elem()
	gate := replica.FieldByName("proposals").FieldByName("gate")
	counts := []reflect.Value{gate.FieldByName("commands"), gate.FieldByName("bytes"), gate.FieldByName("marked")}
	for queues, lane := gate.FieldByName("queues"), 0; lane < queues.Len(); lane++ {
		queue := queues.Index(lane)
		counts = append(counts, queue.FieldByName("called"), queue.FieldByName("tickets").FieldByName("len"))
	}
	counts = append(counts, reflect.ValueOf(replica.FieldByName("forwarding").FieldByName("atGate").Len()))
	for i, count := range counts {
		if !count.IsZero() {
			c.t.Errorf("server %d has left something at its gate: count %d is %v", node.State().ID, i, count)
		}
	}
}

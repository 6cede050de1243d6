package raft_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/test/simnet"
	"pontoon.dev/go-shim/raft"
)

var resets = flag.Int("resets", 40, "faults in each run of TestHealthyLeaderIsNeverDeposed")

const failoverRoundTrip = 20 * time.Millisecond

func onSimulatedTCP(t *testing.T, size uint64, config raft.Config, f func(c *resettableCluster)) {
	onSimulatedLinks(t, size, config, simnet.Link{Delay: failoverRoundTrip / 2}, f)
}

func onSimulatedLinks(t *testing.T, size uint64, config raft.Config, link simnet.Link, f func(c *resettableCluster)) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(func(_, _ string) simnet.Link { return link })
		addresses, listeners := map[uint64]string{}, map[uint64]*resettable{}
		for id := uint64(1); id <= size; id++ {
			addresses[id] = fmt.Sprintf("host%d:7001", id)
		}
		c := newTCPCluster(t, config, addresses, func(id uint64) net.Listener {
			listener, err := network.Listen(addresses[id])
			if err != nil {
				t.Fatal(err)
			}
			listeners[id] = &resettable{Listener: listener.Listener}
			listener.Listener = listeners[id]
			return listener
		})
		defer time.Sleep(time.Minute) // for what the network still carries
		defer c.killAll()
		for id := range addresses {
			c.start(id)
		}
		f(&resettableCluster{tcpCluster: c, listeners: listeners})
	})
}

// longestPause kills the leader, and returns how long a Propose and a Read on the others then take.
func (c *tcpCluster) longestPause() time.Duration {
	leader := c.settle()
	time.Sleep(time.Second + rand.N(time.Second))
	term, began := c.nodes[leader].State().Term, time.Now()
	c.kill(leader)
	var clients sync.WaitGroup
	for _, node := range c.nodes {
		clients.Go(func() {
			if _, err := node.Propose(context.Background(), fmt.Append(nil, rand.Uint64())); err != nil {
				c.Error(err)
			}
		})
		clients.Go(func() {
			if err := node.Read(context.Background()); err != nil || node.State().Term != term+1 {
				c.Errorf("Read returns %v, and the term went from %d to %d", err, term, node.State().Term)
			}
		})
	}
	clients.Wait()
	defer c.start(leader)
	return time.Since(began)
}

// Besides the election, the slowest client needs a hello, the forwarding, and the news of the commit.
func TestClientsContinueWithinRoundTripsOfALeadersDeath(t *testing.T) {
	for _, size := range []uint64{3, 5} {
		onSimulatedTCP(t, size, raft.Config{}, func(c *resettableCluster) {
			for range 10 {
				if pause := c.longestPause(); pause > 9*failoverRoundTrip {
					c.Errorf("%d servers: the clients waited for %v", size, pause)
				}
			}
		})
	}
}

func TestFailoverWaitsOutTheLease(t *testing.T) {
	onSimulatedTCP(t, 3, raft.Config{ReadLease: true}, func(c *resettableCluster) {
		for range 5 {
			if pause := c.longestPause(); pause < 900*time.Millisecond || pause > time.Second+12*failoverRoundTrip {
				c.Errorf("the clients waited for %v", pause)
			}
		}
	})
}

// resettableCluster is a cluster whose connections a test can end.
type resettableCluster struct {
	*tcpCluster
	listeners map[uint64]*resettable
	proxies   map[uint64]*proxy // empty if the servers connect directly
}

// onRealTCP starts three servers on the loopback interface. Their election timeouts are so long that
// only a report that the leader is down can cause an election.
func onRealTCP(t *testing.T, hasProxies bool, f func(c *resettableCluster)) {
	c := &resettableCluster{listeners: map[uint64]*resettable{}, proxies: map[uint64]*proxy{}}
	addresses, isUsed := map[uint64]string{}, map[uint64]bool{}
	for id := uint64(1); id <= 3; id++ {
		c.listeners[id] = listenAt(t, "127.0.0.1:0")
		if addresses[id] = c.listeners[id].Addr().String(); hasProxies {
			c.proxies[id] = startProxy(t, "127.0.0.1:0", addresses[id])
			addresses[id] = c.proxies[id].Addr().String()
			defer func() { c.proxies[id].stop() }()
		}
	}
	config := raft.Config{HeartbeatInterval: 20 * time.Millisecond, ElectionTimeoutMin: time.Hour, ElectionTimeoutMax: 2 * time.Hour}
	c.tcpCluster = newTCPCluster(t, config, addresses, func(id uint64) net.Listener {
		if isUsed[id] {
			c.listeners[id] = listenAt(t, c.listeners[id].Addr().String())
		}
		isUsed[id] = true
		return c.listeners[id]
	})
	defer c.killAll()
	c.start(2)
	c.start(3)
	patient := c.config
	c.config.ElectionTimeoutMin, c.config.ElectionTimeoutMax = 0, 0
	c.start(1) // only to elect the first leader
	c.config = patient
	c.settle()
	c.must(c.nodes[1].TransferLeadership(context.Background(), 2))
	c.settle()
	c.kill(1)
	c.start(1)
	f(c)
}

func TestDeadLeaderIsReplacedOverRealTCP(t *testing.T) {
	onRealTCP(t, false, func(c *resettableCluster) {
		for range 5 {
			old := c.settle()
			c.kill(old)
			if c.settle() == old {
				c.Fatalf("server %d still counts as the leader", old)
			}
			c.start(old)
		}
	})
}

func TestHealthyLeaderIsNeverDeposed(t *testing.T) {
	t.Run("simulated", func(t *testing.T) { onSimulatedTCP(t, 3, raft.Config{}, checkNeverDeposed) })
	t.Run("direct", func(t *testing.T) { onRealTCP(t, false, checkNeverDeposed) })
	t.Run("through proxies", func(t *testing.T) { onRealTCP(t, true, checkNeverDeposed) })
}

func checkNeverDeposed(c *resettableCluster) {
	leader := c.nodes[c.settle()]
	before := leader.State()
	ctx, cancel := context.WithCancel(context.Background())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer cancel()
	writer.Go(func() {
		for tick := time.Tick(2 * time.Millisecond); ctx.Err() == nil; <-tick {
			_, _, _ = leader.Start(nil) // the term shows whether it stayed the leader
		}
	})
	for round := range *resets {
		c.disturb(before.ID)
		if c.settle(); leader.State().Term != before.Term {
			c.Fatalf("an election followed fault %d", round)
		}
	}
}

// disturb resets connections, restarts a follower, or restarts proxies. The leader keeps running.
func (c *resettableCluster) disturb(leader uint64) {
	switch kind := rand.IntN(3 + 2*min(len(c.proxies), 1)); kind {
	case 0, 1:
		for _, listener := range c.listeners {
			listener.reset(rand.IntN(2) == 0, func() bool { return kind == 0 || rand.IntN(2) == 0 })
		}
	case 2:
		follower := (leader+rand.Uint64N(2))%3 + 1
		c.kill(follower)
		c.start(follower)
	default:
		ids := []uint64{leader}
		if kind == 3 {
			ids = []uint64{1, 2, 3}
		}
		hasSecondHop := rand.IntN(2) == 0
		for _, id := range ids {
			if c.proxies[id].stop(); hasSecondHop { // the first of two proxies accepts, and closes
				c.proxies[id] = startProxy(c.T, c.addresses[id], "")
			}
		}
		for _, listener := range c.listeners { // as if the proxy also carried the leader's own requests
			listener.reset(false, always)
		}
		time.Sleep(rand.N(30 * time.Millisecond)) // the length of the outage
		for _, id := range ids {
			if hasSecondHop {
				c.proxies[id].stop()
			}
			c.proxies[id] = startProxy(c.T, c.addresses[id], c.listeners[id].Addr().String())
		}
	}
}

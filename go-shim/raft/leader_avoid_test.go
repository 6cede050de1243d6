package raft_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// runAvoiding runs a cluster in which the servers from firstRemote on avoid leadership.
func runAvoiding(t *testing.T, size int, firstRemote uint64, test func(c *bulk)) {
	rafttest.Run(t, size, func(servers *rafttest.Cluster) {
		c := &bulk{Cluster: servers, fsms: map[uint64]*bulkState{}}
		c.New = func(config raft.Config) (*raft.Node, error) {
			id := config.ID
			c.fsms[id] = &bulkState{id: id}
			config = raft.Config{ID: id, Voters: config.Voters, Seed: config.Seed, Logger: config.Logger, ForwardProposals: true}
			config.AvoidLeadership = id >= firstRemote
			return raft.New(config, c.fsms[id], c.Stores[id], c.Network.Endpoint(id))
		}
		c.Network.SetLinks(rafttest.Link{Delay: 10 * time.Millisecond})
		c.StartAll()
		time.Sleep(10 * time.Second)
		test(c)
	})
}

func (c *bulk) expectLeaderAmong(ids ...uint64) {
	c.Helper()
	if leader := c.Leader().State().ID; !slices.Contains(ids, leader) {
		c.Fatalf("server %d leads, want one of %v\n%s", leader, ids, c.Logs())
	}
}

func (c *bulk) expectNoElectionFor(d time.Duration) {
	c.Helper()
	before := c.Leader().State().Term
	time.Sleep(d)
	if after := c.Leader().State().Term; after != before {
		c.Fatalf("the term rose from %d to %d\n%s", before, after, c.Logs())
	}
}

func TestLeadershipReturnsHomeAfterEachFailure(t *testing.T) {
	for name, fail := range map[string]func(c *bulk, id uint64){
		"restart":   (*bulk).Start,
		"partition": func(c *bulk, id uint64) { c.Network.Isolate(id, true) },
	} {
		t.Run(name, func(t *testing.T) {
			runAvoiding(t, 3, 3, func(c *bulk) {
				for range 30 {
					failed := c.Leader().State()
					fail(c, failed.ID)
					c.Until("a new leader", func() bool { now := c.Nodes[3].State(); return now.HasLeader && now.Term > failed.Term })
					time.Sleep(time.Second)
					c.Network.Isolate(failed.ID, false)
					time.Sleep(time.Second)
					c.expectLeaderAmong(1, 2)
				}
			})
		})
	}
}

func TestReturnOfLeadershipFailsNoWrite(t *testing.T) {
	runAvoiding(t, 3, 3, func(c *bulk) {
		c.must(c.Leader().TransferLeadership(c.Context(), 3))
		var writers sync.WaitGroup
		for i := range uint64(9) {
			writers.Go(func() { c.write(1+i%3, 100, 1) })
		}
		writers.Wait()
		c.expectLeaderAmong(1, 2)
	})
}

func TestLeadershipRestsIfAllVotersAvoidIt(t *testing.T) {
	runAvoiding(t, 3, 1, func(c *bulk) {
		c.expectNoElectionFor(time.Minute)
		c.must(c.Leader().Shutdown(c.Context()))
		c.expectNoElectionFor(time.Minute)
	})
}

func TestShutdownPrefersADistantVoterToOneThatAvoidsLeadership(t *testing.T) {
	runAvoiding(t, 3, 3, func(c *bulk) {
		leader := c.Leader().State().ID
		other := 3 - leader
		c.Network.SetLink(leader, other, rafttest.Link{Delay: 100 * time.Millisecond})
		c.write(leader, 1, 1)
		c.must(c.Nodes[leader].Shutdown(c.Context()))
		c.expectLeaderAmong(other)
	})
}

func TestAvoidingVoterLeadsWhileNoOtherCanServe(t *testing.T) {
	runAvoiding(t, 3, 2, func(c *bulk) {
		c.fsms[1].applyTime.Store(int64(2 * time.Minute))
		c.write(2, 1, 1)
		time.Sleep(30 * time.Second)
		c.fsms[1].applyTime.Store(0)
		c.expectLeaderAmong(2, 3)
		c.expectNoElectionFor(time.Minute)
		time.Sleep(35 * time.Second)
		c.expectLeaderAmong(1)
	})
}

// Server 1 reaches the leader and looks healthy, but it cannot win an election.
func TestOffersToAVoterWithoutAMajorityBecomeRare(t *testing.T) {
	runAvoiding(t, 5, 2, func(c *bulk) {
		c.Network.Filter(func(from, to uint64, _ []byte) bool { return from == 2 || to == 2 })
		time.Sleep(3 * time.Minute)
		c.expectLeaderAmong(2)
		c.expectNoElectionFor(10 * time.Minute)
		c.Network.Filter(func(uint64, uint64, []byte) bool { return true })
		time.Sleep(7 * time.Minute)
		c.expectLeaderAmong(1)

		time.Sleep(time.Minute) // that offer counts as accepted, so the next need not wait
		c.must(c.Nodes[1].TransferLeadership(context.Background(), 2))
		time.Sleep(time.Second)
		c.expectLeaderAmong(1)
	})
}

func TestVoterWhoseLinkKeepsFailingGetsFewOffers(t *testing.T) {
	runAvoiding(t, 3, 2, func(c *bulk) {
		for i := range 100 {
			c.Network.Isolate(1, i%2 == 0)
			time.Sleep(5 * time.Second)
		}
		// Each of the two other servers waits 1,000 s after its own third offer.
		if offers := strings.Count(c.Logs(), "this leader avoids leadership"); offers < 3 || offers > 6 {
			c.Errorf("the link returned 50 times, and there were %d offers, want 3 to 6", offers)
		}
	})
}

// expectFewOffers turns a fault on and off 30 times. Each offer to a server with that fault ends in a failover.
func (c *bulk) expectFewOffers(most int, interval time.Duration, setFault func(isOn bool)) {
	c.Helper()
	for i := range 60 {
		setFault(i%2 == 0)
		time.Sleep(interval)
	}
	if offers := strings.Count(c.Logs(), "this leader avoids leadership"); offers < 2 || offers > most {
		c.Errorf("there were %d offers, want 2 to %d\n%s", offers, most, c.Logs())
	}
}

// A restart excuses an offer that the crash has interrupted, so the voter must run until its offers have ended. The
// first comes up to 2 s after its start, and the others drift by up to 2 s each, the interval of the health checks.
func TestVoterThatKeepsCrashingGetsFewOffers(t *testing.T) {
	runAvoiding(t, 3, 2, func(c *bulk) {
		c.expectFewOffers(2*3, 10*time.Second, func(isDown bool) { // three from each of the others
			if isDown {
				c.Crash(1)
			} else {
				c.Start(1)
			}
		})
	})
}

func TestLeadershipReturnsAfterEachOrderlyRestart(t *testing.T) {
	runAvoiding(t, 3, 2, func(c *bulk) {
		for range 8 {
			c.must(c.Nodes[1].Shutdown(c.Context()))
			time.Sleep(3 * time.Second)
			c.Start(1)
			time.Sleep(5 * time.Second)
			c.expectLeaderAmong(1)
		}
	})
}

func TestVoterThatKeepsReturningTheLeadershipGetsFewOffers(t *testing.T) {
	runAvoiding(t, 3, 2, func(c *bulk) {
		c.expectFewOffers(1+3, 5*time.Second, func(bool) { // one of the first election, and three from server 2
			if c.Nodes[1].State().Role == raft.Leader {
				c.must(c.Nodes[1].TransferLeadership(c.Context(), 2))
			}
		})
	})
}

func TestSiteWhoseLinkKeepsFailingGetsFewOffers(t *testing.T) {
	runAvoiding(t, 5, 3, func(c *bulk) {
		c.expectFewOffers(3*2*3, 5*time.Second, func(isDown bool) { // three from each remote voter to each one at home
			c.Network.Filter(func(from, to uint64, _ []byte) bool { return !isDown || (from < 3) == (to < 3) })
		})
	})
}

func TestVoterWhoseRequestsAreLostGetsNoOffer(t *testing.T) {
	runAvoiding(t, 3, 2, func(c *bulk) {
		c.Network.Filter(func(from, _ uint64, _ []byte) bool { return from != 1 })
		time.Sleep(20 * time.Second)
		c.expectNoElectionFor(3 * time.Minute)
	})
}

func TestLabProfileRejectsAvoidLeadership(t *testing.T) {
	config := raft.Config{ID: 1, Voters: []uint64{1}, Profile: raft.ProfileLab, AvoidLeadership: true}
	if err := config.Validate(); !errors.Is(err, raft.ErrConfig) {
		t.Errorf("got %v, want ErrConfig", err)
	}
}

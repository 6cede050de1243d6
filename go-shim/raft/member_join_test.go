package raft_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/forward"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// everyServerHas waits until all running servers know this member.
func (c *ledgers) everyServerHas(m raft.Member) {
	c.Helper()
	for id, node := range c.Nodes {
		c.Until(fmt.Sprintf("server %d knows %+v", id, m), func() bool {
			members, _ := node.Members()
			return slices.Contains(members, m)
		})
	}
}

func TestJoinThroughAFollower(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		ctx := context.Background()
		leader, follower := c.roles()
		c.write(leader, 100)
		copies := make(chan []byte, 1000)
		c.onForward(forward.Join, func(request []byte, done replyFunc, send func(replyFunc)) {
			copies <- slices.Clone(request)
			send(done)
		})
		c.Start(4)
		self := raft.Member{ID: 4, Address: rafttest.Address(4), Data: "clients:4"}
		c.must(c.Nodes[4].Join(ctx, self, voter(9), self, voter(follower)))
		if members, _ := c.Nodes[4].Members(); !slices.Contains(members, self) {
			c.Errorf("after Join the members are %v", members)
		}
		c.write(4, 1)
		c.Start(4)
		c.must(c.Nodes[4].Join(ctx, raft.Member{ID: 4, Address: self.Address, Learner: true}, voter(9)))
		c.everyServerHas(self)

		c.must(c.Nodes[leader].DemoteServer(ctx, 4))
		time.Sleep(time.Minute)
		for len(copies) > 0 {
			c.Nodes[leader].Handle(<-copies)
		}
		time.Sleep(time.Minute)
		self.Learner = true
		c.everyServerHas(self)
		c.write(4, 1) // a learner forwards too
	})
}

func TestJoinAtEveryStartKeepsADemotion(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		ctx := context.Background()
		leader, follower := c.roles()
		self := voter(4)
		restartAndExpect := func(when string, isLearner bool) {
			c.Helper()
			c.Start(4)
			c.must(c.Nodes[4].Join(ctx, self, voter(follower)))
			want := self
			want.Learner = isLearner
			if members, _ := c.Nodes[4].Members(); !slices.Contains(members, want) {
				c.Fatalf("%s, the members are %+v", when, members)
			}
		}
		c.Start(4)
		c.must(c.Nodes[leader].AddServer(ctx, raft.Member{ID: 4, Address: self.Address, Learner: true}))
		restartAndExpect("after a Join that had only added the learner", false)

		c.must(c.Nodes[leader].DemoteServer(ctx, 4))
		restartAndExpect("after the demotion", true)
		self.Data = "new data"
		restartAndExpect("with other data", true)
		c.must(c.Nodes[leader].SetMemberData(ctx, 4, ""))
		self.Data = ""
		c.write(leader, 200)
		c.StartAll()
		c.Crash(4)
		c.Stores[4], c.fsms[4] = nil, nil
		restartAndExpect("with a new disk, after the log was compacted", true)

		c.must(c.Leader().AddServer(ctx, self))
		restartAndExpect("after the operator's promotion", false)
	})
}

func TestDemotionEndsAJoinInProgress(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		ctx := context.Background()
		leader, follower := c.roles()
		c.Start(4)
		learner := raft.Member{ID: 4, Address: rafttest.Address(4), Learner: true}
		c.must(c.Nodes[leader].AddServer(ctx, learner))
		c.Network.Filter(func(_, to uint64, _ []byte) bool { return to != 4 })
		c.Crash(follower) // the promotion now has to wait for server 4
		joined := make(chan error)
		go func() { joined <- c.Nodes[4].Join(ctx, voter(4), voter(leader)) }()
		time.Sleep(200 * time.Millisecond)
		c.must(c.Nodes[leader].DemoteServer(ctx, 4))
		c.Network.Filter(nil)
		c.must(<-joined)
		c.write(4, 1)
		c.everyServerHas(learner)
	})
}

func TestJoinOutlastsTheLeader(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		leader, follower := c.roles()
		c.Start(4)
		time.AfterFunc(9*time.Millisecond, func() { c.Network.Isolate(leader, true) })
		c.must(c.Nodes[4].Join(context.Background(), voter(4), voter(follower)))
		c.write(4, 1)
	})
}

func TestJoinReportsWhyItFails(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		leader, follower := c.roles()
		c.Start(4)
		join := func(self raft.Member, want error, text string, via ...raft.Member) {
			c.Helper()
			ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
			defer cancel()
			if err := c.Nodes[4].Join(ctx, self, via...); !errors.Is(err, want) || !strings.Contains(fmt.Sprint(err), text) {
				c.Errorf("%v, want %v and %q", err, want, text)
			}
		}
		via := voter(follower)
		join(voter(5), raft.ErrMembers, "this is server 4", via)
		join(voter(4), raft.ErrMembers, "another member")
		for _, id := range []uint64{leader, 6 - leader - follower} { // a copied configuration on host 5
			twin, err := raft.New(raft.Config{ID: id, Join: true}, &journal{}, &rafttest.Storage{}, c.Network.AddressedEndpoint(5))
			c.must(err)
			if err := twin.Join(context.Background(), raft.Member{ID: id, Address: rafttest.Address(5)}, via); !strings.Contains(fmt.Sprint(err), "use a new ID") {
				c.Errorf("with the ID of server %d: %v", id, err)
			}
			twin.Close()
		}
		join(voter(4), context.DeadlineExceeded, "server 9", voter(9))
		join(raft.Member{ID: 4, Data: strings.Repeat("x", 4097)}, raft.ErrTooLarge, "4096", via)
		join(raft.Member{ID: 4, Address: via.Address}, raft.ErrAddress, "it is the address of server", via)
		join(raft.Member{ID: 4, Address: "typo"}, context.DeadlineExceeded, `no host has the address "typo"`, via)
		join(raft.Member{ID: 4, Address: "typo", Learner: true}, context.DeadlineExceeded, `"typo"`, via)
		if members, _ := c.Nodes[leader].Members(); len(members) != 3 {
			c.Errorf("the members are %v", members)
		}
		c.must(c.Nodes[4].Join(context.Background(), voter(4), via))
		c.must(c.Nodes[leader].RemoveServer(context.Background(), 4))
		join(voter(4), raft.ErrMembers, "was removed", via)
	})
}

func TestJoinNeedsTheConsentOfTheLeader(t *testing.T) {
	runLedgers(t, 1, func(config *raft.Config) { config.AcceptJoins = false }, func(c *ledgers) {
		c.Start(2)
		if err := c.Nodes[2].Join(context.Background(), voter(2), voter(1)); !errors.Is(err, raft.ErrMembers) || !strings.Contains(err.Error(), "AcceptJoins") {
			c.Error(err)
		}
	})
}

func TestDemoteServer(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		ctx := context.Background()
		leader, follower := c.roles()
		expect := func(err, want error) {
			c.Helper()
			if !errors.Is(err, want) {
				c.Fatalf("%v, want %v", err, want)
			}
		}
		expect(c.Nodes[follower].DemoteServer(ctx, leader), raft.ErrNotLeader)
		expect(c.Nodes[leader].DemoteServer(ctx, 9), raft.ErrMembers)
		c.Crash(follower)
		expect(c.Nodes[leader].DemoteServer(ctx, leader), raft.ErrNoMajority)
		c.Start(follower)
		c.write(follower, 1)
		c.must(c.Nodes[leader].DemoteServer(ctx, leader))
		c.everyServerHas(raft.Member{ID: leader, Address: rafttest.Address(leader), Learner: true})
		c.write(leader, 1)
		last := c.Leader().State().ID
		c.must(c.Nodes[last].DemoteServer(ctx, leader))
		c.must(c.Nodes[last].DemoteServer(ctx, 6-leader-last))
		expect(c.Nodes[last].DemoteServer(ctx, last), raft.ErrMembers)
		c.must(c.Nodes[last].AddServer(ctx, voter(leader)))
		c.everyServerHas(voter(leader))
	})
}

func TestMemberDataSurvivesSnapshotsAndRecovery(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		ctx := context.Background()
		leader, follower := c.roles()
		m, other := voter(leader), voter(follower)
		m.Data = "\x00demoted:1\x00data:\xff" // the prefixes of the stored form
		c.Crash(follower)
		c.must(c.Nodes[leader].AddServer(ctx, m))
		c.must(c.Nodes[leader].AddServer(ctx, voter(leader)))
		c.must(c.Nodes[leader].SetMemberData(ctx, follower, "removed again"))
		c.must(c.Nodes[leader].SetMemberData(ctx, follower, ""))
		c.write(leader, 200)
		c.StartAll()
		c.agree()
		c.everyServerHas(m)
		c.everyServerHas(other)

		for _, id := range c.Voters {
			c.Crash(id)
		}
		c.must(raft.Recover(c.config(leader), c.Stores[leader]))
		c.Start(leader)
		c.write(leader, 1)
		c.everyServerHas(m)
		c.Crash(leader)
		c.must(raft.RecoverAt(c.config(leader), c.Stores[leader], m.Address))
		c.Start(leader)
		c.write(leader, 1)
		c.everyServerHas(voter(leader))
	})
}

func TestWaitApplied(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		leader, follower := c.roles()
		c.Network.Isolate(follower, true)
		result, err := c.Nodes[leader].Propose(context.Background(), []byte("x"))
		c.must(err)
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if err := c.Nodes[follower].WaitApplied(ctx, result.Index); err != context.DeadlineExceeded {
			c.Errorf("while isolated: %v", err)
		}
		c.Network.Isolate(follower, false)
		if err := c.Nodes[follower].WaitApplied(context.Background(), result.Index); err != nil || c.fsms[follower].String() != "x" {
			c.Errorf("%v, state %q", err, c.fsms[follower])
		}
	})
}

package raft_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func memberAt(id, host uint64) raft.Member {
	return raft.Member{ID: id, Address: rafttest.Address(host)}
}

// routed calls f with a serving cluster whose transport finds servers by their addresses.
func routed(t *testing.T, size int, f func(c *cluster, leader *raft.Node)) {
	rafttest.Run(t, size, func(servers *rafttest.Cluster) {
		c := &cluster{Cluster: servers, fsms: map[uint64]*journal{}}
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.Voters, config.Join, c.fsms[config.ID] = nil, true, &journal{}
			return raft.New(config, c.fsms[config.ID], c.Stores[config.ID], c.Network.AddressedEndpoint(config.ID))
		}
		var members []raft.Member
		for _, id := range c.Voters {
			members = append(members, memberAt(id, id))
		}
		for _, id := range c.Voters {
			if err := raft.Bootstrap(c.Stores[id], members...); err != nil {
				c.Fatal(err)
			}
		}
		c.StartAll()
		c.propose("a")
		c.agree("a")
		c.healthy()
		f(c, c.Leader())
	})
}

func (c *cluster) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	c.Cleanup(cancel)
	return ctx
}

// outsider starts a server with this ID on another host: an empty one, or a cluster of its own.
func (c *cluster) outsider(id, host uint64, isCluster bool) *raft.Node {
	store := &rafttest.Storage{}
	if isCluster {
		if err := raft.Bootstrap(store, memberAt(id, host)); err != nil {
			c.Fatal(err)
		}
	}
	node, err := raft.New(raft.Config{ID: id, Join: true, Logger: quietLogger}, &journal{}, store, c.Network.AddressedEndpoint(host))
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(func() { node.Close() })
	c.Network.Attach(host, node)
	time.Sleep(5 * time.Second)
	return node
}

// Each wrong address is tried for the leader and for the follower that the majority needs.
func TestWrongAddressIsRejectedWithoutAnElection(t *testing.T) {
	const elsewhere = 9
	addresses := map[string]func(c *cluster, id, other uint64) string{
		"typo":           func(*cluster, uint64, uint64) string { return "typo" },
		"empty":          func(*cluster, uint64, uint64) string { return "" },
		"another member": func(_ *cluster, _, other uint64) string { return rafttest.Address(other) },
		"black hole": func(c *cluster, _, _ uint64) string {
			for _, from := range c.Voters {
				c.Network.SetLink(from, elsewhere, rafttest.Link{Delay: 20 * time.Second})
			}
			return rafttest.Address(elsewhere)
		},
		"another cluster": func(c *cluster, id, _ uint64) string {
			c.outsider(id, elsewhere, true)
			return rafttest.Address(elsewhere)
		},
		"an empty server with its ID": func(c *cluster, id, _ uint64) string {
			node := c.outsider(id, elsewhere, false)
			c.Cleanup(func() {
				if state := node.State(); state.Term != 0 {
					c.Errorf("the cluster has changed the other server: %+v", state)
				}
			})
			return rafttest.Address(elsewhere)
		},
	}
	for name, address := range addresses {
		for _, size := range []int{2, 3} {
			t.Run(fmt.Sprint(name, "/", size), func(t *testing.T) {
				routed(t, size, func(c *cluster, leader *raft.Node) {
					self, follower := c.id(leader), c.other(leader)
					if size == 3 {
						c.Crash(6 - self - follower)
					}
					before := leader.State()
					for _, id := range []uint64{follower, self} {
						m := raft.Member{ID: id, Address: address(c, id, self+follower-id)}
						if err := leader.AddServer(c.within(10*time.Second), m); !errors.Is(err, raft.ErrAddress) || !errors.Is(err, raft.ErrMembers) {
							c.Errorf("AddServer(%v): %v", m, err)
						}
					}
					if after := leader.State(); after != before || leader.Health() != nil {
						c.Errorf("the leader was %+v and is %+v: %v", before, after, leader.Health())
					}
					c.propose("b")
					c.agree("a b", self, follower)
				})
			})
		}
	}
}

func TestAddressCheckKeepsALeaderWithRareHeartbeats(t *testing.T) {
	routed(t, 2, func(c *cluster, _ *raft.Node) {
		start := c.New
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.ElectionTimeoutMin, config.ElectionTimeoutMax = time.Second, 1100*time.Millisecond
			config.HeartbeatInterval = 300 * time.Millisecond
			return start(config)
		}
		c.Start(1)
		c.Start(2)
		c.propose("b")
		c.healthy()
		leader := c.Leader()
		c.Network.SetLink(c.id(leader), 9, rafttest.Link{Delay: 20 * time.Second})
		before := leader.State()
		for i := range 30 { // the check begins at every phase of the heartbeat
			time.Sleep(time.Second + time.Duration(i)*17*time.Millisecond)
			err := leader.AddServer(c.within(time.Minute), memberAt(c.other(leader), 9))
			if after := leader.State(); !errors.Is(err, raft.ErrAddress) || after != before {
				c.Fatalf("AddServer returns %v, and the leader went from %+v to %+v", err, before, after)
			}
		}
	})
}

func TestNewVoterIsStoredOnlyAfterItReplies(t *testing.T) {
	routed(t, 1, func(c *cluster, leader *raft.Node) {
		before := leader.State().LastIndex
		for name, call := range map[string]func(raft.Member) error{
			"AddServer":     func(m raft.Member) error { return leader.AddServer(c.within(time.Minute), m) },
			"ReplaceServer": func(m raft.Member) error { return leader.ReplaceServer(c.within(time.Minute), 1, m) },
		} {
			if err := call(memberAt(2, 2)); !errors.Is(err, context.DeadlineExceeded) {
				c.Errorf("%s for a server that is down: %v", name, err)
			}
			if err := call(memberAt(2, 1)); !errors.Is(err, raft.ErrAddress) {
				c.Errorf("%s with the leader's address: %v", name, err)
			}
		}
		if after := leader.State().LastIndex; after != before {
			c.Errorf("the log grew from %d to %d entries", before, after)
		}
		added := make(chan error)
		go func() { added <- leader.AddServer(context.Background(), memberAt(2, 2)) }()
		time.Sleep(time.Minute)
		c.Start(2)
		if err := <-added; err != nil {
			c.Errorf("a server that starts late: %v", err)
		}
	})
}

func TestServersMoveToEachOthersAddresses(t *testing.T) {
	routed(t, 3, func(c *cluster, leader *raft.Node) {
		self := c.id(leader)
		a := c.other(leader)
		b := 6 - self - a
		move := func(id, from, to uint64) {
			c.Network.Attach(from, nil)
			c.Network.Attach(to, c.Nodes[id])
			if err := leader.AddServer(c.within(time.Minute), memberAt(id, to)); err != nil {
				c.Fatalf("moving server %d to host %d: %v", id, to, err)
			}
		}
		move(self, self, 9)
		c.Network.Attach(b, c.Nodes[a]) // both move before the leader learns of either
		c.Network.Attach(a, c.Nodes[b])
		move(a, 8, b)
		move(b, 8, a)
		c.propose("b")
		c.agree("a b")
		time.Sleep(time.Minute)
		c.healthy()
	})
}

func TestOnlyUnusedAddressesMayStaySilent(t *testing.T) {
	routed(t, 1, func(c *cluster, leader *raft.Node) {
		learner := raft.Member{ID: 2, Address: "typo", Learner: true}
		for _, m := range []raft.Member{{ID: 1, Address: "behind a NAT"}, memberAt(1, 1), learner} {
			if err := leader.AddServer(c.within(time.Minute), m); err != nil {
				c.Errorf("AddServer(%v): %v", m, err)
			}
		}
		c.Start(2)
		if err := leader.AddServer(c.within(time.Minute), raft.Member{ID: 2, Address: rafttest.Address(2), Learner: true}); err != nil {
			c.Fatal(err)
		}
		c.agree("a", 2)
		if err := leader.AddServer(c.within(time.Minute), learner); !errors.Is(err, raft.ErrAddress) {
			c.Errorf("a running learner: %v", err)
		}
	})
}

// The leader has not noticed the fault when the call begins.
func TestChangeOfVotersNeedsFreshReplies(t *testing.T) {
	for name, fault := range map[string]func(c *cluster, id uint64){
		"crash": func(c *cluster, id uint64) { c.Crash(id) },
		"empty storage that the leader cannot fill": func(c *cluster, id uint64) {
			c.Crash(id)
			c.Stores[id] = &rafttest.Storage{}
			c.dropEntries(func(to uint64) bool { return to == id })
			c.Start(id)
		},
	} {
		for _, call := range []string{"remove", "replace by a learner"} {
			t.Run(name+"/"+call, func(t *testing.T) {
				routed(t, 3, func(c *cluster, leader *raft.Node) {
					alive := c.other(leader)
					fault(c, 6-c.id(leader)-alive)
					ctx := c.within(time.Minute)
					var err error
					switch call {
					case "remove":
						err = leader.RemoveServer(ctx, alive)
					default:
						err = leader.ReplaceServer(ctx, alive, raft.Member{ID: 4, Address: rafttest.Address(4), Learner: true})
					}
					if !errors.Is(err, raft.ErrNoMajority) && !errors.Is(err, context.DeadlineExceeded) {
						c.Errorf("the call returns %v", err)
					}
					if _, err := leader.Propose(c.within(time.Second), []byte("b")); err != nil {
						c.Error(err)
					}
				})
			})
		}
	}
}

func TestLearnerThatHasJustFailedIsNotPromoted(t *testing.T) {
	routed(t, 1, func(c *cluster, leader *raft.Node) {
		c.Start(2)
		if err := leader.AddServer(c.Context(), raft.Member{ID: 2, Address: rafttest.Address(2), Learner: true}); err != nil {
			c.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		c.Crash(2)
		if err := leader.AddServer(c.within(time.Minute), memberAt(2, 2)); !errors.Is(err, context.DeadlineExceeded) {
			c.Errorf("AddServer: %v", err)
		}
		if _, err := leader.Propose(c.within(time.Second), []byte("b")); err != nil {
			c.Error(err)
		}
	})
}

// A script that adds a learner and promotes it later may run again.
func TestAddServerTakesNoVoteAway(t *testing.T) {
	routed(t, 3, func(c *cluster, leader *raft.Node) {
		before := leader.State().LastIndex
		c.Network.Attach(9, leader)
		for _, m := range []raft.Member{memberAt(c.other(leader), c.other(leader)), memberAt(c.id(leader), 9)} {
			m.Learner = true
			if err := leader.AddServer(c.within(time.Minute), m); !errors.Is(err, raft.ErrMembers) {
				c.Errorf("AddServer(%v): %v", m, err)
			}
		}
		members, _ := leader.Members()
		if leader.State().LastIndex != before || slices.ContainsFunc(members, func(m raft.Member) bool { return m.Learner }) {
			c.Errorf("the log went from %d to %+v, and the members are %v", before, leader.State(), members)
		}
	})
}

func TestTransferToASilentServerBlocksNoCommand(t *testing.T) {
	routed(t, 3, func(c *cluster, leader *raft.Node) {
		dead := c.other(leader)
		c.Crash(dead)
		time.Sleep(5 * time.Second)
		transferred := make(chan error)
		go func() { transferred <- leader.TransferLeadership(c.Context(), dead) }()
		synctest.Wait()
		if _, err := leader.Propose(c.Context(), []byte("b")); err != nil {
			c.Error(err)
		}
		if err := <-transferred; !errors.Is(err, raft.ErrNotTransferred) {
			c.Error(err)
		}
	})
}

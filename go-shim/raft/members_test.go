package raft_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// founded calls f with a cluster that Bootstrap founded, of so many servers.
func founded(t *testing.T, size int, f func(c *cluster)) {
	rafttest.Run(t, size, func(servers *rafttest.Cluster) {
		c := &cluster{Cluster: servers, fsms: map[uint64]*journal{}}
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.Voters, config.Join = nil, true
			return c.journaled(config)
		}
		var members []raft.Member
		for _, id := range c.Voters {
			members = append(members, member(id))
		}
		for _, id := range c.Voters {
			if err := raft.Bootstrap(c.Stores[id], members...); err != nil {
				t.Fatal(err)
			}
			if err := raft.Bootstrap(c.Stores[id], members...); !errors.Is(err, raft.ErrNotEmpty) {
				t.Fatalf("a second Bootstrap: %v", err)
			}
		}
		c.StartAll()
		f(c)
	})
}

func member(id uint64) raft.Member { return raft.Member{ID: id, Address: fmt.Sprint("host", id)} }

// joins starts a server that knows nobody.
func (c *cluster) joins(id uint64) {
	c.Helper()
	c.Stores[id] = &rafttest.Storage{}
	c.Start(id)
}

// members waits until a server knows exactly these members.
func (c *cluster) members(at uint64, want string) {
	c.Helper()
	c.Until(fmt.Sprintf("server %d knows members %s", at, want), func() bool {
		members, err := c.Nodes[at].Members()
		return err == nil && fmt.Sprint(members) == want
	})
}

func TestMembersComeAndGo(t *testing.T) {
	founded(t, 3, func(c *cluster) {
		ctx := context.Background()
		c.propose("a")
		c.joins(4)
		if err := c.Leader().AddServer(ctx, member(4)); err != nil {
			t.Fatal(err)
		}
		c.members(4, "[{1 host1 false } {2 host2 false } {3 host3 false } {4 host4 false }]")
		c.propose("b")
		c.agree("a b", 1, 2, 3, 4)

		leader := c.Leader()
		removed := c.id(leader)
		if err := leader.RemoveServer(ctx, removed); err != nil {
			t.Fatal(err)
		}
		if c.id(c.Leader(removed)) == removed {
			t.Error("the removed server leads")
		}
		c.Crash(removed)
		c.propose("c")

		leader = c.Leader()
		old := c.other(leader)
		for old == removed || old == c.id(leader) {
			old = old%4 + 1
		}
		c.joins(5)
		if err := leader.ReplaceServer(ctx, old, member(5)); err != nil {
			t.Fatal(err)
		}
		c.Crash(old)
		c.propose("d")
		c.agree("a b c d", 5)
		if err := c.Leader().AddServer(ctx, member(old)); !errors.Is(err, raft.ErrMembers) {
			t.Errorf("a removed server's ID is used again: %v", err)
		}
	})
}

// A leader that has removed itself may be closed at once.
func TestLeaderRemovesItself(t *testing.T) {
	founded(t, 2, func(c *cluster) {
		c.propose("a")
		leader := c.Leader()
		id := c.id(leader)
		if err := leader.RemoveServer(context.Background(), id); err != nil {
			t.Fatal(err)
		}
		c.Crash(id)
		c.propose("b")
	})
}

func TestFixedMembersDoNotChange(t *testing.T) {
	run(t, 1, func(c *cluster) {
		c.propose("a")
		if err := c.Leader().AddServer(context.Background(), member(2)); !errors.Is(err, raft.ErrMembers) {
			t.Error(err)
		}
	})
}

func TestMembersSurviveSnapshots(t *testing.T) {
	founded(t, 1, func(c *cluster) {
		ctx := context.Background()
		c.propose("a")
		c.joins(2)
		if err := c.Leader().AddServer(ctx, member(2)); err != nil {
			t.Fatal(err)
		}
		c.propose("b")
		for _, node := range c.Nodes {
			c.Until("applied", func() bool { return node.State().AppliedIndex == c.Leader().State().LastIndex })
			if err := node.Snapshot(node.State().AppliedIndex, []byte("a b")); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		for id := range c.Nodes {
			c.Crash(id)
		}
		c.Start(1)
		c.Start(2)
		c.propose("c")
		c.agree("a b c", 1, 2)
		c.members(1, "[{1 host1 false } {2 host2 false }]")
	})
}

func TestLeadershipIsTransferred(t *testing.T) {
	founded(t, 3, func(c *cluster) {
		ctx := context.Background()
		c.propose("a")
		leader := c.Leader()
		to := c.other(leader)
		if err := leader.TransferLeadership(ctx, to); err != nil {
			t.Fatal(err)
		}
		if now := c.id(c.Leader()); now != to {
			t.Errorf("server %d leads, not %d", now, to)
		}
		leader = c.Leader()
		dead := c.other(leader)
		c.Crash(dead)
		if err := leader.TransferLeadership(ctx, dead); !errors.Is(err, raft.ErrNotTransferred) {
			t.Errorf("to a dead server: %v", err)
		}
		if err := leader.TransferLeadership(ctx, 9); !errors.Is(err, raft.ErrMembers) {
			t.Errorf("to a stranger: %v", err)
		}
		c.propose("b")
	})
}

func TestReadsSeeWhatWasAcknowledged(t *testing.T) {
	founded(t, 3, func(c *cluster) {
		ctx := context.Background()
		want := ""
		for i := range 20 {
			c.propose(fmt.Sprint(i))
			want += fmt.Sprint(" ", i)
			for _, id := range c.Voters {
				if err := c.Nodes[id].Read(ctx); err != nil {
					t.Fatal(err)
				}
				if got := c.fsms[id].String(); " "+got != want {
					t.Fatalf("server %d has %q after a Read, not %q", id, got, want[1:])
				}
			}
		}
		alone := c.id(c.Leader())
		c.Network.Isolate(alone, true)
		c.propose("new", alone)
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		if err := c.Nodes[alone].Read(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a leader that was deposed answers a Read: %v", err)
		}
		c.Network.Isolate(alone, false)
		if err := c.Nodes[alone].Read(context.Background()); err != nil || c.fsms[alone].String() != want[1:]+" new" {
			t.Errorf("afterwards: %v, %q", err, c.fsms[alone])
		}
	})
}

// A follower that passes a read on makes sure that its disk works. What it stores for that,
// first thing after a restart, is its term and vote.
func TestReadAfterRestartKeepsTheTerm(t *testing.T) {
	run(t, 3, func(c *cluster) {
		c.propose("a")
		follower := c.other(c.Leader())
		c.Crash(follower)
		c.Start(follower)
		before, err := c.Stores[follower].Load()
		time.Sleep(time.Minute)
		err = errors.Join(err, c.Nodes[follower].Read(context.Background()))
		after, err2 := c.Stores[follower].Load()
		if err = errors.Join(err, err2); err != nil || after.Term != before.Term || after.HasVote != before.HasVote || after.VotedFor != before.VotedFor {
			t.Errorf("stored was %+v, and is %+v: %v", before, after, err)
		}
	})
}

// Whoever waits in vain is told for what.
func TestAddServerSaysWhatItWaitsFor(t *testing.T) {
	founded(t, 1, func(c *cluster) {
		c.propose("a")
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		err := c.Leader().AddServer(ctx, member(2))
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "server 2") {
			t.Errorf("a server that does not run: %v", err)
		}
	})
}

// A node that ends in the middle of a transfer does not report that it has succeeded.
func TestTransferOfANodeThatEnds(t *testing.T) {
	founded(t, 3, func(c *cluster) {
		c.propose("a")
		leader := c.Leader()
		dead := c.other(leader)
		c.Crash(dead)
		over := make(chan error)
		go func() { over <- leader.TransferLeadership(context.Background(), dead) }()
		synctest.Wait()
		leader.Stop()
		if err := <-over; !errors.Is(err, raft.ErrClosed) {
			t.Error(err)
		}
	})
}

// Who mistook a number must not switch off a server that still counts.
func TestOnlyMembersAreRemoved(t *testing.T) {
	founded(t, 2, func(c *cluster) {
		ctx := context.Background()
		c.propose("a")
		leader := c.Leader()
		if err := leader.RemoveServer(ctx, 33); !errors.Is(err, raft.ErrMembers) {
			t.Errorf("a server that never was a member: %v", err)
		}
		for range 2 { // the answer to the first call may have been lost
			if err := leader.RemoveServer(ctx, c.other(leader)); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestFoundersAreNamedOnce(t *testing.T) {
	if err := raft.Bootstrap(&storage.Memory{}, member(1), member(2), member(1)); !errors.Is(err, raft.ErrConfig) {
		t.Errorf("a server twice: %v", err)
	}
	store := &storage.Memory{}
	if err := raft.Bootstrap(store, member(1), member(2)); err != nil {
		t.Fatal(err)
	}
	if _, err := raft.New(raft.Config{ID: 3}, &journal{}, store, new(transport.Network).Endpoint(3)); !errors.Is(err, raft.ErrConfig) {
		t.Errorf("a server that is no founder: %v", err)
	}
}

// The founders are told of each other in any order, and write the same first entry.
func TestFoundersAgree(t *testing.T) {
	founders := []raft.Member{{ID: 1}, {ID: 1 << 62}, {ID: 1<<63 + 5}, {ID: 1<<64 - 1}}
	var entries []raft.LogEntry
	for i := range founders {
		var store storage.Memory
		if err := raft.Bootstrap(&store, append(founders[i:len(founders):len(founders)], founders[:i]...)...); err != nil {
			t.Fatal(err)
		}
		stored, err := store.Load()
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, stored.Entries...)
	}
	for _, entry := range entries {
		if !bytes.Equal(entry.Data, entries[0].Data) {
			t.Errorf("%x and %x", entry.Data, entries[0].Data)
		}
	}
}

func TestSetMemberDataDoesNotWaitForASilentMember(t *testing.T) {
	routed(t, 3, func(c *cluster, leader *raft.Node) {
		id := leader.State().ID
		c.Network.Isolate(id%3+1, true)
		began := time.Now()
		c.succeed(leader.SetMemberData(c.Context(), id, "data"))
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("the call took %v of virtual time", took)
		}
	})
}

package raft_test

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// reached calls f with three servers that reach only those of which they know the address.
// The third was found at another one once.
func reached(t *testing.T, f func(c *cluster)) {
	rafttest.Run(t, 3, func(servers *rafttest.Cluster) {
		c := &cluster{Cluster: servers, fsms: map[uint64]*journal{}}
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.Voters, config.Join = nil, true
			c.fsms[config.ID] = &journal{}
			return raft.New(config, c.fsms[config.ID], c.Stores[config.ID], &addressed{Endpoint: c.Network.Endpoint(config.ID)})
		}
		for _, id := range c.Voters {
			if err := raft.Bootstrap(c.Stores[id], member(1), member(2), raft.Member{ID: 3, Address: "old"}); err != nil {
				t.Fatal(err)
			}
		}
		c.Start(1)
		c.Start(2)
		c.propose("a")
		c.Start(3)
		f(c)
	})
}

// It takes the server that is replaced to end the change.
func TestReplaceWhileAnotherServerIsDown(t *testing.T) {
	reached(t, func(c *cluster) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		leader := c.Leader()
		if err := leader.AddServer(ctx, member(3)); err != nil {
			t.Fatal(err)
		}
		c.joins(4)
		c.Crash(3 - c.id(leader))
		if err := leader.ReplaceServer(ctx, 3, member(4)); err != nil {
			t.Error(err)
		}
	})
}

// A service that has its state already gets no snapshot, and its node needs the addresses in it.
func TestAddressesSurviveSnapshots(t *testing.T) {
	reached(t, func(c *cluster) {
		if err := c.Leader().AddServer(context.Background(), member(3)); err != nil {
			t.Fatal(err)
		}
		start := c.New
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.NoSnapshotRestoreOnStart = true
			return start(config)
		}
		for _, node := range c.Nodes {
			c.Until("applied", func() bool { return node.State().AppliedIndex == c.Leader().State().LastIndex })
		}
		for id, node := range c.Nodes {
			if err := node.Snapshot(node.State().AppliedIndex, nil); err != nil {
				t.Fatalf("server %d: %v", id, err)
			}
		}
		synctest.Wait()
		for id := range c.Stores {
			c.Crash(id)
		}
		for id := range c.Stores {
			c.Start(id)
		}
		c.propose("b")
	})
}

func TestMembersHaveAddressesBeforeTheSnapshotIsRestored(t *testing.T) {
	founded(t, 1, func(c *cluster) {
		c.propose("a")
		synctest.Wait()
		if err := c.Nodes[1].Snapshot(c.Nodes[1].State().AppliedIndex, nil); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		c.Crash(1)
		before := len(c.logs.String())
		c.Start(1)
		synctest.Wait()
		if text := c.logs.String()[before:]; strings.Count(text, "members changed") != 1 || !strings.Contains(text, "host1") {
			t.Fatalf("want one membership, with its address:\n%s", text)
		}
	})
}

// watched tells when entries are stored.
type watched struct {
	raft.Storage
	saved func(entries []raft.LogEntry)
}

func (w watched) Save(change *raft.Change) error {
	defer w.saved(change.Entries)
	return w.Storage.Save(change)
}

// The only one who knows of a change of address needs it to commit that very change.
func TestMovedServerIsReachedAtOnce(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		reached(t, func(c *cluster) {
			leader := c.id(c.Leader())
			heir := 3 - leader
			c.Network.Filter(func(from, to uint64, request []byte) bool { // server 3 gets only the probe
				message, _, _ := raft.Describe(request)
				return from != 3 && (to != 3 || message.Term == 1)
			})
			c.Crash(heir)
			start, stored := c.New, make(chan bool, 1)
			c.New = func(config raft.Config) (*raft.Node, error) {
				return raft.New(config, c.fsms[heir], watched{c.Stores[heir], func(entries []raft.LogEntry) {
					if slices.ContainsFunc(entries, func(e raft.LogEntry) bool { return bytes.Contains(e.Data, []byte("host3")) }) {
						c.Network.Isolate(leader, true) // for good
						stored <- true
					}
				}}, &addressed{Endpoint: c.Network.Endpoint(heir)})
			}
			c.fsms[heir] = &journal{}
			c.Start(heir)
			c.New = start
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			go c.Nodes[leader].AddServer(ctx, member(3))
			<-stored
			if restarts {
				c.Crash(heir)
				c.Start(heir)
			}
			c.Network.Filter(nil)
			c.propose("b", leader)
		})
	}
}

package rsm_test

import (
	"errors"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/clusterid"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/rsm"
)

// The core writes the mark, and package clusterid reads it. The sessions are opened before the first
// election, and a slow disk lets the others commit them before the cluster's ID is final.
func TestFirstSessionsOfANewClusterHaveUniqueIDs(t *testing.T) {
	for round := range uint64(30) {
		rafttest.Run(t, 3, func(servers *rafttest.Cluster) {
			c := &cluster{servers, map[uint64]*rsm.RSM{}}
			c.Stores[1+round%3].SetDelay(time.Duration(round) * 5 * time.Millisecond)
			c.New = func(config raft.Config) (node *raft.Node, err error) {
				id := config.ID
				config.ForwardProposals = true
				c.replicas[id], node, err = rsm.Start(rsm.Config{Raft: config, Machine: &counter{}, Storage: c.Stores[id], Transport: c.Network.Endpoint(id)})
				return node, err
			}
			c.StartAll()
			var clients sync.WaitGroup
			for _, replica := range c.replicas {
				clients.Go(func() {
					client, err := replica.Open(c.Context())
					if err != nil || client < 1<<52 {
						c.Errorf("round %d: the client ID is %d: %v", round, client, err)
					}
				})
			}
			clients.Wait()
			if id := c.Leader().Identity().Cluster; !clusterid.IsMarked(id) {
				c.Errorf("round %d: the cluster ID %#x is not marked", round, id)
			}
		})
	}
}

// The first leader restarts before it learns of a commit. In its next term, it applies the earlier entries
// while its own first Save still runs, so the cluster's ID is not final yet.
func TestClientOfAnEarlierClusterGetsNoSessionBeforeTheIDIsFinal(t *testing.T) {
	rafttest.Run(t, 3, func(servers *rafttest.Cluster) {
		c := &cluster{servers, map[uint64]*rsm.RSM{}}
		c.New = func(config raft.Config) (node *raft.Node, err error) {
			id := config.ID
			config = raft.Config{ID: id, Voters: config.Voters, Seed: config.Seed, Logger: config.Logger, VolatileFSM: true}
			c.replicas[id], node, err = rsm.Start(rsm.Config{Raft: config, Machine: &counter{}, Storage: c.Stores[id], Transport: c.Network.Endpoint(id)})
			return node, err
		}
		c.Network.SetLinks(rafttest.Link{Delay: 50 * time.Millisecond})
		c.Network.Filter(func(from, _ uint64, _ []byte) bool { return from == 1 })
		c.StartAll()
		c.Until("a leader", func() bool { return c.Nodes[1].State().Role == raft.Leader })
		first := c.replicas[1]
		go func() { _, _ = first.Open(c.Context()) }() // the restart makes it fail
		c.Network.Isolate(1, true)                     // both entries then arrive together
		time.Sleep(200 * time.Millisecond)
		c.Network.Isolate(1, false)
		const session = 2
		c.Until("the session is replicated", func() bool { return min(c.Nodes[2].State().LastIndex, c.Nodes[3].State().LastIndex) == session })
		c.Start(1)
		c.Stores[1].SetDelay(400 * time.Millisecond)
		c.Until("the session is open", func() bool { return c.Nodes[1].State().AppliedIndex >= session })
		if c.Nodes[1].Identity().Cluster != 0 {
			c.Fatal("the cluster's ID is already final")
		}
		if _, err := c.replicas[1].SubmitOnce(c.Context(), session, 1, nil); !errors.Is(err, rsm.ErrNoSession) {
			c.Errorf("got %v, want ErrNoSession", err)
		}
	})
}

func TestNilNodeGivesAnErrorInsteadOfAPanic(t *testing.T) {
	var node *raft.Node
	sessions, err := rsm.New(node, rsm.Config{Machine: &counter{}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sessions.SubmitOnce(t.Context(), 1, 1, nil); !errors.Is(err, rsm.ErrConfig) {
		t.Errorf("got %v, want ErrConfig", err)
	}
}

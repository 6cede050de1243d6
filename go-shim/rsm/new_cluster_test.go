//go:build go1.25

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

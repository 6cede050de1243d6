package rsm_test

import (
	"bytes"
	"errors"
	"testing"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/rsm"
)

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// uniqueCluster starts servers with Config.UniqueClientIDs. The first keeps its snapshots in *dir.
func uniqueCluster(servers *rafttest.Cluster, dir *string) *cluster {
	c := &cluster{servers, map[uint64]*rsm.RSM{}}
	var members []raft.Member
	for _, id := range c.Voters {
		members = append(members, raft.Member{ID: id, Address: rafttest.Address(id)})
	}
	for _, store := range c.Stores {
		c.must(raft.Bootstrap(store, members...))
	}
	c.New = func(config raft.Config) (node *raft.Node, err error) {
		id := config.ID
		config.Voters, config.ForwardProposals, config.SnapshotDir = nil, true, c.TempDir()
		if id == 1 {
			config.SnapshotDir = *dir
		}
		c.replicas[id], node, err = rsm.Start(rsm.Config{
			Raft: config, Machine: &counter{}, Storage: c.Stores[id], Transport: c.Network.Endpoint(id), UniqueClientIDs: true,
		})
		return node, err
	}
	c.StartAll()
	return c
}

func TestUniqueClientIDWorksOnEveryServerOfANewCluster(t *testing.T) {
	rafttest.Run(t, 3, func(servers *rafttest.Cluster) {
		dir := servers.TempDir()
		c := uniqueCluster(servers, &dir)
		client, err := c.replicas[1].Open(c.Context()) // before the first election
		c.must(err)
		for id, replica := range c.replicas {
			if sum, err := replica.SubmitOnce(c.Context(), client, 1, []byte{7}); !bytes.Equal(sum, []byte{7}) {
				c.Errorf("server %d: got %v, %v, want 7", id, sum, err)
			}
		}
	})
}

// The same state is restored twice and recovered twice, so all five clusters use the same indexes.
func TestClientsOfALostHistoryGetNoSession(t *testing.T) {
	rafttest.Run(t, 1, func(servers *rafttest.Cluster) {
		dir := servers.TempDir()
		c := uniqueCluster(servers, &dir)
		c.must(c.Leader().Read(c.Context()))
		survivor := c.Stores[1].Copy()
		var backup bytes.Buffer
		_, err := c.Leader().Backup(c.Context(), &backup)
		c.must(err)
		stale := c.openSessions(20)
		for _, how := range []string{"restore", "restore", "recover", "recover"} {
			c.Crash(1)
			dir = c.TempDir()
			config := raft.Config{ID: 1, SnapshotDir: dir}
			if how == "restore" {
				c.Stores[1] = &rafttest.Storage{}
				_, err = raft.Restore(config, c.Stores[1], rafttest.Address(1), bytes.NewReader(backup.Bytes()))
			} else {
				c.Stores[1] = survivor.Copy()
				err = raft.Recover(config, c.Stores[1])
			}
			c.must(err)
			c.Start(1)
			fresh := c.openSessions(20)
			for _, client := range stale {
				if _, err := c.replicas[1].SubmitOnce(c.Context(), client, 1, []byte{1}); !errors.Is(err, rsm.ErrNoSession) {
					c.Fatalf("after %s, the old client %d gets %v", how, client, err)
				}
			}
			stale = append(stale, fresh...)
		}
	})
}

func (c *cluster) openSessions(count int) (clients []uint64) {
	for range count {
		client, err := c.replicas[1].Open(c.Context())
		c.must(err)
		clients = append(clients, client)
	}
	return clients
}

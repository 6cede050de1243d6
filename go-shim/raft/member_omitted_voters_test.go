package raft_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
)

type ignoringFSM struct{}

func (ignoringFSM) Apply(raft.Entry) any        { return nil }
func (ignoringFSM) Restore(raft.Snapshot) error { return errors.New("there is no snapshot") }

// The next snapshot of such a server would store an empty membership for good.
func TestRestartWithoutTheVotersOfItsLogIsRejected(t *testing.T) {
	synctest.Test(t, testRestartWithoutVoters)
}

func testRestartWithoutVoters(t *testing.T) {
	stored := &storage.Memory{}
	propose := func(voters ...uint64) error {
		node, err := raft.New(raft.Config{ID: 1, Voters: voters}, ignoringFSM{}, stored, rafttest.NewNetwork(1).Endpoint(1))
		if err != nil {
			return err
		}
		defer node.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for node.Health() != nil && ctx.Err() == nil {
			time.Sleep(time.Millisecond)
		}
		_, err = node.Propose(ctx, []byte("a"))
		return err
	}
	if err := propose(1); err != nil {
		t.Fatal(err)
	}
	if err := propose(); !errors.Is(err, raft.ErrConfig) || !strings.Contains(err.Error(), "the voters that the cluster began with") {
		t.Errorf("without voters: %v", err)
	}
	if err := propose(1); err != nil {
		t.Error(err)
	}
}

// Config.Join lets a server start without knowing any member.
func TestJoinInPlaceOfTheVotersIsRejected(t *testing.T) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		joins := false
		c.New = func(config raft.Config) (*raft.Node, error) {
			if joins {
				config.Voters, config.Join = nil, true
			}
			return raft.New(config, ignoringFSM{}, c.Stores[config.ID], c.Network.Endpoint(config.ID))
		}
		c.StartAll()
		if _, err := c.Leader().Propose(c.Context(), []byte("x")); err != nil {
			c.Fatal(err)
		}
		follower := c.Leader().State().ID%3 + 1
		joins = true
		c.Crash(follower)
		if _, err := c.New(raft.Config{ID: follower}); !errors.Is(err, raft.ErrConfig) {
			c.Fatalf("on its own log: %v", err)
		}
		c.Stores[follower] = &rafttest.Storage{}
		c.Start(follower)
		node := c.Nodes[follower]
		c.Until("the server stops", func() bool { return node.Err() != nil })
		if err := node.Err(); !errors.Is(err, raft.ErrConfig) || !strings.Contains(err.Error(), "the voters that the cluster began with") {
			c.Errorf("on an empty storage: %v", err)
		}
	})
}

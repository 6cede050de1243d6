package raft_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func TestRecoverFromOneStorage(t *testing.T) {
	for _, isCompacted := range []bool{false, true} {
		founded(t, 3, func(c *cluster) {
			c.propose("a")
			c.agree("a")
			if node := c.Nodes[3]; isCompacted {
				if err := node.Snapshot(node.State().AppliedIndex, []byte("a")); err != nil {
					t.Fatal(err)
				}
			}
			c.Crash(3)
			if err := raft.Recover(raft.Config{ID: 3}, c.Stores[3]); err != nil {
				t.Fatal(err)
			}
			c.Start(3)
			c.propose("old", 3) // the old majority goes on, and keeps sending to server 3
			c.propose("new", 1, 2)
			c.joins(4)
			if err := c.Nodes[3].AddServer(context.Background(), member(4)); err != nil {
				t.Fatal(err)
			}
			term := c.Nodes[3].State().Term
			time.Sleep(time.Minute)
			c.agree("a new", 3, 4)
			c.agree("a old", 1, 2)
			c.members(4, fmt.Sprint([]raft.Member{member(3), member(4)}))
			if state := c.Nodes[3].State(); state.Term != term || !errors.Is(c.Nodes[3].Health(), raft.ErrForeignCluster) {
				t.Errorf("the old servers disturbed the new cluster: %+v, %v", state, c.Nodes[3].Health())
			}
		})
	}
}

func TestRecoverRejectsUnsuitableStorage(t *testing.T) {
	founded(t, 1, func(c *cluster) {
		c.propose("a")
		c.Crash(1)
		for _, test := range []struct {
			config raft.Config
			store  *rafttest.Storage
			want   error
		}{
			{raft.Config{ID: 2}, c.Stores[1], raft.ErrIdentity},
			{raft.Config{ID: 1, Voters: []uint64{1}}, c.Stores[1], raft.ErrConfig},
			{raft.Config{ID: 1}, &rafttest.Storage{}, raft.ErrMembers},
		} {
			before, _ := test.store.Load()
			err := raft.Recover(test.config, test.store)
			if after, _ := test.store.Load(); !errors.Is(err, test.want) || !reflect.DeepEqual(before, after) {
				t.Errorf("%+v: %v, want %v and an unchanged storage", test.config, err, test.want)
			}
		}
	})
}

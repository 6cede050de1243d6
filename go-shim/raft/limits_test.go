package raft_test

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
)

// unreadable returns memory that crashes any code that copies it.
func unreadable(t *testing.T, bytes int) []byte {
	data, err := syscall.Mmap(-1, 0, bytes, syscall.PROT_NONE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { syscall.Munmap(data) })
	return data
}

func TestOversizedInputIsRejectedWithoutBeingRead(t *testing.T) {
	command, snapshot := unreadable(t, 32<<20+1), unreadable(t, 3<<29+1)
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			return raft.New(config, &bulkState{}, c.Stores[1], c.Network.Endpoint(1))
		}
		c.StartAll()
		leader, ctx := c.Leader(), context.Background()
		_, proposed := leader.Propose(ctx, command)
		_, _, started := leader.Start(command)
		results, errs := leader.ProposeAll(ctx, [][]byte{[]byte("a"), command})
		for call, err := range map[string]error{
			"Propose": proposed, "Start": started, "ProposeAll": errs[1], "Snapshot": leader.Snapshot(results[0].Index, snapshot),
		} {
			if !errors.Is(err, raft.ErrTooLarge) {
				c.Errorf("%s: %v", call, err)
			}
		}
	})
}

func TestServer1025IsRejected(t *testing.T) {
	members := []raft.Member{voter(1)}
	for id := uint64(2); id <= 1025; id++ {
		members = append(members, raft.Member{ID: id, Address: fmt.Sprint(id), Learner: true})
	}
	if err := raft.Bootstrap(&storage.Memory{}, members...); !errors.Is(err, raft.ErrConfig) {
		t.Errorf("Bootstrap: %v", err)
	}
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		if err := raft.Bootstrap(c.Stores[1], members[:1024]...); err != nil {
			c.Fatal(err)
		}
		c.New = func(given raft.Config) (*raft.Node, error) {
			return raft.New(raft.Config{ID: 1, Logger: given.Logger}, &bulkState{}, c.Stores[1], c.Network.AddressedEndpoint(1))
		}
		c.StartAll()
		if _, err := c.Leader().Propose(context.Background(), nil); err != nil {
			c.Fatal(err)
		}
		if err := c.Leader().AddServer(context.Background(), members[1024]); !errors.Is(err, raft.ErrMembers) {
			c.Errorf("AddServer: %v", err)
		}
	})
}

package raft_test

import (
	"testing"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func TestLogTailSparesAFollowerTheSnapshot(t *testing.T) {
	for tail, restores := range map[int]int{0: 1, 1 << 10: 0} {
		rafttest.Run(t, 3, func(servers *rafttest.Cluster) {
			c := &cluster{Cluster: servers, fsms: map[uint64]*journal{}}
			c.New = func(config raft.Config) (*raft.Node, error) {
				config.LogTailBytes = tail
				return c.journaled(config)
			}
			c.StartAll()
			c.propose("a")
			c.agree("a")
			leader := c.Leader()
			behind := c.other(leader)
			c.Crash(behind)
			if err := leader.Snapshot(c.propose("b").Index, []byte("a b")); err != nil {
				t.Fatal(err)
			}
			c.propose("c")
			c.Start(behind)
			c.agree("a b c")
			if got := c.fsms[behind].restored; got != restores {
				t.Errorf("with a tail of %d bytes, the follower restored %d snapshots, want %d", tail, got, restores)
			}
		})
	}
}

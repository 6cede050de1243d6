package raft_test

import (
	"context"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// With the commit index 0 after it, this command ends its request with the same bytes as a hello.
func TestRequestThatEndsLikeAHelloIsReplicated(t *testing.T) {
	rafttest.Run(t, 3, func(servers *rafttest.Cluster) {
		c := &cluster{Cluster: servers, fsms: map[uint64]*journal{}}
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.Profile = raft.ProfileLab // no no-op is committed first
			return c.journaled(config)
		}
		c.StartAll()
		ctx, cancel := context.WithTimeout(c.Context(), 10*time.Second)
		defer cancel()
		_, err := c.Leader().Propose(ctx, []byte{253, 0, 0, 0, 0, 0, 0, 0})
		c.succeed(err)
	})
}

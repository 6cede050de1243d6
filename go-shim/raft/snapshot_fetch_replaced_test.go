package raft_test

import (
	"context"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft/rafttest"
)

func TestNewerSnapshotDoesNotWaitForTheDownloadThatItReplaces(t *testing.T) {
	runBulk(t, bulkOptions{stateBytes: bulkBytes}, func(c *bulk) {
		leader, follower, other := c.roles()
		c.strand(leader, follower)
		c.Network.SetLink(leader, follower, rafttest.Link{Delay: time.Millisecond, BytesPerSecond: slowLink})
		c.Start(follower)
		c.Until("the download begins", func() bool { return c.fetched.Load() > 0 })
		c.write(leader, 1, 1)
		c.must(c.Nodes[other].Read(context.Background()))
		_, err := c.Nodes[other].TakeSnapshot(context.Background())
		c.must(err)
		c.must(c.Nodes[leader].TransferLeadership(context.Background(), other))
		c.within(10*time.Second, "the follower has the new leader's snapshot", func() bool {
			return c.fsms[follower].count.Load() == c.fsms[other].count.Load()
		})
	})
}

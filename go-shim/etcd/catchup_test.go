package etcd

import (
	"fmt"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// behindSnapshot is a cluster with a restarted follower that knows its leader, and whose
// snapshot has not arrived.
func behindSnapshot(t *testing.T) (c *cluster, leader, follower *server) {
	c = newCluster(t, 1, 2, 3)
	leader = c.leader()
	id := leader.id%3 + 1
	c.cut[id] = true
	c.propose(leader, "missed")
	c.agree("missed")
	leader.compact(c, 0)
	follower = c.restart(id)
	c.cut[id], c.swallows = false, true
	c.tick("a snapshot is sent", func() bool { return c.sent[pb.MsgSnap] > 0 })
	return c, leader, follower
}

// etcd's server announces itself with a proposal, and serves once it has applied that entry.
// If the entry comes inside a snapshot, the server waits seven seconds for it.
func TestProposalOfRestartedFollowerIsNotInItsSnapshot(t *testing.T) {
	c, leader, follower := behindSnapshot(t)
	c.propose(follower, "first")
	c.propose(follower, "second")
	c.settle()
	c.swallows = false
	leader.ReportSnapshot(follower.id, SnapshotFailure)
	c.tick("the snapshot is there", func() bool { return len(follower.log) > 0 })
	if !slices.Equal(follower.log, []string{"missed", "first", "second"}) {
		t.Errorf("the follower has applied %q", follower.log)
	}
	if snapshot, _ := follower.storage.Snapshot(); string(snapshot.Data) != "missed" {
		t.Errorf("the snapshot holds %q", snapshot.Data)
	}
}

func TestFollowerThatStaysBehindForwardsInTheEnd(t *testing.T) {
	c, leader, follower := behindSnapshot(t)
	c.propose(follower, "late")
	c.tick("the leader has applied the proposal", func() bool { return slices.Contains(leader.log, "late") })
}

func TestFollowerDelaysALimitedNumberOfProposals(t *testing.T) {
	c, leader, follower := behindSnapshot(t)
	want := []string{"missed"}
	for i := range delayedMax + 1 {
		want = append(want, fmt.Sprint(i))
		c.propose(follower, fmt.Sprint(i))
	}
	c.settle()
	if !slices.Equal(leader.log, want) {
		t.Errorf("the leader has applied %d of %d commands, or in another order", len(leader.log), len(want))
	}
}

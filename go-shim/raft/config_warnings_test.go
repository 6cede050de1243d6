package raft_test

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
)

// bootstrapAgain restarts a server on a new storage with these initial members.
func (c *cluster) bootstrapAgain(id uint64, members ...raft.Member) {
	c.Crash(id)
	c.Stores[id] = &rafttest.Storage{}
	c.succeed(raft.Bootstrap(c.Stores[id], members...))
	c.Start(id)
}

func TestDifferentBootstrapListsAreAWarningUntilRepaired(t *testing.T) {
	for _, third := range []raft.Member{{ID: 3, Address: ":7001"}, {ID: 3, Address: member(3).Address, Data: "own"}} {
		founded(t, 3, func(c *cluster) {
			c.bootstrapAgain(1, member(1), member(2), member(3))
			c.bootstrapAgain(2, member(1), member(2), member(3))
			c.bootstrapAgain(3, member(1), member(2), third)
			time.Sleep(20 * time.Second)
			c.expectHealth(c.Nodes[1], raft.ErrMembersDiffer, "unlike server 3")
			c.expectHealth(c.Nodes[3], raft.ErrMembersDiffer, "unlike servers [1 2]")
			c.succeed(c.Leader().AddServer(c.Context(), member(3)))
			c.succeed(c.Leader().SetMemberData(c.Context(), 3, "agreed"))
			time.Sleep(10 * time.Second)
			for _, node := range c.Nodes {
				c.expectHealth(node, nil)
			}
		})
	}
}

func TestJoinReportsThatThisServerIsAnotherCluster(t *testing.T) {
	for _, wait := range []time.Duration{0, 5 * time.Second} {
		founded(t, 2, func(c *cluster) {
			c.propose("a")
			c.Stores[3] = &rafttest.Storage{}
			c.succeed(raft.Bootstrap(c.Stores[3], member(3)))
			c.Network.Isolate(3, true)
			c.Start(3)
			time.Sleep(wait)
			time.AfterFunc(wait, func() { c.Network.Isolate(3, false) })
			if err := c.Nodes[3].Join(c.Context(), member(3), member(1)); !errors.Is(err, raft.ErrIdentity) {
				c.Errorf("after %v, Join returns %v", wait, err)
			}
		})
	}
}

func TestSaverWithoutADirectoryIsAWarning(t *testing.T) {
	rafttest.Run(t, 1, func(servers *rafttest.Cluster) {
		c := &cluster{Cluster: servers}
		config := raft.Config{ID: 1, Voters: []uint64{1}, SnapshotBytes: 1000, ForwardProposals: true, Logger: slog.New(slog.NewTextHandler(&c.logs, nil))}
		node, err := raft.New(config, &saver{}, &storage.Memory{}, c.Network.Endpoint(1))
		c.succeed(err)
		defer node.Close()
		for _, want := range []error{nil, raft.ErrSnapshotFailed} {
			_, err = node.Propose(c.Context(), make([]byte, 600))
			c.succeed(err)
			time.Sleep(10 * time.Second)
			c.expectHealth(node, want)
		}
		if count := strings.Count(c.logs.String(), "needs Config.SnapshotDir"); count != 1 {
			c.Errorf("the log has the warning %d times", count)
		}
		c.succeed(node.Snapshot(node.State().AppliedIndex, []byte("state")))
		c.expectHealth(node, nil)
	})
}

func TestCustomStorageStartsBesideASnapshotAndKeepsIt(t *testing.T) {
	filed(t, func(c *cluster, dir func(id uint64) string) {
		c.StartAll()
		c.propose("a")
		c.agree("a")
		path := c.snapshotFile(c.Nodes[1], dir(1))
		c.Crash(1)
		want, err := os.ReadFile(path)
		c.succeed(err)
		config := raft.Config{ID: 1, Join: true, SnapshotDir: dir(1), Logger: slog.New(slog.NewTextHandler(&c.logs, nil))}
		for range 2 {
			node, err := raft.New(config, &saver{}, struct{ raft.Storage }{&storage.Memory{}}, c.Network.Endpoint(1))
			c.succeed(err)
			time.Sleep(10 * time.Second)
			node.Close()
		}
		if got, err := os.ReadFile(filepath.Join(dir(1), "orphaned")); string(got) != string(want) || !strings.Contains(c.logs.String(), "last copy") {
			c.Errorf("the file has %q (%v), want %q; the log is:\n%s", got, err, want, c.logs.String())
		}
	})
}

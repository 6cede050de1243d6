package raft_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

// truncateFiles shortens the files in dir that match a pattern.
func (c *bulk) truncateFiles(dir, pattern string, size int64) {
	c.Helper()
	names, err := fs.Glob(os.DirFS(dir), pattern)
	if err != nil || len(names) == 0 {
		c.Fatalf("no file matches %s (%v)", pattern, err)
	}
	for _, name := range names {
		c.must(os.Truncate(filepath.Join(dir, name), size))
	}
}

// truncatingWriter runs a function before each write.
type truncatingWriter func()

func (truncate truncatingWriter) Write(b []byte) (int, error) {
	truncate()
	return len(b), nil
}

func TestShortenedSnapshotIsNamedAndReplaced(t *testing.T) {
	ctx := context.Background()
	for name, notice := range map[string]func(node *raft.Node, truncate func()) error{
		"the regular check": func(node *raft.Node, truncate func()) error {
			truncate()
			time.Sleep(5 * time.Second)
			return node.Health()
		},
		"TakeSnapshot": func(node *raft.Node, truncate func()) error {
			truncate()
			_, err := node.TakeSnapshot(ctx)
			return err
		},
		"Backup": func(node *raft.Node, truncate func()) error {
			truncate()
			_, err := node.Backup(ctx, io.Discard)
			return err
		},
		"a Backup in progress": func(node *raft.Node, truncate func()) error {
			_, err := node.Backup(ctx, truncatingWriter(truncate))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			runBulk(t, bulkOptions{stateBytes: 1000}, func(c *bulk) {
				leader, follower, _ := c.roles()
				c.write(leader, 1, 1)
				time.Sleep(time.Second)
				node := c.Nodes[follower]
				_, err := node.TakeSnapshot(ctx)
				c.must(err)
				err = notice(node, func() { c.truncateFiles(c.dirs[follower], "*.snapshot", 1015) })
				for _, err := range []error{err, node.Health()} {
					if !errors.Is(err, raft.ErrCorrupt) || !strings.Contains(err.Error(), "was truncated and has 1015 of its 1016 bytes") {
						c.Fatalf("got %v, want ErrCorrupt with the cause", err)
					}
				}
				c.write(leader, 1, 1)
				c.Until("a new snapshot", func() bool { return node.Health() == nil })
				c.Start(follower)
				c.catchesUp(follower, leader)
			})
		})
	}
}

// Unlike a deleted file, a truncated one cannot be read, so the FSM never gets the remaining entries.
func TestServerWhoseLogIsEmptiedDuringItsReplayCanBeRescued(t *testing.T) {
	keepLog := func(config *raft.Config) { config.SnapshotBytes = 1 << 30 }
	runBulk(t, bulkOptions{isOnDisk: true, configure: keepLog}, func(c *bulk) {
		leader, follower, other := c.roles()
		c.write(leader, 12, 512<<10)
		c.catchesUp(follower, leader)
		c.write(leader, 1, 1) // so that the stored commit index covers the long entries
		c.catchesUp(follower, leader)
		c.Crash(leader)
		c.Crash(other)
		c.Crash(follower)
		c.fsms[follower].applyTime.Store(int64(time.Second))
		c.Start(follower)
		time.Sleep(time.Second / 2)
		c.truncateFiles(c.logDirs[follower], "log-*", 0)
		time.Sleep(time.Minute)

		node := c.Nodes[follower]
		health := node.Health()
		if !errors.Is(health, raft.ErrStorage) || !errors.Is(health, raft.ErrApplyStalled) {
			c.Fatalf("Health returns %v", health)
		}
		for _, advice := range []string{"corrupt-or-missing-files", "take a snapshot", "files have vanished"} {
			if strings.Contains(fmt.Sprint(health), advice) {
				c.Errorf("the advice to %s cannot help: %v", advice, health)
			}
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if info, err := node.Rescue(ctx, io.Discard); err != nil || info.Index != node.State().AppliedIndex {
			c.Errorf("Rescue returns %+v, %v", info, err)
		}
	})
}

// runWithReplayingLeader truncates the log of the first server, which has applied all entries. The others are
// replaying theirs, and one of them leads.
func runWithReplayingLeader(t *testing.T, test func(c *bulk, first uint64, others []uint64)) {
	keepLog := func(config *raft.Config) { config.SnapshotBytes = 1 << 30 }
	runBulk(t, bulkOptions{isOnDisk: true, configure: keepLog}, func(c *bulk) {
		first, second, third := c.roles()
		others := []uint64{second, third}
		c.write(first, 40, 512<<10)
		for _, id := range others {
			c.catchesUp(id, first)
			c.Crash(id)
			c.fsms[id].applyTime.Store(int64(time.Second))
			c.Start(id)
		}
		c.truncateFiles(c.logDirs[first], "log-*", 0)
		c.Until("another leader", func() bool { return slices.Contains(others, c.Nodes[first].State().Leader) })
		time.Sleep(time.Second) // it commits an entry, which the first server rejects
		test(c, first, others)
	})
}

// The first server has the only copy of most writes in its memory.
func TestServerWithoutItsLogCanBeRescuedIfTheLeaderCannotCatchUp(t *testing.T) {
	for name, isDeleted := range map[string]bool{"truncated": false, "truncated and deleted": true} {
		t.Run(name, func(t *testing.T) {
			runWithReplayingLeader(t, func(c *bulk, first uint64, others []uint64) {
				written := c.Nodes[first].State().AppliedIndex
				for _, id := range others {
					c.truncateFiles(c.logDirs[id], "log-*", 0)
					if isDeleted {
						c.must(os.RemoveAll(c.logDirs[id]))
					}
				}
				time.Sleep(time.Minute)
				for _, id := range others {
					if applied := c.Nodes[id].State().AppliedIndex; applied >= written {
						c.Fatalf("server %d has applied %d of %d entries", id, applied, written)
					}
				}
				if info, err := c.Nodes[first].Rescue(c.Context(), io.Discard); err != nil || info.Index < written {
					c.Errorf("Rescue returns %+v, %v, want index %d", info, err, written)
				}
			})
		})
	}
}

func TestSnapshotsAndDownloadsAreNotTakenForTruncated(t *testing.T) {
	bothKinds(t, bulkOptions{isOnDisk: true, stateBytes: bulkBytes}, func(c *bulk) {
		leader, follower, _ := c.roles()
		c.strand(leader, follower)
		c.slowDown(follower, slowLink)
		c.Start(follower)
		for range 1200 {
			time.Sleep(100 * time.Millisecond)
			for id, node := range c.Nodes {
				if err := node.Health(); errors.Is(err, raft.ErrCorrupt) || errors.Is(err, raft.ErrStorage) {
					c.Fatalf("server %d reports %v", id, err)
				}
			}
		}
		c.catchesUp(follower, leader)
		if c.fetched.Load() == 0 {
			c.Error("no snapshot was downloaded")
		}
	})
}

package raft_test

import (
	"context"
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

// The other two servers lose their disks, and form a new cluster under their old IDs.
func TestAnotherClusterDoesNotPreventTheRescueOfTheLastCopy(t *testing.T) {
	runBulk(t, bulkOptions{isOnDisk: true}, func(c *bulk) {
		last, first, second := c.roles()
		c.write(last, 1, 1)
		c.must(os.RemoveAll(c.logDirs[last]))
		_, _, err := c.Nodes[last].Start(make([]byte, 16<<20)) // its save waits for a new segment
		c.must(err)
		time.Sleep(20 * time.Second)
		c.write(c.Leader().State().ID, 1, 1)
		if _, err := c.Nodes[last].Backup(context.Background(), io.Discard); !errors.Is(err, raft.ErrStorage) {
			c.Errorf("while its own cluster serves: %v", err)
		}
		c.Crash(first)
		c.Crash(second)
		for _, id := range []uint64{first, second} {
			c.openLog(id)
			c.must(os.RemoveAll(c.dirs[id]))
			c.must(raft.Bootstrap(c.log(id), voter(first), voter(second)))
			c.Start(id)
		}
		time.Sleep(20 * time.Second)
		c.write(c.Leader().State().ID, 20, 1)
		if _, err := c.Nodes[last].Rescue(context.Background(), io.Discard); err != nil {
			c.Errorf("beside another cluster: %v", err)
		}
	})
}

// Their new cluster lists this server too, and so rejects it.
func TestServerWithTheLastCopyOutlivesItsRejectionUntilItsLogIsBack(t *testing.T) {
	runBulk(t, bulkOptions{isOnDisk: true}, func(c *bulk) {
		first, last, second := c.roles()
		c.write(first, 3, 1)
		time.Sleep(time.Second)
		applied, moved := c.Nodes[last].State().AppliedIndex, c.logDirs[last]+".moved"
		c.must(os.Rename(c.logDirs[last], moved))
		c.Crash(first)
		c.Crash(second)
		c.Network.Isolate(last, true)
		for _, id := range []uint64{first, second} {
			c.openLog(id)
			c.must(os.RemoveAll(c.dirs[id]))
			c.must(raft.Bootstrap(c.log(id), voter(1), voter(2), voter(3)))
			c.Start(id)
		}
		time.Sleep(20 * time.Second)
		c.Network.Isolate(last, false)
		time.Sleep(20 * time.Second)
		if info, err := c.Nodes[last].Rescue(context.Background(), io.Discard); err != nil || info.Index != applied {
			c.Fatalf("the rescue has index %d instead of %d: %v", info.Index, applied, err)
		}
		if err := c.Nodes[last].Health(); !errors.Is(err, raft.ErrStorage) {
			c.Errorf("Health returns %v", err)
		}
		c.must(os.Rename(moved, c.logDirs[last]))
		time.Sleep(20 * time.Second)
		if err := c.Nodes[last].Close(); !errors.Is(err, raft.ErrIdentity) {
			c.Errorf("with its log back, Close returns %v", err)
		}
		c.Crash(last)
	})
}

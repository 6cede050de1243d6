//go:build go1.25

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
func TestAnotherClusterDoesNotPreventTheBackupOfTheLastCopy(t *testing.T) {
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
		if _, err := c.Nodes[last].Backup(context.Background(), io.Discard); err != nil {
			c.Errorf("beside another cluster: %v", err)
		}
	})
}

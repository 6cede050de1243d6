package raft_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

func TestBackupNeedsASnapshotDir(t *testing.T) {
	run(t, 1, func(c *cluster) {
		if _, err := c.Leader().Backup(context.Background(), io.Discard); !errors.Is(err, raft.ErrConfig) {
			t.Errorf("got %v", err)
		}
	})
}

// stateOf returns the journal in the backup of a saver.
func stateOf(t *testing.T, backup []byte) string {
	t.Helper()
	reader, err := raft.OpenBackup(bytes.NewReader(backup))
	if err != nil {
		t.Fatal(err)
	}
	state, err := io.ReadAll(reader)
	if err != nil {
		t.Fatal(err)
	}
	_, journal, _ := strings.Cut(string(state), ":")
	return journal
}

// writerFunc is an io.Writer.
type writerFunc func(p []byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func TestBackupOfLaggingFollowerHasAcknowledgedWrites(t *testing.T) {
	filed(t, func(c *cluster, dir func(id uint64) string) {
		c.StartAll()
		c.propose("a")
		c.agree("a")
		slow := c.other(c.Leader())
		c.Network.Isolate(slow, true)
		last := c.propose("b", slow)

		var backup bytes.Buffer
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if _, err := c.Nodes[slow].Backup(ctx, &backup); !errors.Is(err, context.DeadlineExceeded) || backup.Len() > 0 {
			c.Fatalf("an isolated server wrote %d bytes: %v", backup.Len(), err)
		}
		c.Network.Isolate(slow, false)
		info, err := c.Nodes[slow].Backup(context.Background(), &backup)
		if err != nil || info.Index < last.Index || info.Term < last.Term || info.Cluster == 0 || info.Cluster != c.Nodes[slow].Identity().Cluster {
			c.Fatalf("%+v, %v", info, err)
		}
		if state := stateOf(c.T, backup.Bytes()); state != "a b" {
			c.Errorf("the backup has %q", state)
		}
		if checked, err := raft.CheckBackup(&backup); err != nil || checked != info {
			c.Errorf("CheckBackup: %+v, %v; want %+v", checked, err, info)
		}
	})
}

func TestBackupOutlivesItsSnapshotFile(t *testing.T) {
	filed(t, func(c *cluster, dir func(id uint64) string) {
		c.StartAll()
		c.propose("a")
		node := c.Leader()
		var backup bytes.Buffer
		info, err := node.Backup(context.Background(), writerFunc(func(p []byte) (int, error) {
			for range 100 {
				c.propose("later")
			}
			return backup.Write(p)
		}))
		if err != nil || stateOf(c.T, backup.Bytes()) != "a" || node.State().SnapshotIndex <= info.Index {
			c.Fatalf("%+v, %v, %q, %+v", info, err, backup.Bytes(), node.State())
		}
	})
}

// The directory may also hold a file of the same index that the log does not name.
func TestBackupCopiesTheFileThatTheLogNames(t *testing.T) {
	filed(t, func(c *cluster, dir func(id uint64) string) {
		c.StartAll()
		c.propose("a")
		node := c.Leader()
		index, err := node.TakeSnapshot(c.Context())
		if err != nil {
			c.Fatal(err)
		}
		other := filepath.Join(dir(c.id(node)), fmt.Sprintf("%020d-0.snapshot", index))
		if err := os.WriteFile(other, []byte("b"), 0o600); err != nil {
			c.Fatal(err)
		}
		var backup bytes.Buffer
		if _, err := node.Backup(c.Context(), &backup); err != nil || stateOf(c.T, backup.Bytes()) != "a" {
			c.Fatalf("%v, %q", err, backup.Bytes())
		}
	})
}

func TestFailedBackupIsIncomplete(t *testing.T) {
	filed(t, func(c *cluster, dir func(id uint64) string) {
		c.StartAll()
		c.propose("a")
		c.agree("a")
		for _, node := range c.Nodes {
			if _, err := node.TakeSnapshot(context.Background()); err != nil {
				c.Fatal(err)
			}
		}
		fails := func(name string, want error, onWrite func(cancel func()) error) {
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			var backup bytes.Buffer
			_, err := c.Nodes[1].Backup(ctx, writerFunc(func(p []byte) (int, error) {
				backup.Write(p)
				return len(p), onWrite(cancel)
			}))
			if _, checked := raft.CheckBackup(&backup); !errors.Is(err, want) || !errors.Is(checked, raft.ErrBadBackup) {
				c.Errorf("%s: Backup: %v, want %v; CheckBackup: %v", name, err, want, checked)
			}
		}
		accept := func(func()) error { return nil }
		fails("canceled", context.Canceled, func(cancel func()) error { cancel(); return nil })
		fails("write error", io.ErrClosedPipe, func(func()) error { return io.ErrClosedPipe })
		files, _ := filepath.Glob(filepath.Join(dir(1), "*.snapshot"))
		if len(files) != 1 || os.WriteFile(files[0], []byte("1:b"), 0o600) != nil {
			c.Fatalf("cannot corrupt %q", files)
		}
		fails("corrupt snapshot", raft.ErrCorrupt, accept)
	})
}

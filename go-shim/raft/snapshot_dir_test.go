package raft_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// alone starts a server that is a cluster, from what store has.
func alone(store raft.Storage, folder string, fsm raft.FSM) (*raft.Node, error) {
	if err := raft.Bootstrap(store, member(1)); err != nil && !errors.Is(err, raft.ErrNotEmpty) {
		return nil, err
	}
	return raft.New(raft.Config{ID: 1, SnapshotDir: folder, SnapshotBytes: 1000}, fsm, store, new(transport.Network).Endpoint(1))
}

// Two nodes with one folder would remove each other's snapshots, after their logs have gone.
func TestNodesDoNotShareSnapshotDir(t *testing.T) {
	folder := t.TempDir()
	first, err := alone(&storage.Memory{}, folder, &saver{})
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	if _, err := alone(&storage.Memory{}, folder, &saver{}); !errors.Is(err, raft.ErrConfig) {
		t.Errorf("a second node in the same folder: %v", err)
	}
	first.Close()
	again, err := alone(&storage.Memory{}, folder, &saver{})
	if err != nil {
		t.Fatalf("after the first node has ended: %v", err)
	}
	again.Close()
}

// snapshotOf lets a server make a snapshot, and ends it.
func snapshotOf(t *testing.T, store raft.Storage, folder string) {
	node, err := alone(store, folder, &saver{})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	for ; node.State().SnapshotIndex == 0; time.Sleep(time.Second) {
		result, err := node.Propose(context.Background(), make([]byte, 100))
		if err == nil && folder == "" {
			err = node.Snapshot(result.Index, []byte("state"))
		}
		if err != nil && !errors.Is(err, raft.ErrNotLeader) {
			t.Fatal(err)
		}
	}
}

// A snapshot is a file or bytes. Where one is taken for the other, the state is lost.
func TestSnapshotsKeepTheirForm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folders := []string{t.TempDir(), ""}
		for i, folder := range folders {
			store := &storage.Memory{}
			snapshotOf(t, store, folder)
			if _, err := alone(store, folders[1-i], &saver{}); !errors.Is(err, raft.ErrConfig) {
				t.Errorf("from SnapshotDir %q to %q: %v", folder, folders[1-i], err)
			}
		}
		node, err := alone(&storage.Memory{}, t.TempDir(), &saver{})
		if err != nil {
			t.Fatal(err)
		}
		defer node.Close()
		time.Sleep(10 * time.Second)
		if err := node.Snapshot(node.State().AppliedIndex, []byte("state")); !errors.Is(err, raft.ErrConfig) {
			t.Errorf("Snapshot takes bytes although there is a SnapshotDir: %v", err)
		}
	})
}

// All servers have a SnapshotDir but one, or only one has.
func TestSnapshotsOfAnotherForm(t *testing.T) {
	for _, isOdd := range []func(id uint64) bool{
		func(id uint64) bool { return id == 3 },
		func(id uint64) bool { return id != 3 },
	} {
		filed(t, func(c *cluster, folder func(id uint64) string) {
			c.New = func(config raft.Config) (*raft.Node, error) {
				fsm := &saver{id: config.ID}
				c.fsms[config.ID] = &fsm.journal
				config.Logger = slog.New(slog.NewTextHandler(&c.logs, nil))
				if !isOdd(config.ID) {
					config.SnapshotDir, config.SnapshotBytes = folder(config.ID), 1000
				}
				return raft.New(config, fsm, c.Stores[config.ID], c.Network.Endpoint(config.ID))
			}
			c.StartAll()
			c.Network.Isolate(3, true)
			for range 100 {
				result := c.propose("more", 3)
				if leader := c.Leader(3); isOdd(c.id(leader)) {
					if err := leader.Snapshot(result.Index, []byte("state")); err != nil {
						t.Fatal(err)
					}
				}
			}
			c.Network.Isolate(3, false)
			time.Sleep(time.Minute)
			if restored := c.fsms[3].restored; restored > 0 || !strings.Contains(c.logs.String(), "SnapshotDir") {
				t.Errorf("server 3 was given %d snapshots that it cannot read, and the log says:\n%s", restored, c.logs.String())
			}
		})
	}
}

func TestSnapshotDirThatCannotBeWritten(t *testing.T) {
	// Not even root can write there.
	if _, err := alone(&storage.Memory{}, "/proc/self/task", &saver{}); !errors.Is(err, raft.ErrConfig) {
		t.Errorf("it starts: %v", err)
	}
}

// Whoever removes snapshots is told what can be done.
func TestSnapshotThatIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, folder := &storage.Memory{}, t.TempDir()
		snapshotOf(t, store, folder)
		node, err := alone(store, t.TempDir(), &saver{})
		if err != nil {
			t.Fatal(err)
		}
		<-node.Done()
		if err := node.Close(); !errors.Is(err, raft.ErrCorrupt) || !strings.Contains(err.Error(), "keep this server's files") {
			t.Errorf("it ends with: %v", err)
		}
	})
}

// endless is a state that takes an hour to write.
type endless struct{ saver }

func (e *endless) Save() (func(w io.Writer) error, error) {
	return func(w io.Writer) (err error) {
		for range 3600 {
			if _, err = w.Write(make([]byte, 256<<10)); err != nil {
				break
			}
			time.Sleep(time.Second)
		}
		return err
	}, nil
}

// dawdler is a transport whose snapshots never come, and take a second to be given up.
type dawdler struct {
	*rafttest.Endpoint
	closed, over chan struct{}
}

func (d *dawdler) FetchSnapshot(context.Context, uint64, string, int64) (io.ReadCloser, error) {
	return d, nil
}

func (d *dawdler) Read([]byte) (int, error) {
	<-d.closed
	time.Sleep(time.Second)
	close(d.over)
	return 0, io.ErrUnexpectedEOF
}

func (d *dawdler) Close() error {
	select {
	case <-d.closed:
	default:
		close(d.closed)
	}
	return nil
}

// Close gives up a snapshot that is being written or fetched, and does not leave before that is so.
func TestCloseGivesSnapshotsUp(t *testing.T) {
	filed(t, func(c *cluster, folder func(id uint64) string) {
		d := &dawdler{c.Network.Endpoint(3), make(chan struct{}), make(chan struct{})}
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.SnapshotDir, config.SnapshotBytes = folder(config.ID), 1000
			config.Logger = slog.New(slog.NewTextHandler(&c.logs, &slog.HandlerOptions{Level: slog.LevelWarn}))
			if config.ID == 3 {
				return raft.New(config, &saver{}, c.Stores[3], d)
			}
			return raft.New(config, &saver{}, c.Stores[config.ID], c.Network.Endpoint(config.ID))
		}
		c.StartAll()
		c.Network.Isolate(3, true)
		for range 100 {
			c.propose("more", 3)
		}
		c.Network.Isolate(3, false)
		time.Sleep(time.Minute)
		c.Crash(3)
		select {
		case <-d.over:
		default:
			t.Error("after Close a snapshot is still being fetched")
		}
		if log := c.logs.String(); strings.Contains(log, "snapshot from the leader") || strings.Contains(log, "level=ERROR") {
			t.Errorf("the log says: %s", log)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		node, err := alone(&storage.Memory{}, t.TempDir(), &endless{})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		for range 100 {
			if _, err := node.Propose(context.Background(), make([]byte, 100)); err != nil {
				t.Fatal(err)
			}
		}
		begin := time.Now()
		if err := node.Close(); err != nil || time.Since(begin) > time.Minute {
			t.Errorf("Close took %v: %v", time.Since(begin), err)
		}
	})
}

// sipping takes a minute for each byte of a snapshot.
type sipping struct{ saver }

func (*sipping) Restore(snapshot raft.Snapshot) (err error) {
	for ; err == nil; time.Sleep(time.Minute) {
		_, err = snapshot.State.Read(make([]byte, 1))
	}
	return err
}

func TestCloseGivesRestoreUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, folder := &storage.Memory{}, t.TempDir()
		snapshotOf(t, store, folder)
		node, err := alone(store, folder, &sipping{})
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		begin := time.Now()
		if err := node.Close(); err != nil || time.Since(begin) > 5*time.Minute {
			t.Errorf("Close took %v: %v", time.Since(begin), err)
		}
	})
}

// late is a transport that takes its time to fetch a snapshot.
type late struct{ *rafttest.Endpoint }

func (l late) FetchSnapshot(ctx context.Context, from uint64, name string, offset int64) (io.ReadCloser, error) {
	time.Sleep(time.Minute)
	return l.Endpoint.FetchSnapshot(ctx, from, name, offset)
}

// A snapshot that is being sent stays. Those that follow it do not all have to: each has the whole state.
func TestSnapshotsDuringATransfer(t *testing.T) {
	filed(t, func(c *cluster, folder func(id uint64) string) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.SnapshotDir, config.SnapshotBytes = folder(config.ID), 1000
			config.Logger = slog.New(slog.NewTextHandler(&c.logs, nil))
			fsm := &saver{id: config.ID}
			c.fsms[config.ID] = &fsm.journal
			return raft.New(config, fsm, c.Stores[config.ID], late{c.Network.Endpoint(config.ID)})
		}
		c.StartAll()
		c.Network.Isolate(3, true)
		for range 100 {
			c.propose("more", 3)
		}
		c.Network.Isolate(3, false)
		time.Sleep(10 * time.Second)
		leader := c.id(c.Leader())
		for range 300 { // some 11 snapshots
			c.propose("more")
			time.Sleep(100 * time.Millisecond)
		}
		if files, _ := os.ReadDir(folder(leader)); len(files) > 3 {
			t.Errorf("the leader keeps %d files", len(files))
		}
		c.agree(c.fsms[leader].String())
		if c.fsms[3].restored != 1 {
			t.Errorf("%d snapshots were sent", c.fsms[3].restored)
		}
	})
}

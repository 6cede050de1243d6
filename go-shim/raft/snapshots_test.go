package raft_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/transport"
)

// saver is a journal whose snapshots are files. Each server writes the same state in its own
// way.
type saver struct {
	journal
	id uint64
}

func (s *saver) Save() (func(w io.Writer) error, error) {
	text := fmt.Sprint(s.id, ":", s.String())
	return func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	}, nil
}

func (s *saver) Restore(snapshot raft.Snapshot) error {
	text, err := io.ReadAll(snapshot.State)
	if err != nil {
		return err
	}
	_, text, _ = bytes.Cut(text, []byte(":"))
	return s.journal.Restore(raft.Snapshot{State: bytes.NewReader(text)})
}

// filed calls f with three servers that keep snapshots in folders, one for each few entries.
func filed(t *testing.T, f func(c *cluster, folder func(id uint64) string)) {
	base := t.TempDir()
	folder := func(id uint64) string { return filepath.Join(base, fmt.Sprint(id)) }
	rafttest.Run(t, 3, func(servers *rafttest.Cluster) {
		c := &cluster{Cluster: servers, fsms: map[uint64]*journal{}}
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.SnapshotDir, config.SnapshotBytes = folder(config.ID), 1000
			config.Logger = slog.New(slog.NewTextHandler(&c.logs, nil))
			fsm := &saver{id: config.ID}
			c.fsms[config.ID] = &fsm.journal
			link := &addressed{Endpoint: c.Network.Endpoint(config.ID)}
			for _, id := range config.Voters {
				link.SetAddress(id, member(id).Address)
			}
			return raft.New(config, fsm, c.Stores[config.ID], link)
		}
		f(c, folder)
	})
}

func TestSnapshotsAreFiles(t *testing.T) {
	filed(t, func(c *cluster, folder func(id uint64) string) {
		c.StartAll()
		c.propose("begin")
		slow := c.other(c.Leader())
		c.Network.Isolate(slow, true)
		want := []string{"begin"}
		for i := range 200 {
			want = append(want, fmt.Sprint(i))
			c.propose(fmt.Sprint(i), slow)
		}
		c.Network.Isolate(slow, false)
		c.agree(strings.Join(want, " "))
		if c.fsms[slow].restored == 0 {
			t.Error("the server that was cut off was not given a snapshot")
		}
		for _, id := range c.Voters {
			c.Crash(id)
			c.Start(id)
			synctest.Wait()
			if c.fsms[id].restored == 0 {
				t.Errorf("server %d did not restore its snapshot", id)
			}
			if files, _ := os.ReadDir(folder(id)); len(files) == 0 || len(files) > 3 {
				t.Errorf("server %d keeps %d files", id, len(files))
			}
		}
		c.propose("end")
		c.agree(strings.Join(append(want, "end"), " "))
	})
}

// patient takes its time, which is the test's own, before it reads a snapshot. The file has to stay
// for that long.
type patient struct {
	saver
	t      *testing.T
	folder string
}

func (p *patient) Restore(snapshot raft.Snapshot) error {
	file := filepath.Join(p.folder, fmt.Sprintf("%020d-*.snapshot", snapshot.Index))
	time.Sleep(30 * time.Second)
	if found, err := filepath.Glob(file); err != nil || len(found) != 1 {
		p.t.Errorf("snapshot %d is gone before it is restored: %v", snapshot.Index, err)
	}
	return p.saver.Restore(snapshot)
}

func TestNewerSnapshotWhileOneIsRestored(t *testing.T) {
	filed(t, func(c *cluster, folder func(id uint64) string) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			fsm := &patient{saver{id: config.ID}, t, folder(config.ID)}
			c.fsms[config.ID] = &fsm.journal
			config.SnapshotDir, config.SnapshotBytes = fsm.folder, 1000
			return raft.New(config, fsm, c.Stores[config.ID], c.Network.Endpoint(config.ID))
		}
		c.StartAll()
		late := c.other(c.Leader())
		var want []string
		for range 2 { // the second snapshot comes while the first is being restored
			c.Network.Isolate(late, true)
			for range 200 {
				want = append(want, "more")
				c.propose("more", late)
			}
			c.Network.Isolate(late, false)
			time.Sleep(10 * time.Second)
		}
		c.agree(strings.Join(want, " "))
		if c.fsms[late].restored != 2 {
			t.Errorf("%d snapshots were restored", c.fsms[late].restored)
		}
	})
}

// addressed is a transport that reaches only servers of which it was told the address.
type addressed struct {
	*rafttest.Endpoint
	known sync.Map
}

func (a *addressed) SetAddress(id uint64, address string) { a.known.Store(id, address) }

func (a *addressed) reaches(id uint64) bool {
	address, _ := a.known.Load(id)
	return address == member(id).Address
}

func (a *addressed) Send(to uint64, request []byte, done func([]byte, error)) {
	if !a.reaches(to) {
		go done(nil, transport.ErrUnreachable)
		return
	}
	a.Endpoint.Send(to, request, done)
}

func (a *addressed) FetchSnapshot(ctx context.Context, from uint64, name string, offset int64) (io.ReadCloser, error) {
	if !a.reaches(from) {
		return nil, transport.ErrUnreachable
	}
	return a.Endpoint.FetchSnapshot(ctx, from, name, offset)
}

// failing is a saver on a full disk.
type failing struct{ saver }

func (f *failing) Save() (func(w io.Writer) error, error) {
	return func(w io.Writer) error {
		_, _ = w.Write(make([]byte, 1<<20))
		return errors.New("no space left")
	}, nil
}

// What could not be written does not stay, and is not tried again at once.
func TestFailedSnapshots(t *testing.T) {
	filed(t, func(c *cluster, folder func(id uint64) string) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.SnapshotDir, config.SnapshotBytes = folder(config.ID), 1000
			config.Logger = slog.New(slog.NewTextHandler(&c.logs, nil))
			return raft.New(config, &failing{}, c.Stores[config.ID], c.Network.Endpoint(config.ID))
		}
		c.StartAll()
		for i := range 200 {
			c.propose(fmt.Sprint(i))
		}
		synctest.Wait()
		if files, err := os.ReadDir(folder(1)); err != nil || len(files) > 0 {
			t.Errorf("left behind: %v, %v", files, err)
		}
		if tries := strings.Count(c.logs.String(), "no space left"); tries == 0 || tries > 6 {
			t.Errorf("%d tries", tries)
		}
	})
}

// A file that cannot be had is asked for with pauses, and the log says so.
func TestDamagedSnapshotFileOfTheLeader(t *testing.T) {
	filed(t, func(c *cluster, folder func(id uint64) string) {
		c.StartAll()
		c.propose("begin")
		leader := c.Leader()
		slow := c.other(leader)
		c.Network.Isolate(slow, true)
		for i := range 200 {
			c.propose(fmt.Sprint(i), slow)
		}
		synctest.Wait()
		damage(t, folder(c.id(leader)))
		c.Network.Isolate(slow, false)
		time.Sleep(time.Minute)
		if tries := strings.Count(c.logs.String(), "is corrupt"); tries == 0 || tries > 300 {
			t.Errorf("%d tries in a minute", tries)
		}
	})
}

// slow takes its time to restore a snapshot.
type slow struct{ *journal }

func (s slow) Restore(snapshot raft.Snapshot) error {
	time.Sleep(10 * time.Second)
	return s.journal.Restore(snapshot)
}

func TestReadWaitsForRestore(t *testing.T) {
	run(t, 3, func(c *cluster) {
		c.propose("a")
		c.agree("a")
		follower := c.other(c.Leader())
		node := c.Nodes[follower]
		if err := node.Snapshot(node.State().AppliedIndex, []byte("a")); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		c.Crash(follower)
		fsm := &journal{}
		c.New = func(config raft.Config) (*raft.Node, error) {
			return raft.New(config, slow{fsm}, c.Stores[config.ID], c.Network.Endpoint(config.ID))
		}
		c.Start(follower)
		if err := c.Nodes[follower].Read(context.Background()); err != nil || fsm.String() != "a" {
			t.Errorf("after a Read the state is %q: %v", fsm, err)
		}
	})
}

// The leader joined after the latest snapshot, which names the members of then.
func TestSnapshotFromALeaderThatItDoesNotName(t *testing.T) {
	filed(t, func(c *cluster, folder func(id uint64) string) {
		join := c.New
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.Voters, config.Join = nil, true
			return join(config)
		}
		if err := raft.Bootstrap(c.Stores[1], member(1)); err != nil {
			t.Fatal(err)
		}
		c.Start(1)
		for i := range 100 {
			c.propose(fmt.Sprint(i))
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		for id := uint64(2); id <= 3; id++ {
			c.Start(id)
			if err := c.Nodes[id-1].AddServer(ctx, member(id)); err != nil {
				t.Fatalf("server %d does not join: %v", id, err)
			}
			if err := c.Nodes[id-1].TransferLeadership(ctx, id); err != nil {
				t.Fatal(err)
			}
			c.Until("the new server leads", func() bool { return c.Nodes[id].State().Role == raft.Leader })
		}
	})
}

func TestDamagedSnapshotFileEndsTheServer(t *testing.T) {
	filed(t, func(c *cluster, folder func(id uint64) string) {
		c.StartAll()
		for i := range 100 {
			c.propose(fmt.Sprint(i))
		}
		id := c.id(c.Leader())
		c.Crash(id)
		damage(t, folder(id))
		c.Start(id)
		c.Until("the node stops", func() bool { return c.Nodes[id].Err() != nil })
		if err := c.Nodes[id].Err(); !strings.Contains(err.Error(), "corrupt") {
			t.Errorf("it ended with %v", err)
		}
	})
}

// damage changes a byte of each snapshot in a folder.
func damage(t *testing.T, folder string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(folder, "*.snapshot"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no snapshot: %v", err)
	}
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		content[len(content)/2] ^= 1
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

package raft_test

import (
	"bufio"
	"errors"
	"io"
	"strings"
	"testing"

	"pontoon.dev/go-shim/internal/snapdir"
	"pontoon.dev/go-shim/internal/wire"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// text is an FSM whose state is all its commands, and so may be empty.
type text struct {
	all          string
	skipsFlush   bool
	skipsRestore bool
	state        io.Reader // of the latest Restore
}

func (t *text) Apply(entry raft.Entry) any {
	t.all += string(entry.Command)
	return t.all
}

func (t *text) Save() (func(io.Writer) error, error) {
	all := t.all
	return func(w io.Writer) error {
		buffered := bufio.NewWriter(w)
		if _, err := buffered.WriteString(all); err != nil || t.skipsFlush {
			return err
		}
		return buffered.Flush()
	}, nil
}

func (t *text) Restore(snapshot raft.Snapshot) error {
	if t.state = snapshot.State; t.skipsRestore {
		return nil
	}
	all, err := io.ReadAll(snapshot.State)
	t.all = string(all)
	return err
}

// onlyText is a cluster of one server, which has snapshot files unless dir is empty.
type onlyText struct {
	*rafttest.Cluster
	dir string
}

func (c onlyText) start(fsm *text) *raft.Node {
	c.New = func(config raft.Config) (*raft.Node, error) {
		config.SnapshotDir = c.dir
		return raft.New(config, fsm, c.Stores[1], c.Network.Endpoint(1))
	}
	c.Start(1)
	return c.Nodes[1]
}

func (c onlyText) propose(command, want string) uint64 {
	c.Helper()
	result, err := c.Leader().Propose(c.Context(), []byte(command))
	if err != nil || result.Value != want {
		c.Fatalf("the state is %q (%v), want %q", result.Value, err, want)
	}
	return result.Index
}

func (c onlyText) snapshot(index uint64, state string) {
	c.Helper()
	var err error
	if c.dir == "" {
		err = c.Leader().Snapshot(index, []byte(state))
	} else {
		_, err = c.Leader().TakeSnapshot(c.Context())
	}
	if err != nil {
		c.Fatal(err)
	}
	c.propose("", state) // the snapshot is stored no later than this command
}

func inBothForms(t *testing.T, f func(c onlyText)) {
	for name, dir := range map[string]string{"a file": t.TempDir(), "in memory": ""} {
		t.Run(name, func(t *testing.T) { rafttest.Run(t, 1, func(c *rafttest.Cluster) { f(onlyText{c, dir}) }) })
	}
}

func TestSaveThatWritesNothingKeepsTheLog(t *testing.T) {
	rafttest.Run(t, 1, func(servers *rafttest.Cluster) {
		c := onlyText{servers, servers.TempDir()}
		for _, want := range []string{"x", "xx"} {
			node := c.start(&text{skipsFlush: true})
			c.propose("x", want)
			if _, err := node.TakeSnapshot(c.Context()); !errors.Is(err, raft.ErrSnapshotFailed) || !strings.Contains(err.Error(), "at least one byte") {
				c.Errorf("got %v, want an ErrSnapshotFailed that says what to change", err)
			}
		}
		c.start(&text{})
		c.snapshot(c.propose("y", "xxy"), "xxy")
		node := c.start(&text{skipsFlush: true})
		c.Until("a later entry", func() bool { return node.State().AppliedIndex > node.State().SnapshotIndex })
		if _, err := node.TakeSnapshot(c.Context()); !errors.Is(err, raft.ErrSnapshotFailed) {
			c.Errorf("after a Restore: got %v, want ErrSnapshotFailed", err)
		}
	})
}

func TestRestoreThatReadsNothingStopsTheNode(t *testing.T) {
	inBothForms(t, func(c onlyText) {
		c.start(&text{})
		c.snapshot(c.propose("x", "x"), "x")
		node := c.start(&text{skipsRestore: true})
		c.Until("the node stops", func() bool { return node.Err() != nil })
		if err := node.Err(); !errors.Is(err, raft.ErrRestore) || !strings.Contains(err.Error(), "Snapshot.State") {
			c.Errorf("got %v, want an ErrRestore that names Snapshot.State", err)
		}
		c.start(&text{})
		c.propose("y", "xy")
	})
}

func TestSnapshotStateFailsAfterRestore(t *testing.T) {
	inBothForms(t, func(c onlyText) {
		c.start(&text{})
		c.snapshot(c.propose("x", "x"), "x")
		fsm := &text{}
		c.start(fsm)
		c.propose("y", "xy")
		if _, err := io.ReadAll(fsm.state); err == nil {
			c.Error("a late read finds an empty state")
		}
	})
}

func TestSaveThatWritesNothingFailsBeforeTheFirstCommand(t *testing.T) {
	rafttest.Run(t, 1, func(servers *rafttest.Cluster) {
		c := onlyText{servers, servers.TempDir()}
		node := c.start(&text{all: "loaded", skipsFlush: true})
		if err := c.Leader().Read(c.Context()); err != nil {
			c.Fatal(err)
		}
		if _, err := node.TakeSnapshot(c.Context()); !errors.Is(err, raft.ErrSnapshotFailed) || !strings.Contains(err.Error(), "wrote nothing") {
			c.Errorf("got %v, want an ErrSnapshotFailed that names the cause", err)
		}
	})
}

func TestStoredEmptySnapshotOpens(t *testing.T) {
	inBothForms(t, func(c onlyText) {
		c.start(&text{})
		c.snapshot(c.propose("x", "x"), "x")
		c.Crash(1)
		c.emptyStoredSnapshot()
		for i, fsm := range []*text{{all: "stale"}, {skipsRestore: true}} {
			c.start(fsm)
			c.propose("y", strings.Repeat("y", i+1))
		}
	})
}

// emptyStoredSnapshot replaces the stored snapshot by one without any state.
func (c onlyText) emptyStoredSnapshot() {
	stored, err := c.Stores[1].Load()
	if err != nil {
		c.Fatal(err)
	}
	header := wire.Reader{B: stored.Snapshot.Data}
	stored.Snapshot.Data = wire.Append(nil, header.Bytes())
	if c.dir != "" {
		files, err := snapdir.Open(c.dir, func() bool { return true }, 0)
		if err != nil {
			c.Fatal(err)
		}
		defer files.Close()
		ref, err := files.Write(c.Context(), stored.Snapshot.Index, func(io.Writer) error { return nil })
		if err != nil {
			c.Fatal(err)
		}
		stored.Snapshot.Data = append(stored.Snapshot.Data, ref.Encode()...)
	}
	c.Stores[1] = &rafttest.Storage{}
	if err := c.Stores[1].Save(&raft.Change{Term: stored.Term, Snapshot: stored.Snapshot}); err != nil {
		c.Fatal(err)
	}
}

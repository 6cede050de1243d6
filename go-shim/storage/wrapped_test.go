package storage_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// wrapper hides a Group from the node. It stores each entry as a command that begins with the entry's flags, as an
// encrypting storage may.
type wrapper struct {
	group       raft.Storage
	target      func(*raft.Change) *raft.Change // returns the change that Save encodes
	hidesErrors bool
	repeats     bool
}

func inPlace(c *raft.Change) *raft.Change { return c }

func copied(c *raft.Change) *raft.Change {
	own := *c
	own.Entries = slices.Clone(c.Entries)
	return &own
}

// rebuilt still shares the entries.
func rebuilt(c *raft.Change) *raft.Change {
	return &raft.Change{Term: c.Term, HasVote: c.HasVote, VotedFor: c.VotedFor, Snapshot: c.Snapshot,
		EntriesFrom: c.EntriesFrom, Entries: c.Entries, CommitIndex: c.CommitIndex}
}

func (w wrapper) Save(c *raft.Change) error {
	c = w.target(c)
	flag := map[bool]byte{true: 1}
	for i, e := range c.Entries {
		c.Entries[i] = raft.LogEntry{Index: e.Index, Term: e.Term, Data: append([]byte{flag[e.Noop], flag[e.Change]}, e.Data...)}
	}
	err := w.group.Save(c)
	if err == nil && w.repeats && c.Snapshot.Index == 0 {
		err = w.group.Save(c)
	}
	if err != nil && w.hidesErrors {
		return errors.New(err.Error())
	}
	return err
}

func (w wrapper) Load() (raft.Stored, error) {
	stored, err := w.group.Load()
	for i, e := range stored.Entries {
		stored.Entries[i] = raft.LogEntry{Index: e.Index, Term: e.Term, Noop: e.Data[0] == 1, Change: e.Data[1] == 1, Data: e.Data[2:]}
	}
	return stored, err
}

func mustPropose(t *testing.T, node *raft.Node, command string) {
	t.Helper()
	if _, err := proposeAsLeader(node, command); err != nil {
		t.Fatalf("%s: %v", command, err)
	}
}

// wantRestored checks what a restarted node applies. The stored entries do not show that, because the first command
// of any Save may be inside an entry that holds the storage's identity.
func wantRestored(t *testing.T, log raft.Storage, commands string) {
	t.Helper()
	result, err := proposeAsLeader(mustStart(t, log), ".")
	if said, _ := result.(string); err != nil || !strings.HasSuffix(said, commands+".") {
		t.Errorf("a restarted node has applied %q (%v), which lacks %q", said, err, commands)
	}
}

func TestWrappedGroupWaitsForItsFiles(t *testing.T) {
	for name, log := range map[string]wrapper{
		"in place":        {target: inPlace, hidesErrors: true},
		"copied":          {target: copied, hidesErrors: true},
		"with new change": {target: rebuilt},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { checkWaitsForFiles(t, log) })
		})
	}
}

func checkWaitsForFiles(t *testing.T, log wrapper) {
	path := filepath.Join(t.TempDir(), "log")
	disk, err := storage.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { disk.Close() })
	log.group = disk.Group(1)
	node := mustStart(t, log)
	mustPropose(t, node, "before")
	if err := os.Rename(path, path+".moved"); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	if _, err := node.Propose(ctx, []byte("during")); err == nil || node.Err() != nil {
		t.Fatalf("without the files, Propose returns %v, and Err %v", err, node.Err())
	}
	if err := os.Rename(path+".moved", path); err != nil {
		t.Fatal(err)
	}
	for node.Health() != nil && node.Err() == nil {
		time.Sleep(time.Millisecond)
	}
	mustPropose(t, node, "after")
	node.Close()
	wantRestored(t, log, "before"+"during"+"after")
}

func TestSecondNodeOnOneWrappedGroupIsRejected(t *testing.T) {
	for name, log := range map[string]wrapper{
		"in place": {target: inPlace},
		"copied":   {target: copied},
		"repeated": {target: copied, repeats: true},
	} {
		t.Run(name, func(t *testing.T) {
			log.group = newDisk(t).Group(1)
			for range 3 { // a restart is not a second node
				node := mustStart(t, log)
				mustPropose(t, node, "earlier")
				state := node.State()
				if err := node.Snapshot(state.AppliedIndex, []byte("state")); err != nil {
					t.Fatal(err)
				}
				mustPropose(t, node, "later")
				node.Close()
			}
			var acknowledged []string
			nodes := map[string]*raft.Node{"first": mustStart(t, log), "second": mustStart(t, log)}
			for command, node := range nodes {
				if _, err := proposeAsLeader(node, command); err == nil {
					acknowledged = append(acknowledged, command)
				} else if !errors.Is(node.Err(), storage.ErrInUse) {
					t.Errorf("the %s node: got %v, want ErrInUse", command, node.Err())
				}
			}
			if len(acknowledged) != 1 {
				t.Fatalf("these nodes have acknowledged a command: %v", acknowledged)
			}
			for _, node := range nodes {
				node.Close()
			}
			wantRestored(t, log, "later"+acknowledged[0])
		})
	}
}

// lateSave delays the first Save until a Load has begun, which then waits for it.
type lateSave struct {
	raft.Storage
	saving, loading, saved chan struct{}
}

func (s lateSave) Save(c *raft.Change) error {
	close(s.saving)
	<-s.loading
	defer close(s.saved)
	return s.Storage.Save(c)
}

type waitingLoad lateSave

func (s waitingLoad) Load() (raft.Stored, error) {
	close(s.loading)
	<-s.saved
	return s.Storage.Load()
}

func TestNodeThatHasLoadedTheLastSaveOfAStoppedOneIsAccepted(t *testing.T) {
	log := lateSave{newDisk(t).Group(1), make(chan struct{}), make(chan struct{}), make(chan struct{})}
	first := mustStart(t, log)
	<-log.saving
	first.Stop()
	mustPropose(t, mustStart(t, waitingLoad(log)), "next")
}
